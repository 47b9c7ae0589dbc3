// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.common;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.stele.server.consensus.ManualTicker;
import dev.stele.server.port.FaultPolicy;
import dev.stele.server.port.Ticker;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("integration")
final class DeadlineSweeperTest {
  private static final FaultPolicy FAULTS =
      (what, cause) -> {
        throw new AssertionError(what, cause);
      };

  @Test
  void sleepsWhileIdleAndWakesWhenArmed() {
    AtomicInteger rounds = new AtomicInteger();
    AtomicBoolean waits = new AtomicBoolean();
    try (DeadlineSweeper sweep = new DeadlineSweeper(Ticker.SYSTEM, FAULTS)) {
      sweep.add(now -> {
        rounds.incrementAndGet();
        return waits.get();
      });
      sweep.start();
      await().during(Duration.ofMillis(100)).until(() -> rounds.get() <= 3);
      waits.set(true);
      sweep.arm();
      int before = rounds.get();
      await().atMost(Duration.ofSeconds(10)).until(() -> rounds.get() > before + 3);
    }
  }

  @Test
  void delayedTaskRunsAndItsFailureIsReported() {
    CompletableFuture<Throwable> fault = new CompletableFuture<>();
    RuntimeException failure = new IllegalStateException("broken");
    try (DeadlineSweeper sweep =
        new DeadlineSweeper(Ticker.SYSTEM, (what, cause) -> fault.complete(cause))) {
      sweep.start();
      sweep.after(
          1_000_000,
          () -> {
            throw failure;
          });
      assertThat(fault).succeedsWithin(Duration.ofSeconds(30)).isSameAs(failure);
    }
  }

  @Test
  void armingNeverLosesWakeUp() {
    ConcurrentLinkedQueue<CompletableFuture<Void>> waiting = new ConcurrentLinkedQueue<>();
    try (DeadlineSweeper sweep = new DeadlineSweeper(Ticker.SYSTEM, FAULTS)) {
      sweep.add(now -> {
        for (var one = waiting.poll(); one != null; one = waiting.poll()) {
          one.complete(null);
        }
        return !waiting.isEmpty();
      });
      sweep.start();
      for (int i = 0; i < 500; i++) {
        CompletableFuture<Void> one = new CompletableFuture<>();
        waiting.add(one);
        sweep.arm();
        one.orTimeout(10, TimeUnit.SECONDS).join();
      }
    }
  }

  @Test
  void distantDeadlineIsNoticedWithoutAnotherWakeUp() {
    ManualTicker ticker = new ManualTicker();
    long deadline = ticker.in(60_000);
    AtomicInteger rounds = new AtomicInteger();
    CompletableFuture<Void> expired = new CompletableFuture<>();
    try (DeadlineSweeper sweep = new DeadlineSweeper(ticker, FAULTS)) {
      sweep.add(now -> {
        rounds.incrementAndGet();
        if (now - deadline >= 0) {
          expired.complete(null);
        } else {
          sweep.armFor(deadline);
        }
        return false;
      });
      sweep.start();
      await().until(() -> rounds.get() > 3);

      ticker.advanceMillis(60_000);

      assertThat(expired).succeedsWithin(Duration.ofSeconds(10));
    }
  }

  @Test
  void closeEndsAllWaiters() {
    ManualTicker ticker = new ManualTicker();
    DeadlineSweeper sweep = new DeadlineSweeper(ticker, FAULTS);
    long deadline = ticker.in(60_000);
    AtomicBoolean ended = new AtomicBoolean();
    sweep.add(now -> {
      ended.compareAndSet(false, now - deadline >= 0);
      return !ended.get();
    });
    sweep.sweep();
    assertThat(ended).isFalse();
    sweep.close();
    assertThat(ended).isTrue();
  }

  @Test
  void sweepFailureIsReportedAsFault() throws InterruptedException {
    CountDownLatch fatal = new CountDownLatch(1);
    try (DeadlineSweeper sweep =
        new DeadlineSweeper(Ticker.SYSTEM, (what, cause) -> fatal.countDown())) {
      AtomicBoolean once = new AtomicBoolean(true);
      sweep.add(now -> {
        if (once.getAndSet(false)) {
          throw new IllegalStateException("broken");
        }
        return false;
      });
      sweep.start();
      assertThat(fatal.await(10, TimeUnit.SECONDS)).isTrue();
    }
  }
}
