// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.stele.jepsen.cluster.Launcher;
import dev.stele.jepsen.cluster.Launcher.Finished;
import dev.stele.jepsen.cluster.Launcher.Running;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import tools.jackson.databind.ObjectMapper;

/** {@code stele demo} keeps what it promises, and leaves nothing behind, however it ends. */
@Tag("integration")
final class DemoIT {
  /** The demo limits each of its steps. Beside another test, all of them take 90 s. */
  private static final Duration LONGEST = Duration.ofMinutes(5);

  private static final Duration MAX_WAIT = Duration.ofMinutes(1);
  private static final HttpClient HTTP = HttpClient.newHttpClient();

  /** All processes of the demonstration have its name in their command lines. */
  @TempDir Path folder;

  private Launcher launcher() {
    return new Launcher(Path.of("..", "stele").toAbsolutePath())
        .with(Map.of("STELE_JAVA_OPTS", "-Djava.io.tmpdir=" + folder));
  }

  @Test
  void demoPrintsEveryStepAndAllGuaranteesHold() throws Exception {
    Finished demo = launcher().run(LONGEST, "demo");
    assertThat(demo.exitCode()).as("%s", demo).isZero();
    assertThat(demo.output()).contains("FENCED", "All guarantees held");
    assertThat(demo.errors()).isEmpty();
    assertNothingIsLeft();
  }

  @Test
  @Tag("long")
  void nothingIsLeftWhenItIsKilledWhileAControllerIsStopped() throws Exception {
    Running demo = launcher().start("demo");
    await()
        .atMost(LONGEST)
        .until(() -> Files.readString(demo.output()).contains("is suspended") || !isAlive(demo));
    assertThat(processes()).hasSizeGreaterThanOrEqualTo(5);
    demo.process().destroyForcibly();
    await().atMost(MAX_WAIT).untilAsserted(this::assertNothingIsLeft);
  }

  @Test
  @Tag("long")
  void theConsoleHasDataForEveryPageUntilTheDemoIsStopped() throws Exception {
    Running demo = launcher().start("demo", "--console", "--no-browser");
    try {
      await()
          .atMost(LONGEST)
          .until(() -> Files.readString(demo.output()).contains("#code=") || !isAlive(demo));
      Matcher link =
          Pattern.compile("Console: (\\S+)/ui/#code=(\\w+)")
              .matcher(Files.readString(demo.output()));
      assertThat(link.find()).as(Files.readString(demo.errors())).isTrue();
      String session =
          post(link.group(1) + "/ui/session", "none", "{\"code\":\"" + link.group(2) + "\"}");
      String secret = new ObjectMapper().readTree(session).get("secret").asString();
      List<String> missing =
          new ArrayList<>(
              List.of(
                  "client/alice",
                  "client/bob",
                  "client/ci",
                  "stele-etcd/=/=service",
                  "claim/shards/",
                  "indexer-2",
                  "indexer-3",
                  "DEGRADED",
                  "DRAINING",
                  "LOST",
                  "PROGRESSING",
                  "ROLLED_BACK",
                  "SUCCEEDED"));
      await()
          .atMost(LONGEST)
          .pollInterval(Duration.ofSeconds(1))
          .untilAsserted(() -> {
            String api = link.group(1) + "/v1/";
            missing.removeIf(post(api + "facts/list", secret, "{}")::contains);
            missing.removeIf(post(api + "leases/listLeases", secret, "{}")::contains);
            assertThat(missing).isEmpty();
          });
      assertThat(demo.errors()).isEmptyFile();
    } finally {
      demo.process().destroy();
    }
    await().atMost(MAX_WAIT).untilAsserted(this::assertNothingIsLeft);
  }

  private static String post(String url, String secret, String json) throws Exception {
    HttpRequest request =
        HttpRequest.newBuilder(URI.create(url))
            .header("Content-Type", "application/json")
            .header("Authorization", "Bearer " + secret)
            .POST(HttpRequest.BodyPublishers.ofString(json))
            .build();
    return HTTP.send(request, HttpResponse.BodyHandlers.ofString()).body();
  }

  private static boolean isAlive(Running demo) {
    return demo.process().isAlive();
  }

  private void assertNothingIsLeft() {
    assertThat(processes()).isEmpty();
    assertThat(folder).isEmptyDirectory();
  }

  private List<ProcessHandle> processes() {
    return ProcessHandle.allProcesses()
        .filter(process -> process.info().commandLine().orElse("").contains(folder.toString()))
        .toList();
  }
}
