// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.dev;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.sun.net.httpserver.HttpServer;
import dev.stele.cli.CliRun;
import dev.stele.cli.CliRun.Result;
import dev.stele.cli.dev.DevCluster.Readiness;
import dev.stele.server.testing.FreePorts;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/** Shell scripts replace the node processes; the smoke test covers real ones. */
@Tag("integration")
final class DevCommandTest {
  /** Ten for each node, of which it uses three. */
  private static final int PORTS_OF_THREE = 23;

  private static final String BACKUP = "../tests/src/test/released/4fd8819b/backup.snapshot";

  @TempDir private Path folder;
  private final CliRun cli = new CliRun();
  private HttpServer health;
  private int port;

  @BeforeEach
  void takeAPort() throws IOException {
    // The script never listens: this answers for it, so that only the process is in question.
    port = FreePorts.findRow(PORTS_OF_THREE);
    health = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    cli.in(folder);
  }

  @AfterEach
  void stopEverything() {
    health.stop(0);
    cli.run("dev", "--stop");
  }

  @Test
  void startupCrashShowsTheLogTailAndCleansUp() throws IOException {
    launcher(
        """
        #!/bin/sh
        [ "${3##*/n1/}" != server.yaml ] || { echo 'no such disk'; exit 1; }
        exec sleep 600\
        """);
    Result result = cli.run("dev", "--detach", "--port", String.valueOf(port));
    assertThat(result.code()).isEqualTo(3);
    assertThat(result.err())
        .contains("stele: NOT_STARTED: node n1 exited during startup")
        .doesNotContain("quorum", "cluster status")
        .contains("no such disk");
    assertThat(Files.exists(folder.resolve(".stele/dev/n0/pid"))).isFalse();
    assertThat(cli.run("dev", "--stop").out()).startsWith("nothing was running");
  }

  @Test
  void nodesAreTunedForLightLoad() throws IOException {
    launcher("#!/bin/sh\necho \"load is $STELE_SERVER_LOAD\"; exit 1");

    assertThat(cli.run("dev", "--detach", "--port", String.valueOf(port)).err())
        .contains("load is light");
  }

  @Test
  void aPortInUseIsNamedAndNothingIsStarted() throws IOException {
    launcher("#!/bin/sh\nexec sleep 600");
    try (ServerSocket taken = new ServerSocket(port + 10, 1, InetAddress.getLoopbackAddress())) {
      Result result = cli.run("dev", "--detach", "--port", String.valueOf(port), "-o", "json");
      assertThat(result.code()).isEqualTo(2);
      assertThat(result.err())
          .contains("port " + taken.getLocalPort() + " (node n1) is in use")
          .contains("\"field\":\"--port\"");
    }
    assertThat(Files.exists(folder.resolve(".stele/dev/n0"))).isFalse();
  }

  @Test
  void foreignDirectoryIsNeitherUsedNorWiped() throws IOException {
    Files.createDirectories(folder.resolve("mine"));
    Files.writeString(folder.resolve("mine/letter.txt"), "dear");
    Result result = cli.run("dev", "--fresh", "--data", "mine");
    assertThat(result.code()).isEqualTo(2);
    assertThat(folder.resolve("mine/letter.txt")).hasContent("dear");
  }

  @Test
  void freshDeletesTheClusterData() throws IOException {
    DevPlan.create(folder.resolve(".stele/dev"), 1, port).save();
    Files.writeString(folder.resolve(".stele/dev/dev.lock"), "");
    assertThat(cli.run("dev", "--stop", "--fresh").code()).isZero();
    assertThat(DevPlan.load(folder.resolve(".stele/dev"))).isEmpty();
    assertThat(Files.exists(folder.resolve(".stele/dev/n0"))).isFalse();
  }

  @Test
  void freshKeepsForeignFiles() throws IOException {
    Path data = folder.resolve(".stele/dev");
    DevPlan.create(data, 1, port).save();
    Files.writeString(data.resolve("dev.lock"), "");
    Files.writeString(data.resolve("backup.snapshot"), "all there is");
    assertThat(cli.run("dev", "--stop", "--fresh").code()).isZero();
    assertThat(data.resolve("backup.snapshot")).hasContent("all there is");
    assertThat(data).isDirectoryNotContaining("glob:**{n0,cluster.json}");
  }

  @Test
  void aBackupAmongTheNodesDataIsNotDeletedBeforeItIsRestored() throws IOException {
    Path data = folder.resolve(".stele/dev");
    DevPlan.create(data, 1, port).save();
    Files.writeString(data.resolve("dev.lock"), "");
    Path backup = Files.copy(Path.of(BACKUP), data.resolve("n0/data.snapshot"));
    Path link = Files.createSymbolicLink(folder.resolve("link"), backup);
    for (Path named : List.of(backup, link)) {
      Result result = cli.run("dev", "--fresh", "--restore", named.toString());
      assertThat(result.code()).isEqualTo(2);
      assertThat(result.err()).contains("is inside the nodes' data");
      assertThat(backup).exists();
    }
  }

  @Test
  void rejectsOptionsThatConflictWithExistingData() throws IOException {
    DevPlan.create(folder.resolve(".stele/dev"), 3, port).save();
    Files.writeString(folder.resolve(".stele/dev/dev.lock"), "");
    assertThat(cli.run("dev", "--detach", "--nodes", "5").err()).contains("has 3 nodes");
    assertThat(cli.run("dev", "--detach", "--port", "9000").err())
        .contains("has its first port at " + port);
    assertThat(cli.run("dev", "--stop", "--detach").code()).isEqualTo(2);
  }

  @Test
  void aProcessIsStoppedOnlyIfItIsTheNode() throws Exception {
    DevNode node = new DevNode("n0", port, folder);
    Process stranger = new ProcessBuilder("sleep", "600").start();
    try {
      // A process has no command line for a moment after its start.
      await().until(() -> stranger.info().commandLine().orElse("").endsWith("sleep 600"));
      Files.writeString(
          node.pidFile(),
          stranger.pid() + " " + stranger.info().startInstant().orElseThrow().toEpochMilli());
      assertThat(NodeProcess.find(node)).isEmpty();
      Files.writeString(node.pidFile(), "garbage");
      assertThat(NodeProcess.find(node)).isEmpty();
    } finally {
      stranger.destroyForcibly();
    }
  }

  @Test
  @EnabledOnOs(OS.LINUX)
  void aKilledNodeIsNotRunningEvenIfItsParentNeverReapsIt() throws Exception {
    DevNode node = new DevNode("n0", port, folder);
    String script = "sleep 600 & echo $!; exec sleep 600";
    Process parent = new ProcessBuilder("sh", "-c", script).start();
    try {
      long pid = Long.parseLong(parent.inputReader(StandardCharsets.UTF_8).readLine());
      ProcessHandle child = ProcessHandle.of(pid).orElseThrow();
      long started = child.info().startInstant().orElseThrow().toEpochMilli();
      Files.writeString(node.pidFile(), pid + " " + started);
      child.destroyForcibly();
      await().atMost(Duration.ofSeconds(30)).until(() -> child.info().commandLine().isEmpty());
      await().atMost(Duration.ofSeconds(30)).until(() -> NodeProcess.find(node).isEmpty());
    } finally {
      parent.destroyForcibly();
    }
  }

  @Test
  void aNodeThatDoesNotStopIsEndedByForce() throws Exception {
    Path script = folder.resolve("deaf.sh");
    Files.writeString(script, "#!/bin/sh\ntrap '' TERM\ntouch ready\nwhile :; do sleep 1; done\n");
    assertThat(script.toFile().setExecutable(true)).isTrue();
    DevNode node = new DevNode("n0", port, folder);
    NodeProcess process =
        NodeProcess.start(node, new NodeLaunch(script, Map.of(), List.of(), false));
    await().atMost(Duration.ofSeconds(30)).until(() -> Files.exists(folder.resolve("ready")));
    Optional<NodeProcess> found = NodeProcess.find(node);
    assertThat(found).map(NodeProcess::pid).contains(process.pid());
    process.terminate();
    process.awaitEnd(Duration.ofMillis(300));
    assertThat(process.isAlive()).isFalse();
    assertThat(NodeProcess.find(node)).isEmpty();
  }

  @Test
  void nodeReceivesItsStartupSettings() throws Exception {
    Path script = folder.resolve("told.sh");
    Files.writeString(script, "#!/bin/sh\necho \"$@\" > told.tmp && mv told.tmp told\n");
    assertThat(script.toFile().setExecutable(true)).isTrue();
    DevNode node = new DevNode("n0", port, folder);
    List<String> settings = List.of("compaction.keep-age=24h", "log.level=warn");
    NodeProcess process =
        NodeProcess.start(node, new NodeLaunch(script, Map.of(), settings, false));
    process.awaitEnd(Duration.ofSeconds(30));
    assertThat(folder.resolve("told"))
        .hasContent(
            "server --config %s --set compaction.keep-age=24h --set log.level=warn"
                .formatted(node.config()));
  }

  @Test
  void readinessFollowsTheHealthCheck() {
    int[] status = {503};
    health.createContext(
        "/readyz",
        exchange -> {
          exchange.sendResponseHeaders(status[0], 0);
          exchange.getResponseBody().write("no leader\n".getBytes(StandardCharsets.UTF_8));
          exchange.close();
        });
    health.start();
    String http = "127.0.0.1:" + health.getAddress().getPort();
    // A check gives up after a second.
    await()
        .untilAsserted(
            () -> assertThat(Readiness.obstacle(http)).contains("/readyz: 503 no leader"));
    status[0] = 200;
    await().untilAsserted(() -> assertThat(Readiness.obstacle(http)).isEmpty());
    health.stop(0);
    assertThat(Readiness.obstacle(http)).isPresent();
  }

  private void launcher(String script) throws IOException {
    Path launcher = folder.resolve("launcher.sh");
    Files.writeString(launcher, script + "\n");
    assertThat(launcher.toFile().setExecutable(true)).isTrue();
    cli.environment.put("STELE_LAUNCHER", launcher.toString());
  }

  @Test
  void onWindowsTheNodesDirectoryIsNoArgument() {
    DevNode node = new DevNode("n0", port, folder);
    assertThat(NodeProcess.configArgument(node, true)).isEqualTo("server.yaml");
    assertThat(NodeProcess.configArgument(node, false)).isEqualTo(node.config().toString());
  }
}
