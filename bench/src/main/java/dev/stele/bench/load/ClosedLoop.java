// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.load;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.function.IntFunction;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Clients that each keep one operation in flight, and start the next when it completes: as fast as
 * the system responds, or no faster than a {@link Pacer} allows. One thread starts and ends the
 * loop.
 */
public final class ClosedLoop {
  /** How long the last operations may take after the end. */
  static final Duration DRAIN = Duration.ofSeconds(30);

  /** How long after the end an operation that was due before it may still start. */
  static final Duration BACKLOG = Duration.ofSeconds(10);

  private static final Failure NOT_BEGUN = new Failure("NOT_BEGUN", false);
  static final int SWEEP_CLIENTS = 256;
  private static final long PAUSE_MILLIS = 20;
  private static final int REASON_MAX = 80;

  private final ScheduledExecutorService timer;
  private final Pacer pacer;
  private final Meter meter;
  private final List<LoopClient> clients = new ArrayList<>();
  private @Nullable ScheduledFuture<?> ticking;
  private volatile boolean ended;

  /**
   * Creates unpaced clients, without starting them.
   *
   * @param operations what each client repeats
   * @param timer starts the clients, and delays them after failures; the caller closes it
   * @param nanoTime a monotonic clock
   * @param finished whether there is nothing left to do
   */
  public ClosedLoop(
      List<? extends LoopOperation> operations,
      ScheduledExecutorService timer,
      LongSupplier nanoTime,
      BooleanSupplier finished) {
    this(
        operations,
        failure -> new Failure(reason(failure), true),
        Pacer.closedLoop(nanoTime),
        new Meter(),
        timer,
        nanoTime,
        finished);
  }

  /**
   * The same with a pace.
   *
   * @param classify names failures in {@code meter}
   */
  ClosedLoop(
      List<? extends LoopOperation> operations,
      Function<Throwable, Failure> classify,
      Pacer pacer,
      Meter meter,
      ScheduledExecutorService timer,
      LongSupplier nanoTime,
      BooleanSupplier finished) {
    this.timer = timer;
    this.pacer = pacer;
    this.meter = meter;
    LoopClient.Setting setting =
        new LoopClient.Setting(
            meter,
            classify,
            nanoTime,
            pacer,
            this::later,
            () -> (ended && pacer.isWorkedOff()) || finished.getAsBoolean());
    operations.forEach(operation -> clients.add(new LoopClient(setting, operation)));
  }

  private void later(Runnable task) {
    var unused = timer.schedule(task, PAUSE_MILLIS, TimeUnit.MILLISECONDS);
  }

  /**
   * Calls {@code call} for each number, many at a time, and retries failures until all have
   * succeeded or the time is up.
   *
   * @param from the first number
   * @param to the number after the last one
   * @return how many succeeded
   * @throws IOException when calls don't complete
   */
  public static int forEach(
      int from,
      int to,
      IntFunction<? extends CompletableFuture<?>> call,
      Duration bound,
      ScheduledExecutorService timer,
      LongSupplier nanoTime)
      throws IOException, InterruptedException {
    return forEach(from, to, SWEEP_CLIENTS, call, bound, timer, nanoTime);
  }

  /** The same with at most {@code atOnce} calls in flight. */
  public static int forEach(
      int from,
      int to,
      int atOnce,
      IntFunction<? extends CompletableFuture<?>> call,
      Duration bound,
      ScheduledExecutorService timer,
      LongSupplier nanoTime)
      throws IOException, InterruptedException {
    AtomicInteger next = new AtomicInteger(from);
    AtomicInteger succeeded = new AtomicInteger();
    Queue<Integer> failed = new ConcurrentLinkedQueue<>();
    LoopOperation one =
        () -> {
          Integer again = failed.poll();
          int number = again == null ? next.getAndIncrement() : again;
          if (number >= to) {
            return CompletableFuture.completedFuture(null);
          }
          return call.apply(number)
              .whenComplete(
                  (done, failure) -> {
                    if (failure == null) {
                      succeeded.incrementAndGet();
                    } else {
                      failed.add(number);
                    }
                  });
        };
    AtomicBoolean isOver = new AtomicBoolean();
    ClosedLoop loop =
        new ClosedLoop(
            Collections.nCopies(Math.min(atOnce, to - from), one),
            timer,
            nanoTime,
            () -> isOver.get() || (next.get() >= to && failed.isEmpty()));
    ScheduledFuture<?> ending =
        timer.schedule(() -> isOver.set(true), bound.toMillis(), TimeUnit.MILLISECONDS);
    try {
      loop.start();
      loop.await(bound.plus(DRAIN));
    } finally {
      ending.cancel(false);
      loop.abandon();
    }
    return succeeded.get();
  }

  /** The meter, which records once it is started. */
  public Meter meter() {
    return meter;
  }

  /** Starts the clients. */
  public void start() {
    // Not on this thread: a driver that completes synchronously would never return it.
    clients.forEach(client -> timer.execute(client::start));
    if (pacer instanceof Pacer.Steady steady) {
      ticking =
          timer.scheduleAtFixedRate(
              () -> tick(steady), 0, steady.tickNanos(), TimeUnit.NANOSECONDS);
    }
  }

  /** Keeps running after the end, for clients that start to wait at that same moment. */
  private void tick(Pacer.Steady steady) {
    if (ended) {
      steady.wakeAll();
    } else {
      steady.tick();
    }
  }

  /**
   * Ends the loop. Waits for operations in flight and, if paced, for those that were due before
   * {@code nowNanos}. Those that never started because the system was slow count as failures.
   *
   * @param drain how long operations may take after the end
   * @throws IOException when an operation does not complete
   */
  void end(long nowNanos, Duration drain) throws IOException, InterruptedException {
    if (!(pacer instanceof Pacer.Steady steady)) {
      ended = true;
      await(drain);
      return;
    }
    steady.end(nowNanos);
    ended = true;
    ScheduledFuture<?> givingUp =
        timer.schedule(
            () -> steady.giveUp(due -> meter.failed(due, NOT_BEGUN)),
            BACKLOG.toMillis(),
            TimeUnit.MILLISECONDS);
    try {
      await(BACKLOG.plus(drain));
    } finally {
      givingUp.cancel(false);
      if (ticking != null) {
        ticking.cancel(false);
      }
    }
  }

  /**
   * Starts no more operations, and waits for those in flight.
   *
   * @throws IOException when an operation does not complete
   */
  public void end() throws IOException, InterruptedException {
    ended = true;
    await(DRAIN);
  }

  /** Stops the clients without waiting for them. */
  public void abandon() {
    ended = true;
  }

  /** Waits until all clients have ended. */
  private void await(Duration bound) throws IOException, InterruptedException {
    List<CompletableFuture<Void>> done = clients.stream().map(LoopClient::done).toList();
    try {
      CompletableFuture.allOf(done.toArray(CompletableFuture[]::new))
          .get(bound.toMillis(), TimeUnit.MILLISECONDS);
    } catch (TimeoutException late) {
      ended = true;
      long open = done.stream().filter(client -> !client.isDone()).count();
      throw new IOException(
          open + " operations had not completed after " + bound.toSeconds() + " s " + errors(),
          late);
    } catch (ExecutionException fault) {
      throw new IllegalStateException("the load generator failed", fault.getCause());
    }
  }

  /** Failures in the measured time. */
  public long failures() {
    return meter.failures();
  }

  private String errors() {
    return meter.errors().isEmpty() ? "" : meter.errors().toString();
  }

  /** Why nothing succeeded: operations failed, or they took longer than the measured time. */
  public IOException nothing() {
    return failures() == 0
        ? new NothingYetException("no operation succeeded in this time")
        : new IOException("no operation succeeded " + errors());
  }

  /** The cause as a short text. */
  public static String reason(@Nullable Throwable thrown) {
    Throwable cause = thrown;
    while ((cause instanceof CompletionException || cause instanceof ExecutionException)
        && cause.getCause() != null) {
      cause = cause.getCause();
    }
    if (cause == null) {
      return "unknown";
    }
    String text = cause.getClass().getSimpleName() + ": " + cause.getMessage();
    return text.length() > REASON_MAX ? text.substring(0, REASON_MAX) : text;
  }
}
