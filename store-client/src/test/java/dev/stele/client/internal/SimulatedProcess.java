// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal;

import dev.stele.client.Calls;
import dev.stele.client.LeaseHandle;
import dev.stele.client.LeaseOptions;
import dev.stele.client.LeaseRef;
import dev.stele.client.LeaseState;
import dev.stele.client.LeaseStatus;
import dev.stele.client.Leases;
import dev.stele.client.internal.concurrent.Scheduler;
import dev.stele.client.internal.controller.SimulatedParts;
import dev.stele.client.internal.controller.WorkThreads;
import java.lang.reflect.Method;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The clock and the threads of one process in a simulation. It may pause while time advances, and
 * exit at any point.
 *
 * <p>All of it is one thread. While work waits for a response, the simulation and other work
 * continue. It sees an interrupt when it is next scheduled.
 */
final class SimulatedProcess implements Scheduler, WorkThreads {
  private static final int MOST_DELAY_NANOS = 2_000_000;

  private final FakeScheduler world;
  private final Random random;
  private final Consumer<Long> passTime;
  private final List<Runnable> held = new ArrayList<>();
  private final List<Runnable> handovers = new ArrayList<>();
  private final List<Loss> losses = new ArrayList<>();
  private @Nullable Work current;
  private boolean still;
  private boolean over;

  /** Whether some work hangs for longer than a minute, and ignores its interrupt. */
  BooleanSupplier mayHang = () -> false;

  /** What is thrown in a process that has ended: nothing more happens in it. */
  static final class Ended extends Error {
    private static final long serialVersionUID = 1;
  }

  private record Loss(LeaseHandle lease, CompletableFuture<LeaseStatus> reported) {}

  /**
   * A process.
   *
   * @param passTime lets about so many nanoseconds pass for everybody
   */
  SimulatedProcess(FakeScheduler world, Random random, Consumer<Long> passTime) {
    this.world = world;
    this.random = random;
    this.passTime = passTime;
  }

  @Override
  public long nanoTime() {
    return world.nanoTime();
  }

  @Override
  public long wallMicros() {
    return world.wallMicros();
  }

  @Override
  public double random() {
    return random.nextDouble();
  }

  @Override
  public void schedule(long delayNanos, Runnable task) {
    world.scheduleUnnoticed(delayNanos, () -> runOrHold(task));
  }

  private void runOrHold(Runnable task) {
    if (still) {
      held.add(task);
    } else if (!over) {
      task.run();
    }
  }

  @Override
  public void close() {
    // What is scheduled ends with the process.
  }

  /** Where listeners run and futures complete. */
  void handOver(Runnable task) {
    handovers.add(task);
  }

  /** Runs some of what was handed over, in any order. */
  void step() {
    for (Loss loss : List.copyOf(losses)) {
      if (!still && loss.lease().state() == LeaseState.LOST) {
        losses.remove(loss);
        handovers.add(() -> loss.reported().complete(loss.lease().status()));
      }
    }
    for (int i = random.nextInt(16); i > 0 && !handovers.isEmpty() && !still; i--) {
      Runnable next = handovers.remove(random.nextInt(handovers.size()));
      if (!over) {
        next.run();
      }
    }
  }

  boolean isOver() {
    return over;
  }

  boolean isStill() {
    return still;
  }

  void end() {
    over = true;
  }

  /** Stands still for so long. */
  void pause(long nanos) {
    if (still || over) {
      return;
    }
    still = true;
    passTime.accept(nanos);
    still = false;
    List<Runnable> late = List.copyOf(held);
    held.clear();
    late.forEach(this::runOrHold);
  }

  private static final class Work implements Running {
    private boolean interrupted;

    @Override
    public void interrupt() {
      interrupted = true;
    }

    @Override
    public String stack() {
      return "";
    }
  }

  @Override
  public Running start(Runnable task) {
    Work work = new Work();
    // There is one stack, so work hangs before it begins. Who started it cannot tell.
    boolean hangs = mayHang.getAsBoolean() && random.nextInt(80) == 0;
    schedule(
        hangs ? TimeUnit.SECONDS.toNanos(random.nextInt(100)) : random.nextInt(MOST_DELAY_NANOS),
        () -> {
          Work outer = current;
          current = work;
          try {
            task.run();
          } finally {
            current = outer;
          }
        });
    return work;
  }

  /** Time passes for the work that calls this. */
  void take(long nanos) throws InterruptedException {
    Work mine = current;
    long until = nanoTime() + nanos;
    while (until - nanoTime() > 0) {
      check(mine);
      passTime.accept(Math.min(until - nanoTime(), 50_000_000L));
      current = mine;
    }
    check(mine);
  }

  /** The same, for work that does not heed an interrupt. */
  void takeInAnyCase(long nanos) {
    Work mine = current;
    long until = nanoTime() + nanos;
    while (until - nanoTime() > 0 && !over) {
      passTime.accept(Math.min(until - nanoTime(), 50_000_000L));
      current = mine;
    }
  }

  private void check(@Nullable Work work) throws InterruptedException {
    if (over) {
      throw new Ended();
    }
    if (work != null && work.interrupted) {
      work.interrupted = false;
      throw new InterruptedException();
    }
  }

  @Override
  public <T> T await(CompletableFuture<T> future) throws InterruptedException {
    Work mine = current;
    long nanos = 200_000;
    while (!future.isDone()) {
      check(mine);
      passTime.accept(nanos);
      current = mine;
      nanos = Math.min(100_000_000L, nanos * 2);
    }
    check(mine);
    return Calls.await(future);
  }

  /** The same leases, which tell of their loss in the simulation's time. */
  Leases leases(Leases real) {
    return SimulatedParts.instead(
        Leases.class,
        (proxy, method, arguments) ->
            switch (method.getName()) {
              case "acquire" ->
                  acquired(real.acquire((String) arguments[0], (LeaseOptions) arguments[1]));
              case "adopt" -> acquired(real.adopt((LeaseRef) arguments[0]));
              default -> SimulatedParts.onTo(real, method, arguments);
            });
  }

  @SuppressWarnings("FutureReturnValueIgnored") // it only passes a cancellation on
  private CompletableFuture<LeaseHandle> acquired(CompletableFuture<LeaseHandle> real) {
    CompletableFuture<LeaseHandle> given = real.thenApply(this::handle);
    given.whenComplete((lease, failure) -> {
      if (given.isCancelled()) {
        real.cancel(true);
      }
    });
    return given;
  }

  private LeaseHandle handle(LeaseHandle real) {
    return SimulatedParts.instead(
        LeaseHandle.class, (proxy, method, arguments) -> of(real, method, arguments));
  }

  @SuppressWarnings("FutureReturnValueIgnored") // it is what the call returns
  private @Nullable Object of(LeaseHandle real, Method method, Object[] arguments)
      throws Throwable {
    if (method.getName().equals("lost")) {
      Loss loss = new Loss(real, new CompletableFuture<>());
      losses.add(loss);
      return loss.reported();
    }
    return SimulatedParts.onTo(real, method, arguments);
  }
}
