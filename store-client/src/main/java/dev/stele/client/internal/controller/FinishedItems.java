// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.controller;

import dev.stele.client.Compare;
import dev.stele.client.Compare.Relation;
import dev.stele.client.Fact;
import dev.stele.client.Facts;
import dev.stele.client.Keys;
import dev.stele.client.ListOptions;
import dev.stele.client.Operation;
import dev.stele.client.error.ForbiddenException;
import dev.stele.client.informer.Informer;
import dev.stele.client.informer.InformerView;
import dev.stele.client.internal.background.ApplicationCode;
import dev.stele.client.internal.call.ClientFuture;
import dev.stele.client.internal.claim.EpochFloor;
import dev.stele.client.internal.claim.FailedItems;
import dev.stele.client.internal.controller.PoolItem.Setting;
import dev.stele.client.internal.log.Log;
import dev.stele.client.kind.Claim;
import dev.stele.client.kind.KindPolicy;
import dev.stele.client.kind.Kinds;
import dev.stele.client.kind.Pool;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;

/**
 * Removes a pool's finished items, oldest first: after their retention time, and when the kind
 * {@code claim} is nearly full, because all pools share its quota. Items that were given up stay.
 * Every process does this, and conditional deletes make that safe. Thread-safe.
 */
final class FinishedItems {
  private static final String STEP = "remove finished items";
  private static final Log LOG = Log.of(FinishedItems.class);

  /** In percent of the quota: removal starts above the first, and goes down to the second. */
  private static final int FULL = 90;

  private static final int TARGET = 80;

  /** Each item may take two of the 128 operations of a transaction. */
  private static final int BATCH = 63;

  private static final long MIN_INTERVAL_NANOS = TimeUnit.SECONDS.toNanos(1);

  /** Counting lists the claims of all pools, so a pool that does not grow rarely does it. */
  private static final long RECOUNT_NANOS = TimeUnit.MINUTES.toNanos(2);

  /** Avoids filling the audit log if the workers may not read the quota. */
  private static final long FORBIDDEN_NANOS = TimeUnit.MINUTES.toNanos(30);

  private final Setting setting;
  private final Informer informer;
  private final Facts facts;
  private final BooleanSupplier ended;
  private final long startMillis;
  private final AtomicBoolean running = new AtomicBoolean();
  private final AtomicBoolean warned = new AtomicBoolean();
  private volatile long quota = KindPolicy.DEFAULT_MAX_FACTS;

  private volatile boolean quotaAsked;
  private volatile long askAgainNanos;

  /** Changes of the pool since the last round. */
  private final AtomicLong changes = new AtomicLong();

  private final AtomicBoolean scheduled = new AtomicBoolean();

  /** The smallest size of the pool since the last count. */
  private volatile int sizeBefore;

  private volatile long recountNanos;

  /**
   * @param facts guarded by the workers' lease
   */
  FinishedItems(Setting setting, Informer informer, Facts facts, BooleanSupplier ended) {
    this.setting = setting;
    this.informer = informer;
    this.facts = facts;
    this.ended = ended;
    this.startMillis = nowMillis();
    this.recountNanos = setting.time().nanoTime();
    this.askAgainNanos = recountNanos;
  }

  private long nowMillis() {
    return setting.time().wallMicros() / 1_000;
  }

  /** Runs a round now, and regularly until the lease ends. */
  void poll() {
    if (ended.getAsBoolean()) {
      setting.steps().forget(STEP);
      return;
    }
    long half = setting.keep().map(ApplicationCode::nanos).orElse(Long.MAX_VALUE) / 2;
    long interval = Math.max(MIN_INTERVAL_NANOS, Math.min(PoolWorkers.POLL_NANOS, half));
    setting.time().schedule(interval, this::poll);
    round();
  }

  /** Runs a round early if the pool changes fast enough to fill the kind before the next poll. */
  void changed(int count) {
    if ((changes.addAndGet(count) > quota / 50 || !quotaAsked) && !scheduled.getAndSet(true)) {
      setting
          .time()
          .schedule(
              MIN_INTERVAL_NANOS,
              () -> {
                scheduled.set(false);
                round();
              });
    }
  }

  @SuppressWarnings("FutureReturnValueIgnored") // its result goes to the status
  private void round() {
    if (ended.getAsBoolean() || informer.status().state().isEmpty() || running.getAndSet(true)) {
      return;
    }
    ClientFuture.completed(informer.view())
        .thenCompose(this::clean)
        .whenComplete(
            (complete, failure) -> {
              if (failure != null || !complete) {
                recountNanos = setting.time().nanoTime();
              }
              if (ended.getAsBoolean()) {
                setting.steps().forget(STEP);
              } else if (failure == null) {
                setting.steps().succeeded(STEP);
              } else {
                setting.steps().failed(STEP, ApplicationCode.unwrap(failure));
              }
              running.set(false);
            });
  }

  /** Completes with false if another writer came between. */
  private CompletableFuture<Boolean> clean(InformerView view) {
    changes.set(0);
    sizeBefore = Math.min(sizeBefore, view.size());
    EpochFloor none = EpochFloor.none(setting.pool());
    EpochFloor floor = none.read(view.get(none.key()));
    List<Fact<Claim>> claims =
        view.skippingUnreadable().list(Kinds.CLAIM, setting.pool() + "/").stream()
            .filter(claim -> item(claim).indexOf('/') < 0)
            .toList();
    claims.stream().filter(claim -> isBelow(floor, claim)).findFirst().ifPresent(this::warnOfFall);
    List<Fact<Claim>> retired =
        claims.stream()
            .filter(claim -> claim.body().state() == Claim.State.RETIRED)
            .sorted(Comparator.comparingLong(Fact::modRevision))
            .toList();
    if (retired.isEmpty()) {
      return ClientFuture.completed(true);
    }
    return excess(view.size(), retired.size())
        .thenCompose(
            excess ->
                excess > 0 || retired.stream().anyMatch(this::isExpired)
                    ? remove(retired, excess, floor)
                    : ClientFuture.completed(true));
  }

  private String item(Fact<Claim> claim) {
    return claim.key().name().substring(setting.pool().length() + 1);
  }

  private static boolean isBelow(EpochFloor floor, Fact<Claim> claim) {
    long owned = claim.body().epoch() + (claim.body().state() == Claim.State.IDLE ? 1 : 0);
    return claim.createRevision() > floor.revision() && owned <= floor.epoch() && owned > 0;
  }

  private void warnOfFall(Fact<Claim> claim) {
    if (!warned.getAndSet(true)) {
      LOG.atWarn()
          .addKeyValue("pool", setting.pool())
          .log(
              claim.key()
                  + " was created below the epoch of "
                  + EpochFloor.none(setting.pool()).key()
                  + ", so its claim epochs may repeat: add items with a client of release 1.2 or"
                  + " later, or put them with that epoch");
    }
  }

  private boolean isExpired(Fact<Claim> claim) {
    long finished = claim.timeMillis() == 0 ? startMillis : claim.timeMillis();
    Duration age = Duration.ofMillis(Math.max(0, nowMillis() - finished));
    return setting.keep().filter(keep -> age.compareTo(keep) >= 0).isPresent();
  }

  /** How many claims must go to make room in the kind. */
  private CompletableFuture<Long> excess(int size, int retired) {
    long now = setting.time().nanoTime();
    if (now - askAgainNanos < 0 && !isFull(size)) {
      return ClientFuture.completed(0L);
    }
    quotaAsked = true;
    return facts
        .get(Keys.kind(Kinds.CLAIM.name()))
        .thenCompose(
            policy -> {
              quota =
                  policy
                      .fact()
                      .map(it -> it.body().maxFacts())
                      .orElse(KindPolicy.DEFAULT_MAX_FACTS);
              boolean due = now - recountNanos >= 0 || size - sizeBefore > quota / 50;
              if (isFull(size) || retired < quota / 100 || !due) {
                return ClientFuture.completed((long) size);
              }
              recountNanos = now + RECOUNT_NANOS;
              sizeBefore = size;
              return count(size);
            })
        .thenApply(all -> isFull(all) ? all - (long) (quota * (TARGET / 100.0)) : 0)
        .exceptionallyCompose(
            failure -> {
              if (isFull(size) || !isForbidden(failure)) {
                return ClientFuture.failed(failure);
              }
              // A small pool needs no permission to read the quota.
              askAgainNanos = now + FORBIDDEN_NANOS;
              return ClientFuture.completed(0L);
            });
  }

  private static boolean isForbidden(Throwable failure) {
    return ApplicationCode.unwrap(failure) instanceof ForbiddenException;
  }

  private boolean isFull(long claims) {
    return claims > quota * (FULL / 100.0);
  }

  /** The number of all claims; that of the pool if the others may not be read. */
  private CompletableFuture<Long> count(long own) {
    AtomicLong all = new AtomicLong();
    return facts
        .forEach(Kinds.CLAIM, "", ListOptions.defaults(), claim -> all.incrementAndGet())
        .thenApply(walked -> all.get())
        .exceptionallyCompose(
            failure ->
                isForbidden(failure) ? ClientFuture.completed(own) : ClientFuture.failed(failure));
  }

  private CompletableFuture<Boolean> remove(
      List<Fact<Claim>> retired, long excess, EpochFloor floor) {
    return facts
        .get(Keys.pool(setting.pool()))
        .thenCompose(
            got -> {
              // A range would hand a removed item out again.
              Optional<Fact<Pool>> pool =
                  got.fact().filter(fact -> fact.body().range() instanceof Pool.Listed);
              if (pool.isEmpty()) {
                return setting.keep().isEmpty()
                    ? ClientFuture.completed(true)
                    : ClientFuture.failed(
                        new IllegalStateException("keepFinished needs a pool of listed items"));
              }
              // The records are read after the claims, and were written before them.
              return new FailedItems(facts, setting.pool())
                  .list()
                  .thenCompose(
                      records ->
                          new Removal(pool.get(), records, floor)
                              .delete(select(retired, records, excess)));
            });
  }

  private List<Fact<Claim>> select(
      List<Fact<Claim>> retired, Map<String, Fact<String>> records, long excess) {
    List<Fact<Claim>> selected = new ArrayList<>();
    int early = 0;
    for (Fact<Claim> claim : retired) {
      Fact<String> record = records.get(item(claim));
      boolean expired = isExpired(claim);
      if ((record == null || !FailedItems.isGivenUp(claim, record))
          && (expired || selected.size() < excess)) {
        selected.add(claim);
        early += expired ? 0 : 1;
      }
    }
    if (early > 0) {
      LOG.atWarn()
          .addKeyValue("pool", setting.pool())
          .log(
              setting.steps().owner()
                  + " removes its "
                  + early
                  + " oldest finished items, because the kind claim is nearly full; they run again"
                  + " if they are added again. To keep more, run 'stele kind set claim --max-facts"
                  + " N'");
    }
    return selected;
  }

  /** Deletes claims in one transaction after another. */
  private final class Removal {
    private final Fact<Pool> pool;
    private final Map<String, Fact<String>> records;
    private volatile EpochFloor floor;

    Removal(Fact<Pool> pool, Map<String, Fact<String>> records, EpochFloor floor) {
      this.pool = pool;
      this.records = records;
      this.floor = floor;
    }

    CompletableFuture<Boolean> delete(List<Fact<Claim>> claims) {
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
          .thenApply(
              result -> {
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
}
