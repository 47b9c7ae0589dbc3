// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.common;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.collect.Lists;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("integration")
final class IdleTimerTest {
  private final List<ScheduledFuture<?>> schedules = new ArrayList<>();
  private Duration interval = Duration.ZERO;
  private Runnable tick = () -> {};
  private BooleanSupplier task = () -> true;

  /** Has no thread: the test runs the ticks. */
  private final ScheduledThreadPoolExecutor executor =
      new ScheduledThreadPoolExecutor(0, work -> null) {
        @Override
        public ScheduledFuture<?> scheduleWithFixedDelay(
            Runnable work, long first, long delay, TimeUnit unit) {
          tick = work;
          interval = Duration.ofNanos(unit.toNanos(delay));
          ScheduledFuture<?> schedule = super.scheduleWithFixedDelay(work, first, delay, unit);
          schedules.add(schedule);
          return schedule;
        }
      };

  private enum Step {
    EVENT,
    IDLE_RUN,
    BUSY_RUN,
    EVENT_DURING_RUN
  }

  @Test
  void slowsDownOnlyAfterAWholeIdleInterval() {
    for (List<Step> steps :
        Lists.cartesianProduct(Collections.nCopies(5, List.of(Step.values())))) {
      IdleTimer timer = new IdleTimer(executor, () -> task.getAsBoolean());
      timer.resume();
      Step last = Step.EVENT;
      for (Step step : steps) {
        perform(step, timer);
        boolean idle = step == Step.IDLE_RUN && (last == Step.IDLE_RUN || last == Step.BUSY_RUN);
        assertThat(interval)
            .as("%s", steps)
            .isEqualTo(idle ? IdleTimer.IDLE_INTERVAL : IdleTimer.INTERVAL);
        schedules.removeIf(ScheduledFuture::isCancelled);
        assertThat(schedules).hasSize(1);
        last = step;
      }
      timer.cancel();
      timer.resume();
      assertThat(schedules).allMatch(ScheduledFuture::isCancelled);
    }
  }

  private void perform(Step step, IdleTimer timer) {
    task =
        () -> {
          if (step == Step.EVENT_DURING_RUN) {
            timer.resume();
          }
          return step != Step.BUSY_RUN;
        };
    if (step == Step.EVENT) {
      timer.resume();
    } else {
      tick.run();
    }
  }
}
