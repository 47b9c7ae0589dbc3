// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.workload;

import static java.util.concurrent.TimeUnit.MILLISECONDS;

import dev.stele.client.FencedLock;
import dev.stele.client.FencedReadWriteLock;
import dev.stele.client.FencedSemaphore;
import dev.stele.client.LeaseHandle;
import dev.stele.client.LeaseState;
import dev.stele.client.PutOptions;
import dev.stele.client.StoreClient;
import dev.stele.client.error.LockLostException;
import dev.stele.client.error.Reason;
import dev.stele.client.error.SteleException;
import dev.stele.jepsen.history.Action;
import dev.stele.jepsen.workload.Ledger.Request;
import dev.stele.jepsen.workload.Workers.Worker;
import java.time.Duration;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.BooleanSupplier;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * Threads that contend for {@link FencedLock}s, a read-write lock and a semaphore, with timeouts,
 * interrupts, reentry and holders that pause beyond the TTL. Further contenders may run in {@link
 * ContenderProcesses}.
 */
final class LockWorkload implements Workload {
  /** More than there are clients, so that some threads share one. */
  static final int PROCESSES = 12;

  private static final int LOCKS = 3;
  private static final int PERMITS = 2;
  private static final Duration TTL = Duration.ofSeconds(2);
  private static final int LONGEST_WAIT_MILLIS = 1_000;
  private static final int LONGEST_WORK_MILLIS = 100;

  /** Long enough that readers overlap, and that the permits run out. */
  private static final int LONGEST_SHARED_MILLIS = 600;

  private static final int LONGEST_REST_MILLIS = 400;
  private static final int PERCENT_PAUSED = 3;

  private final KeySpace space;
  private volatile @Nullable Ledger ledger;

  LockWorkload(KeySpace space) {
    this.space = space;
  }

  @Override
  public void prepare(HistoryRecorder recorder) {
    ledger = new Ledger(recorder);
  }

  Ledger ledger() {
    return Objects.requireNonNull(ledger);
  }

  String prefix() {
    return space.prefix();
  }

  @Override
  public void act(Worker worker) {
    observeLeader(worker);
    contend(worker.client(), ledger()::call);
  }

  /** A lock hides the terms of its responses, and faults need them as evidence of an election. */
  private void observeLeader(Worker worker) {
    Action read = new Action.Read("absent", null, 0);
    long call = worker.now();
    try {
      worker.ok(call, read, worker.store().get(space.path("absent")).answer());
    } catch (SteleException failure) {
      worker.unread(call, read, failure);
    }
  }

  /** Tries a lock once. An interrupt can arrive at any point, from the wait to the unlock. */
  void contend(StoreClient client, UnaryOperator<String> history) {
    CompletableFuture<Boolean> alarm = timer(random(LONGEST_WAIT_MILLIS));
    CompletableFuture<?> interrupted = alarm.thenRun(Thread.currentThread()::interrupt);
    try {
      switch (random(4)) {
        case 0 ->
            new Attempt("rw", history).readOrWrite(client.readWriteLock(space.path("rw"), TTL));
        case 1 -> new Attempt("s", history).permit(client.semaphore(space.path("s"), PERMITS, TTL));
        default -> {
          String key = "l" + random(LOCKS);
          new Attempt(key, history).lock(client.lock(space.path(key), TTL));
        }
      }
    } catch (InterruptedException | LockLostException expected) {
      // The history has only what the lock promised before.
    } catch (SteleException failure) {
      if (failure.reason() == Reason.CORRUPT) {
        throw new IllegalStateException(failure);
      }
    } finally {
      alarm.complete(true);
      interrupted.join();
      Thread.interrupted();
    }
    timer(random(LONGEST_REST_MILLIS)).join();
  }

  private static CompletableFuture<Boolean> timer(long millis) {
    return new CompletableFuture<Boolean>().completeOnTimeout(true, millis, MILLISECONDS);
  }

  private static int random(int bound) {
    return ThreadLocalRandom.current().nextInt(bound);
  }

  /** One caller's turn at one lock or semaphore. */
  private final class Attempt {
    private final String key;
    private final UnaryOperator<String> history;
    private long token;

    Attempt(String key, UnaryOperator<String> history) {
      this.key = key;
      this.history = history;
    }

    void lock(FencedLock lock) throws InterruptedException {
      String call = now();
      if (acquire(lock)) {
        try {
          exclusively(lock, call, Request.HELD);
        } finally {
          lock.unlock();
        }
      }
    }

    void readOrWrite(FencedReadWriteLock lock) throws InterruptedException {
      FencedLock read = lock.readLock();
      if (random(2) == 0 ? acquire(read) : writeAndDowngrade(lock)) {
        try {
          token = read.token();
          work(read.lease(), read::isHeldByCurrentThread, Request.SHARED, Integer.MAX_VALUE);
        } finally {
          read.unlock();
        }
      }
    }

    /** Returns whether the thread holds the read lock afterwards. */
    private boolean writeAndDowngrade(FencedReadWriteLock lock) throws InterruptedException {
      String call = now();
      if (!acquire(lock.writeLock())) {
        return false;
      }
      boolean reading = false;
      try {
        exclusively(lock.writeLock(), call, Request.SHARED);
        reading = random(2) == 0 && acquire(lock.readLock());
      } finally {
        try {
          lock.writeLock().unlock();
        } catch (LockLostException expected) {
          // The read lock has a lease of its own, and must still be unlocked.
        }
      }
      return reading;
    }

    void permit(FencedSemaphore semaphore) throws InterruptedException {
      Optional<FencedSemaphore.Permit> taken =
          switch (random(3)) {
            case 0 -> semaphore.tryAcquire();
            case 1 -> semaphore.tryAcquire(random(LONGEST_WAIT_MILLIS / 2), MILLISECONDS);
            default -> Optional.of(semaphore.acquire());
          };
      if (taken.isPresent()) {
        try (FencedSemaphore.Permit permit = taken.get()) {
          token = permit.token();
          LeaseHandle lease = permit.lease();
          work(lease, () -> lease.state() != LeaseState.LOST, Request.SHARED, PERMITS);
        }
      }
    }

    private boolean acquire(FencedLock lock) throws InterruptedException {
      return switch (random(3)) {
        case 0 -> lock.tryLock();
        case 1 -> lock.tryLock(random(LONGEST_WAIT_MILLIS / 2), MILLISECONDS);
        default -> {
          lock.lockInterruptibly();
          yield true;
        }
      };
    }

    @SuppressWarnings("LockNotBeforeTry") // a reentry, with nothing between lock and unlock
    private void exclusively(FencedLock lock, String call, Request section) {
      token = lock.token();
      send(Request.LOCKED, call);
      lock.lock();
      lock.unlock();
      String ended = work(lock.lease(), lock::isHeldByCurrentThread, section, 1);
      byte[] body = KeySpace.bytes(Long.toString(token));
      Worker.await(lock.facts().raw().put(space.key(key), body, PutOptions.none()));
      send(Request.WROTE, ended);
    }

    /** Records a critical section if it was held to its end, and returns the time of that end. */
    private String work(LeaseHandle lease, BooleanSupplier held, Request section, int limit) {
      String began = now();
      timer(random(limit == 1 ? LONGEST_WORK_MILLIS : LONGEST_SHARED_MILLIS)).join();
      if (random(100) < PERCENT_PAUSED) {
        // To the store, this looks like a paused process.
        lease.stopRenewing();
        timer(TTL.toMillis() * 3 / 2).join();
      }
      // The time is read first, so a pause after the check cannot lengthen the section.
      String ended = now();
      if (held.getAsBoolean()) {
        send(section, began + " " + ended + " " + limit);
      }
      return ended;
    }

    private String now() {
      return send(Request.NOW, "");
    }

    private String send(Request request, String arguments) {
      return history.apply(request + " " + key + " " + token + " " + arguments);
    }
  }
}
