// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.load;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import org.HdrHistogram.Histogram;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/** Loads by rate, in a time that the test makes. */
final class ScheduleTest {
  private static final long MILLI = TimeUnit.MILLISECONDS.toNanos(1);

  private final AtomicLong nanos = new AtomicLong(5_000_000_000_000L);

  @Test
  void operationsAreDueAtEvenIntervals() {
    Schedule schedule = new Schedule(1_000, 200);
    assertThat(schedule.dueNanos(0)).isEqualTo(1_000);
    assertThat(schedule.dueNanos(1)).isEqualTo(1_000 + 5 * MILLI);
    assertThat(schedule.dueNanos(401)).isEqualTo(1_000 + 2_005 * MILLI);
    assertThat(schedule.dueBy(999)).isZero();
    assertThat(schedule.dueBy(1_000)).isEqualTo(1);
    assertThat(schedule.dueBy(1_000 + 5 * MILLI - 1)).isEqualTo(1);
    assertThat(schedule.dueBy(1_000 + 5 * MILLI)).isEqualTo(2);
  }

  @Test
  void aDayAtTheHighestRateDoesNotOverflow() {
    Schedule schedule = new Schedule(0, Schedule.RATE_MAX);
    long day = TimeUnit.DAYS.toSeconds(1);
    assertThat(schedule.dueNanos(day * Schedule.RATE_MAX)).isEqualTo(TimeUnit.DAYS.toNanos(1));
    assertThat(schedule.dueBy(TimeUnit.DAYS.toNanos(1))).isEqualTo(day * Schedule.RATE_MAX + 1);
  }

  @Test
  void ratesOutOfRangeAreRefused() {
    assertThat(new Schedule(0, 1).rate()).isEqualTo(1);
    assertThatIllegalArgumentException().isThrownBy(() -> new Schedule(0, 0));
    assertThatIllegalArgumentException()
        .isThrownBy(() -> new Schedule(0, Schedule.RATE_MAX + 1))
        .withMessage("rate must be between 1 and 100000, but is 100001");
  }

  @Test
  void stallShowsInLatencyOfAllOperationsDueDuringIt() {
    Histogram latencies = stalled(new Pacer(1_000, nanos::get));
    // One call took 100 ms; the 99 that were due behind it waited for 99, 98, … 1 ms.
    assertThat(latencies.getTotalCount()).isEqualTo(200);
    assertThat(latencies.getMaxValue()).isBetween(99_900L, 100_100L);
    assertThat(latencies.getValueAtPercentile(75)).isBetween(48_000L, 52_000L);
  }

  @Test
  void overdueOperationsStartAfterTheEndOrAreReported() {
    Pacer pacer = new Pacer(1_000, nanos::get);
    long began = nanos.get();
    nanos.addAndGet(5 * MILLI);
    pacer.end(nanos.get());
    nanos.addAndGet(5 * MILLI);
    assertThat(pacer.take()).isEqualTo(began);
    assertThat(pacer.take()).isEqualTo(began + MILLI);
    assertThat(pacer.isWorkedOff()).isFalse();
    List<Long> left = new ArrayList<>();
    pacer.giveUp(due -> left.add((due - began) / MILLI));
    assertThat(left).containsExactly(2L, 3L, 4L);
    assertThat(pacer.isWorkedOff()).isTrue();
    assertThat(pacer.take()).isEqualTo(Pacer.NONE);
  }

  @Test
  void aClosedLoopHidesAStall() {
    Histogram latencies = stalled(null);
    assertThat(latencies.getMaxValue()).isBetween(99_900L, 100_100L);
    assertThat(latencies.getValueAtPercentile(75)).isLessThan(10L);
  }

  /** One client, whose first call takes 100 ms and whose others take no time. */
  private Histogram stalled(@Nullable Pacer pacer) {
    Meter meter = new Meter(false);
    meter.start(nanos.get());
    AtomicBoolean ended = new AtomicBoolean();
    CompletableFuture<Void> slow = new CompletableFuture<>();
    AtomicLong calls = new AtomicLong();
    var setting =
        new LoopClient.Setting(
            meter,
            failure -> {
              throw new AssertionError(failure);
            },
            nanos::get,
            pacer,
            Runnable::run,
            ended::get);
    LoopClient client =
        new LoopClient(
            setting,
            due -> {
              long number = calls.incrementAndGet();
              ended.set(number == 200);
              return number == 1 ? slow : CompletableFuture.completedFuture(null);
            });
    client.start();
    nanos.addAndGet(100 * MILLI);
    slow.complete(null);
    for (int tick = 0; tick < 100 && pacer != null; tick++) {
      nanos.addAndGet(MILLI);
      pacer.tick();
    }
    assertThat(client.done()).isCompleted();
    return meter.latencies().micros();
  }
}
