// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.kind;

import java.util.Map;
import java.util.Objects;

/**
 * A process or machine that a control plane manages.
 *
 * @param address {@code host:port}
 * @param incarnation increases each time the member registers again; unsigned 64 bits
 * @param capacity for example {@code cpuMillis}, {@code memoryBytes}, {@code slots}; unsigned 64
 *     bits each
 * @param health as reported by the member or by a monitor
 * @param labels for selection by operators and controllers
 */
public record Member(
    String address,
    long incarnation,
    Map<String, Long> capacity,
    Health health,
    Map<String, String> labels) {
  public Member {
    Objects.requireNonNull(address, "address");
    capacity = Map.copyOf(capacity);
    Objects.requireNonNull(health, "health");
    labels = Map.copyOf(labels);
  }

  /** Creates a healthy member without capacity or labels. */
  public static Member of(String address, long incarnation) {
    return new Member(address, incarnation, Map.of(), Health.HEALTHY, Map.of());
  }

  /** The health of a member. UNKNOWN means that it has not been reported yet. */
  public enum Health {
    UNKNOWN,
    HEALTHY,
    DEGRADED,
    DRAINING,
    LOST,
    /** A value that only a newer release knows. It cannot be written. */
    UNRECOGNIZED
  }
}
