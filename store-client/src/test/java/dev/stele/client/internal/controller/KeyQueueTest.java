// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.controller;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.stele.client.controller.WorkQueue;
import dev.stele.client.controller.WorkQueue.Lane;
import dev.stele.client.controller.WorkQueue.Work;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A queue has each key once, in one pair of hands, and forgets none. */
final class KeyQueueTest {
  @Test
  void keyIsDeduplicatedAndRequeuedIfAddedWhileInProgress() {
    KeyQueue<String> queue = new KeyQueue<>();
    queue.add("a", Lane.CHANGE, 0, 0);
    queue.add("a", Lane.CHANGE, 0, 0);
    assertThat(queue.poll(0)).isEqualTo("a");
    assertThat(queue.poll(0)).isNull();
    queue.add("a", Lane.CHANGE, 0, 0);
    assertThat(queue.poll(0)).isNull();
    queue.done("a", 0);
    assertThat(queue.poll(0)).isEqualTo("a");
    queue.done("a", 0);
    assertThat(queue.poll(0)).isNull();
    assertThat(queue.size()).isZero();
  }

  @Test
  void changeMakesADelayedKeyReadyImmediately() {
    KeyQueue<String> queue = new KeyQueue<>();
    queue.add("a", Lane.BULK, 100, 0);
    queue.add("b", Lane.BULK, 50, 0);
    assertThat(queue.poll(49)).isNull();
    assertThat(queue.nextNanos()).hasValue(50);
    queue.add("a", Lane.CHANGE, 49, 49);
    assertThat(queue.poll(49)).isEqualTo("a");
    assertThat(queue.poll(50)).isEqualTo("b");
    queue.done("a", 50);
    assertThat(queue.poll(1_000)).isNull();
  }

  @Test
  void neitherLaneHoldsUpTheOther() {
    assertThat(isFair(new KeyQueue<>())).isTrue();
    assertThat(isFair(always(Lane.CHANGE))).isFalse();
    assertThat(isFair(always(Lane.BULK))).isFalse();
  }

  private static KeyQueue<Integer> always(Lane lane) {
    return new KeyQueue<>() {
      @Override
      Lane next() {
        return ready(lane) > 0 ? lane : super.next();
      }
    };
  }

  /** Both lanes always have more than can be done. */
  private static boolean isFair(KeyQueue<Integer> queue) {
    int bulk = 0;
    for (int i = 0; i < 800; i++) {
      queue.add(2 * i, Lane.CHANGE, 0, 0);
      queue.add(2 * i + 1, Lane.BULK, 0, 0);
      Integer key = queue.poll(0);
      bulk += key == null ? 0 : key % 2;
    }
    return bulk == 100;
  }

  @Test
  void eachKeyIsAlwaysServedAfterItsLastAddition() {
    Random random = new Random(7);
    KeyQueue<Integer> queue = new KeyQueue<>();
    Map<Integer, Long> due = new HashMap<>();
    Set<Integer> taken = new HashSet<>();
    long now = 0;
    for (int step = 0; step < 100_000; step++) {
      int key = random.nextInt(40);
      switch (random.nextInt(4)) {
        case 0 -> {
          long at = now + random.nextInt(30);
          queue.add(key, random.nextBoolean() ? Lane.CHANGE : Lane.BULK, at, now);
          due.merge(key, at, Math::min);
        }
        case 1 -> now += random.nextInt(10);
        case 2 -> {
          if (taken.remove(key)) {
            queue.done(key, now);
          }
        }
        default -> {
          Integer next = queue.poll(now);
          if (next != null) {
            assertThat(taken.add(next)).isTrue();
            assertThat(due.remove(next)).isNotNull().isLessThanOrEqualTo(now);
          } else {
            long present = now;
            assertThat(due.entrySet())
                .noneMatch(entry -> entry.getValue() <= present && !taken.contains(entry.getKey()));
          }
        }
      }
    }
  }

  @Test
  void backoffDoublesUpToFiveMinutes() {
    assertThat(KeyQueue.pauseNanos(1, 0)).isEqualTo(TimeUnit.MILLISECONDS.toNanos(50));
    assertThat(KeyQueue.pauseNanos(4, 0)).isEqualTo(TimeUnit.MILLISECONDS.toNanos(400));
    assertThat(KeyQueue.pauseNanos(100, 0)).isEqualTo(TimeUnit.MINUTES.toNanos(5));
    assertThat(KeyQueue.pauseNanos(100, 0.999)).isGreaterThan(TimeUnit.MINUTES.toNanos(4) - 1);
  }

  @Tag("integration")
  @Test
  void waiterGetsExclusiveUseOfAKey() throws Exception {
    try (WorkQueue<String> queue = WorkQueue.create()) {
      CompletableFuture<String> taker = CompletableFuture.supplyAsync(() -> take(queue));
      queue.add("a", Lane.CHANGE, Duration.ofMillis(1));
      assertThat(taker.get(30, TimeUnit.SECONDS)).isEqualTo("a");
      queue.add("b", Lane.BULK, Duration.ZERO);
      try (Work<String> work = queue.take()) {
        assertThat(work.key()).isEqualTo("b");
        work.retry();
      }
      assertThat(take(queue)).isEqualTo("b");
    }
  }

  private static String take(WorkQueue<String> queue) {
    try (Work<String> work = queue.take()) {
      return work.key();
    } catch (InterruptedException e) {
      throw new IllegalStateException(e);
    }
  }

  @Tag("integration")
  @Test
  void closingTheQueueWakesWaiters() throws Exception {
    WorkQueue<String> queue = WorkQueue.create();
    CountDownLatch began = new CountDownLatch(1);
    CompletableFuture<String> taker =
        CompletableFuture.supplyAsync(() -> {
          began.countDown();
          return take(queue);
        });
    began.await();
    queue.close();
    assertThatThrownBy(() -> taker.get(30, TimeUnit.SECONDS)).hasMessageContaining("is closed");
    assertThatThrownBy(() -> queue.add("a", Lane.CHANGE, Duration.ZERO))
        .hasMessageContaining("is closed");
  }
}
