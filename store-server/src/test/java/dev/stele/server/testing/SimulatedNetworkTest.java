// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.testing;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

final class SimulatedNetworkTest {
  private final SimulatedNetwork network = new SimulatedNetwork(3);
  private final List<Integer> done = new ArrayList<>();

  private Executor lane(String node, String peer) {
    return network.lane(node, () -> Optional.of(peer));
  }

  @Test
  void stepsPassImmediatelyWhileNoNodeIsPaused() {
    lane("a", "b").execute(() -> done.add(1));
    assertThat(done).containsExactly(1);
    assertThat(network.held()).isZero();
  }

  @Test
  void stepsWaitForBothEndsAndThenPassInOrder() {
    Executor lane = lane("a", "b");
    network.pause("a");
    network.pause("b");
    lane.execute(() -> done.add(1));
    lane.execute(() -> done.add(2));
    lane("c", "d").execute(() -> done.add(0));
    network.resume("a");
    assertThat(done).containsExactly(0);
    network.resume("b");
    assertThat(done).containsExactly(0, 1, 2);
    assertThat(network.held()).isZero();
  }

  @Test
  void nestedStepRunsAfterQueuedSteps() {
    Executor lane = lane("a", "b");
    network.pause("a");
    lane.execute(() -> lane.execute(() -> done.add(3)));
    lane.execute(() -> done.add(2));
    network.resume("a");
    assertThat(done).containsExactly(2, 3);
  }

  @Test
  void limitsQueuedSteps() {
    Executor lane = lane("a", "b");
    network.pause("b");
    IntStream.range(0, 3).forEach(i -> lane.execute(() -> done.add(i)));
    assertThatThrownBy(() -> lane.execute(() -> done.add(3)))
        .isInstanceOf(RejectedExecutionException.class);
    assertThatThrownBy(() -> lane("b", "c").execute(() -> done.add(4)))
        .isInstanceOf(RejectedExecutionException.class);
    network.resume("b");
    assertThat(done).containsExactly(0, 1, 2);
    network.pause("b");
    IntStream.range(0, 3).forEach(i -> lane.execute(() -> done.add(i)));
    assertThat(network.held()).isEqualTo(3);
  }

  @Test
  void deadNodeLosesInboundStepsButOutboundArrive() {
    network.pause("a");
    lane("a", "b").execute(() -> done.add(1));
    lane("b", "a").execute(() -> done.add(2));
    network.gone("a");
    assertThat(done).containsExactly(2);
    assertThat(network.held()).isZero();
    lane("a", "b").execute(() -> done.add(3));
    assertThat(done).containsExactly(2, 3);
  }

  @Test
  void failingStepDoesNotBlockOthers() {
    Executor lane = lane("a", "b");
    network.pause("a");
    lane.execute(() -> {
      throw new IllegalStateException("first");
    });
    lane.execute(() -> done.add(2));
    assertThatThrownBy(() -> network.resume("a")).hasMessage("first");
    assertThat(done).containsExactly(2);
  }

  @Tag("integration")
  @Test
  void noStepIsForgottenWhenPausesComeAndGoMeanwhile() throws InterruptedException {
    SimulatedNetwork busy = new SimulatedNetwork();
    Executor lane = busy.lane("a", Optional::empty);
    AtomicInteger passed = new AtomicInteger();
    CountDownLatch begun = new CountDownLatch(1);
    int steps = 50_000;
    Thread caller =
        new Thread(() -> {
          begun.countDown();
          for (int i = 0; i < steps; i++) {
            int expected = i;
            lane.execute(() -> passed.compareAndSet(expected, expected + 1));
          }
        });
    caller.start();
    begun.await();
    while (caller.isAlive()) {
      busy.pause("a");
      busy.resume("a");
    }
    caller.join();
    assertThat(passed).hasValue(steps);
    assertThat(busy.held()).isZero();
  }
}
