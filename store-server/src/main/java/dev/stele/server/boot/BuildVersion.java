// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.boot;

import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;

/** The version and commit of this build. */
final class BuildVersion {
  private BuildVersion() {}

  /** {@code VERSION+COMMIT} from the jar's manifest, or {@code dev} if there is no jar. */
  static String text() {
    String version = BuildVersion.class.getPackage().getImplementationVersion();
    return version == null ? "dev" : version;
  }

  static void bindTo(MeterRegistry registry) {
    String[] parts = text().split("\\+", 2);
    Gauge.builder("stele.build.info", () -> 1)
        .description("Always 1. The labels name the node's build")
        .tag("version", parts[0])
        .tag("commit", parts.length > 1 ? parts[1] : "unknown")
        .register(registry);
  }
}
