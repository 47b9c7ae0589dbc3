// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.claim;

import dev.stele.client.Compare;
import dev.stele.client.Fact;
import dev.stele.client.FactKey;
import dev.stele.client.Keys;
import dev.stele.client.Operation;
import dev.stele.client.kind.Claim;
import java.util.Optional;

/**
 * The highest claim epoch among the items that workers have removed from a pool. New items start at
 * it, so that an item's epoch keeps growing if it is added again.
 *
 * <p>Its presence also says that the pool holds jobs, so workers create it early in a large pool.
 *
 * <p>It is stored as a retired claim below the pool's prefix. There it belongs to no pool, and the
 * permissions that producers and workers have on the pool's claims cover it.
 *
 * @param revision of its last change; 0 if it is not stored
 */
public record EpochFloor(FactKey<Claim> key, long epoch, long revision) {
  /** The floor of a pool from which nothing was removed. */
  public static EpochFloor none(String pool) {
    return new EpochFloor(Keys.claim(pool + "/_removed/epoch"), 0, 0);
  }

  /** The floor that was read at {@link #key}. */
  public EpochFloor read(Optional<Fact<Claim>> stored) {
    return stored
        .map(fact -> new EpochFloor(key, fact.body().epoch(), fact.modRevision()))
        .orElseGet(() -> new EpochFloor(key, 0, 0));
  }

  /** Holds while this is the stored floor. */
  public Compare unchanged() {
    return Compare.modRevision(key, Compare.Relation.EQUAL, revision);
  }

  /** Stores another floor. */
  public Operation raiseTo(long higher) {
    return Operation.put(key, new Claim("", higher, Claim.State.RETIRED));
  }
}
