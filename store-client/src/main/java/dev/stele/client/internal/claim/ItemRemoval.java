// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.claim;

import dev.stele.client.Compare;
import dev.stele.client.Compare.Relation;
import dev.stele.client.Fact;
import dev.stele.client.Facts;
import dev.stele.client.Keys;
import dev.stele.client.Operation;
import dev.stele.client.internal.call.ClientFuture;
import dev.stele.client.kind.Claim;
import dev.stele.client.kind.Pool;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/** Deletes finished items of one pool, unless they have changed since they were read. */
public final class ItemRemoval {
  /** Each item may take two of the 128 operations of a transaction. */
  private static final int BATCH = 63;

  private final Facts facts;
  private final Fact<Pool> pool;
  private final Map<String, Fact<String>> records;
  private volatile EpochFloor floor;

  private ItemRemoval(
      Facts facts, Fact<Pool> pool, Map<String, Fact<String>> records, EpochFloor floor) {
    this.facts = facts;
    this.pool = pool;
    this.records = records;
    this.floor = floor;
  }

  /**
   * Call it after reading the claims: their failure records were written before them.
   *
   * @return empty unless the pool has listed items. A range would hand a removed item out again
   */
  public static CompletableFuture<Optional<ItemRemoval>> prepare(
      Facts facts, String pool, EpochFloor floor) {
    return facts
        .get(Keys.pool(pool))
        .thenCompose(got ->
            got.fact().filter(fact -> fact.body().range() instanceof Pool.Listed).isEmpty()
                ? ClientFuture.completed(Optional.empty())
                : new FailedItems(facts, pool)
                    .list()
                    .thenApply(records ->
                        Optional.of(new ItemRemoval(facts, got.fact().get(), records, floor))));
  }

  private String item(Fact<Claim> claim) {
    return claim.key().name().substring(pool.key().name().length() + 1);
  }

  /** Whether a retired item was finished, and not given up. */
  public boolean isFinished(Fact<Claim> claim) {
    Fact<String> record = records.get(item(claim));
    return record == null || !FailedItems.isGivenUp(claim, record);
  }

  /** Completes with false if another writer came between. */
  public CompletableFuture<Boolean> delete(List<Fact<Claim>> claims) {
    CompletableFuture<Boolean> done = ClientFuture.completed(true);
    for (int from = 0; from < claims.size(); from += BATCH) {
      List<Fact<Claim>> batch = claims.subList(from, Math.min(from + BATCH, claims.size()));
      done = done.thenCompose(ok -> ok ? deleteBatch(batch) : ClientFuture.completed(false));
    }
    return done;
  }

  private CompletableFuture<Boolean> deleteBatch(List<Fact<Claim>> claims) {
    List<Compare> conditions = new ArrayList<>(List.of(unchanged(pool), floor.unchanged()));
    List<Operation> writes = new ArrayList<>();
    for (Fact<Claim> claim : claims) {
      conditions.add(unchanged(claim));
      writes.add(Operation.delete(claim.key()));
      Fact<String> outdated = records.get(item(claim));
      if (outdated != null) {
        writes.add(Operation.delete(outdated.key()));
      }
    }
    long highest = claims.stream().mapToLong(claim -> claim.body().epoch()).max().orElse(0);
    boolean raises = highest > floor.epoch();
    if (raises) {
      writes.add(floor.raiseTo(highest));
    }
    return facts
        .txn()
        .when(conditions.toArray(Compare[]::new))
        .then(writes.toArray(Operation[]::new))
        .commit()
        .thenApply(result -> {
          if (result.succeeded() && raises) {
            floor = new EpochFloor(floor.key(), highest, result.revision());
          }
          return result.succeeded();
        });
  }

  private static Compare unchanged(Fact<?> fact) {
    return Compare.modRevision(fact.key(), Relation.EQUAL, fact.modRevision());
  }
}
