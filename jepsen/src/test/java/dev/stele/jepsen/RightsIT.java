// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.client.Keys;
import dev.stele.client.PutOptions;
import dev.stele.client.StoreClient;
import dev.stele.client.StoreClientBuilder;
import dev.stele.client.kind.KindPolicy;
import dev.stele.jepsen.check.Checker.Checkers;
import dev.stele.jepsen.check.Checker.Limits;
import dev.stele.jepsen.check.Verdict;
import dev.stele.jepsen.history.Action;
import dev.stele.jepsen.history.Operation;
import dev.stele.jepsen.workload.HistoryRecorder;
import dev.stele.jepsen.workload.HistoryRecorder.Clock;
import dev.stele.jepsen.workload.HistoryRecorder.Leaders;
import dev.stele.jepsen.workload.RightsWorkload;
import dev.stele.jepsen.workload.Workers;
import dev.stele.jepsen.workload.Workers.Clients;
import dev.stele.jepsen.workload.Workload.KeySpace;
import dev.stele.jepsen.workload.Workload.Workloads;
import dev.stele.server.testing.LocalCluster;
import dev.stele.tls.TlsFiles;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;

/**
 * Rights are taken away and given back while the nodes of a secure cluster fail. {@code stele
 * jepsen run --secure} does the same to processes, under all faults.
 */
@Tag("long")
final class RightsIT {
  private static final Duration MAX_WAIT = Duration.ofMinutes(2);

  /** Requests that are answered before each fault, and during it. */
  private static final long SOME = 300;

  private static final Map<String, String> SECURE =
      Map.of("cluster.name", "jepsen", "tls.mode", "require", "cluster.auth", "enforce");

  private final HistoryRecorder recorder = new HistoryRecorder(new Clock(), new Leaders());

  @Test
  void revokedPermissionStaysRevokedDuringFailoverAndLag() throws Throwable {
    try (LocalCluster cluster = LocalCluster.start(3, SECURE)) {
      permit(cluster);
      work(cluster, () -> fail(cluster));
    }
    List<Operation> history = recorder.operations();
    assertThat(history)
        .as("callers were refused, too")
        .anyMatch(it -> it.error() != null && it.error().startsWith("FORBIDDEN"))
        .anyMatch(it -> it.isOk() && it.action() instanceof Action.Write);
    assertThat(Checkers.check("rights", history, Limits.defaults()).overall())
        .isInstanceOf(Verdict.Valid.class);
  }

  /** Nobody has a right at first, so nothing would be written without the warden. */
  @Test
  void callersGetTheirRightsWhileTheFirstNodeIsDown() throws Throwable {
    try (LocalCluster cluster = LocalCluster.start(3, SECURE)) {
      permit(cluster);
      cluster.kill(0);
      work(cluster, () -> Awaitility.await().atMost(MAX_WAIT).until(this::hasWritten));
    }
  }

  private boolean hasWritten() {
    return recorder.operations().stream()
        .anyMatch(it -> it.isOk() && it.action() instanceof Action.Write);
  }

  private void work(LocalCluster cluster, Executable meanwhile) throws Throwable {
    try (Clients clients =
        new Clients(
            cluster.endpoints(), (client, caller) -> show(client, cluster.client(caller)))) {
      Workers workers =
          new Workers(
              Workloads.RIGHTS.in(new KeySpace(KeySpace.KIND + "/rights/")),
              recorder,
              clients,
              new Workers.Load(Workloads.RIGHTS.processes(), Duration.ZERO),
              new SplittableRandom(7));
      workers.start();
      try {
        meanwhile.execute();
      } finally {
        workers.stop();
      }
      workers.conclude(true);
      assertThat(workers.problems()).isEmpty();
    }
  }

  private static void show(StoreClientBuilder client, TlsFiles files) {
    client.tls(files.authorities(), files.certificate().orElseThrow(), files.key().orElseThrow());
  }

  /** Only a node can give the first permission. */
  private static void permit(LocalCluster cluster) {
    Path folder = cluster.directory().resolve("tls");
    StoreClientBuilder asNode =
        StoreClient.builder().endpoints(cluster.endpoints()).requestTimeout(Duration.ofMinutes(1));
    asNode.tls(folder.resolve("ca.crt"), folder.resolve("n0.crt"), folder.resolve("n0.key"));
    try (StoreClient node = asNode.build()) {
      var unused = node.facts().put(Keys.kind(KeySpace.KIND), KindPolicy.bytes()).join();
      RightsWorkload.permissions()
          .forEach((key, body) ->
              node.facts()
                  .raw()
                  .put(Keys.bytes(key), KeySpace.bytes(body), PutOptions.none())
                  .join());
    }
  }

  private void fail(LocalCluster cluster) throws InterruptedException {
    awaitAnswers();
    int killed = cluster.awaitLeader(MAX_WAIT);
    cluster.kill(killed);
    awaitAnswers();
    cluster.restart(killed);
    int alone = cluster.awaitLeader(MAX_WAIT);
    cluster.isolate(alone);
    awaitAnswers();
    cluster.heal();
    int lagging = (cluster.awaitLeader(MAX_WAIT) + 1) % cluster.size();
    cluster.pause(lagging);
    awaitAnswers();
    cluster.resume(lagging);
    assertThat(cluster.awaitReady(MAX_WAIT)).isTrue();
    awaitAnswers();
  }

  private void awaitAnswers() {
    long enough = recorder.answered() + SOME;
    Awaitility.await().atMost(MAX_WAIT).until(() -> recorder.answered() >= enough);
  }
}
