// SPDX-License-Identifier: Apache-2.0
package dev.stele.client;

import dev.stele.client.kind.Member;
import java.util.Map;
import java.util.Optional;

/**
 * A report about a member.
 *
 * @param lease the lease of its registration
 * @param health empty: unchanged
 * @param capacity empty: unchanged; otherwise replaces all capacities
 * @param labels empty: unchanged; otherwise replaces all labels
 */
public record MemberReport(
    LeaseRef lease,
    Optional<Member.Health> health,
    Optional<Map<String, Long>> capacity,
    Optional<Map<String, String>> labels) {
  public MemberReport {
    capacity = capacity.map(Map::copyOf);
    labels = labels.map(Map::copyOf);
  }

  /** Reports only the capacity. */
  public static MemberReport capacity(LeaseRef lease, Map<String, Long> capacity) {
    return new MemberReport(lease, Optional.empty(), Optional.of(capacity), Optional.empty());
  }
}
