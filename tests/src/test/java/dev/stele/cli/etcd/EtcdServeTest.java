// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.etcd;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.stele.cli.PatientClient;
import dev.stele.client.Keys;
import dev.stele.client.LeaseOptions;
import dev.stele.client.StoreClient;
import dev.stele.proto.peer.v1.EtcdMemberRequest;
import dev.stele.proto.peer.v1.EtcdPeerGrpc;
import dev.stele.server.api.etcd.member.PeerUrl;
import dev.stele.server.boot.StoreServer;
import dev.stele.server.boot.config.StoreConfig;
import dev.stele.server.common.DurableFiles;
import dev.stele.server.port.PeerIdentity;
import dev.stele.server.testing.FreePorts;
import dev.stele.server.transport.call.Credentials;
import dev.stele.testsupport.Programs;
import io.grpc.ChannelCredentials;
import io.grpc.Grpc;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.StatusRuntimeException;
import io.grpc.TlsChannelCredentials;
import io.grpc.stub.MetadataUtils;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/** etcd's runbooks, with the real etcdctl, on nodes of {@code stele etcd serve}. */
@Tag("integration")
@Execution(ExecutionMode.CONCURRENT)
final class EtcdServeTest {
  /** Each line is a certificate and the arguments of etcdctl. */
  private static final String PROVISIONING =
      """
      app auth enable
      app user add root:secret
      app user add root:other
      app user add web:first
      app user add app --no-password
      app role add admin
      app role add admin
      app role get admin
      app role grant-permission admin readwrite /web --prefix
      app role grant-permission admin read /a /c
      app role grant-permission admin write /one
      app role grant-permission missing read /a
      app role get admin
      app user grant-role web admin
      app user grant-role web missing
      app user grant-role missing admin
      app auth enable
      root user list
      root role list
      root user get web
      root put /b 1
      app get /b
      app user list
      app --user=web:wrong get /b
      app --user=web:first put /website 2
      app --user=web:first get /web --prefix
      app --user=web:first get /b
      app --user=web:first get /c
      app --user=web:first put /b 3
      app --user=web:first user get web
      app --user=web:first user add evil:evil
      app --user=web:first auth disable
      root user grant-role app admin
      app get /b
      root role revoke-permission admin /a /c
      root role revoke-permission admin /a /c
      app get /b
      root user revoke-role app admin
      root user revoke-role app admin
      root user delete root
      root user revoke-role root root
      root role delete admin
      root role add admin
      root user get web
      root user delete web
      app --user=root:secret auth disable
      app get /b
      """;

  @TempDir Path directory;

  @BeforeEach
  void createCertificates() throws Exception {
    ServedMember.createCertificates(directory);
  }

  private ChannelCredentials credentials(String certificate) throws IOException {
    return TlsChannelCredentials.newBuilder()
        .trustManager(directory.resolve("ca.crt").toFile())
        .keyManager(
            directory.resolve(certificate + ".crt").toFile(),
            directory.resolve(certificate + ".key").toFile())
        .build();
  }

  @Test
  void usersAndRolesBehaveAsInEtcd() throws Exception {
    try (ServedMember stele = new ServedMember(directory, "a").start("--client-cert-auth").ready();
        RealEtcd etcd =
            RealEtcd.start(
                directory,
                "https",
                credentials("root"),
                "--bcrypt-cost=4",
                "--client-cert-auth",
                "--trusted-ca-file=" + directory.resolve("ca.crt"),
                "--cert-file=" + directory.resolve("node.crt"),
                "--key-file=" + directory.resolve("node.key"))) {
      String expected = provision(etcd.url);

      assertThat(expected).contains("Authentication Enabled", "permission denied", "/website");
      assertThat(provision(stele.clientUrl)).isEqualTo(expected);
      assertThat(stele.etcdctl("user add w*:password")).contains("no space, comma, slash or *");
    }
  }

  private String provision(String url) throws Exception {
    StringBuilder transcript = new StringBuilder();
    for (String line : PROVISIONING.lines().toList()) {
      String[] parts = line.split(" ", 2);
      transcript.append("\n$ ").append(line).append('\n');
      transcript.append(ServedMember.etcdctl(directory, url, parts[0], parts[1]));
    }
    return transcript.toString();
  }

  @Test
  void membersJoinLeaveAndRejoinUnderTheSameName() throws Exception {
    try (ServedMember a = ServedMember.ofSeveral(directory, "a").start().ready();
        ServedMember b = ServedMember.ofSeveral(directory, "b")) {
      String[] existing = {
        "--initial-cluster=a=" + a.peerUrl + ",b=" + b.peerUrl, "--initial-cluster-state=existing"
      };
      assertThat(a.etcdctl("put key value")).isEqualTo("OK");
      assertThat(a.etcdctl("member add b --learner --peer-urls=" + b.peerUrl))
          .contains("ETCD_NAME=\"b\"");
      assertThat(a.etcdctl("member add c --peer-urls=" + b.peerUrl))
          .contains("Peer URLs already exists");
      String first = id(a, b);
      assertThat(row(a, b)).contains("unstarted");
      assertThat(a.etcdctl("member promote " + first)).contains("in sync with leader");
      String update = "member update " + first + " --peer-urls=";
      assertThat(a.etcdctl(update + b.peerUrl)).contains("updated");
      assertThat(a.etcdctl(update + "https://127.0.0.2:2380")).contains("add it again");

      // These flags suggest another API port, but the cluster's offset counts.
      int free = FreePorts.findRow(5);
      String crowded = ",c=https://127.0.0.1:" + free + ",d=https://127.0.0.1:" + (free + 2);
      b.start(existing[0] + crowded, existing[1]).ready();
      await().atMost(ServedMember.TIMEOUT).until(() -> row(a, b).contains("started, b,"));
      assertThat(row(a, b)).contains(b.clientUrl).endsWith("true");
      assertThat(b.etcdctl("member promote " + first)).contains("promoted");
      assertThat(row(a, b)).endsWith("false");

      assertThat(a.etcdctl("member remove " + first)).contains("removed");
      assertThat(a.etcdctl("member remove " + first)).contains("member not found");
      b.wipe();
      assertThat(a.etcdctl("member add b --peer-urls=" + b.peerUrl)).contains("added");
      b.start(existing).ready();
      await().atMost(ServedMember.TIMEOUT).until(() -> row(a, b).matches(".*started, b,.*false"));
      assertThat(id(a, b)).isNotEqualTo(first);

      // The first member is usually the leader, and the other one forwards the user's password.
      assertThat(b.etcdctl("user add root:secret"))
          .as(() -> a.state() + "; " + b.state())
          .contains("created");
      assertThat(b.etcdctl("member remove " + id(b, a))).contains("removed");
      b.close();
      assertThat(
              b.start("--initial-advertise-peer-urls=")
                  .ready()
                  .etcdctl("get key --print-value-only"))
          .isEqualTo("value");
    }
  }

  @Test
  void aLateFounderStartsAsExistingAndRejoinsAfterItLostItsData() throws Exception {
    try (ServedMember a = ServedMember.ofSeveral(directory, "a");
        ServedMember b = ServedMember.ofSeveral(directory, "b");
        ServedMember c = ServedMember.ofSeveral(directory, "c")) {
      String cluster =
          "--initial-cluster=a=%s,b=%s,c=%s,".formatted(a.peerUrl, b.peerUrl, c.peerUrl);
      a.start(cluster, "--initial-cluster-state=new");
      b.start(cluster, "--initial-cluster-state=new");
      assertThat(b.ready().etcdctl("put key value")).isEqualTo("OK");
      c.start(cluster, "--initial-cluster-state=existing").ready();
      await().atMost(ServedMember.TIMEOUT).until(() -> row(a, c).contains("started, c,"));
      String before = row(a, c);

      c.wipe();
      assertThat(c.start(cluster).ready().etcdctl("get key --print-value-only")).isEqualTo("value");
      await().atMost(ServedMember.TIMEOUT).until(() -> row(a, c).equals(before));
    }
  }

  /** As with kubeadm, the members have the same ports. Calls on loopback come from 127.0.0.1. */
  @Test
  void aFirstMemberThatListsOnlyItselfFindsItsClusterWhenThatCalls() throws Exception {
    int port = FreePorts.findRow(4);
    String cluster =
        "--initial-cluster=a=http://127.0.0.2:%s,b=http://127.0.0.1:%s"
            .formatted(port + 1, port + 1);
    String id;
    try (StoreServer b = StoreServer.start(plain("b", "127.0.0.1", port, cluster))) {
      try (StoreServer a = StoreServer.start(plain("a", "127.0.0.2", port, cluster))) {
        id = a.nodeId();
        assertThat(b.awaitReady(ServedMember.TIMEOUT)).isTrue();
        await()
            .atMost(ServedMember.TIMEOUT)
            .until(() ->
                ServedMember.run(directory, "etcdctl member list --endpoints=127.0.0.1:" + port)
                    .contains("started, a,"));
      }
      // Without a quorum, b calls only once for each election.
      await()
          .atMost(ServedMember.TIMEOUT)
          .untilAsserted(() -> {
            DurableFiles.REAL.delete(directory.resolve("a.etcd"));
            StoreConfig empty = plain("a", "127.0.0.2", port, "--initial-cluster-state=new");
            assertThat(empty.node().id()).isEqualTo(id);
            assertThat(empty.cluster().join()).isTrue();
          });
    }
  }

  private StoreConfig plain(String name, String host, int port, String flag) throws Exception {
    String peerUrl = "http://" + host + ":" + (port + 1);
    return EtcdServeCommand.prepare(
            ServedMember.terminal(
                directory,
                Map.of(
                    "STELE_CLUSTER_SECRET",
                    "known-to-this-test-only",
                    "STELE_NODE_STOP_TIMEOUT",
                    "1s")),
            List.of(
                "--name=" + name,
                "--listen-client-urls=http://" + host + ":" + port,
                "--listen-peer-urls=" + peerUrl,
                "--initial-advertise-peer-urls=" + peerUrl,
                flag))
        .config();
  }

  private static String row(ServedMember asked, ServedMember member) throws Exception {
    return asked
        .etcdctl("member list")
        .lines()
        .filter(it -> it.contains(member.peerUrl))
        .findFirst()
        .orElseThrow();
  }

  private static String id(ServedMember asked, ServedMember member) throws Exception {
    return row(asked, member).split(",", -1)[0];
  }

  @Test
  void aRestoredClusterStartsAndRefusesAMemberThatLostItsData() throws Exception {
    Path backup = directory.resolve("backup.db");
    try (RealEtcd etcd = RealEtcd.start(directory)) {
      ServedMember.run(directory, "etcdctl --endpoints=" + etcd.url + " put key value");
      RealEtcd.snapshot("save", backup.toString(), "--endpoints=" + etcd.url);
    }
    try (ServedMember a = ServedMember.ofSeveral(directory, "a");
        ServedMember b = ServedMember.ofSeveral(directory, "b")) {
      assertThatThrownBy(() -> a.start("--data-dir=etcd")).hasMessageContaining("etcd has run");
      String cluster = "--initial-cluster=a=" + a.peerUrl + ",b=" + b.peerUrl;
      for (ServedMember member : List.of(a, b)) {
        RealEtcd.snapshot(
            "restore",
            backup.toString(),
            cluster,
            "--name=" + member.name,
            "--data-dir=" + member.data,
            "--initial-advertise-peer-urls=" + member.peerUrl);
        // As in etcd's guide, no flag has the restored members or this one's peer URL.
        member.start("--initial-advertise-peer-urls=");
      }
      assertThat(b.ready().etcdctl("get key -w fields"))
          .contains("\"ModRevision\" : 2\n", "\"value\"");
      await().atMost(ServedMember.TIMEOUT).until(() -> row(a, b).contains("started, b,"));

      String id = b.server().nodeId();
      b.wipe();
      // While no peer responds, the member can only guess its id from the flags.
      String silent = "https://127.0.0.1:" + FreePorts.findRow(3);
      assertThat(b.start(cluster.replace(a.peerUrl, silent)).server().nodeId()).isNotEqualTo(id);
      b.close();
      StoreServer empty = b.start(cluster).server();
      assertThat(empty.nodeId()).isEqualTo(id);
      await()
          .atMost(ServedMember.TIMEOUT)
          .untilAsserted(
              () -> assertThat(empty.whyNotReady().orElseThrow()).contains("disaster-recovery.md"));
    }
  }

  @Test
  void clientsUseTlsWithoutThePeersAndEachUrlKeepsItsRules() throws Exception {
    int port = FreePorts.findRow(3);
    String plain = "http://127.0.0.1:" + port;
    String metrics = "https://127.0.0.1:" + (port + 2);
    try (ServedMember a = new ServedMember(directory, "a")) {
      a.startWith(
              List.of(
                  "--listen-client-urls=" + a.clientUrl + "," + plain,
                  "--listen-peer-urls=" + a.peerUrl.replace("https", "http"),
                  "--listen-metrics-urls=http://127.0.0.1:" + (port + 1) + "," + metrics,
                  "--cert-file=node.crt",
                  "--key-file=node.key",
                  "--trusted-ca-file=ca.crt",
                  "--client-cert-auth",
                  "--cipher-suites=TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384",
                  "--tls-max-version=TLS1.2",
                  "--quota-backend-bytes=1024"))
          .ready();
      String curl = "curl -sS --noproxy * --cacert ca.crt ";
      String root = curl + "--cert root.crt --key root.key ";
      String etcdctl = "etcdctl --dial-timeout=30s --command-timeout=30s --endpoints=" + plain;

      assertThat(ServedMember.run(directory, root + metrics + "/health")).contains("\"true\"");
      for (String refused :
          List.of(curl, root + "--tlsv1.3 ", root + "--ciphers ECDHE-ECDSA-AES128-GCM-SHA256 ")) {
        assertThat(ServedMember.run(directory, refused + a.clientUrl + "/version"))
            .as(refused)
            .contains("exit code");
      }
      assertThat(
              ServedMember.run(
                  directory,
                  curl + "-d {} " + a.clientUrl.replace("https", "http") + "/v3/lease/leases"))
          .contains("TLS only");
      try (StoreClient anonymous = PatientClient.connect(a.server().apiAddress().toString())) {
        assertThatThrownBy(() -> anonymous.facts().get(Keys.desired("web")).join())
            .hasMessageContaining("refuses anonymous");
      }

      assertThat(ServedMember.run(directory, etcdctl + " put key " + "v".repeat(1024)))
          .isEqualTo("OK");
      assertThat(a.etcdctl("put more 1")).contains("database space exceeded");
      assertThat(a.etcdctl("endpoint status")).contains("alarm:NOSPACE");
      assertThat(ServedMember.run(directory, curl + plain + "/health")).contains("ALARM NOSPACE");
      assertThat(a.etcdctl("del key")).isEqualTo("1");
      assertThat(a.etcdctl("alarm list")).isEmpty();

      assertThat(a.etcdctl("user add root:secret")).contains("created");
      assertThat(a.etcdctl("auth enable")).contains("Enabled");
      assertThat(ServedMember.run(directory, etcdctl + " get key")).contains("user name is empty");
      assertThat(ServedMember.run(directory, etcdctl + " --user=root:secret get key")).isEmpty();
    }
  }

  @Test
  void onlyAPeerCertificateForItsHostIdentifiesANode() throws Exception {
    try (ServedMember a = new ServedMember(directory, "a").start().ready()) {
      String other = PeerUrl.parse("https://127.0.0.1:1").orElseThrow().newNode("").id();
      String elsewhere = PeerUrl.parse("https://127.0.0.2:1").orElseThrow().newNode("").id();

      assertThat(callAsNode(a, "node", other)).contains("group_id");
      assertThat(callAsNode(a, "node", elsewhere)).contains("claims to be node");
      assertThat(callAsNode(a, "app", other)).contains("claims to be node");
      assertThat(
              ServedMember.run(
                  directory, "curl -sS --noproxy * --cacert ca.crt " + a.clientUrl + "/version"))
          .doesNotContain("etcdserver");
    }
  }

  /** Returns the error of a peer call without a group id, which only its handler checks. */
  private String callAsNode(ServedMember member, String certificate, String id) throws IOException {
    StoreConfig config = member.server().config();
    ManagedChannel channel =
        Grpc.newChannelBuilder(config.address().api(), credentials(certificate)).build();
    Metadata headers =
        Credentials.of(new PeerIdentity(id, config.cluster().secret()), config.node().id());
    try {
      return EtcdPeerGrpc.newBlockingStub(channel)
          .withInterceptors(MetadataUtils.newAttachHeadersInterceptor(headers))
          .withDeadlineAfter(ServedMember.TIMEOUT.toSeconds(), TimeUnit.SECONDS)
          .member(EtcdMemberRequest.getDefaultInstance())
          .toString();
    } catch (StatusRuntimeException e) {
      return String.valueOf(e.getMessage());
    } finally {
      channel.shutdownNow();
    }
  }

  @Test
  void usersAndRolesSurviveSaveAndRestore() throws Exception {
    Path backup = directory.resolve("backup.db");
    try (ServedMember a = new ServedMember(directory, "a").start("--client-cert-auth").ready()) {
      for (String command :
          List.of(
              "put /web 1",
              "user add root:secret",
              "user add web:first",
              "role add reader",
              "role grant-permission reader read /web",
              "user grant-role web reader",
              "auth enable",
              "snapshot save " + backup)) {
        assertThat(a.etcdctl(command)).doesNotContain("exit code");
      }
      a.wipe();
      RealEtcd.snapshot("restore", backup.toString(), "--data-dir=" + a.data);
      a.start("--client-cert-auth").ready();

      assertThat(ServedMember.etcdctl(directory, a.clientUrl, "app", "get /web"))
          .contains("permission denied");
      assertThat(
              ServedMember.etcdctl(
                  directory, a.clientUrl, "app", "--user=web:first get /web --print-value-only"))
          .isEqualTo("1");
    }
  }

  @Test
  void aSnapshotWithoutItsUsersIsRestoredOnlyOnRequest() throws Exception {
    Path backup = directory.resolve("backup.db");
    try (ServedMember a = new ServedMember(directory, "a").start("--client-cert-auth").ready()) {
      for (String command :
          List.of(
              "put /web 1",
              "user add root:secret",
              "user add app --no-password",
              "role add keys",
              "role grant-permission keys read \"\" --prefix",
              "user grant-role app keys",
              "auth enable")) {
        assertThat(a.etcdctl(command)).doesNotContain("exit code");
      }
      assertThat(ServedMember.etcdctl(directory, a.clientUrl, "app", "snapshot save " + backup))
          .doesNotContain("exit code");
      a.wipe();
      RealEtcd.snapshot("restore", backup.toString(), "--data-dir=" + a.data);

      assertThatThrownBy(() -> a.start("--client-cert-auth"))
          .hasMessageContaining("could not read users");
      a.start("--client-cert-auth", "--without-users").ready();
      assertThat(a.etcdctl("get /web --print-value-only")).isEqualTo("1");
      assertThat(ServedMember.etcdctl(directory, a.clientUrl, "app", "get /web"))
          .contains("permission denied");
    }
  }

  @Test
  void theKeysOfAnEtcdWithAuthenticationStayProtected() throws Exception {
    Path backup = directory.resolve("backup.db");
    try (RealEtcd etcd = RealEtcd.start(directory, "--bcrypt-cost=4")) {
      for (String command :
          List.of(
              "put /web 1",
              "user add root:old",
              "auth enable",
              "--user=root:old snapshot save " + backup)) {
        assertThat(ServedMember.run(directory, "etcdctl --endpoints=" + etcd.url + " " + command))
            .doesNotContain("exit code");
      }
    }
    try (ServedMember a = new ServedMember(directory, "a")) {
      RealEtcd.snapshot("restore", backup.toString(), "--data-dir=" + a.data);
      assertThatThrownBy(a::start).hasMessageContaining("etcd has authentication enabled");
      assertThatThrownBy(() -> a.start("--without-users"))
          .hasMessageContaining("--root-password-file is required");
      Files.writeString(directory.resolve("password"), "\n");
      assertThatThrownBy(() -> a.start("--without-users", "--root-password-file=password"))
          .hasMessageContaining("must have a first line");
      Files.writeString(directory.resolve("password"), "new\n");
      a.start("--without-users", "--root-password-file=password").ready();

      assertThat(a.etcdctl("get /web")).contains("exit code");
      assertThat(a.etcdctl("--user=root:old get /web")).contains("authentication failed");
      assertThat(a.etcdctl("--user=root:new get /web --print-value-only")).isEqualTo("1");
      assertThat(a.etcdctl("--user=root:new user add web:first")).isEqualTo("User web created");
    }
  }

  @Test
  void theJsonGatewayCanBeDisabledAsInEtcd() throws Exception {
    String flag = "--enable-grpc-gateway=false";
    try (ServedMember a = new ServedMember(directory, "a");
        RealEtcd etcd = RealEtcd.start(directory, flag);
        HttpClient http = HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build()) {
      String url = a.clientUrl.replace("https", "http");
      String peer = "-peer-urls=" + a.peerUrl.replace("https", "http");
      a.startWith(
              List.of(
                  "--listen-client-urls=" + url,
                  "--listen" + peer,
                  "--initial-advertise" + peer,
                  flag))
          .ready();

      for (String server : List.of(etcd.url, url)) {
        HttpRequest range =
            HttpRequest.newBuilder(URI.create(server + "/v3/kv/range"))
                .POST(BodyPublishers.ofString("{\"key\":\"YQ==\"}"))
                .build();
        HttpRequest version = HttpRequest.newBuilder(URI.create(server + "/version")).build();
        assertThat(http.send(range, BodyHandlers.discarding()).statusCode())
            .as(server)
            .isEqualTo(404);
        assertThat(http.send(version, BodyHandlers.discarding()).statusCode())
            .as(server)
            .isEqualTo(200);
        assertThat(ServedMember.run(directory, "etcdctl --endpoints=" + server + " put a 1"))
            .isEqualTo("OK");
      }
    }
  }

  @Test
  void aRestoreWithABumpedRevisionStartsAboveIt() throws Exception {
    Path backup = directory.resolve("backup.db");
    try (ServedMember a = new ServedMember(directory, "a").start().ready()) {
      a.etcdctl("put /web 1");
      a.etcdctl("snapshot save " + backup);
      a.wipe();
      String restore =
          Programs.ofEtcd35("etcdutl")
              + " snapshot restore --bump-revision=2000000000000 --mark-compacted ";
      assertThat(ServedMember.run(directory, restore + backup + " --data-dir=" + a.data))
          .doesNotContain("exit code");
      a.start().ready();

      assertThat(a.server().revision()).isGreaterThan(2_000_000_000_000L);
      assertThat(a.etcdctl("get /web --print-value-only")).isEqualTo("1");
    }
  }

  @Test
  void aForcedMemberIsHealthyOnlyOnceItsEpochHasBegun() throws Exception {
    try (ServedMember a = new ServedMember(directory, "a").start().ready()) {
      assertThat(a.etcdctl("put key value")).isEqualTo("OK");
      a.close();
      String metrics = "http://127.0.0.1:" + FreePorts.find();
      HttpClient http = HttpClient.newHttpClient();
      HttpRequest health = HttpRequest.newBuilder(URI.create(metrics + "/health")).build();
      a.start("--force-new-cluster", "--listen-metrics-urls=" + metrics);

      await()
          .atMost(Duration.ofSeconds(30))
          .pollInterval(Duration.ofMillis(5))
          .until(
              () -> http.send(health, HttpResponse.BodyHandlers.discarding()).statusCode() == 200);
      long whenHealthy = a.server().revision();
      // The epoch skips far ahead. The member's own registration takes a few revisions.
      assertThat(a.ready().server().revision()).isLessThan(whenHealthy + 100);
    }
  }

  /** Scheduled backups hold a native lease. */
  @Test
  void aForcedMemberKeepsEtcdLeasesAndEndsNativeOnes() throws Exception {
    String lease;
    try (ServedMember a = new ServedMember(directory, "a").startWithoutPeerTls().ready();
        StoreClient store = PatientClient.connect(a.server().apiAddress().toString())) {
      lease = a.etcdctl("lease grant 600").split(" ", -1)[1];
      assertThat(a.etcdctl("put key value --lease=" + lease)).isEqualTo("OK");
      store.leases().grant("publisher", LeaseOptions.ttl(Duration.ofHours(1))).join();
    }

    try (ServedMember moved =
            new ServedMember(directory, "a").startWithoutPeerTls("--force-new-cluster").ready();
        StoreClient store = PatientClient.connect(moved.server().apiAddress().toString())) {
      assertThat(moved.etcdctl("lease timetolive --keys " + lease))
          .contains("attached keys([key])");
      assertThat(store.leases().get("publisher").join()).isEmpty();
    }
  }

  @Test
  void theLastMemberIsForcedOnceAndEtcdDoesNotStartOnItsData() throws Exception {
    try (ServedMember a = ServedMember.ofSeveral(directory, "a");
        ServedMember b = ServedMember.ofSeveral(directory, "b")) {
      assertThatThrownBy(() -> a.start("--force-new-cluster")).hasMessageContaining("has none");
      String cluster = "--initial-cluster=a=" + a.peerUrl + ",b=" + b.peerUrl;
      a.start(cluster);
      b.start(cluster).ready();
      String lease = a.ready().etcdctl("lease grant 600").split(" ", -1)[1];
      assertThat(a.etcdctl("put key value --lease=" + lease)).isEqualTo("OK");
      a.close();
      b.wipe();

      assertThat(
              ServedMember.run(
                  directory,
                  "etcd --data-dir="
                      + a.data
                      + " --listen-client-urls=http://127.0.0.1:0 --advertise-client-urls=http://127.0.0.1:0 --listen-peer-urls=http://127.0.0.1:0"))
          .contains("exit code");
      Set<Long> epochs = new HashSet<>();
      for (int start = 0; start < 2; start++) {
        a.start(cluster, "--force-new-cluster").ready();
        assertThat(a.etcdctl("get key --print-value-only")).isEqualTo("value");
        epochs.add(a.server().revision() >> 16);
        a.close();
      }
      assertThat(epochs).as("the epochs").singleElement().isNotEqualTo(0L);
      assertThat(a.data.resolve("member/stele.epoch-0/node.json")).exists();
    }
  }
}
