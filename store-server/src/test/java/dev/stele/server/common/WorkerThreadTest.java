// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.common;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.stele.server.port.FaultPolicy;
import java.time.Duration;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("integration")
final class WorkerThreadTest {
  private static final long AN_HOUR = TimeUnit.HOURS.toNanos(1);

  private final AtomicInteger steps = new AtomicInteger();
  private final AtomicReference<Throwable> fault = new AtomicReference<>();
  private final FaultPolicy faults = (what, cause) -> fault.set(cause);

  private WorkerThread start(WorkerThread.Work work) {
    WorkerThread thread = new WorkerThread("worker", work, faults, "the worker failed");
    thread.start();
    return thread;
  }

  /** An item is handled by the next step, however the two threads interleave. */
  @Test
  void noWakeUpIsLost() throws InterruptedException {
    Queue<CountDownLatch> items = new ConcurrentLinkedQueue<>();
    try (WorkerThread thread =
        start(() -> {
          for (var item = items.poll(); item != null; item = items.poll()) {
            item.countDown();
          }
          return WorkerThread.UNTIL_WOKEN;
        })) {
      for (int i = 0; i < 20_000; i++) {
        CountDownLatch item = new CountDownLatch(1);
        items.add(item);
        thread.wake();
        assertThat(item.await(10, TimeUnit.SECONDS)).as("item " + i).isTrue();
      }
    }
    assertThat(fault).hasNullValue();
  }

  @Test
  void wakeUpDuringStepTriggersAnotherStep() throws InterruptedException {
    CountDownLatch inStep = new CountDownLatch(1);
    CountDownLatch proceed = new CountDownLatch(1);
    try (WorkerThread thread =
        start(() -> {
          if (steps.incrementAndGet() == 1) {
            inStep.countDown();
            proceed.await();
          }
          return AN_HOUR;
        })) {
      inStep.await();
      assertThat(thread.isWoken()).isFalse();
      thread.wake();
      assertThat(thread.isWoken()).isTrue();
      proceed.countDown();
      await().until(() -> steps.get() == 2);
    }
  }

  @Test
  void sleepsNoLongerThanStepRequests() {
    try (WorkerThread thread =
        start(() -> steps.incrementAndGet() < 4 ? 1_000_000 : WorkerThread.UNTIL_WOKEN)) {
      await().until(() -> steps.get() == 4);
      assertThat(thread.isAlive()).isTrue();
    }
  }

  @Test
  void onlyCloseCutsPauseShort() throws InterruptedException {
    AtomicReference<WorkerThread> self = new AtomicReference<>();
    CountDownLatch resting = new CountDownLatch(1);
    AtomicReference<Boolean> continues = new AtomicReference<>();
    WorkerThread thread =
        new WorkerThread(
            "worker",
            () -> {
              resting.countDown();
              continues.set(self.get().rest(AN_HOUR));
              return 0;
            },
            faults,
            "the worker failed");
    self.set(thread);
    thread.start();
    resting.await();
    thread.wake();
    await().during(Duration.ofMillis(50)).until(() -> continues.get() == null);
    thread.close();
    assertThat(continues).hasValue(false);
    assertThat(thread.isAlive()).isFalse();
  }

  @Test
  void interruptDoesNotAbortCloseAndIsPreserved() throws InterruptedException {
    CountDownLatch inStep = new CountDownLatch(1);
    CountDownLatch proceed = new CountDownLatch(1);
    WorkerThread thread =
        start(() -> {
          inStep.countDown();
          proceed.await();
          return 0;
        });
    inStep.await();
    AtomicReference<Boolean> kept = new AtomicReference<>();
    Thread closer =
        new Thread(() -> {
          Thread.currentThread().interrupt();
          thread.close();
          kept.set(Thread.interrupted() && !thread.isAlive());
        });
    closer.start();
    await().until(() -> closer.getState() == Thread.State.WAITING);
    proceed.countDown();
    closer.join();
    assertThat(kept).hasValue(true);
  }

  @Test
  void failingStepReportsFaultAndStopsWorker() {
    IllegalStateException broken = new IllegalStateException("broken");
    try (WorkerThread thread =
        start(() -> {
          steps.incrementAndGet();
          throw broken;
        })) {
      await().until(() -> !thread.isAlive());
      thread.wake();
    }
    assertThat(fault).hasValue(broken);
    assertThat(steps).hasValue(1);
  }

  /** The fault policy of an embedded node closes its parts on the thread that failed. */
  @Test
  void workerCanCloseItself() {
    AtomicReference<WorkerThread> self = new AtomicReference<>();
    WorkerThread thread =
        new WorkerThread(
            "worker",
            () -> {
              self.get().close();
              return 0;
            },
            faults,
            "the worker failed");
    self.set(thread);
    thread.start();
    await().until(() -> !thread.isAlive());
    assertThat(fault).hasNullValue();
  }

  @Test
  void exceptionFromInterruptedStepIsNotAFault() throws InterruptedException {
    CountDownLatch inStep = new CountDownLatch(1);
    WorkerThread thread =
        start(() -> {
          inStep.countDown();
          new CountDownLatch(1).await();
          return 0;
        });
    inStep.await();
    thread.interrupt();
    assertThat(thread.isAlive()).isFalse();
    assertThat(fault).hasNullValue();
  }

  @Test
  void waitForHungStepIsBounded() throws InterruptedException {
    CountDownLatch inStep = new CountDownLatch(1);
    CountDownLatch proceed = new CountDownLatch(1);
    WorkerThread thread =
        start(() -> {
          inStep.countDown();
          proceed.await();
          return 0;
        });
    inStep.await();
    thread.close(Duration.ofMillis(20));
    assertThat(thread.isAlive()).isTrue();
    proceed.countDown();
    thread.close();
    assertThat(thread.isAlive()).isFalse();
  }
}
