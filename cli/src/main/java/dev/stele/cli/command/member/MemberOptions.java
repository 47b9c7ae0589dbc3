// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.member;

import dev.stele.cli.UnsignedArgument;
import dev.stele.client.kind.Member.Health;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;
import picocli.CommandLine.UseDefaultConverter;

/** What a member reports. */
final class MemberOptions {
  @Option(
      names = "--health",
      paramLabel = "HEALTH",
      description = "One of unknown, healthy, degraded, draining.")
  private @Nullable HealthArgument health;

  @Option(
      names = "--capacity",
      paramLabel = "NAME=N",
      converter = {UseDefaultConverter.class, UnsignedArgument.class},
      description = "An available capacity, such as slots=8. May be repeated.")
  private @Nullable Map<String, Long> capacity;

  @Option(
      names = "--label",
      paramLabel = "NAME=VALUE",
      description = "A label for lookups, such as zone=b. May be repeated.")
  private @Nullable Map<String, String> labels;

  Optional<Health> health() {
    return Optional.ofNullable(health).map(HealthArgument::reportable);
  }

  Optional<Map<String, Long>> capacity() {
    return Optional.ofNullable(capacity);
  }

  Optional<Map<String, String>> labels() {
    return Optional.ofNullable(labels);
  }
}
