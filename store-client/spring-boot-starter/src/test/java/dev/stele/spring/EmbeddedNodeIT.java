// SPDX-License-Identifier: Apache-2.0
package dev.stele.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.stele.client.Keys;
import dev.stele.client.StoreClient;
import dev.stele.client.kind.DesiredState;
import dev.stele.server.boot.StoreServer;
import dev.stele.server.testing.FreePorts;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.binder.MeterBinder;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.health.contributor.HealthIndicator;
import org.springframework.boot.health.contributor.Status;
import org.springframework.boot.logging.LogLevel;
import org.springframework.boot.logging.LoggingSystem;
import org.springframework.boot.test.context.FilteredClassLoader;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;

/** {@code stele.embedded.*} with one node. EmbeddedClusterIT runs three. */
final class EmbeddedNodeIT {
  private static final Duration TIMEOUT = Duration.ofSeconds(60);

  @TempDir private Path data;

  private final ApplicationContextRunner runner =
      new ApplicationContextRunner()
          .withConfiguration(
              AutoConfigurations.of(
                  SteleAutoConfiguration.class, SteleEmbeddedAutoConfiguration.class));

  @AfterEach
  void resetLogging() {
    LoggingSystem.get(getClass().getClassLoader()).setLogLevel(StoreServer.class.getName(), null);
  }

  private ApplicationContextRunner node() {
    int port = FreePorts.findRow(3);
    return runner.withPropertyValues(
        "stele.request-timeout=60s",
        "stele.embedded.data-dir=" + data,
        "stele.embedded.node-id=own",
        "stele.embedded.nodes=own=127.0.0.1:" + port + "/127.0.0.1:" + (port + 1),
        "stele.embedded.max-heap=90MB",
        "stele.embedded.settings.raft.min-free-space=0B",
        "stele.embedded.settings.storage.reserve=0B");
  }

  private static String absentPeers() {
    int port = FreePorts.findRow(9);
    return "own=127.0.0.1:%s/127.0.0.1:%s,b=127.0.0.1:%s/127.0.0.1:%s,c=127.0.0.1:%s/127.0.0.1:%s"
        .formatted(port, port + 1, port + 3, port + 4, port + 6, port + 7);
  }

  private static void assertRefused(ApplicationContextRunner application, String message) {
    application.run(context -> assertThat(context).getFailure().hasStackTraceContaining(message));
  }

  @Test
  void runsNoNodeUnlessConfiguredTo() {
    runner.run(context -> assertThat(context).hasNotFailed().doesNotHaveBean(SteleNode.class));
    node()
        .withPropertyValues("stele.embedded.enabled=false")
        .run(context -> assertThat(context).hasNotFailed().doesNotHaveBean(SteleNode.class));
  }

  @Test
  void aMistakeFailsTheStartWithItsCause() {
    assertRefused(runner.withPropertyValues("stele.embedded.node-id=a"), "stele.embedded.data-dir");
    assertRefused(node().withPropertyValues("stele.embedded.secert=x"), "stele.embedded.secert");
    assertRefused(
        node().withPropertyValues("stele.embedded.node-id=other"), "stele.embedded.nodes");
    assertRefused(node().withPropertyValues("stele.embedded.settings.no.key=1"), "no.key");
    assertRefused(
        node().withClassLoader(new FilteredClassLoader("dev.stele.server")),
        "dev.stele:stele-embedded");
    assertThat(data).isEmptyDirectory();
  }

  @Test
  @Tag("integration")
  void theNodeServesTheClientRestartsAfterAFaultAndStopsWithTheContext() {
    MeterRegistry registry = new SimpleMeterRegistry();
    AtomicReference<StoreServer> last = new AtomicReference<>();
    node()
        .run(context -> {
          context.getBean("steleNodeMeters", MeterBinder.class).bindTo(registry);
          StoreClient client = context.getBean(StoreClient.class);
          client.facts().put(Keys.desired("web"), DesiredState.replicas(3)).join();

          SteleNode node = context.getBean(SteleNode.class);
          Thread thread = threadNamed("stele-supervisor-own");
          thread.getUncaughtExceptionHandler().uncaughtException(thread, new StackOverflowError());
          await().atMost(TIMEOUT).until(() -> node.restarts() == 1);

          assertThat(client.facts().get(Keys.desired("web")).join().fact()).isPresent();
          HealthIndicator health =
              context.getBean("steleNodeHealthIndicator", HealthIndicator.class);
          await().atMost(TIMEOUT).until(() -> health.health().getStatus().equals(Status.UP));
          assertThat(registry.get("stele.embedded.restarts").functionCounter().count()).isOne();
          // The meters move to the new node after the restart has been counted.
          await()
              .atMost(TIMEOUT)
              .ignoreExceptions()
              .until(() ->
                  registry.get("stele.memory.limit.bytes").tag("pool", "clients").gauge().value()
                      == 30 << 20);
          last.set(node.server());
        });
    assertThat(last.get().whenStopped().toCompletableFuture().getNow(null)).isEmpty();
  }

  @Test
  @Tag("integration")
  @ExtendWith(OutputCaptureExtension.class)
  void twoVotersGetAWarningAndAnotherInstanceCannotTakeTheirData(CapturedOutput output) {
    // With stele-testing, a node logs only errors by default.
    LoggingSystem.get(getClass().getClassLoader())
        .setLogLevel(StoreServer.class.getName(), LogLevel.WARN);
    node()
        .withPropertyValues(
            "stele.embedded.nodes=" + absentPeers().replaceFirst(",c=.*", ""),
            "stele.embedded.secret=only-for-this-test")
        .run(context -> {
          assertThat(output).contains("two voters, and tolerates no failure");
          assertRefused(node(), "give this node its own stele.embedded.data-dir");
        });
  }

  /** The mount point may be empty, or have the files of a start that came before the mount. */
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  @Tag("integration")
  void aNodeThatLosesItsDataWaitsUntilItIsBack(boolean startedBeforeMount) {
    Path mountPoint = data.resolve("mount-point");
    if (startedBeforeMount) {
      node()
          .withPropertyValues(
              "stele.embedded.data-dir=" + mountPoint,
              "stele.embedded.nodes=" + absentPeers(),
              "stele.embedded.secret=only-for-this-test")
          .run(context -> assertThat(context).hasNotFailed());
    }
    Path volume = data.resolve("volume");
    node()
        .withPropertyValues("stele.embedded.data-dir=" + volume)
        .run(context -> {
          StoreClient client = context.getBean(StoreClient.class);
          client.facts().put(Keys.desired("web"), DesiredState.replicas(3)).join();
          SteleNode node = context.getBean(SteleNode.class);

          Path away = Files.move(volume, data.resolve("away"));
          if (startedBeforeMount) {
            Files.move(mountPoint, volume);
          }
          await()
              .atMost(TIMEOUT)
              .until(() ->
                  node.restarts() > 0
                      || node.whyNotReady().orElse("").contains("has lost its data"));
          assertThat(node.restarts()).isZero();

          if (startedBeforeMount) {
            Files.move(volume, mountPoint);
          }
          Files.move(away, volume);
          await().atMost(TIMEOUT).until(() -> node.whyNotReady().isEmpty());
          assertThat(client.facts().get(Keys.desired("web")).join().fact()).isPresent();
        });
  }

  @Test
  @Tag("integration")
  void aNodeThatWasSettingItsDataAsideRestarts() {
    Path volume = data.resolve("volume");
    node()
        .withPropertyValues("stele.embedded.data-dir=" + volume)
        .run(context -> {
          SteleNode node = context.getBean(SteleNode.class);
          Files.move(volume, data.resolve("away"));
          await()
              .atMost(TIMEOUT)
              .until(() -> node.whyNotReady().orElse("").contains("has lost its data"));

          Files.createDirectories(volume.resolve("set-aside-20270101T000000.000Z"));
          await().atMost(TIMEOUT).until(() -> node.restarts() == 1);
        });
  }

  @Test
  @Tag("integration")
  void aHealthGroupKeepsTheNodesIndicator() {
    ApplicationContextRunner off =
        node().withPropertyValues("management.health.stele.enabled=false");
    off.run(context -> assertThat(context).doesNotHaveBean(HealthIndicator.class));
    for (String include :
        new String[] {"include=readinessState,steleNode", "include[0]=steleNode"}) {
      off.withPropertyValues("management.endpoint.health.group.readiness." + include)
          .run(context ->
              assertThat(context)
                  .hasBean("steleNodeHealthIndicator")
                  .doesNotHaveBean("steleHealthIndicator"));
    }
  }

  private static Thread threadNamed(String name) {
    return Thread.getAllStackTraces().keySet().stream()
        .filter(thread -> thread.getName().equals(name))
        .findAny()
        .orElseThrow();
  }
}
