// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.workload;

import static java.util.concurrent.TimeUnit.MILLISECONDS;

import dev.stele.client.FencedLock;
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
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * Threads that contend for {@link FencedLock}s, with timeouts, interrupts, reentry and holders that
 * pause beyond the TTL. Further contenders may run in {@link ContenderProcesses}.
 */
final class LockWorkload implements Workload {
  /** More than there are clients, so that some threads share one. */
  static final int PROCESSES = 8;

  private static final int LOCKS = 4;
  private static final Duration TTL = Duration.ofSeconds(2);
  private static final int LONGEST_WAIT_MILLIS = 1_000;
  private static final int LONGEST_WORK_MILLIS = 100;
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
    String key = "l" + random(LOCKS);
    CompletableFuture<Boolean> alarm = timer(random(LONGEST_WAIT_MILLIS));
    CompletableFuture<?> interrupted = alarm.thenRun(Thread.currentThread()::interrupt);
    try {
      new Attempt(client.lock(space.path(key), TTL), key, history).run();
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

  private final class Attempt {
    private final FencedLock lock;
    private final String key;
    private final UnaryOperator<String> history;
    private long token;

    Attempt(FencedLock lock, String key, UnaryOperator<String> history) {
      this.lock = lock;
      this.key = key;
      this.history = history;
    }

    void run() throws InterruptedException {
      String call = now();
      if (acquire()) {
        try {
          token = lock.token();
          send(Request.LOCKED, call);
          work();
        } finally {
          lock.unlock();
        }
      }
    }

    private boolean acquire() throws InterruptedException {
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
    private void work() {
      String began = now();
      lock.lock();
      lock.unlock();
      timer(random(LONGEST_WORK_MILLIS)).join();
      if (random(100) < PERCENT_PAUSED) {
        // To the store, this looks like a paused process.
        lock.lease().stopRenewing();
        timer(TTL.toMillis() * 3 / 2).join();
      }
      // The time is read first, so a pause after the check cannot lengthen the section.
      String ended = now();
      if (lock.isHeldByCurrentThread()) {
        send(Request.HELD, began + " " + ended);
      }
      byte[] body = KeySpace.bytes(Long.toString(token));
      Worker.await(lock.facts().raw().put(space.key(key), body, PutOptions.none()));
      send(Request.WROTE, ended);
    }

    private String now() {
      return send(Request.NOW, "");
    }

    private String send(Request request, String arguments) {
      return history.apply(request + " " + key + " " + token + " " + arguments);
    }
  }
}
