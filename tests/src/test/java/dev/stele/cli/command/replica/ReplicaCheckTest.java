// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.replica;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.cli.Cli;
import dev.stele.cli.CliRun.Result;
import dev.stele.cli.Terminal;
import dev.stele.client.Keys;
import dev.stele.client.StoreClient;
import dev.stele.client.kind.DesiredState;
import dev.stele.server.testing.LocalCluster;
import java.io.ByteArrayOutputStream;
import java.io.InputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Isolated;

/** Isolated, because it changes the temporary directory. */
@Tag("integration")
@Isolated
final class ReplicaCheckTest {
  private static final Duration TIMEOUT = Duration.ofSeconds(60);

  @TempDir private Path directory;

  @Test
  void checkWorksWithoutATemporaryDirectory() throws Exception {
    try (LocalCluster cluster = LocalCluster.start(1, Map.of())) {
      String endpoints = String.join(",", cluster.endpoints());
      try (StoreClient client = client(endpoints)) {
        client.facts().put(Keys.desired("a"), DesiredState.replicas(1)).join();
      }
      String before = System.setProperty("java.io.tmpdir", directory.resolve("none").toString());
      try {
        assertThat(run(endpoints, "--to-file=facts.json").code()).isZero();
        assertThat(run(endpoints, "--to-dir=out").code()).isZero();
        assertThat(run(endpoints, "--to-file=-").err())
            .contains("FILE_FAILED", "temporary directory");
      } finally {
        System.setProperty("java.io.tmpdir", before);
      }
    }
    assertThat(directory.resolve("out/desired/a.json")).exists();
    assertThat(directory.resolve("out/.stele-check")).doesNotExist();
  }

  private static StoreClient client(String endpoints) {
    return StoreClient.builder().endpoints(endpoints).requestTimeout(TIMEOUT).build();
  }

  private Result run(String endpoints, String output) {
    ByteArrayOutputStream text = new ByteArrayOutputStream();
    PrintStream both = new PrintStream(text, true, StandardCharsets.UTF_8);
    Terminal terminal =
        new Terminal(
            both,
            both,
            InputStream.nullInputStream(),
            Map.of(),
            directory,
            false,
            (ignored, timeout) -> client(endpoints));
    String check = "--check=grep -q desired/a \"$STELE_CANDIDATE\"";
    int code =
        Cli.run(
            terminal,
            "replica",
            "run",
            "--once",
            "--timeout=60s",
            "--selector=desired/",
            check,
            output);
    return new Result(code, "", text.toString(StandardCharsets.UTF_8));
  }
}
