// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.load;

import dev.stele.bench.load.Driver.Failure;
import dev.stele.bench.load.OpenLoop.Schedule;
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
import java.util.concurrent.Executor;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.function.IntFunction;
import java.util.function.LongConsumer;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Clients that have one operation under way each, and start the next when it completes: as fast as
 * the system answers, or no faster than a {@link Pacer} allows. One thread starts and ends it.
 */
public final class ClosedLoop {
  /** How long the last operations may take after the end. */
  static final Duration DRAIN = Duration.ofSeconds(30);

  /** How long after the end operations may start that were due before it. */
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
   * Clients that have not started, and will go as fast as the system answers.
   *
   * @param operations what each client repeats
   * @param timer starts the clients, and waits after failures; the caller closes it
   * @param nanoTime a monotonic clock
   * @param finished whether there is nothing left to do
   */
  public ClosedLoop(
      List<? extends LoopClient.Operation> operations,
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
      List<? extends LoopClient.Operation> operations,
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
   * Calls {@code call} for each number, many at a time, and again where it failed, until all have
   * succeeded or the time is over.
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

  /** The same with at most {@code atOnce} calls under way. */
  static int forEach(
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
    LoopClient.Operation one =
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

  /** What it measures, once that is started. */
  public Meter meter() {
    return meter;
  }

  /** Starts the clients. */
  public void start() {
    // Not here: a driver that completes at once would never give this thread back.
    clients.forEach(client -> timer.execute(client::start));
    if (pacer instanceof Pacer.Steady steady) {
      ticking =
          timer.scheduleAtFixedRate(
              () -> tick(steady), 0, steady.tickNanos(), TimeUnit.NANOSECONDS);
    }
  }

  /** Goes on after the end, for clients that begin to wait in the same moment. */
  private void tick(Pacer.Steady steady) {
    if (ended) {
      steady.wakeAll();
    } else {
      steady.tick();
    }
  }

  /**
   * Ends the loop: waits for operations under way, and with a pace for those that were due before
   * {@code nowNanos}. Those that a slow system never got to are counted as failures.
   *
   * @param drain how long operations may take after the end
   * @throws IOException when something does not complete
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
   * Starts no more operations, and waits for those under way.
   *
   * @throws IOException when something does not complete
   */
  public void end() throws IOException, InterruptedException {
    ended = true;
    await(DRAIN);
  }

  /** Has the clients end, without waiting for them. */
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

  /** There is no figure because no operation completed in time; none failed, either. */
  public static final class NothingYetException extends IOException {
    private static final long serialVersionUID = 1L;

    /** With a message for people. */
    public NothingYetException(String message) {
      super(message);
    }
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

  /**
   * One client: it does one operation after the other. It has no thread, and runs on the threads
   * that complete the operations' futures.
   */
  public static final class LoopClient {
    /**
     * What all clients of a loop share.
     *
     * @param later runs what follows a failure, after a pause: a store that is down must not be
     *     flooded with requests
     * @param ended tells whether to stop
     */
    public record Setting(
        Meter meter,
        Function<Throwable, Failure> classify,
        LongSupplier nanoTime,
        Pacer pacer,
        Executor later,
        BooleanSupplier ended) {}

    /** What a client repeats; never called before the previous operation has completed. */
    @FunctionalInterface
    public interface Operation {
      /** Starts an operation. */
      CompletableFuture<?> start();
    }

    private final Setting setting;
    private final Operation operation;
    private final CompletableFuture<Void> done = new CompletableFuture<>();
    private final Trampoline turns = new Trampoline(this::turn);

    /** A client that {@link #start} starts. */
    public LoopClient(Setting setting, Operation operation) {
      this.setting = setting;
      this.operation = operation;
    }

    /** Begins. */
    public void start() {
      turns.next();
    }

    /** Completes when the loop has ended, and the client's last operation too. */
    public CompletableFuture<Void> done() {
      return done;
    }

    private void turn() {
      if (setting.ended().getAsBoolean()) {
        done.complete(null);
        return;
      }
      long from = setting.pacer().take();
      if (from == Pacer.NONE) {
        setting.pacer().park(turns::next);
        return;
      }
      CompletableFuture<?> started;
      try {
        started = operation.start();
      } catch (RuntimeException failure) {
        started = CompletableFuture.failedFuture(failure);
      }
      var unused = started.whenComplete((result, failure) -> completed(from, failure));
    }

    private void completed(long from, @Nullable Throwable failure) {
      if (failure == null) {
        setting.meter().succeeded(from, setting.nanoTime().getAsLong());
        turns.next();
      } else {
        setting.meter().failed(from, setting.classify().apply(failure));
        setting.later().execute(turns::next);
      }
    }
  }

  /** Decides when the next operation begins. Thread-safe. */
  public abstract static class Pacer {
    /** No operation is due. */
    static final long NONE = Long.MIN_VALUE;

    private Pacer() {}

    /** Takes the next operation: the moment from which its latency counts, or {@link #NONE}. */
    abstract long take();

    /** Runs {@code client} once an operation is due. */
    abstract void park(Runnable client);

    /** Whether all operations have begun that were due before the end. */
    boolean isWorkedOff() {
      return true;
    }

    /** As fast as operations complete: a latency counts from the call. */
    public static Pacer closedLoop(LongSupplier nanoTime) {
      return new Pacer() {
        @Override
        long take() {
          return nanoTime.getAsLong();
        }

        @Override
        void park(Runnable client) {
          throw new IllegalStateException("something is always due");
        }
      };
    }

    /**
     * At a steady rate, as far as clients are free. An operation that waits for a client is late,
     * and its latency counts from when it was due.
     */
    public static final class Steady extends Pacer {
      private final Schedule schedule;
      private final LongSupplier nanoTime;
      private final AtomicLong issued = new AtomicLong();
      private final Queue<Runnable> parked = new ConcurrentLinkedQueue<>();
      private volatile long last = Long.MAX_VALUE;

      /** A schedule that begins now. */
      public Steady(int rate, LongSupplier nanoTime) {
        this.schedule = new Schedule(nanoTime.getAsLong(), rate);
        this.nanoTime = nanoTime;
      }

      @Override
      long take() {
        long due = Math.min(last, schedule.dueBy(nanoTime.getAsLong()));
        long number;
        do {
          number = issued.get();
          if (number >= due) {
            return NONE;
          }
        } while (!issued.compareAndSet(number, number + 1));
        return schedule.dueNanos(number);
      }

      @Override
      void park(Runnable client) {
        parked.add(client);
      }

      /**
       * Ends the schedule: no operation is due from that moment on. Those that were due before
       * still begin.
       */
      void end(long nowNanos) {
        last = schedule.dueBy(nowNanos - 1);
      }

      @Override
      boolean isWorkedOff() {
        return issued.get() >= last;
      }

      /**
       * Lets no more operations begin after the end, and passes on when each was due that did not.
       */
      void giveUp(LongConsumer due) {
        for (long number = issued.getAndSet(Long.MAX_VALUE); number < last; number++) {
          due.accept(schedule.dueNanos(number));
        }
      }

      /**
       * Runs waiting clients for the operations that are due. Has to be called every {@link
       * #tickNanos}.
       */
      public void tick() {
        Runnable client;
        while (issued.get() < schedule.dueBy(nanoTime.getAsLong())
            && (client = parked.poll()) != null) {
          client.run();
        }
      }

      /** Runs all waiting clients, so that they notice the end. */
      void wakeAll() {
        Runnable client;
        while ((client = parked.poll()) != null) {
          client.run();
        }
      }

      /** How often {@link #tick} is needed. */
      public long tickNanos() {
        return schedule.tickNanos();
      }
    }
  }

  /**
   * Runs one turn after the other, never one inside another. If a turn requests the next one before
   * it returns, that one waits. So a driver whose futures complete at once does not fill the stack.
   */
  static final class Trampoline {
    private final AtomicInteger due = new AtomicInteger();
    private final Runnable turn;

    Trampoline(Runnable turn) {
      this.turn = turn;
    }

    /** Runs a turn here, or leaves it to the thread that runs one now. */
    void next() {
      if (due.getAndIncrement() == 0) {
        do {
          turn.run();
        } while (due.decrementAndGet() != 0);
      }
    }
  }
}
