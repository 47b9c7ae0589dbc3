// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.lease;

import static dev.stele.server.lease.LeaseExpirations.MAX_CHANGES_IN_FLIGHT;
import static dev.stele.server.lease.LeaseExpirations.MAX_IN_FLIGHT;
import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.core.command.LeaseCommands.ExpireLease;
import dev.stele.server.core.model.LeaseRef;
import dev.stele.server.core.model.Limits;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Leases that expire together end in batches, between which other writes proceed. */
final class ExpiryPacingTest {
  private static final long TTL = 1_000;

  private final Bench bench = new Bench();
  private long token = 100;

  /** Grants leases, and lets their TTL pass. */
  private void due(String prefix, int leases, long facts) {
    for (int i = 0; i < leases; i++) {
      bench.boundFacts.put(prefix + i, facts);
      bench.acquired(prefix + i, ++token, TTL);
    }
    bench.pass(TTL + Bench.SCAN_MILLIS);
  }

  /** Lets the Lessor propose all that it wants to, and commits that. Returns the names. */
  private List<String> commit() {
    while (!bench.asked.isEmpty()) {
      bench.confirm();
    }
    List<String> names = new ArrayList<>();
    while (!bench.proposed.isEmpty()) {
      Bench.Proposed expiry = bench.proposed.remove();
      names.add(((ExpireLease) expiry.command()).lease().name());
      expiry.ended();
    }
    bench.tick();
    return names;
  }

  @ParameterizedTest
  @ValueSource(longs = {0, 1, 3, 4, 100, 2_046, 2_047, 2_048, Limits.LEASE_MAX_BOUND_FACTS})
  void batchesAreLimitedByTheirFactsAndFollowWithoutAPause(long facts) {
    due("host/", 3_000, facts);
    int fitting = (int) Math.min(MAX_IN_FLIGHT, MAX_CHANGES_IN_FLIGHT / (facts + 1));

    for (int left = 3_000; left > 0; left = bench.lessor.held()) {
      assertThat(commit().size()).isBetween(Math.max(1, Math.min(left, fitting)), fitting + 1);
    }
  }

  @ParameterizedTest
  @ValueSource(longs = {100, Limits.LEASE_MAX_BOUND_FACTS})
  void smallLeasesOvertakeABacklogOfLargeOnes(long facts) {
    due("host/", 2_000, facts);
    due("small/", 50, 10);
    commit();

    assertThat(commit()).filteredOn(name -> name.startsWith("small/")).hasSize(50);
  }

  /** The bound of G6 includes one commit, not also that of the batch before. */
  @ParameterizedTest
  @ValueSource(longs = {0, 1, 2, 3})
  void aLockDoesNotWaitForTheBatchInFlight(long facts) {
    due("host/", 2_000, 100);
    bench.confirm();
    bench.proposed.clear();
    due("lock/", 1, facts);

    assertThat(commit()).containsExactly("lock/0");
  }

  @Test
  void aBacklogDoesNotStarveTheRetryOfAnExpiry() {
    due("retried/", 1, 10);
    bench.confirm();
    Bench.Proposed first = bench.proposed.remove();
    due("host/", 100, 5_000);
    bench.confirm();
    first.unknown();
    bench.pass(TTL);
    commit();

    assertThat(commit()).contains("retried/0");
  }

  @Test
  void smallLeasesDoNotStarveALargeOne() {
    due("small/", 2_000, 10);
    due("large/", 1, 5_000);
    commit();

    assertThat(commit()).contains("large/0");
  }

  @Test
  void aQueuedLeaseCanBeRenewedOrReleased() {
    due("host/", 4, 5_000);
    PendingRenewal renewal = bench.renew(new LeaseRef("host/3", token));
    bench.ended("host/2", ++token);

    assertThat(commit()).containsExactly("host/0");
    assertThat(renewal).isCompletedWithValue(new Renewal.Renewed(TTL));
    assertThat(commit()).containsExactly("host/1");
    assertThat(commit()).isEmpty();
    bench.pass(TTL + Bench.SCAN_MILLIS);
    assertThat(commit()).containsExactly("host/3");
  }
}
