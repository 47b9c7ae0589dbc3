// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.member;

import dev.stele.cli.CliException;
import dev.stele.client.kind.Member.Health;
import java.util.Locale;

/** A member's health, as users write it. */
enum HealthArgument {
  UNKNOWN(Health.UNKNOWN),
  HEALTHY(Health.HEALTHY),
  DEGRADED(Health.DEGRADED),
  DRAINING(Health.DRAINING),
  LOST(Health.LOST);

  private final Health health;

  HealthArgument(Health health) {
    this.health = health;
  }

  /** For a filter. */
  Health health() {
    return health;
  }

  /**
   * For a member's report.
   *
   * @throws CliException if only the store can set this health
   */
  Health reportable() {
    if (this == LOST) {
      throw CliException.badInput(
          "--health", "lost cannot be reported: the store sets it when the lease ends");
    }
    return health;
  }

  @Override
  public String toString() {
    return name().toLowerCase(Locale.ROOT);
  }
}
