// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.stele.server.testing.FreePorts;
import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs {@code stele server} from the shipped jars, with and without {@code trace.endpoint}. */
@Tag("integration")
final class TracingIT {
  private static final Duration MAX_WAIT = Duration.ofSeconds(90);
  private static final String SPAN = "1".repeat(16);

  @TempDir Path directory;
  private final List<String> at =
      FreePorts.find(4).stream().map(port -> "127.0.0.1:" + port).toList();
  private Process server;

  private void start(String endpoint) throws IOException {
    String config =
        """
        cluster: {nodes: [{id: n0, api: "%1$s", raft: "%2$s"}]}
        node: {data-dir: '%6$s'}
        api: {listen: "%1$s"}
        raft: {listen: "%2$s", min-free-space: 0B}
        http: {listen: "%3$s"}
        web: {listen: "%4$s"}
        storage: {reserve: 0B}
        trace: {endpoint: "%5$s"}
        """
            .formatted(
                at.get(0), at.get(1), at.get(2), at.get(3), endpoint, directory.resolve("data"));
    Files.writeString(directory.resolve("node.yaml"), config);
    server =
        new ProcessBuilder(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "-XX:TieredStopAtLevel=1",
                "-Xmx256m",
                "-Xlog:class+load:file=classes",
                "-cp",
                Path.of("../cli/target/stele/lib").toAbsolutePath() + "/*",
                "dev.stele.cli.Main",
                "server",
                "--config",
                "node.yaml",
                "--until-stdin-ends")
            .directory(directory.toFile())
            .redirectErrorStream(true)
            .redirectOutput(directory.resolve("log").toFile())
            .start();
    awaitLog("ServerProcess: ready");
  }

  private void awaitLog(String text) {
    Path log = directory.resolve("log");
    await()
        .atMost(MAX_WAIT)
        .until(() ->
            !server.isAlive()
                || new String(Files.readAllBytes(log), StandardCharsets.UTF_8).contains(text));
    assertThat(log).content().contains(text);
  }

  private void put() throws IOException, InterruptedException {
    TracingTest.post(
        "http://" + at.get(3) + "/v1/facts/put",
        "{\"key\":\"desired/a\",\"body\":{\"replicas\":1}}",
        SPAN);
  }

  @AfterEach
  void stop() throws InterruptedException {
    server.destroyForcibly().waitFor();
  }

  @Test
  void byDefaultNothingOfOpenTelemetryIsLoaded() throws IOException, InterruptedException {
    start("");
    put();

    assertThat(Files.readAllLines(directory.resolve("classes")))
        .anyMatch(line -> line.contains("CallTiming"))
        .filteredOn(line -> line.contains(" io.opentelemetry."))
        .isEmpty();
  }

  @Test
  void aDeadCollectorCostsOnlySpansAndIsReported() throws IOException, InterruptedException {
    try (Collector collector = new Collector()) {
      start(collector.endpoint());
      put();
      assertThat(collector.child(SPAN, "stele.v1.Facts/Put").attributes())
          .containsEntry("service.name", "stele");
    }
    put();
    awaitLog("cannot send traces to http://127.0.0.1:");
    put();

    try (InputStream metrics =
        URI.create("http://" + at.get(2) + "/metrics").toURL().openStream()) {
      assertThat(metrics)
          .asString(StandardCharsets.UTF_8)
          .contains("stele_trace_export_failing{node=\"n0\"} 1");
    }
    assertThat(directory.resolve("log")).content().doesNotContain("\tat ");
    server.destroy();
    assertThat(server.onExit()).succeedsWithin(MAX_WAIT);
  }
}
