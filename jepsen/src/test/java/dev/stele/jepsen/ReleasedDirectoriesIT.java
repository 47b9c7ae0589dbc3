// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen;

import static dev.stele.jepsen.cluster.ServerTrio.NODES;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.stele.jepsen.cluster.Launcher;
import dev.stele.jepsen.cluster.Launcher.Finished;
import dev.stele.jepsen.cluster.Launcher.Running;
import dev.stele.jepsen.cluster.ReleaseBuilds;
import dev.stele.jepsen.cluster.ServerTrio;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * This build continues where the latest release has left a data directory undecided, rejoining,
 * CORRUPT or restored. The situations share a cluster, because each start takes seconds.
 */
@Tag("long")
final class ReleasedDirectoriesIT {
  private static final int BASE_PORT = 19_700;
  private static final Duration MAX_WAIT = Duration.ofMinutes(2);
  private static final String KEY = "desired/prod/web";

  /** Level 8 is the highest that the release supports. */
  private static final List<String> SETTINGS =
      List.of("node.max-feature-level=8", "storage.flush-interval=1s", "storage.scrub-interval=2s");

  @TempDir Path directory;

  private final Path releasedScript = ReleaseBuilds.latest();
  private final Path config = releasedScript.resolveSibling("config/server.yaml");
  private final Launcher released = new Launcher(releasedScript);
  private final Launcher current = new Launcher(Path.of("..", "stele").toAbsolutePath());
  private final Map<Integer, Running> nodes = new HashMap<>();
  private ServerTrio trio;

  @BeforeEach
  void createTrio() {
    trio = new ServerTrio(directory, BASE_PORT);
  }

  @AfterEach
  void killAll() {
    List.copyOf(nodes.keySet()).forEach(this::kill);
  }

  @Test
  void startsOnDirectoriesInEveryCondition() throws IOException {
    undecided();
    corrupt();
    rejoining();
    restored();
  }

  /** n0 has waited for its peers in vain. It then founds a cluster with two of the release. */
  private void undecided() {
    start(released, 0);
    awaitUnready(0);
    kill(0);
    assertThat(marker(0)).content().contains("undecided");

    start(current, 0);
    start(released, 1);
    start(released, 2);
    awaitReady();
    run(current, "put", KEY, "--replicas", "37", "--endpoints", trio.endpoints());
  }

  /** The release's scrub finds a damaged file. The node stays out even if the file reads again. */
  private void corrupt() throws IOException {
    Path alarm = trio.data(1).resolve("CORRUPT");
    await().atMost(MAX_WAIT).until(() -> !tables(1).isEmpty());
    List<Path> tables = tables(1);
    invertFirstBytes(tables);
    await().atMost(MAX_WAIT).until(() -> Files.exists(alarm));
    kill(1);
    invertFirstBytes(tables);

    start(current, 1);
    await().atMost(MAX_WAIT).until(() -> ServerTrio.log(nodes.get(1)).contains("--> Damaged"));
    awaitUnready(1);
    assertThat(current.run(MAX_WAIT, "get", KEY, "--local", "--endpoints", trio.endpoint(1)))
        .matches(refused -> refused.exitCode() != 0 && refused.errors().contains("CORRUPT"));
    run(current, "cluster", "rejoin", trio.data(1).toString());
    awaitReady();
    assertHasTheFact(1);
  }

  /** n2 has lost its disk, and has learned so while there was no quorum to repair it. */
  private void rejoining() throws IOException {
    kill(1);
    kill(2);
    Files.move(trio.data(2), directory.resolve("lost"));
    start(released, 2);
    await()
        .atMost(MAX_WAIT)
        .untilAsserted(() -> assertThat(marker(2)).content().contains("newcomer", "incarnation"));
    kill(2);

    start(current, 2);
    start(current, 1);
    awaitReady();
    assertHasTheFact(2);
  }

  /** The release has restored a backup, but no node has started on it. */
  private void restored() throws IOException {
    String backup = directory.resolve("backup.snapshot").toString();
    run(released, "snapshot", "save", backup, "--endpoints", trio.endpoints());
    killAll();
    for (int node = 0; node < NODES; node++) {
      Files.move(trio.data(node), directory.resolve("replaced-" + node));
      List<String> command = new ArrayList<>(List.of("snapshot", "restore", backup));
      command.addAll(trio.options(config, node, SETTINGS));
      run(released, command.toArray(String[]::new));
      start(current, node);
    }

    awaitReady();
    assertHasTheFact(0);
    run(current, "put", KEY, "--replicas", "38", "--endpoints", trio.endpoints());
  }

  private void start(Launcher build, int node) {
    nodes.put(node, trio.start(build, config, node, SETTINGS));
  }

  private void kill(int node) {
    Running running = nodes.remove(node);
    running.process().destroyForcibly();
    running.await(MAX_WAIT);
  }

  private void awaitReady() {
    nodes.forEach(trio::awaitReady);
  }

  private void awaitUnready(int node) {
    await().atMost(MAX_WAIT).until(() -> trio.readiness(node) == 503);
  }

  private void assertHasTheFact(int node) {
    assertThat(run(current, "get", KEY, "--local", "--endpoints", trio.endpoint(node)))
        .containsPattern("replicas\\W+37");
  }

  private static String run(Launcher build, String... command) {
    Finished finished = build.run(MAX_WAIT, command);
    assertThat(finished.exitCode()).as("%s", finished).isZero();
    return finished.output();
  }

  private Path marker(int node) {
    return trio.data(node).resolve("node.json");
  }

  private List<Path> tables(int node) throws IOException {
    try (Stream<Path> files = Files.walk(trio.data(node).resolve("store"))) {
      return files.filter(file -> file.toString().endsWith(".sst")).toList();
    }
  }

  private static void invertFirstBytes(List<Path> files) throws IOException {
    for (Path file : files.stream().filter(Files::exists).toList()) {
      try (RandomAccessFile open = new RandomAccessFile(file.toFile(), "rw")) {
        int first = open.read();
        open.seek(0);
        open.write(~first);
      }
    }
  }
}
