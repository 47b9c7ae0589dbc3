// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.lease;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.lease.GrantedLeases.GrantedLease;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Random;
import org.junit.jupiter.api.Test;

final class GrantedLeasesTest {
  private final LongNames names = new LongNames();
  private final GrantedLeases leases = new GrantedLeases(names);

  private GrantedLease add(String name, long token, String by) {
    return leases.add(new LeaseSource.Holding(name, token, 1_000, OptionalLong.empty(), by), 0);
  }

  @Test
  void namesOfEveryLengthSurviveReuseOfTheirMemory() {
    Random random = new Random(1);
    Map<String, GrantedLease> model = new HashMap<>();
    for (int step = 1; step <= 50_000; step++) {
      String name = (random.nextBoolean() ? "a" : "\u20ac") + "n".repeat(random.nextInt(478));
      GrantedLease held = model.remove(name);
      assertThat(leases.named(name)).isEqualTo(Optional.ofNullable(held));
      if (held == null) {
        model.put(name, add(name, step, name));
      } else {
        assertThat(leases.lease(held).name()).isEqualTo(name);
        assertThat(leases.of(name, "")).isEqualTo(1);
        leases.remove(held);
      }
    }
    assertThat(names.capacityBytes()).isLessThanOrEqualTo(256 << 10);
  }

  @Test
  void leasesAreCountedPerCaller() {
    GrantedLease first = add("a", 1, "alice");
    add("b", 2, "alice");
    add("c", 3, "bob");
    assertThat(leases.of("alice", "")).isEqualTo(2);
    assertThat(leases.of("alice", "a")).as("without one of its own").isEqualTo(1);
    assertThat(leases.of("alice", "c")).as("without another's").isEqualTo(2);
    leases.remove(first);
    leases.remove(first);
    assertThat(leases.of("alice", "")).isEqualTo(1);
    add("a", 4, "bob");
    assertThat(leases.of("bob", "")).isEqualTo(2);
    assertThat(leases.of("carol", "")).isZero();
  }
}
