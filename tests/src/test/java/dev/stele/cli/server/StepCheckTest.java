// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.server;

import static dev.stele.cli.server.LocalRelay.TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.google.protobuf.ByteString;
import dev.stele.client.Keys;
import dev.stele.client.Operation;
import dev.stele.client.StoreClient;
import dev.stele.client.kind.KindPolicy;
import dev.stele.proto.etcd.LeaseGrantRequest;
import dev.stele.proto.etcd.LeaseGrpc;
import dev.stele.proto.etcd.LeaseKeepAliveRequest;
import dev.stele.proto.etcd.WatchCreateRequest;
import dev.stele.proto.etcd.WatchGrpc;
import dev.stele.proto.etcd.WatchRequest;
import dev.stele.server.testing.LocalCluster;
import dev.stele.tls.TlsFiles;
import io.grpc.Grpc;
import io.grpc.InsecureChannelCredentials;
import io.grpc.ManagedChannel;
import io.grpc.stub.StreamObserver;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/** {@code stele doctor --before} with other protocols, relays, and callers that may not use it. */
@Tag("integration")
@Execution(ExecutionMode.CONCURRENT)
final class StepCheckTest {
  private LocalCluster cluster;
  private TlsFiles admin;

  @BeforeEach
  void start() throws InterruptedException {
    cluster =
        LocalCluster.start(
            1,
            Map.of(
                "tls.mode", "allow",
                "etcd.listen", LocalCluster.FREE_PORT,
                "web.listen", LocalCluster.FREE_PORT));
    admin = cluster.admin("root");
  }

  @AfterEach
  void stop() {
    cluster.close();
  }

  private static String run(TlsFiles caller, String endpoint, String command) {
    String options = ";--timeout=30s;--endpoints=%s;--ca=%s;--cert=%s";
    return LocalRelay.stele(
        (command.replace(' ', ';').replace('_', ' ')
                + options.formatted(
                    endpoint, caller.authorities(), caller.certificate().orElseThrow()))
            .split(";", -1));
  }

  /** Runs as the admin. An underscore is a space within an argument. */
  private String run(String command) {
    return run(admin, cluster.endpoints().get(0), command);
  }

  private void succeed(String command) {
    assertThat(run(command)).endsWith("code 0");
  }

  /** The mode observe applies a revocation, but leaves the caller its access. */
  private void revoke(String command) {
    assertThat(run(command)).contains("the change is applied").endsWith("code 4");
  }

  /** Waits until the check with a period of one second prints this. */
  private void awaitCheck(String step, String pattern) {
    await()
        .atMost(TIMEOUT)
        .pollInterval(Duration.ofMillis(200))
        .untilAsserted(() ->
            assertThat(run("doctor --period 1s --before " + step))
                .containsPattern("(?s)" + pattern));
  }

  /** Opens a stream, and waits for the response to its only request. */
  private static <Q, R> void open(Function<StreamObserver<R>, StreamObserver<Q>> method, Q request)
      throws Exception {
    CompletableFuture<R> first = new CompletableFuture<>();
    StreamObserver<R> responses =
        new StreamObserver<>() {
          @Override
          public void onNext(R response) {
            first.complete(response);
          }

          @Override
          public void onError(Throwable thrown) {
            first.completeExceptionally(thrown);
          }

          @Override
          public void onCompleted() {}
        };
    method.apply(responses).onNext(request);
    assertThat(first.get(TIMEOUT.toSeconds(), TimeUnit.SECONDS)).isNotNull();
  }

  @Test
  void idleEtcdStreamsFromBeforeTheObservationAreNamed() throws Exception {
    ManagedChannel etcd =
        Grpc.newChannelBuilder(cluster.etcdEndpoints().get(0), InsecureChannelCredentials.create())
            .userAgent("forgotten")
            .build();
    try {
      WatchCreateRequest.Builder watch =
          WatchCreateRequest.newBuilder().setKey(ByteString.copyFromUtf8("/idle"));
      open(
          WatchGrpc.newStub(etcd)::watch,
          WatchRequest.newBuilder().setCreateRequest(watch).build());
      LeaseGrantRequest grant = LeaseGrantRequest.newBuilder().setID(7).setTTL(600).build();
      long lease = LeaseGrpc.newBlockingStub(etcd).leaseGrant(grant).getID();
      open(
          LeaseGrpc.newStub(etcd)::leaseKeepAlive,
          LeaseKeepAliveRequest.newBuilder().setID(lease).build());
      succeed("auth mode observe");

      awaitCheck("require-tls", "LeaseKeepAlive, Watch/Watch .connected now, etcd forgotten");
      awaitCheck(
          "enforce", "anonymous may not read etcd:/idle, write lease/stele-etcd/.*open stream");
      awaitCheck("enforce", "anonymous at 127.0.0.1 called .*forgotten");
      succeed("auth role set old read_etcd:/idle");
      succeed("auth grant old anonymous");
      awaitCheck("enforce", "may not write lease/stele-etcd/.*open stream");
      succeed("auth role set old read_etcd:/idle write_lease/stele-etcd/");
      awaitCheck("enforce", "enforce is safe.*code 0");
      revoke("auth role set old write_lease/stele-etcd/");
    } finally {
      etcd.shutdownNow();
    }
    awaitCheck("require-tls", "require-tls is safe.*code 0");
    // The watch was idle, but lacked its right until it ended.
    assertThat(run("doctor --before enforce")).containsPattern("read etcd:/idle .last needed");

    assertThat(LocalRelay.http(cluster.webEndpoints().get(0), "/v1/cluster/hello"))
        .contains("header");
    assertThat(LocalRelay.http(cluster.etcdEndpoints().get(0), "/metrics")).contains("etcd_");
    assertThat(run("doctor --before require-tls"))
        .containsPattern("Cluster/Hello .*, json")
        .containsPattern("called /metrics.*, etcd");
  }

  @Test
  void aRightThatIsRevokedWithinThePeriodMayHaveBeenUsed() {
    succeed("auth role set job write_desired/nightly/");
    succeed("auth grant job cron");
    succeed("auth mode observe");
    awaitCheck("enforce", "enforce is safe");

    // This replaces the role's rules.
    revoke("auth role set job write_desired/weekly/");
    assertThat(run("doctor --before enforce"))
        .contains(
            "client/cron may have used what it lost within the period: write desired/nightly/");
    awaitCheck("enforce", "enforce is safe");

    succeed("auth role set job write_desired/");
    assertThat(run("doctor --before enforce")).doesNotContain("cron");
  }

  @Test
  void aUserOfAKindNeedsNoRuleToGetItsPolicy() {
    succeed("kind set app --type json");
    succeed("auth mode observe");
    assertThat(run(cluster.client("bob"), cluster.endpoints().get(0), "get kind/app"))
        .endsWith("code 0");
    assertThat(run("doctor --before enforce")).containsPattern("bob may not .*read kind/app");

    succeed("auth role set app read_app/");
    succeed("auth grant app bob");
    assertThat(run("doctor --before enforce")).doesNotContain("bob");
  }

  @Test
  void relaysAndTheirCallersAreChecked() throws InterruptedException {
    try (LocalRelay plain = new LocalRelay(cluster, "us").start().ready()) {
      awaitCheck("require-tls", "plaintext-peers.*relay/us: has tls.mode: off.*code 1");
      assertThat(LocalRelay.stele("doctor", "--before=enforce", "--endpoints=" + plain.endpoint()))
          .doesNotEndWith("code 0");
    }

    Path files = cluster.directory().resolve("tls");
    assertThat(
            LocalRelay.stele(
                "cert", "relay", "eu", "--host=127.0.0.1", "--days=1", "--dir=" + files))
        .endsWith("code 0");
    succeed("auth grant relay spiffe://stele/relay/eu");
    succeed("auth mode observe");
    try (LocalRelay relay =
        new LocalRelay(cluster, "eu")
            .set("cluster.secret", "")
            .set("tls.mode", "allow")
            .set("tls.ca", files.resolve("ca.crt").toString())
            .set("tls.cert", files.resolve("eu.crt").toString())
            .set("tls.key", files.resolve("eu.key").toString())
            .start()
            .ready()) {
      awaitCheck("enforce", "enforce is safe.* on n0, relay/eu\\s+exit code 0");
      assertThat(run(admin, relay.endpoint(), "doctor --before enforce --period 1s"))
          .contains("this is a relay")
          .endsWith("code 3");

      assertThat(run(cluster.client("bob"), relay.endpoint(), "put desired/a --replicas 1"))
          .endsWith("code 0");
      assertThat(relay.get("web", "/v1/facts/list?prefix=desired/")).contains("desired/a");
      assertThat(run("doctor --before enforce"))
          .containsPattern("n0: spiffe://stele/client/bob may not .*write desired/a")
          .contains("n0: spiffe://stele/relay/eu may not write desired/a")
          .contains("relay/eu: anonymous may not read desired/")
          .contains("relay/us: left the cluster within the period");
      assertThat(run("doctor --before require-tls"))
          .contains("relay/eu: anonymous at 127.0.0.1 called Facts/List")
          .doesNotContain("n0: anonymous");
    }
    assertThat(run("doctor --before enforce")).containsPattern("relay/eu: (did not answer|left)");
  }

  @Test
  void everyRightOfATransactionIsNeededAndOnlyAdminsSeeThem() throws InterruptedException {
    succeed("auth mode observe");
    TlsFiles bob = cluster.client("bob", List.of("read cluster", "write kind/app"));
    try (StoreClient client =
        LocalRelay.client(cluster.endpoints())
            .tls(bob.authorities(), bob.certificate().orElseThrow(), bob.key().orElseThrow())
            .build()) {
      client.facts().put(Keys.kind("app"), KindPolicy.bytes()).join();
      client
          .facts()
          .txn()
          .then(
              Operation.put(Keys.bytes("app/a"), new byte[1]),
              Operation.put(Keys.bytes("app/b"), new byte[1]))
          .commit()
          .join();
    }
    assertThat(run("doctor --before enforce")).contains("bob may not write app/a, write app/b");
    assertThat(run(bob, cluster.endpoints().get(0), "doctor --before enforce"))
        .contains("lacks the role admin")
        .doesNotContain("app/a")
        .endsWith("code 5");

    assertThat(run("doctor --before tls"))
        .contains("upgrade, require-tls or enforce")
        .endsWith("code 2");
    assertThat(run("doctor --period 1h")).contains("needs --before").endsWith("code 2");
    assertThat(run("doctor --before enforce --period 35d")).endsWith("code 1");
    assertThat(run("doctor --before enforce --period 36d")).contains("35 days").endsWith("code 2");
    assertThat(run("doctor --before enforce --period 999ms")).endsWith("code 2");

    cluster.stop(0);
    cluster.restart(0);
    assertThat(cluster.awaitReady(TIMEOUT)).isTrue();
    assertThat(run("doctor --before enforce -o json"))
        .contains("callers-unknown")
        .doesNotContain("bob")
        .endsWith("code 1");
  }
}
