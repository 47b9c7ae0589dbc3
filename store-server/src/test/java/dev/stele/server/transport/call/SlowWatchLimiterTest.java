// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.call;

import static org.assertj.core.api.Assertions.assertThat;

import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BooleanSupplier;
import org.junit.jupiter.api.Test;

/** What callers of watches have not taken is bounded, whoever stalls (G8). */
final class SlowWatchLimiterTest {
  private static final long MAX_BYTES = 200_000;

  private final SimpleMeterRegistry meters = new SimpleMeterRegistry();
  private long nanos;
  private final SlowWatchLimiter backlog = new SlowWatchLimiter(MAX_BYTES, () -> nanos, meters);
  private final List<String> told = new ArrayList<>();
  private boolean stalled = true;

  /** Writes down what it is told, and leaves when it is cut off. */
  private record Named(
      String name, List<String> told, SlowWatchLimiter backlog, BooleanSupplier stalled)
      implements SlowWatchLimiter.Caller {
    @Override
    public boolean isStalled() {
      return stalled.getAsBoolean();
    }

    @Override
    public boolean equals(Object other) {
      return other instanceof Named named && named.name.equals(name);
    }

    @Override
    public int hashCode() {
      return name.hashCode();
    }

    @Override
    public void roomFound() {
      told.add(name + " may");
    }

    @Override
    public void cut(String why) {
      told.add(name + " cut");
      backlog.left(this);
    }
  }

  private Named caller(String name) {
    return new Named(name, told, backlog, () -> stalled);
  }

  private void pass(long millis) {
    nanos += millis * 1_000_000;
    backlog.sweep();
  }

  @Test
  void whoIsBehindWaitsFromTheBoundOnAndIsToldWhenThereIsRoom() {
    Named stalled = caller("a");
    backlog.stalls(stalled, MAX_BYTES - 1);
    assertThat(backlog.hasRoom(caller("b"))).isTrue();
    backlog.stalls(stalled, 1);
    assertThat(backlog.hasRoom(caller("b"))).isFalse();
    assertThat(backlog.hasRoom(caller("b"))).isFalse();
    backlog.takes(stalled);
    assertThat(told).containsExactly("b may");
    assertThat(backlog.bytes()).isZero();
  }

  @Test
  void asManyAreToldAsThereIsRoomForAndTheRestSoonAfter() {
    backlog.stalls(caller("a"), MAX_BYTES / 2);
    backlog.stalls(caller("b"), MAX_BYTES / 2);
    List.of("c", "d", "e").forEach(name -> assertThat(backlog.hasRoom(caller(name))).isFalse());
    backlog.takes(caller("a"));
    assertThat(told).containsExactly("c may", "d may");
    pass(500);
    assertThat(told).containsExactly("c may", "d may", "e may");
  }

  @Test
  void whoTakesNothingIsLeftInPeaceWhileNobodyWaits() {
    backlog.stalls(caller("a"), MAX_BYTES);
    pass(3_600_000);
    assertThat(told).isEmpty();
  }

  @Test
  void whoStalledLongestIsCutOffWhileOthersWaitAndNotBeforeItsTime() {
    backlog.stalls(caller("a"), MAX_BYTES / 2);
    pass(100);
    backlog.stalls(caller("b"), MAX_BYTES / 2);
    assertThat(backlog.hasRoom(caller("c"))).isFalse();
    pass(SlowWatchLimiter.PATIENCE.toMillis() - 101);
    assertThat(told).isEmpty();
    pass(1);
    assertThat(told).containsExactly("a cut", "c may");
    assertThat(meters.get("stele.watch.cut").counter().count()).isEqualTo(1);
  }

  @Test
  void whatIsSentToThoseThatKeepUpIsBoundedAtOnce() {
    backlog.stalls(caller("a"), MAX_BYTES);
    backlog.stalls(caller("b"), MAX_BYTES);
    assertThat(told).isEmpty();
    backlog.stalls(caller("c"), 1);
    assertThat(told).containsExactly("a cut");
    assertThat(backlog.bytes()).isEqualTo(MAX_BYTES + 1);
  }

  @Test
  void whatIsSentToOneThatHasJustLeftDoesNotCount() {
    backlog.left(caller("a"));
    stalled = false;
    backlog.stalls(caller("a"), MAX_BYTES);
    assertThat(backlog.bytes()).isZero();
    assertThat(backlog.hasRoom(caller("b"))).isTrue();
  }

  @Test
  void whoLeavesWaitsNoLonger() {
    backlog.stalls(caller("a"), MAX_BYTES);
    assertThat(backlog.hasRoom(caller("b"))).isFalse();
    backlog.left(caller("b"));
    backlog.left(caller("a"));
    assertThat(told).isEmpty();
    assertThat(backlog.bytes()).isZero();
  }
}
