// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.common;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** When large reads make way for others. */
final class LowPriorityExecutorTest {
  private static final long MILLI = TimeUnit.MILLISECONDS.toNanos(1);

  private final FakeClocks clocks = new FakeClocks();
  private final LowPriorityExecutor reader = new LowPriorityExecutor("test", clocks);

  @AfterEach
  void stop() {
    reader.shutdownNow();
  }

  private static final class FakeClocks implements LowPriorityExecutor.Clocks {
    private final List<Long> rests = new ArrayList<>();
    private long nanos;
    private long cpuNanos;

    @Override
    public long nanos() {
      return nanos;
    }

    @Override
    public long cpuNanos() {
      return cpuNanos;
    }

    @Override
    public void rest(long restNanos) {
      rests.add(restNanos);
    }
  }

  private static void nothing() {}

  /** Runs one read as the thread does. */
  private void read(long millis, long cpuMillis) {
    reader.beforeExecute(Thread.currentThread(), LowPriorityExecutorTest::nothing);
    clocks.nanos += millis * MILLI;
    clocks.cpuNanos += cpuMillis * MILLI;
    reader.afterExecute(LowPriorityExecutorTest::nothing, null);
  }

  @Test
  void noPauseAfterReadWithoutCpuWait() {
    read(50, 50);
    assertThat(clocks.rests).isEmpty();
  }

  @Test
  void cpuWaitCausesLongerPause() {
    read(12, 10);
    assertThat(clocks.rests).containsExactly(2 * LowPriorityExecutor.RESTS_PER_WAIT * MILLI);
  }

  @Test
  void pauseGrowsAsMoreReadsWait() {
    reader
        .getQueue()
        .addAll(
            List.of(
                LowPriorityExecutorTest::nothing,
                LowPriorityExecutorTest::nothing,
                LowPriorityExecutorTest::nothing));
    read(12, 10);
    assertThat(clocks.rests).containsExactly(4 * 2 * LowPriorityExecutor.RESTS_PER_WAIT * MILLI);
  }

  @Test
  void pauseIsCapped() {
    read(5_000, 10);
    assertThat(clocks.rests).containsExactly(LowPriorityExecutor.MAX_REST_NANOS);
  }
}
