// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.lease;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.core.model.LeaseRef;
import dev.stele.server.lease.GrantedLeases.GrantedLease;
import org.junit.jupiter.api.Test;

final class GrantedLeasesTest {
  private final GrantedLeases leases = new GrantedLeases();

  private GrantedLease add(String name, long token, String by) {
    GrantedLease held = new GrantedLease(new LeaseRef(name, token), by, 1_000, 0);
    leases.add(held, 0);
    return held;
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
