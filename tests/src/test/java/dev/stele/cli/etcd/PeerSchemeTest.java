// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.etcd;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.stele.proto.peer.v1.NodeRequest;
import dev.stele.proto.peer.v1.NodeResponse;
import dev.stele.proto.peer.v1.PeerGrpc;
import dev.stele.proto.v1.FactsGrpc;
import dev.stele.proto.v1.ListRequest;
import dev.stele.proto.v1.ListResponse;
import dev.stele.server.api.etcd.member.PeerSchemes;
import dev.stele.server.api.etcd.member.PeerUrl;
import dev.stele.server.consensus.ratis.RaftDirectory;
import dev.stele.server.port.PeerIdentity;
import dev.stele.server.transport.TlsAcceptor;
import dev.stele.server.transport.call.Credentials;
import dev.stele.tls.TlsContext;
import dev.stele.tls.TlsFiles;
import io.grpc.Grpc;
import io.grpc.InsecureChannelCredentials;
import io.grpc.ManagedChannel;
import io.grpc.StatusRuntimeException;
import io.grpc.TlsChannelCredentials;
import io.grpc.stub.MetadataUtils;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.awaitility.core.ThrowingRunnable;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/** Members of {@code stele etcd serve} change between http and https, one at a time. */
@Tag("integration")
@Execution(ExecutionMode.CONCURRENT)
final class PeerSchemeTest {
  private static final String SECRET = "sixteen-characters-or-more";
  private static final String NO_CERTIFICATE = "--peer-cert-file=";

  @TempDir Path directory;

  @BeforeEach
  void createCertificates() throws Exception {
    ServedMember.createCertificates(directory);
  }

  /** The quorum needs both of two members, so each write shows that they reach each other. */
  @Test
  void membersMoveToHttpsAndBackInEitherOrder() throws Exception {
    try (ServedMember a = member("a");
        ServedMember b = member("b");
        ServedMember c = member("c")) {
      String founders = "--initial-cluster=a=" + url(a, "http") + ",b=" + url(b, "http");
      restart(a, "http", founders);
      restart(b, "http", founders);
      assertWrites(a, b);
      assertThat(plaintextCall(a, b)).isEqualTo("OK");

      update(b, a, "https");
      assertListed(b, url(a, "https"), url(b, "http"));
      eventually(() -> assertThat(plaintextCall(a, b)).contains(TlsAcceptor.ONLY_TLS));
      eventually(() -> assertThat(plaintextCall(b, a)).contains(TlsAcceptor.ONLY_TLS));
      assertWrites(a, b);
      restart(a, "https", founders, "--peer-client-cert-auth");
      assertWrites(a, b);

      assertThat(b.etcdctl("member add c --peer-urls=" + url(c, "http"))).contains("added");
      String all = founders + ",c=" + url(c, "http");
      restart(c, "http", all, "--initial-cluster-state=existing");
      assertWrites(c.ready());
      assertThat(plaintextCall(b, c)).isEqualTo("OK");

      restart(b, "https", founders);
      assertListed(c, url(a, "https"), url(b, "https"), url(c, "http"));
      update(a, b, "https");
      assertWrites(a, b, c);

      update(c, a, "http");
      restart(a, "http", founders);
      restart(b, "http", founders);
      assertListed(c, url(a, "http"), url(b, "http"), url(c, "http"));
      assertWrites(a, b, c);
      eventually(() -> assertThat(plaintextCall(a, b)).isEqualTo("OK"));
    }
  }

  @Test
  void httpsIsRefusedUntilEveryMemberHasACertificate() throws Exception {
    try (ServedMember a = member("a");
        ServedMember b = member("b")) {
      String founders = "--initial-cluster=a=" + url(a, "http") + ",b=" + url(b, "http");
      restart(a, "http", founders);
      restart(b, "http", founders, "--peer-cert-file=missing.crt");
      assertWrites(a, b);

      String refusal = "member b has no usable peer certificate: first restart each member";
      assertThat(a.etcdctl(updateCommand(a, a, "https"))).contains(refusal);
      assertThat(b.etcdctl("member add c --peer-urls=https://127.0.0.1:1")).contains(refusal);
      assertListed(a, url(a, "http"), url(b, "http"));

      restart(b, "http", founders);
      update(a, a, "https");
      update(a, a, "http");
      assertListed(b, url(a, "http"), url(b, "http"));
      restart(b, "http", founders, NO_CERTIFICATE);
      assertWrites(a, b);
    }
  }

  @Test
  void httpNeedsASecretThatIsNotPublic() throws Exception {
    try (ServedMember a = ServedMember.ofSeveral(directory, "a")) {
      a.start().ready();
      assertThat(a.etcdctl("member add b --peer-urls=http://127.0.0.1:1"))
          .contains("needs a cluster secret", "STELE_CLUSTER_SECRET_FILE");

      a.environment.put("STELE_CLUSTER_SECRET", PeerSchemes.PUBLIC_SECRET);
      assertThatThrownBy(() -> restart(a, "http")).hasMessageContaining("is public");
    }
  }

  @Test
  void aClientUrlWithHttpsRefusesPlaintextBesideAPeerUrlWithHttp() throws Exception {
    try (ServedMember a = member("a")) {
      restart(a, "http", "--trusted-ca-file=");
      assertWrites(a);

      String plain = a.clientUrl.replace("https", "http");
      assertThat(ServedMember.run(directory, "etcdctl --endpoints=" + plain + " get key"))
          .contains("TLS only");
    }
  }

  /** In TLS 1.3, the handshake ends before the server has rejected the client's certificate. */
  @Test
  void membersWithHttpWorkIfOnlyOneTrustsTheOther() throws Exception {
    ServedMember.issue(directory, "next-ca", "");
    ServedMember.issue(
        directory,
        "next",
        " -CA next-ca.crt -CAkey next-ca.key -addext basicConstraints=CA:FALSE"
            + " -addext extendedKeyUsage=clientAuth,serverAuth -addext subjectAltName=IP:127.0.0.1");
    Files.writeString(
        directory.resolve("both.crt"),
        Files.readString(directory.resolve("ca.crt"))
            + Files.readString(directory.resolve("next-ca.crt")));
    try (ServedMember a = member("a");
        ServedMember b = member("b")) {
      String founders = "--initial-cluster=a=" + url(a, "http") + ",b=" + url(b, "http");
      restart(a, "http", founders);
      restart(
          b,
          "http",
          founders,
          "--peer-cert-file=next.crt",
          "--peer-key-file=next.key",
          "--peer-trusted-ca-file=both.crt");
      assertWrites(a, b);

      eventually(() ->
          assertThat(b.etcdctl(updateCommand(b, b, "https")))
              .contains("member b cannot reach member a with TLS"));
    }
  }

  @Test
  void thePeerCaAdmitsNoClientUntilAMemberHasHttps() throws Exception {
    ServedMember.issue(directory, "client-ca", "");
    try (ServedMember a = member("a")) {
      restart(a, "http", "--trusted-ca-file=client-ca.crt");
      assertThat(list(a.ready(), "root")).contains("refuses anonymous callers");

      restart(a, "https", "--trusted-ca-file=client-ca.crt");
      assertThat(list(a.ready(), "root")).isEqualTo("OK");
    }
  }

  /** The outcome of a read at the API port, by the client with this certificate. */
  private String list(ServedMember member, String client) throws Exception {
    TlsContext tls =
        TlsContext.ofClient(
            new TlsFiles(
                directory.resolve("ca.crt"),
                Optional.of(directory.resolve(client + ".crt")),
                Optional.of(directory.resolve(client + ".key")),
                Optional.empty()));
    ManagedChannel channel =
        Grpc.newChannelBuilder(
                PeerUrl.parse(member.peerUrl).orElseThrow().apiAddress(),
                TlsChannelCredentials.newBuilder()
                    .keyManager(tls.keys())
                    .trustManager(tls.servers())
                    .build())
            .proxyDetector(any -> null)
            .build();
    try {
      ListResponse unused =
          FactsGrpc.newBlockingStub(channel)
              .withDeadlineAfter(ServedMember.TIMEOUT.toSeconds(), TimeUnit.SECONDS)
              .list(ListRequest.getDefaultInstance());
      return "OK";
    } catch (StatusRuntimeException e) {
      return e.getStatus().toString();
    } finally {
      channel.shutdownNow();
    }
  }

  private ServedMember member(String name) {
    ServedMember member = ServedMember.ofSeveral(directory, name);
    member.environment.put("STELE_CLUSTER_SECRET", SECRET);
    return member;
  }

  private static String url(ServedMember member, String scheme) {
    return member.peerUrl.replace("https", scheme);
  }

  private static void restart(ServedMember member, String scheme, String... more) throws Exception {
    member.close();
    List<String> urls =
        List.of(
            "--listen-peer-urls=" + url(member, scheme),
            "--initial-advertise-peer-urls=" + url(member, scheme));
    member.start(Stream.concat(urls.stream(), Stream.of(more)).toArray(String[]::new));
  }

  private static void update(ServedMember asked, ServedMember member, String scheme) {
    eventually(
        () -> assertThat(asked.etcdctl(updateCommand(asked, member, scheme))).contains("updated"));
  }

  private static String updateCommand(ServedMember asked, ServedMember member, String scheme)
      throws Exception {
    String row =
        asked
            .etcdctl("member list")
            .lines()
            .filter(it -> it.contains(url(member, "") + ","))
            .findAny()
            .orElseThrow();
    return "member update " + row.split(",", -1)[0] + " --peer-urls=" + url(member, scheme);
  }

  private static void assertListed(ServedMember asked, String... urls) {
    eventually(() -> assertThat(asked.etcdctl("member list")).contains(urls));
  }

  private static void assertWrites(ServedMember... members) {
    for (ServedMember member : members) {
      eventually(() -> assertThat(member.etcdctl("put key value")).isEqualTo("OK"));
    }
  }

  private static void eventually(ThrowingRunnable assertion) {
    await().atMost(ServedMember.TIMEOUT).untilAsserted(assertion);
  }

  /** The outcome of a peer's call with the secret, as {@code from} makes it without TLS. */
  private static String plaintextCall(ServedMember from, ServedMember to) throws IOException {
    PeerIdentity caller = new PeerIdentity(id(from), SECRET);
    String address = PeerUrl.parse(to.peerUrl).orElseThrow().apiAddress();
    ManagedChannel channel =
        Grpc.newChannelBuilder(address, InsecureChannelCredentials.create())
            .proxyDetector(any -> null)
            .build();
    try {
      NodeResponse unused =
          PeerGrpc.newBlockingStub(channel)
              .withInterceptors(
                  MetadataUtils.newAttachHeadersInterceptor(Credentials.of(caller, id(to))))
              .withDeadlineAfter(ServedMember.TIMEOUT.toSeconds(), TimeUnit.SECONDS)
              .node(NodeRequest.newBuilder().setGroupId(RaftDirectory.groupId("etcd")).build());
      return "OK";
    } catch (StatusRuntimeException e) {
      return e.getStatus().toString();
    } finally {
      channel.shutdownNow();
    }
  }

  private static String id(ServedMember member) throws IOException {
    return EtcdMember.read(member.data.resolve("member")).id();
  }
}
