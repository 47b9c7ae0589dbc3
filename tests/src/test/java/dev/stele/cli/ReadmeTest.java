// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.client.Fact;
import dev.stele.client.Keys;
import dev.stele.client.StoreClient;
import dev.stele.client.kind.DesiredState;
import dev.stele.server.testing.FreePorts;
import dev.stele.server.testing.LocalCluster;
import java.io.IOException;
import java.net.URLClassLoader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.junit.platform.engine.discovery.DiscoverySelectors;
import org.junit.platform.launcher.LauncherDiscoveryRequest;
import org.junit.platform.launcher.core.LauncherDiscoveryRequestBuilder;
import org.junit.platform.launcher.core.LauncherFactory;
import org.junit.platform.launcher.listeners.SummaryGeneratingListener;
import org.junit.platform.launcher.listeners.TestExecutionSummary;

/**
 * The Java code in the README and in the Java guides compiles unchanged, and behaves as described.
 */
@Tag("integration")
final class ReadmeTest {
  /** Addresses that a reader has a cluster at, and a test has not. */
  private static final String READERS_CLUSTER = "\"127.0.0.1:7400,127.0.0.1:7410,127.0.0.1:7420\"";

  private static List<String> blocks;

  @TempDir Path directory;

  @BeforeAll
  static void read() throws IOException {
    List<String> ofReadme = PageCode.blocks(PageCode.page("README.md"));
    blocks = new ArrayList<>();
    for (String guide : List.of("java", "embedding", "testing")) {
      blocks.addAll(PageCode.blocks(PageCode.page("docs/guides/" + guide + ".md")));
    }
    ofReadme.stream().filter(block -> !blocks.contains(block)).forEach(blocks::add);
  }

  @Test
  void allOfItIsTriedHere() {
    assertThat(blocks).hasSize(6);
    assertThat(theOneWith(READERS_CLUSTER)).isNotEqualTo(theOneWith("StoreServer.start"));
  }

  private PageCode code() {
    return new PageCode(directory);
  }

  private static String theOneWith(String text) {
    List<String> found = blocks.stream().filter(block -> block.contains(text)).toList();
    assertThat(found).as(text).hasSize(1);
    return found.get(0);
  }

  @Test
  void clientExamplesBehaveAsDescribed() throws Exception {
    try (LocalCluster cluster = LocalCluster.start(3)) {
      String endpoints = String.join(",", cluster.endpoints());
      code().run(theOneWith(READERS_CLUSTER).replace(READERS_CLUSTER, "\"" + endpoints + "\""));
      try (StoreClient store = PatientClient.connect(endpoints)) {
        Fact<DesiredState> web =
            store.facts().get(Keys.desired("prod/web")).join().fact().orElseThrow();
        assertThat(web.body()).isEqualTo(DesiredState.replicas(5));
        assertThat(web.version()).isEqualTo(2);
      }
      assertThat(firstLine(theOneWith("store.lock("), endpoints))
          .matches("locked with fencing token \\d+");
      assertThat(firstLine(theOneWith("store.controller("), endpoints))
          .isEqualTo("scale prod/web to 5");
    }
  }

  /** Runs an example until it prints a line, and returns that line. */
  private String firstLine(String block, String endpoints) throws Exception {
    String code =
        block
            .replace("127.0.0.1:7400", endpoints)
            .replace("System.out.println(", "line.complete(")
            .replace(
                "Thread.sleep(Long.MAX_VALUE)",
                "line.get(1, java.util.concurrent.TimeUnit.MINUTES)");
    Path output = directory.resolve("output");
    code()
        .run(
            "var line = new java.util.concurrent.CompletableFuture<String>();\n"
                + code
                + "java.nio.file.Files.writeString(java.nio.file.Path.of(\""
                + output
                + "\"), line.getNow(\"\"));");
    return Files.readString(output);
  }

  @Test
  void theNodeOfTheEmbeddingLinesServesAndKeepsItsDataFromOneRunToTheNext() throws Exception {
    Path data = directory.resolve("data");
    String code =
        theOneWith("StoreServer.start")
            .replace("Path.of(\"data\")", "Path.of(\"" + data + "\")")
            .replace("ports(7500)", "ports(" + FreePorts.findRow(3) + ")");
    assertThat(code).doesNotContain("ports(7500)", "\"data\"");
    code().run(code);
    code().run(code);
    assertThat(data.resolve("node.json")).exists();
  }

  @ParameterizedTest
  @ValueSource(strings = {"SchedulerTest", "DeployerTest"})
  void theTestsOfTheTestingLinesPass(String name) throws Exception {
    ClassLoader outer = Thread.currentThread().getContextClassLoader();
    try (URLClassLoader loader = code().compile(name, theOneWith("final class " + name))) {
      Thread.currentThread().setContextClassLoader(loader);
      LauncherDiscoveryRequest request =
          LauncherDiscoveryRequestBuilder.request()
              .selectors(DiscoverySelectors.selectClass(loader.loadClass(name)))
              .build();
      SummaryGeneratingListener listener = new SummaryGeneratingListener();
      LauncherFactory.create().execute(request, listener);
      TestExecutionSummary summary = listener.getSummary();
      assertThat(summary.getFailures())
          .extracting(TestExecutionSummary.Failure::getException)
          .isEmpty();
      assertThat(summary.getTestsSucceededCount()).isEqualTo(1);
    } finally {
      Thread.currentThread().setContextClassLoader(outer);
    }
  }
}
