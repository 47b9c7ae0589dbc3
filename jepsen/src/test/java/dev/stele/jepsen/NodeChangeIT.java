// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.stele.jepsen.cluster.Launcher;
import dev.stele.jepsen.cluster.Launcher.Finished;
import dev.stele.jepsen.cluster.Launcher.Running;
import dev.stele.jepsen.cluster.ProcessCluster;
import dev.stele.jepsen.cluster.ProcessCluster.Newcomer;
import dev.stele.jepsen.cluster.ProcessCluster.Node;
import java.net.ConnectException;
import java.net.Socket;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import tools.jackson.databind.JsonNode;

/**
 * The nodes of a cluster change under load, by the commands of the documentation: nothing that was
 * acknowledged is lost or done twice (G3, G7), clients see no error, and all replicas hold the same
 * (G10).
 */
@Tag("long")
final class NodeChangeIT {
  private static final int BASE_PORT = 18_600;
  private static final Duration CHANGE = Duration.ofMinutes(2);
  private static final Duration READBACK = Duration.ofMinutes(4);

  /** What an election and the clients' way to the new leader take, on a busy machine. */
  private static final long LONGEST_STALL_MILLIS = 3_000;

  @TempDir Path directory;

  private final Launcher launcher = new Launcher(Path.of("..", "stele").toAbsolutePath());
  private ProcessCluster cluster;

  @BeforeEach
  void startThreeNodesThatKeepLittleOfTheirLogs() {
    cluster =
        new ProcessCluster(
            launcher,
            directory.resolve("data"),
            BASE_PORT,
            "raft.segment-size=1MiB",
            "raft.keep-log=1MiB",
            "storage.flush-interval=1s",
            "compaction.keep-revisions=0");
    cluster.start();
  }

  @AfterEach
  void stopThem() {
    cluster.close();
  }

  @Test
  void aNodeWhoseDataAreGoneIsReplacedUnderLoad() {
    Duration load = Duration.ofSeconds(40);
    Running running = startLoad(load);
    Node wiped =
        cluster.nodes().stream()
            .filter(node -> !node.id().equals(cluster.leader().id()))
            .findFirst()
            .orElseThrow();
    cluster.lose(wiped);
    Newcomer fresh = newcomer(3);
    List<String> endpoints = endpointsWithout(wiped);
    change(
        endpoints,
        "replace",
        wiped.id(),
        "--with",
        fresh.id(),
        "--api",
        fresh.api(),
        "--raft",
        fresh.raft());
    assertNothingIsLost(running, load);
    endpoints.add(fresh.api());
    assertAllHoldTheSame(endpoints, 3);
  }

  @Test
  void threeNodesBecomeFiveAndThreeAgainUnderLoad() {
    Duration load = Duration.ofSeconds(60);
    Running running = startLoad(load);
    List<String> endpoints = new ArrayList<>(cluster.nodes().stream().map(Node::client).toList());
    for (int number = 3; number <= 4; number++) {
      Newcomer fresh = newcomer(number);
      change(endpoints, "add", fresh.id(), "--api", fresh.api(), "--raft", fresh.raft());
      endpoints.add(fresh.api());
    }
    assertAllHoldTheSame(endpoints, 5);
    // The leader goes too, sooner or later: one of these is it, or has been.
    for (Node old : cluster.nodes().subList(0, 2)) {
      change(endpoints, "remove", old.id());
      endpoints.remove(old.client());
    }
    assertNothingIsLost(running, load);
    assertAllHoldTheSame(endpoints, 3);
  }

  /** One that is up, as an operator would see to before adding it. */
  private Newcomer newcomer(int number) {
    Newcomer started = cluster.startNewcomer(number);
    String[] api = started.api().split(":", -1);
    await()
        .atMost(Duration.ofMinutes(1))
        .ignoreExceptionsInstanceOf(ConnectException.class)
        .until(() -> {
          try (Socket listening = new Socket(api[0], Integer.parseInt(api[1]))) {
            return listening.isConnected();
          }
        });
    return started;
  }

  private Running startLoad(Duration duration) {
    return launcher.start(
        "bench",
        "put",
        "--endpoints",
        cluster.endpoints(),
        "--clients",
        "64",
        "--duration",
        duration.toSeconds() + "s",
        "--warmup",
        "1s",
        "--timeout",
        "30s",
        "--verify",
        "-o",
        "json");
  }

  private void change(List<String> endpoints, String... words) {
    List<String> command = new ArrayList<>(List.of("cluster"));
    command.addAll(List.of(words));
    command.addAll(List.of("--endpoints", String.join(",", endpoints)));
    long from = System.nanoTime();
    Finished changed = launcher.run(CHANGE, command.toArray(String[]::new));
    assertThat(changed.exitCode()).as("%s", changed).isZero();
    System.out.printf(
        "stele cluster %s: %d ms%n",
        String.join(" ", words), Duration.ofNanos(System.nanoTime() - from).toMillis());
  }

  private static void assertNothingIsLost(Running load, Duration duration) {
    Finished finished = load.await(duration.plus(READBACK));
    assertThat(finished.exitCode()).as("%s", finished).isZero();
    JsonNode report = finished.json();
    System.out.println(report);
    assertThat(report.get("verification").get("holds").asBoolean()).as("%s", report).isTrue();
    assertThat(report.get("errors")).as("%s", report).isEmpty();
    assertThat(report.get("longestGapMillis").asLong()).isLessThan(LONGEST_STALL_MILLIS);
  }

  /** A node that became a voter a moment ago may still be some entries behind. */
  private void assertAllHoldTheSame(List<String> endpoints, int nodes) {
    await()
        .atMost(Duration.ofMinutes(1))
        .untilAsserted(() -> {
          Finished compared = hash(endpoints);
          assertThat(compared.exitCode()).as("%s", compared).isZero();
          assertThat(compared.json().get("equal").asBoolean()).as("%s", compared).isTrue();
          assertThat(compared.json().get("nodes")).hasSize(nodes);
        });
  }

  private Finished hash(List<String> endpoints) {
    return launcher.run(
        Duration.ofSeconds(30), "hash", "--endpoints", String.join(",", endpoints), "-o", "json");
  }

  private List<String> endpointsWithout(Node gone) {
    return new ArrayList<>(
        cluster.nodes().stream().filter(node -> !node.equals(gone)).map(Node::client).toList());
  }
}
