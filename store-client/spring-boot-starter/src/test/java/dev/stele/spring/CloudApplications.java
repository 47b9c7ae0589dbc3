// SPDX-License-Identifier: Apache-2.0
package dev.stele.spring;

import static org.awaitility.Awaitility.await;

import dev.stele.client.StoreClient;
import dev.stele.client.error.UnavailableException;
import dev.stele.server.testing.LocalCluster;
import java.time.Duration;
import org.awaitility.core.ThrowingRunnable;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.boot.health.contributor.HealthIndicator;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.core.env.StandardEnvironment;

/** Runs applications in this JVM, with the auto-configurations that a test names. */
final class CloudApplications {
  private CloudApplications() {}

  /** A later property replaces an earlier one. */
  static SpringApplicationBuilder of(Class<?> source, LocalCluster cluster) {
    // A variable such as LIMIT would override a test's property.
    StandardEnvironment environment = new StandardEnvironment();
    environment
        .getPropertySources()
        .remove(StandardEnvironment.SYSTEM_ENVIRONMENT_PROPERTY_SOURCE_NAME);
    return new SpringApplicationBuilder(source)
        .environment(environment)
        .registerShutdownHook(false)
        .properties(
            "spring.main.banner-mode=off",
            "stele.request-timeout=60s",
            "stele.health-timeout=100ms",
            "stele.endpoints=" + String.join(",", cluster.endpoints()));
  }

  static StoreClient client(LocalCluster cluster) {
    return StoreClient.builder()
        .endpoints(cluster.endpoints())
        .requestTimeout(Duration.ofSeconds(60))
        .build();
  }

  static String health(ConfigurableApplicationContext application) {
    return application
        .getBean("steleHealthIndicator", HealthIndicator.class)
        .health()
        .getDetails()
        .toString();
  }

  static void eventually(ThrowingRunnable assertion) {
    await()
        .atMost(Duration.ofSeconds(60))
        .ignoreException(UnavailableException.class)
        .untilAsserted(assertion);
  }
}
