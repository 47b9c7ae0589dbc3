// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.request;

import dev.stele.server.common.RetryDelay;
import dev.stele.server.core.model.Reason;
import dev.stele.server.core.model.StoreMeta;
import dev.stele.server.port.ReadIndex;
import dev.stele.server.port.Stage;
import dev.stele.server.port.StateStore;
import io.micrometer.core.instrument.Counter;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Serves reads. A read waits until the read index admits it, and then reads one snapshot on a
 * reader's thread. It does not run on the event loops or on the threads that confirm the leader,
 * because the store may have to wait for its disk.
 */
public final class ReadExecutor {

  static final Failure STOPPING = Failure.of(Reason.NO_QUORUM, "this node is stopping");

  /** A page read that takes longer while others wait restarts on {@link #longReaders}. */
  private static final Duration PAGE_TURN = Duration.ofMillis(20);

  private final ServerContext context;

  private final Executor readers;
  private final ScanExecutor pageReaders;
  private final ScanExecutor longReaders;

  private final Counter cancelled;
  private final CallRights rights;
  private final OpenLists lists;
  private final LongAdder served = new LongAdder();
  private final RetryDelay retryDelay = new RetryDelay(served);

  /**
   * @param readers serve small reads
   * @param pageReaders serve reads that may scan many rows, so that small reads find a free reader
   * @param longReaders serve the reads that turned out to be slow
   */
  ReadExecutor(
      ServerContext context, Executor readers, Executor pageReaders, Executor longReaders) {
    this.context = context;

    this.readers = readers;
    this.pageReaders = new ScanExecutor(pageReaders, context.ticker());
    this.longReaders = new ScanExecutor(longReaders, context.ticker());

    cancelled =
        Counter.builder("stele.rejected")
            .description("Requests that were rejected or dropped")
            .tag("reason", "CANCELLED")
            .register(context.meters());
    rights = new CallRights(context.accesses());
    lists = new OpenLists(context.ticker());
  }

  /** The lists that have more pages to come. */
  public OpenLists lists() {
    return lists;
  }

  /** The permission checks for reads. */
  public CallRights rights() {
    return rights;
  }

  /** Answers from a snapshot; may throw {@link RefusedException}. */
  @FunctionalInterface
  public interface SnapshotRead<R> {
    R read(StateStore.Snapshot snapshot);
  }

  /**
   * Starts an operation on a snapshot that may complete later; may throw {@link RefusedException}.
   */
  @FunctionalInterface
  public interface SnapshotStep<R> {
    /** The snapshot is closed when this returns. */
    CompletableFuture<CallResult<R>> begin(StateStore.Snapshot snapshot);
  }

  /** For reads that arrive together. */
  public ReadBatch newBatch() {
    return new ReadBatch();
  }

  /** Runs {@code read} in its own batch, and starts the batch. */
  public <T> T alone(Function<ReadBatch, T> read) {
    ReadBatch batch = newBatch();
    T answer = read.apply(batch);
    batch.start();
    return answer;
  }

  /** Answers with {@code read} once the store is as fresh as asked; never blocks. */
  public <R> CompletableFuture<CallResult<R>> read(
      Call call, ReadConsistency consistency, SnapshotRead<R> read) {
    return alone(batch -> batch.read(call, consistency, read));
  }

  /** The same for a read that may scan many rows. */
  public <R> CompletableFuture<CallResult<R>> readPage(
      Call call, ReadConsistency consistency, SnapshotRead<R> read) {
    return begin(call, consistency, snapshot -> CallResult.now(read.read(snapshot)), pageReaders);
  }

  /** Like {@link #read}, for a response that completes after the read itself. */
  public <R> CompletableFuture<CallResult<R>> begin(
      Call call, ReadConsistency consistency, SnapshotStep<R> step) {
    return begin(call, consistency, step, null);
  }

  /** Like {@link #readPage}, for a response that completes after the read itself. */
  public <R> CompletableFuture<CallResult<R>> beginPage(
      Call call, ReadConsistency consistency, SnapshotStep<R> step) {
    return begin(call, consistency, step, pageReaders);
  }

  private <R> CompletableFuture<CallResult<R>> begin(
      Call call,
      ReadConsistency consistency,
      SnapshotStep<R> step,
      @Nullable ScanExecutor threads) {

    CompletableFuture<CallResult<R>> answer = new CompletableFuture<>();
    call.stages().enter(Stage.CONFIRM);
    SingleRead<R> read = new SingleRead<>(call, consistency, step, answer);
    CompletableFuture<ReadIndex.Admission> unused =
        admission(call, consistency)
            .whenComplete((admission, thrown) -> {
              if (thrown != null) {
                answer.completeExceptionally(thrown);
              } else if (admission instanceof ReadIndex.Denied denied) {
                answer.complete(new CallResult.Failed<>(failure(denied)));
              } else {
                execute(read, threads);
              }
            });
    return answer;
  }

  private CompletableFuture<ReadIndex.Admission> admission(Call call, ReadConsistency consistency) {
    return switch (consistency) {
      case ReadConsistency.Linearizable _ -> context.readIndex().linearizable(call.deadlineNanos());
      case ReadConsistency.AtLeast atLeast ->
          context.readIndex().atLeast(atLeast.revision(), call.deadlineNanos());
      // History that this node has applied is immutable. Only a later revision needs a quorum check
      // to learn whether it exists.
      case ReadConsistency.At at when at.revision() > context.store().meta().revision() ->
          context.readIndex().linearizable(call.deadlineNanos());
      case ReadConsistency.At _, ReadConsistency.Local _ -> {
        context.readIndex().readLocally();
        yield CompletableFuture.completedFuture(new ReadIndex.Admitted());
      }
    };
  }

  /** A read that is served alone; the others are in a {@link ReadBatch}. */
  private record SingleRead<R>(
      Call call,
      ReadConsistency consistency,
      SnapshotStep<R> step,
      CompletableFuture<CallResult<R>> answer) {}

  /**
   * @param threads null for a small read
   */
  private void execute(SingleRead<?> read, @Nullable ScanExecutor threads) {
    read.call().stages().enter(Stage.THREAD);
    try {
      if (threads == null) {
        readers.execute(() -> serve(read, false));
      } else {
        threads.execute(read.call().memory().caller(), () -> serve(read, threads == pageReaders));
      }
    } catch (RejectedExecutionException e) {
      read.answer().complete(new CallResult.Failed<>(STOPPING));
    }
  }

  /** A page read has exceeded its time slice. */
  private static final class TurnOverException extends RuntimeException {
    private static final long serialVersionUID = 1L;

    TurnOverException() {
      super("its turn is over", null, false, false);
    }
  }

  // Any exception goes to the listener, which distinguishes store faults from other errors.
  @SuppressWarnings("CatchingUnchecked")
  private <R> void serve(SingleRead<R> read, boolean hasTurn) {
    Call call = read.call();
    CompletableFuture<CallResult<R>> answer = read.answer();
    if (!isInTime(call)) {
      answer.complete(new CallResult.Failed<>(late()));
      return;
    }
    served.increment();
    long nowNanos = context.ticker().nanos();
    call.stages().enter(Stage.READ, nowNanos);
    long turnEndNanos = nowNanos + PAGE_TURN.toNanos();
    Runnable check =
        () -> {
          requireInTime(call);
          if (hasTurn && context.ticker().nanos() - turnEndNanos > 0 && pageReaders.hasWaiting()) {
            throw new TurnOverException();
          }
        };
    try (StateStore.Snapshot snapshot = context.store().snapshot()) {
      check(snapshot.meta(), read.consistency());
      CompletableFuture<CallResult<R>> unused =
          read.step()
              .begin(new CancellableSnapshot(snapshot, check))
              .whenComplete((given, thrown) -> {
                if (thrown == null) {
                  answer.complete(given);
                } else {
                  answer.completeExceptionally(thrown);
                }
              });
    } catch (TurnOverException e) {
      // Restart the read: keeping its partial result would keep its snapshot open, and the store
      // could not free what the snapshot pins.
      execute(read, longReaders);
    } catch (RefusedException e) {
      answer.complete(new CallResult.Failed<>(e.failure()));
    } catch (RuntimeException | Error e) {
      answer.completeExceptionally(e);
    }
  }

  private static void check(StoreMeta meta, ReadConsistency consistency) {
    if (!(consistency instanceof ReadConsistency.At at)) {
      return;
    }
    if (at.revision() > meta.revision()) {
      throw new RefusedException(
          Reason.INVALID_FIELD,
          at.field(),
          String.format(
              Locale.ROOT,
              "%s is revision %d, but the current revision is %d",
              at.field(),
              at.revision(),
              meta.revision()));
    }
    if (at.revision() < meta.floor()) {
      throw new RefusedException(
          Failure.of(
                  Reason.COMPACTED,
                  at.field(),
                  String.format(
                      Locale.ROOT,
                      "revision %d has been compacted: the oldest available revision is %d; %s",
                      at.revision(),
                      meta.floor(),
                      HistoryLimit.explain(meta)))
              .with(Failure.FLOOR, Long.toString(meta.floor())));
    }
  }

  /** Whether the caller still waits. Counts the callers that went away. */
  private boolean isInTime(Call call) {
    if (call.cancelled()) {
      cancelled.increment();
      return false;
    }
    return call.readDeadlineNanos() - context.ticker().nanos() > 0;
  }

  private void requireInTime(Call call) {
    if (Thread.currentThread().isInterrupted()) {
      // The store can't close while one of its snapshots is open.
      throw new RefusedException(STOPPING);
    }
    if (!isInTime(call)) {
      throw new RefusedException(
          overloaded("the read exceeded its deadline: request less data, or increase the timeout"));
    }
  }

  private Failure late() {
    return overloaded("the read timed out in the queue: retry with backoff");
  }

  private Failure failure(ReadIndex.Denied denied) {
    return denied.reason() == Reason.OVERLOADED
        ? overloaded(denied.message())
        : context.withLeader(Failure.of(denied.reason(), denied.message()));
  }

  private Failure overloaded(String message) {
    return Failure.of(Reason.OVERLOADED, message)
        .retryAfter(retryDelay.refuse(context.ticker().nanos(), 1));
  }

  /** One read of a batch. It is the future that its caller gets. */
  private static final class BatchedRead<R> extends CompletableFuture<CallResult<R>> {
    final Call call;
    private final SnapshotRead<R> read;

    BatchedRead(Call call, SnapshotRead<R> read) {
      this.call = call;
      this.read = read;
    }

    void refuse(Failure failure) {
      complete(new CallResult.Failed<>(failure));
    }

    // An error in one read must not affect the others of its batch.
    @SuppressWarnings("CatchingUnchecked")
    void serve(StateStore.Snapshot snapshot) {
      call.stages().enter(Stage.READ);
      try {
        complete(new CallResult.Given<>(read.read(snapshot)));
      } catch (RefusedException e) {
        refuse(e.failure());
      } catch (RuntimeException | Error e) {
        completeExceptionally(e);
      }
    }
  }

  /**
   * Reads that arrive together. They wait for the read index once, run on one reader, and share one
   * snapshot. The read index is asked after the last read has been added, so each read sees every
   * write that was acknowledged before it arrived. A read that needs a certain revision is served
   * alone.
   *
   * <p>One thread adds the reads and calls {@link #start}.
   */
  public final class ReadBatch {
    private final List<BatchedRead<?>> linearizable = new ArrayList<>(1);
    private final List<BatchedRead<?>> local = new ArrayList<>(0);

    ReadBatch() {}

    /** Answers with {@code read} once the store is as fresh as asked; never blocks. */
    public <R> CompletableFuture<CallResult<R>> read(
        Call call, ReadConsistency consistency, SnapshotRead<R> read) {
      return switch (consistency) {
        case ReadConsistency.Linearizable _ -> {
          BatchedRead<R> added = new BatchedRead<>(call, read);
          linearizable.add(added);
          yield added;
        }
        case ReadConsistency.Local _ -> {
          BatchedRead<R> added = new BatchedRead<>(call, read);
          local.add(added);
          yield added;
        }
        case ReadConsistency.AtLeast _, ReadConsistency.At _ ->
            begin(call, consistency, snapshot -> CallResult.now(read.read(snapshot)));
      };
    }

    /** Starts the reads. No more may be added. */
    public void start() {
      if (!local.isEmpty()) {
        context.readIndex().readLocally();
        execute(local);
      }
      if (!linearizable.isEmpty()) {
        enter(Stage.CONFIRM, linearizable);
        awaitReadIndex(linearizable);
      }
    }

    /** Waits until the earliest deadline of {@code reads}. */
    private void awaitReadIndex(List<BatchedRead<?>> reads) {
      long deadlineNanos = reads.get(0).call.deadlineNanos();
      for (BatchedRead<?> read : reads) {
        if (read.call.deadlineNanos() - deadlineNanos < 0) {
          deadlineNanos = read.call.deadlineNanos();
        }
      }
      CompletableFuture<ReadIndex.Admission> unused =
          context
              .readIndex()
              .linearizable(deadlineNanos)
              .whenComplete((admission, thrown) -> {
                if (thrown != null) {
                  reads.forEach(read -> read.completeExceptionally(thrown));

                } else if (admission instanceof ReadIndex.Denied denied) {
                  denied(reads, denied);
                } else {
                  execute(reads);
                }
              });
    }

    /** If one read's deadline ended the wait, the others keep waiting. */
    private void denied(List<BatchedRead<?>> reads, ReadIndex.Denied denied) {
      List<BatchedRead<?>> late = new ArrayList<>();
      List<BatchedRead<?>> inTime = new ArrayList<>();
      for (BatchedRead<?> read : reads) {
        (read.call.remainingNanos() > 0 ? inTime : late).add(read);
      }
      boolean deadlineCame = denied.reason() == Reason.NO_QUORUM && !late.isEmpty();
      refuse(deadlineCame ? late : reads, failure(denied));
      if (deadlineCame && !inTime.isEmpty()) {
        awaitReadIndex(inTime);
      }
    }

    private void enter(Stage stage, List<BatchedRead<?>> reads) {
      long nowNanos = context.ticker().nanos();
      for (int i = 0; i < reads.size(); i++) {
        reads.get(i).call.stages().enter(stage, nowNanos);
      }
    }

    private void execute(List<BatchedRead<?>> reads) {
      enter(Stage.THREAD, reads);
      try {
        readers.execute(() -> serve(reads));
      } catch (RejectedExecutionException e) {
        refuse(reads, STOPPING);
      }
    }

    // Any exception goes to the listener, which distinguishes store faults from other errors.
    @SuppressWarnings("CatchingUnchecked")
    private void serve(List<BatchedRead<?>> reads) {
      served.add(reads.size());
      try (StateStore.Snapshot snapshot = context.store().snapshot()) {
        for (BatchedRead<?> read : reads) {
          if (isInTime(read.call)) {
            read.serve(new CancellableSnapshot(snapshot, () -> requireInTime(read.call)));
          } else {
            read.refuse(late());
          }
        }
      } catch (RuntimeException | Error e) {
        reads.forEach(read -> read.completeExceptionally(e));
      }
    }

    private void refuse(List<BatchedRead<?>> reads, Failure failure) {
      reads.forEach(read -> read.refuse(failure));
    }
  }
}
