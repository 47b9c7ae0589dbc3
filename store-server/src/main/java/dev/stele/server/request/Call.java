// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.request;

import dev.stele.server.memory.Account;
import dev.stele.server.port.Caller;
import dev.stele.server.port.PeerQueries;
import dev.stele.server.port.StageClock;
import dev.stele.server.port.Ticker;
import dev.stele.server.port.TraceContext;
import dev.stele.server.port.Vote;
import dev.stele.server.trace.NodeTracer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/** One call. Thread-safe: the event loop may cancel it while other threads work on it. */
public final class Call extends StageClock {
  /** Long enough for a burst of large calls to pass: a rejected one would only come back. */
  private static final Duration MEMORY_WAIT = Duration.ofSeconds(30);

  private final Source source;
  private final Request request;
  private final long deadlineNanos;

  private final List<Runnable> onCancel = new ArrayList<>(1);
  private boolean cancelled;
  private volatile long extraReadNanos;
  private volatile boolean defaultDeadline;
  private volatile boolean readOnly;

  /** The client's call, which has the stage times: this one, unless it is a {@link #step}. */
  private final Call root;

  /** The stage times that the leader returned; null if it returned none. */
  @Nullable String leaderStages;

  /** Whether the caller asked to wait at the leader. */
  boolean waits;

  boolean batchable;
  boolean streamable;

  @Nullable Runnable onQueued;

  /** The id of the attempt that is being forwarded; null if only the leader answers it. */
  volatile @Nullable UUID writeId;

  /** Attempts that are still at the leader, although this node has answered them itself. */
  private volatile @Nullable CompletableFuture<?> overtaken;

  private volatile @Nullable PeerQueries voter;

  /** Null unless the call is traced. */
  NodeTracer.@Nullable CallSpan span;

  /**
   * @param deadlineNanos on {@code ticker}
   */
  public Call(Source source, Request request, long deadlineNanos, Ticker ticker) {
    this(source, request, deadlineNanos, ticker, null);
  }

  private Call(
      Source source, Request request, long deadlineNanos, Ticker ticker, @Nullable Call root) {
    super(ticker);
    this.source = source;
    this.request = request;
    this.deadlineNanos = deadlineNanos;
    this.root = root == null ? this : root;
  }

  /**
   * Runs {@code action} if this node admits the call's command and queues it for the log. The
   * command then stays queued even if the call is cancelled. Call it before routing.
   */
  public void onQueued(Runnable action) {
    onQueued = action;
  }

  /** A part of this call with its own request, deadline and cancellation. Its time counts here. */
  public Call step(Request part, long partDeadlineNanos) {
    Call step = new Call(source, part, partDeadlineNanos, ticker, root);
    step.batchable = batchable;
    step.streamable = streamable;
    step.waits = waits;
    step.voter = voter;
    step.writeId = writeId;
    return step;
  }

  /** Sends the vote of {@code node} whenever this call is forwarded. Call it before routing. */
  public void forwardWithVoteOf(PeerQueries node) {
    voter = node;
  }

  /** The vote to send if the call is forwarded now. */
  public Optional<Vote> voteToForward() {
    return Optional.ofNullable(voter).flatMap(PeerQueries::vote);
  }

  /** The id to send if the call is forwarded now. */
  public @Nullable UUID writeId() {
    return writeId;
  }

  /** This node has the result of a forwarded write before the leader's {@code response}. */
  void overtook(CompletableFuture<?> response) {
    CompletableFuture<?> earlier = root.overtaken;
    root.overtaken = earlier == null ? response : CompletableFuture.allOf(earlier, response);
  }

  /**
   * Runs {@code action} once no attempt of this answered call is at the leader, which is by its
   * deadline at the latest.
   */
  public void afterForwarding(Runnable action) {
    CompletableFuture<?> response = root.overtaken;
    if (response == null) {
      action.run();
    } else {
      var _ = response.whenComplete((result, thrown) -> action.run());
    }
  }

  /** Whether the caller asked to wait at the leader. */
  public boolean waitsAtLeader() {
    return waits;
  }

  /** Whether this is a write that may be forwarded together with others. */
  public boolean mayBeBatched() {
    return batchable;
  }

  /** Whether the leader serves several such batches in one call. */
  public boolean mayBeStreamed() {
    return streamable;
  }

  /** {@link Request#needsLeader} of the client's request. */
  boolean needsLeader() {
    return root.request.needsLeader();
  }

  /** Where this call records its stages. */
  public StageClock stages() {
    return root;
  }

  @Override
  public @Nullable TraceContext trace() {
    return root.span == null ? null : root.span.context();
  }

  /** Records what {@link CallTiming#ended} returned at the leader. */
  public void leaderReported(@Nullable String stages) {
    root.leaderStages = stages;
  }

  /** The origin of the call. */
  public Source source() {
    return source;
  }

  /** The caller; the original client if another node forwarded the call. */
  public Caller caller() {
    return source.caller();
  }

  public Account memory() {
    return source.memory();
  }

  /** How long the call may wait for memory now. */
  public Duration memoryWait() {
    return memoryWait(remainingNanos());
  }

  /** The same for a call with {@code remainingNanos}, half of which is kept for its work. */
  public static Duration memoryWait(long remainingNanos) {
    return Duration.ofNanos(Math.max(0, Math.min(MEMORY_WAIT.toNanos(), remainingNanos / 2)));
  }

  /** Declares that this call of a write method changes nothing, so it may be retried. */
  public void readOnly() {
    readOnly = true;
  }

  public boolean isReadOnly() {
    return readOnly;
  }

  public Request request() {
    return request;
  }

  /** The deadline on the node's ticker. */
  public long deadlineNanos() {
    return deadlineNanos;
  }

  /** Records that the client has sent no deadline, so it may give up before this one. */
  public Call withDefaultDeadline() {
    defaultDeadline = true;
    return this;
  }

  public boolean hasDefaultDeadline() {
    return defaultDeadline;
  }

  /** Time until the deadline; zero or less after it. */
  public long remainingNanos() {
    return deadlineNanos - ticker.nanos();
  }

  /**
   * Lets reading the store outlast the deadline, which then bounds only the waits for other nodes.
   */
  public Call withExtraReadTime(Duration extra) {
    extraReadNanos = extra.toNanos();
    return this;
  }

  /** The time by which a read of the store must have ended. */
  public long readDeadlineNanos() {
    return deadlineNanos + extraReadNanos;
  }

  /** Whether the caller has stopped waiting for the response. */
  public synchronized boolean cancelled() {
    return cancelled;
  }

  /** Runs {@code action} when the call is cancelled, or at once if it was. */
  public void onCancel(Runnable action) {
    synchronized (this) {
      if (!cancelled) {
        onCancel.add(action);
        return;
      }
    }
    action.run();
  }

  /** Cancels {@code work} with this call. Does not retain its result, which may be large. */
  public void cancelWith(CompletableFuture<?> work) {
    Runnable cancel = () -> work.cancel(false);
    onCancel(cancel);
    CompletableFuture<?> unused = work.whenComplete((result, thrown) -> forget(cancel));
  }

  private synchronized void forget(Runnable action) {
    onCancel.remove(action);
  }

  /**
   * Called when the handler has finished. Its actions can hold a response outside the budget, and a
   * slow client keeps this call for much longer.
   */
  public synchronized void dropCancelActions() {
    onCancel.clear();
  }

  /** Called when the caller stops waiting for the response. */
  public void cancel() {
    List<Runnable> actions;
    synchronized (this) {
      cancelled = true;
      actions = List.copyOf(onCancel);
      onCancel.clear();
    }
    actions.forEach(Runnable::run);
  }
}
