// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.lease;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.stele.client.LeaseLoss;
import dev.stele.client.LeaseRef;
import dev.stele.client.Leases;
import dev.stele.client.error.LimitExceededException;
import dev.stele.client.error.Reason;
import dev.stele.client.internal.concurrent.Scheduler;
import dev.stele.client.internal.transport.CallPipeline.TransportThread;
import dev.stele.client.internal.transport.ChannelFactory;
import dev.stele.client.internal.transport.DiscoveredNodes;
import dev.stele.client.internal.transport.Endpoints;
import dev.stele.client.internal.transport.EpochTracker;
import io.grpc.inprocess.InProcessChannelBuilder;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.RejectedExecutionException;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** What a client holds at most. */
final class LeaseBoundsTest {
  private final ManualTime time = new ManualTime(0);
  private final Untimed untimed = new Untimed(time);

  /** A keeper with room for two, whose timers never come, and without a store. */
  private final LeaseRenewer renewer = new LeaseRenewer(nobody(), new EpochTracker(), untimed, 2);

  private Endpoints nobody() {
    ChannelFactory nowhere =
        endpoint ->
            new dev.stele.client.internal.transport.BoundChannel(
                InProcessChannelBuilder.forName(endpoint).directExecutor().build(), untimed);
    return new Endpoints(List.of("nobody:1"), new DiscoveredNodes(false), nowhere, untimed);
  }

  private DefaultLeaseHandle hold(String name, TaskThreads threads) {
    LeaseDeadline deadline = new LeaseDeadline(time, 10_000, 0);
    LeaseRef ref = new LeaseRef(name, 1);
    return renewer.hold(number ->
        new DefaultLeaseHandle(number, ref, deadline, renewer, new LeaseRpc(null), threads));
  }

  @AfterEach
  void closeItsChannels() {
    renewer.close();
  }

  @Test
  void keeperIsBoundedAndALostLeaseFreesCapacity() {
    TaskThreads threads = new TaskThreads(Runnable::run, Runnable::run);
    DefaultLeaseHandle first = hold("a", threads);
    assertThat(renewer.hasRoom()).isTrue();
    hold("b", threads);
    assertThat(renewer.hasRoom()).isFalse();
    first.deadline().lose(LeaseLoss.FENCED, "");
    renewer.execute(() -> renewer.poll(first));
    assertThat(renewer.hasRoom()).isTrue();
    assertThat(Leases.MAX_HELD).isEqualTo(100_000);
  }

  @Test
  void aThousandTasksRunAndOneMoreIsRefused() throws InterruptedException {
    TaskThreads threads = new TaskThreads();
    CountDownLatch end = new CountDownLatch(1);
    CountDownLatch ended = new CountDownLatch(TaskThreads.MAX_TASKS);
    Runnable task =
        () -> {
          try {
            end.await();
          } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
          }
          ended.countDown();
        };
    try {
      for (int i = 0; i < TaskThreads.MAX_TASKS; i++) {
        threads.tasks().execute(task);
      }
      assertThatThrownBy(() -> threads.tasks().execute(task))
          .isInstanceOf(RejectedExecutionException.class);
    } finally {
      end.countDown();
      ended.await();
    }
  }

  @Test
  void taskReportsThreadCreationFailure() {
    TaskThreads full =
        new TaskThreads(
            Runnable::run,
            task -> {
              throw new RejectedExecutionException();
            });
    CompletableFuture<Integer> refused = hold("a", full).run(() -> 7);
    assertThatThrownBy(refused::join)
        .cause()
        .isInstanceOfSatisfying(
            LimitExceededException.class,
            limit -> assertThat(limit.reason()).isEqualTo(Reason.LIMIT_REACHED));
  }

  /** A clock whose timers never come. */
  private record Untimed(ManualTime time) implements Scheduler, TransportThread {
    @Override
    public void execute(Runnable task) {
      task.run();
    }

    @Override
    public long nanoTime() {
      return time.nanoTime();
    }

    @Override
    public long wallMicros() {
      return 0;
    }

    @Override
    public double random() {
      return 0;
    }

    @Override
    public void schedule(long delayNanos, Runnable task) {
      // Never.
    }

    @Override
    public void close() {
      // There is nothing to drop.
    }
  }
}
