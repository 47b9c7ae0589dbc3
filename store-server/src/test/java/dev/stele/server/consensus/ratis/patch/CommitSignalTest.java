// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis.patch;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.TimeUnit;
import org.apache.ratis.util.AwaitForSignal;
import org.junit.jupiter.api.Test;

/** Checks that a commit is signalled even if the thread does not wait for it yet. */
final class CommitSignalTest {
  @Test
  void commitBeforeWaitIsNotMissed() throws Exception {
    AwaitForSignal signal = CommitSignal.named("test");

    signal.signal();
    signal.signal();

    assertThat(signal.await(1, TimeUnit.NANOSECONDS)).isTrue();
    assertThat(signal.await(1, TimeUnit.NANOSECONDS)).as("many are dealt with at once").isFalse();
  }

  @Test
  void deferredCommitWakesTheThreadOnceItIsWanted() throws Exception {
    CommitSignal signal = (CommitSignal) CommitSignal.named("test");
    signal.deferWhile(() -> true);
    signal.wakeIfDeferred();
    signal.signal();
    assertThat(signal.await(1, TimeUnit.NANOSECONDS)).isFalse();

    signal.wakeIfDeferred();

    assertThat(signal.await(1, TimeUnit.NANOSECONDS)).isTrue();
  }

  @Test
  void idleThreadIsWokenForACommitThatCouldWait() throws Exception {
    CommitSignal signal = (CommitSignal) CommitSignal.named("test");
    signal.deferWhile(() -> true);
    assertThat(signal.await(1, TimeUnit.NANOSECONDS)).isFalse();
    signal.signal();
    assertThat(signal.await(1, TimeUnit.NANOSECONDS)).isTrue();
  }
}
