// SPDX-License-Identifier: Apache-2.0
package dev.stele.spring;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.client.StoreClient;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.FilteredClassLoader;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;

/** Properties, and the life cycle without a cluster. An IT, because it needs the shaded client. */
final class SteleAutoConfigurationIT {
  /** Nothing listens on port 1. */
  private final ApplicationContextRunner runner =
      new ApplicationContextRunner()
          .withConfiguration(AutoConfigurations.of(SteleAutoConfiguration.class))
          .withPropertyValues("stele.endpoints=127.0.0.1:1");

  private void assertRefused(String property, String reason, String... values) {
    runner
        .withPropertyValues(values)
        .run(context ->
            assertThat(context)
                .getFailure()
                .rootCause()
                .hasMessageContainingAll(property, reason)
                .hasMessageNotContaining("secret"));
  }

  @Test
  void anInvalidPropertyFailsTheStartWithItsName() {
    assertRefused("stele.endpoints", "not host:port", "stele.endpoints=nowhere");
    assertRefused("stele.request-timeout", "PT2M", "stele.request-timeout=2m");
    assertRefused("stele.tls.cert", "stele.tls.key", "stele.tls.cert=a.crt");
    assertRefused("stele.tls", "missing.crt", "stele.tls.ca=missing.crt");
    assertRefused("stele.token", "requires TLS", "stele.token=secret");
  }

  @Test
  @ExtendWith(OutputCaptureExtension.class)
  void warnsOfMistypedPropertiesOnly(CapturedOutput output) {
    runner
        .withSystemProperties("stele.unrelated=1")
        .withPropertyValues(
            "stele.endpoint=127.0.0.1:1",
            "stele.tls.crt=a.crt",
            "stele.discovery.enabled=true",
            "stele.requestTimeout=2s",
            "stele.enabled=true",
            "stele.tls.use-node-certificate=true",
            "stele.embedded.nodes[0]=a",
            "stele.embedded.settings.node.max-heap=1g",
            "stele.cloud.discovery.metadata.zone=a")
        .run(context -> assertThat(context).hasNotFailed());
    assertThat(output)
        .contains("properties [stele.discovery.enabled, stele.endpoint, stele.tls.crt];");
  }

  @Test
  void canBeDisabledOrGivenAnotherClient() {
    runner
        .withPropertyValues("stele.enabled=false")
        .run(context -> assertThat(context).doesNotHaveBean(StoreClient.class));
    runner
        .withBean("own", StoreClient.class, () -> StoreClient.connect("127.0.0.1:1"))
        .run(context -> assertThat(context).getBeanNames(StoreClient.class).containsExactly("own"));
  }

  @Test
  void needsNeitherActuatorNorMicrometerCore() {
    runner
        .withClassLoader(
            new FilteredClassLoader(
                "io.micrometer.core",
                "org.springframework.boot.actuate",
                "org.springframework.boot.health"))
        .run(context ->
            assertThat(context)
                .hasSingleBean(SteleLifecycle.class)
                .doesNotHaveBean("steleHealthIndicator")
                .doesNotHaveBean("steleMeters"));
  }

  @Test
  void applicationStartsWithoutAClusterUnlessConfiguredToWait() {
    ApplicationContextRunner web = runner.withBean(WebController.class);
    web.run(context ->
        assertThat(context.getBean(SteleLifecycle.class).controllers()).containsOnlyKeys("web"));
    web.withPropertyValues("stele.auto-startup=false")
        .run(context -> assertThat(context.getBean(SteleLifecycle.class).controllers()).isEmpty());
    web.withPropertyValues("stele.startup-timeout=100ms")
        .run(context ->
            assertThat(context)
                .getFailure()
                .cause()
                .hasMessageContaining("controller web was not ready within stele.startup-timeout"));
  }

  @Test
  void twoControllersCannotShareAName() {
    runner
        .withBean("one", WebController.class)
        .withBean("other", WebController.class)
        .run(context ->
            assertThat(context).getFailure().rootCause().hasMessageContaining("both named 'web'"));
  }

  @Test
  void idesGetADescriptionOfEachProperty() throws IOException {
    assertThat(
            Files.readString(Path.of("target/classes/META-INF/spring-configuration-metadata.json")))
        .contains(
            "stele.enabled",
            "stele.tls.ca",
            "stele.token-file",
            "Timeout for connecting to one node.",
            "File with the client's certificate.");
  }
}
