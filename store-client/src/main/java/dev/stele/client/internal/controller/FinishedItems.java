// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.controller;

import dev.stele.client.Fact;
import dev.stele.client.Facts;
import dev.stele.client.error.LimitExceededException;
import dev.stele.client.informer.Informer;
import dev.stele.client.informer.InformerView;
import dev.stele.client.internal.background.ApplicationCode;
import dev.stele.client.internal.call.ClientFuture;
import dev.stele.client.internal.claim.ClaimQuota;
import dev.stele.client.internal.claim.EpochFloor;
import dev.stele.client.internal.claim.ItemRemoval;
import dev.stele.client.internal.controller.PoolItem.Setting;
import dev.stele.client.kind.Claim;
import dev.stele.client.kind.Kinds;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import org.slf4j.LoggerFactory;

/**
 * Removes a pool's finished items after their retention time, and applies the {@link ClaimQuota}
 * before the kind {@code claim} is full. Items that were given up stay. Every process does this,
 * and conditional deletes make that safe. Thread-safe.
 */
final class FinishedItems {
  private static final String STEP = "remove finished items";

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
  private volatile ClaimQuota quota;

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
    this.quota = ClaimQuota.assumed(facts);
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
    if ((changes.addAndGet(count) > quota.limit() / 50 || !quotaAsked)
        && !scheduled.getAndSet(true)) {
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
        .whenComplete((complete, failure) -> {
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
        claims.stream().filter(claim -> claim.body().state() == Claim.State.RETIRED).toList();
    if (retired.isEmpty()) {
      return ClientFuture.completed(true);
    }
    List<Fact<Claim>> expired = retired.stream().filter(this::isExpired).toList();
    return readQuota(view.size())
        .thenCompose(read -> expire(expired, floor))
        .thenCompose(ok -> ok ? mark(view.size(), floor) : ClientFuture.completed(false))
        .thenCompose(
            ok -> ok ? makeRoom(view.size(), retired.size()) : ClientFuture.completed(false));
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
      LoggerFactory.getLogger(FinishedItems.class)
          .atWarn()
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

  private CompletableFuture<Boolean> expire(List<Fact<Claim>> expired, EpochFloor floor) {
    if (expired.isEmpty()) {
      return ClientFuture.completed(true);
    }
    return ItemRemoval.prepare(facts, setting.pool(), floor)
        .thenApply(it ->
            it.orElseThrow(
                () -> new IllegalStateException("keepFinished needs a pool of listed items")))
        .thenCompose(it -> it.delete(expired.stream().filter(it::isFinished).toList()));
  }

  private CompletableFuture<Boolean> readQuota(int size) {
    long now = setting.time().nanoTime();
    if (now - askAgainNanos < 0 && !quota.isFull(size)) {
      return ClientFuture.completed(true);
    }
    quotaAsked = true;
    return ClaimQuota.read(facts)
        .thenApply(read -> {
          quota = read;
          askAgainNanos = now;
          return true;
        })
        .exceptionallyCompose(failure -> {
          if (quota.isFull(size) || !ClaimQuota.isForbidden(failure)) {
            return ClientFuture.failed(failure);
          }
          // A small pool needs no permission to read the quota.
          askAgainNanos = now + FORBIDDEN_NANOS;
          return ClientFuture.completed(true);
        });
  }

  /** Lets other clients remove this pool's finished items, also after its workers have stopped. */
  private CompletableFuture<Boolean> mark(int size, EpochFloor floor) {
    if (floor.revision() != 0 || size < quota.limit() / 1_000) {
      return ClientFuture.completed(true);
    }
    return facts
        .txn()
        .when(floor.unchanged())
        .then(floor.raiseTo(0))
        .commit()
        .thenApply(result -> true)
        .exceptionallyCompose(failure ->
            ApplicationCode.unwrap(failure) instanceof LimitExceededException
                    || ClaimQuota.isForbidden(failure)
                ? ClientFuture.completed(true)
                : ClientFuture.failed(failure));
  }

  private CompletableFuture<Boolean> makeRoom(int size, int retired) {
    ClaimQuota known = quota;
    long now = setting.time().nanoTime();
    boolean due = now - recountNanos >= 0 || size - sizeBefore > known.limit() / 50;
    if (!known.isFull(size) && (!due || retired < known.limit() / 100 || now - askAgainNanos < 0)) {
      return ClientFuture.completed(true);
    }
    recountNanos = now + RECOUNT_NANOS;
    sizeBefore = size;
    return known
        .list("")
        .exceptionallyCompose(failure ->
            ClaimQuota.isForbidden(failure)
                ? known.list(setting.pool() + "/")
                : ClientFuture.failed(failure))
        .thenCompose(claims -> known.makeRoom(claims, Set.of(setting.pool()), Set.of()));
  }
}
