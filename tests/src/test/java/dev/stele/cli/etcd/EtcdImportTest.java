// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.etcd;

import static dev.stele.cli.etcd.EtcdClient.bytes;
import static dev.stele.cli.etcd.ImportRun.COPIED;
import static dev.stele.cli.etcd.ImportRun.VERIFYING;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.stele.cli.CliRun.Result;
import dev.stele.proto.etcd.KeyValue;
import dev.stele.proto.etcd.TxnRequest;
import dev.stele.server.core.model.EtcdKeys;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.Limits;
import dev.stele.server.testing.FreePorts;
import dev.stele.snapshot.SnapshotFact;
import dev.stele.snapshot.SnapshotReader;
import dev.stele.tls.CertificateIssuer;
import dev.stele.tls.CertificateIssuer.Issued;
import dev.stele.tls.CertificateName;
import dev.stele.tls.PemFiles;
import io.grpc.TlsChannelCredentials;
import java.io.IOException;
import java.io.OutputStream;
import java.net.HttpURLConnection;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** {@code stele etcd import} against a real etcd. */
@Tag("integration")
final class EtcdImportTest {
  @TempDir private Path folder;
  @TempDir private Path output;

  private Path file() {
    return output.resolve("etcd.snapshot");
  }

  private ImportRun run() {
    return new ImportRun(file());
  }

  private static ByteString filled(int size) {
    return ByteString.copyFrom(new byte[size]);
  }

  @Test
  void theFileHasEveryChangeUpToTheLastWrite() throws Exception {
    try (RealEtcd etcd = RealEtcd.start(folder)) {
      EtcdClient client = etcd.client;
      for (int i = 0; i < 40; i++) {
        client.put("/small/" + i, "one");
      }
      // Behind small values the page limit has grown, and these overflow a response.
      for (int i = 0; i < 13; i++) {
        client.put(bytes("/z-large/" + i), filled(1_400_000), 0);
      }
      Result result =
          run()
              .at(
                  COPIED,
                  () -> {
                    client.put("/small/1", "two");
                    // With its previous values, this revision arrives in fragments.
                    client.delete("/z-large/2", "/z-large/9");
                    client.put(bytes("/leased"), bytes("v"), client.grant(-5, 600));
                  })
              .at(VERIFYING, () -> client.put("/late", "after the quiet period"))
              .from(etcd.url);

      assertThat(result.code()).as(result.err()).isZero();
      assertThat(result.err()).contains("a client wrote '/late'; waiting again");
      assertThat(result.out()).contains("48 keys and 1 leases at revision " + client.revision());
      assertThat(keysInFile()).isEqualTo(client.all());
      assertThat(output.toFile().list()).containsExactly("etcd.snapshot");
      assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(file())))
          .isEqualTo("rw-------");
    }
  }

  @Test
  void leaseRevocationDoesNotCountAsAClientWrite() throws Exception {
    try (RealEtcd etcd = RealEtcd.start(folder)) {
      EtcdClient client = etcd.client;
      client.put(bytes("/a"), bytes("v"), client.grant(1, 600));
      client.put(bytes("/b"), bytes("v"), client.grant(2, 600));
      client.put(bytes("/c"), bytes("v"), client.grant(3, 600));
      assertFails(
          run().at(COPIED, () -> client.delete("/c", "/d")).from(etcd.url, "--wait", "0s"),
          3,
          "ETCD_BUSY: etcd's clients are still writing after 0 ms, most recently the key '/c'");
      assertFails(
          run().at(VERIFYING, () -> client.put("/d", "v")).from(etcd.url, "--wait", "0s"),
          3,
          "most recently the key '/d'");

      Result result =
          run()
              .at(COPIED, () -> client.revoke(1))
              .at(VERIFYING, () -> client.revoke(2))
              .from(etcd.url, "--wait", "0s");
      assertThat(result.code()).as(result.err()).isZero();
      assertThat(keysInFile()).extracting(KeyValue::getLease).containsExactly(2L, 0L);
    }
  }

  @Test
  void compactionAndALostEtcdFailTheImport() throws Exception {
    try (RealEtcd etcd = RealEtcd.start(folder)) {
      EtcdClient client = etcd.client;
      Runnable compact =
          () -> {
            client.put("/a", "one");
            client.compact(client.put("/a", "two"));
          };
      for (String point : List.of(COPIED, VERIFYING)) {
        assertFails(run().at(point, compact).from(etcd.url), 5, "COMPACTED: etcd at " + etcd.url);
      }
      assertFails(
          run().at(VERIFYING, etcd::close).from(etcd.url, "--timeout", "2s"),
          3,
          "ETCD_UNAVAILABLE: cannot read from etcd at " + etcd.url);
    }
  }

  @Test
  void dataBeyondStelesLimitsIsNamedBeforeTheClientsAreStopped() throws Exception {
    try (RealEtcd etcd =
        RealEtcd.start(folder, "--max-request-bytes=20000000", "--max-txn-ops=20000")) {
      EtcdClient client = etcd.client;
      String longKey = "k".repeat(Limits.ETCD_NAME_MAX_BYTES);
      assertFails(
          run().at(COPIED, () -> client.put(longKey, "v")).from(etcd.url),
          5,
          "has 4,097 bytes after encoding, but the limit is 4,096");

      client.put(bytes("/large"), filled(Limits.ETCD_REQUEST_CEILING_BYTES + 1), 0);
      TxnRequest.Builder many = TxnRequest.newBuilder();
      long lease = client.grant(0xab, 600);
      for (int i = 0; i <= Limits.LEASE_MAX_BOUND_FACTS; i++) {
        many.addSuccessBuilder().getRequestPutBuilder().setKey(bytes("/m" + i)).setLease(lease);
      }
      assertThat(client.kv().txn(many.build()).getSucceeded()).isTrue();
      Result result = run().from(etcd.url);
      assertFails(result, 5, "LIMIT_REACHED: the value of '/large' has 3,145,729 bytes");
      assertThat(result.err())
          .contains("lease 00000000000000ab has more than the limit of 10,000 keys")
          .contains("4,097 bytes after encoding")
          .doesNotContain(COPIED);

      client.put(bytes("/huge"), filled(EtcdSource.RESPONSE_MAX_BYTES), 0);
      assertFails(run().from(etcd.url), 5, "the value of '/huge' has more than 16,777,216 bytes");
    }
  }

  @Test
  void authenticatesWithAPasswordAgainAfterTokenInvalidation() throws Exception {
    try (RealEtcd etcd = RealEtcd.start(folder, "--bcrypt-cost=4")) {
      etcd.client.put("/secret", "v");
      List<KeyValue> keys = etcd.client.all();
      String[] root = {"--user", "root", "--password-file", "-"};
      assertFails(run().stdin("pw").from(etcd.url, root), 2, "authentication is not enabled");
      post(etcd, "auth/user/add", "{'name':'root','password':'pw'}");
      post(etcd, "auth/user/add", "{'name':'guest','password':'pw'}");
      post(etcd, "auth/role/add", "{'name':'root'}");
      post(etcd, "auth/user/grant", "{'user':'root','role':'root'}");
      post(etcd, "auth/enable", "{}");

      assertFails(run().from(etcd.url), 5, "UNAUTHENTICATED");
      assertFails(run().stdin("wrong").from(etcd.url, root), 5, "invalid user ID or password");
      assertFails(
          run().stdin("pw").from(etcd.url, "--user", "guest", "--password-file", "-"),
          5,
          "FORBIDDEN");
      assertFails(run().stdin("pw").from(etcd.url, root), 2, "--without-users");
      Result result =
          run()
              .stdin("pw\n")
              // A password change invalidates the user's tokens.
              .at(
                  COPIED,
                  () -> postAsRoot(etcd, "auth/user/changepw", "{'name':'root','password':'pw'}"))
              .from(etcd.url, "--user=root", "--password-file=-", "--without-users");
      assertThat(result.code()).as(result.err()).isZero();
      assertThat(keysInFile()).isEqualTo(keys);
      try (SnapshotReader reader = SnapshotReader.open(file())) {
        SnapshotFact first = reader.next().orElseThrow();
        assertThat(first.key()).isEqualTo("stele-auth/mode");
        assertThat(first.body()).asString(StandardCharsets.UTF_8).isEqualTo("enforce");
      }
    }
  }

  @Test
  void connectsWithAClientCertificate() throws Exception {
    Instant since = Instant.now().minusSeconds(60);
    Duration life = Duration.ofDays(1);
    CertificateIssuer ca = CertificateIssuer.create("etcd", since, life);
    PemFiles.write(folder.resolve("ca.crt"), List.of(ca.certificate()), true);
    write("server", ca.node(CertificateName.node("etcd", "a"), List.of("127.0.0.1"), since, life));
    write("client", ca.client(CertificateName.client("etcd", "b"), since, life));
    String trusted = "--ca=" + folder.resolve("ca.crt");
    try (RealEtcd etcd =
        RealEtcd.start(
            folder,
            "https",
            TlsChannelCredentials.newBuilder()
                .trustManager(folder.resolve("ca.crt").toFile())
                .keyManager(
                    folder.resolve("client.crt").toFile(), folder.resolve("client.key").toFile())
                .build(),
            "--client-cert-auth",
            "--trusted-ca-file=" + folder.resolve("ca.crt"),
            "--cert-file=" + folder.resolve("server.crt"),
            "--key-file=" + folder.resolve("server.key"))) {
      etcd.client.put("/a", "v");
      assertFails(run().from(etcd.url), 3, "TLS_FAILED: cannot connect to etcd at " + etcd.url);
      // In TLS 1.3 etcd rejects a client after the handshake, and its alert may get lost.
      assertFails(run().from(etcd.url, trusted), 3, "etcd at " + etcd.url);
      assertFails(run().from(etcd.url.replace("https", "http")), 3, "ETCD_UNAVAILABLE");

      String cert = "--cert=" + folder.resolve("client.crt");
      Result result = run().from(etcd.url, trusted, cert, "--key=" + folder.resolve("client.key"));
      assertThat(result.code()).as(result.err()).isZero();
      assertThat(keysInFile()).isEqualTo(etcd.client.all());
    }
  }

  @Test
  void wrongArgumentsAreRefused() throws IOException {
    String nobody = "http://127.0.0.1:" + FreePorts.find();
    assertFails(run().from(nobody), 3, "ETCD_UNAVAILABLE: cannot read from etcd at " + nobody);
    for (String url : List.of("", "127.0.0.1", "ftp://127.0.0.1:1", nobody + "," + nobody)) {
      assertFails(run().from(url), 2, "--from: must be one URL");
    }
    assertFails(run().from(nobody, "--ca", "ca.crt"), 2, "must begin with https://");
    assertFails(run().from(nobody, "--user", "root"), 2, "must be given together");
    assertFails(run().from(nobody.replace("http", "https"), "--ca", "gone.crt"), 2, "gone.crt");

    Files.writeString(file(), "an earlier import");
    assertThat(run().from(nobody).err()).contains("already exists");
    assertThat(file()).hasContent("an earlier import");
  }

  private void assertFails(Result result, int code, String message) {
    assertThat(result.err()).contains(message);
    assertThat(result.code()).as(result.err()).isEqualTo(code);
    assertThat(result.out()).isEmpty();
    assertThat(output).isEmptyDirectory();
  }

  private void write(String name, Issued issued) throws IOException {
    PemFiles.write(folder.resolve(name + ".crt"), List.of(issued.certificate()), true);
    PemFiles.write(folder.resolve(name + ".key"), issued.key(), true);
  }

  private static void postAsRoot(RealEtcd etcd, String path, String json) {
    String answer = post(etcd, "auth/authenticate", "{'name':'root','password':'pw'}");
    post(etcd, path, json, answer.replaceFirst("(?s).*\"token\":\"([^\"]+)\".*", "$1"));
  }

  /** Stele has no messages for etcd's user management, so this uses etcd's JSON gateway. */
  private static String post(RealEtcd etcd, String path, String json, String... token) {
    try {
      HttpURLConnection http =
          (HttpURLConnection) URI.create(etcd.url + "/v3/" + path).toURL().openConnection();
      try {
        for (String each : token) {
          http.setRequestProperty("Authorization", each);
        }
        http.setDoOutput(true);
        try (OutputStream out = http.getOutputStream()) {
          out.write(json.replace('\'', '"').getBytes(StandardCharsets.UTF_8));
        }
        return new String(http.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
      } finally {
        http.disconnect();
      }
    } catch (IOException e) {
      throw new AssertionError(path, e);
    }
  }

  private List<KeyValue> keysInFile() throws IOException {
    List<KeyValue> keys = new ArrayList<>();
    try (SnapshotReader reader = SnapshotReader.open(file())) {
      for (Optional<SnapshotFact> next = reader.next(); next.isPresent(); next = reader.next()) {
        SnapshotFact fact = next.get();
        if (fact.kind().equals("stele-etcd")) {
          keys.add(
              KeyValue.newBuilder()
                  .setKey(ByteString.copyFrom(EtcdKeys.decode(Key.of(fact.key())).unsafeArray()))
                  .setValue(ByteString.copyFrom(fact.body()))
                  .setCreateRevision(fact.createRevision())
                  .setModRevision(fact.modRevision())
                  .setVersion(fact.version())
                  .setLease(fact.lease().map(it -> EtcdKeys.leaseId(it.name())).orElse(0L))
                  .build());
        }
      }
    }
    return keys;
  }
}
