// SPDX-License-Identifier: Apache-2.0
package dev.stele.client;

import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;

/**
 * Options of a put. Immutable.
 *
 * @param expect the condition for the write
 * @param lease binds the fact to this lease, which must be held; otherwise the write fails with
 *     {@link dev.stele.client.error.FencedException}
 * @param guards up to 16 leases that must be held; otherwise the write fails with {@link
 *     dev.stele.client.error.FencedException}
 * @param unbinds whether a bound fact is unbound from its lease. From feature level 9, a put of a
 *     bound fact needs either this or {@code lease}
 */
public record PutOptions(
    Expect expect, Optional<LeaseRef> lease, List<LeaseRef> guards, boolean unbinds) {
  private static final PutOptions NONE =
      new PutOptions(Expect.anything(), Optional.empty(), List.of(), false);

  public PutOptions {
    Objects.requireNonNull(expect, "expect");
    Objects.requireNonNull(lease, "lease");
    guards = List.copyOf(guards);
    if (unbinds && lease.isPresent()) {
      throw new IllegalArgumentException("a put cannot both bind and unbind a fact");
    }
  }

  /** No condition, no lease, no guards. */
  public static PutOptions none() {
    return NONE;
  }

  /** Returns a copy with this condition. */
  public PutOptions expect(Expect condition) {
    return new PutOptions(condition, lease, guards, unbinds);
  }

  /**
   * Returns a copy that binds the fact to this lease. When the lease ends, the fact follows its
   * kind's policy.
   */
  public PutOptions boundTo(LeaseRef held) {
    return new PutOptions(expect, Optional.of(held), guards, false);
  }

  /** Returns a copy that unbinds the fact, if it is bound, so that it outlives its lease. */
  public PutOptions unbound() {
    return new PutOptions(expect, Optional.empty(), guards, true);
  }

  /** Returns a copy that is also guarded by these leases. */
  public PutOptions guardedBy(List<LeaseRef> held) {
    if (held.isEmpty()) {
      return this;
    }
    List<LeaseRef> all = new ArrayList<>(guards);
    all.addAll(held);
    return new PutOptions(expect, lease, all, unbinds);
  }
}
