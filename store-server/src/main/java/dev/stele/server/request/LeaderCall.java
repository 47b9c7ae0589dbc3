// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.request;

import dev.stele.server.core.model.Reason;
import dev.stele.server.port.ForwardedWrites;
import dev.stele.server.port.Health;
import dev.stele.server.port.Leadership;
import dev.stele.server.port.NodeAddress;
import dev.stele.server.port.Stage;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Supplier;

/**
 * Routes one call to the leader. If this node is the leader, the call is served here. If another
 * node is, the call is forwarded to it. If no leader is known, the call waits and retries until its
 * deadline. A follower that applies a forwarded write before the leader responds answers the call
 * with its {@link OwnResult}.
 *
 * <p>A node never forwards a call that was forwarded to it: two nodes that each consider the other
 * the leader would send it back and forth.
 *
 * @param <R> the response
 */
public final class LeaderCall<R> implements Runnable {

  private final ServerContext context;
  private final LeaderRetry retry;
  private final Call call;

  private final LocalStep<R> local;
  private final Repeat repeat;
  private final Duration pollInterval;
  private final Supplier<Optional<OwnResult<R>>> own;
  private final CompletableFuture<CallResult<R>> outcome = new CompletableFuture<>();

  /** Whether the call may be retried when the outcome of an earlier attempt is unknown. */
  public enum Repeat {
    /** No: the earlier attempt could arrive late, and undo another call. */
    NEVER,
    /** Yes, because it changes nothing. */
    READ
  }

  /**
   * What the leader does for the call. It ends with {@link #complete}, {@link #fail} or {@link
   * #findLeaderAgain}, on any thread.
   */
  @FunctionalInterface
  interface LocalStep<R> {
    void begin(LeaderCall<R> call);
  }

  /**
   * @param pollInterval the interval between checks for a leader
   * @param own called when the call is forwarded; empty if only the leader can answer it
   */
  LeaderCall(
      ServerContext context,
      LeaderRetry retry,
      Call call,
      LocalStep<R> local,
      Repeat repeat,
      Duration pollInterval,
      Supplier<Optional<OwnResult<R>>> own) {
    this.own = own;
    this.context = context;
    this.retry = retry;
    this.call = call;

    this.local = local;
    this.repeat = repeat;
    this.pollInterval = pollInterval;
  }

  /** Starts the call. The future always completes. */
  CompletableFuture<CallResult<R>> start() {
    run();
    return outcome;
  }

  /** Runs {@code action} when the call has ended in any way. */
  void whenEnded(Runnable action) {
    CompletableFuture<?> unused = outcome.whenComplete((result, thrown) -> action.run());
  }

  /** Finds the leader and routes the call to it. */
  @Override
  public void run() {
    attempt(this::findLeader);
  }

  private void findLeader() {

    if (context.leadership().role() == Leadership.Role.LEADER) {
      local.begin(this);
    } else if (call.source().forwarded()) {
      fail(Reason.NOT_LEADER, "this node is not the leader, and a call is forwarded only once");
    } else {
      call.stages().enter(Stage.FORWARD);
      Optional<NodeAddress> leader = context.otherLeader();
      if (leader.isPresent()) {
        forward(leader.get());
      } else {
        findLeaderAgain("no leader is known");
      }
    }
  }

  private void forward(NodeAddress leader) {
    if (call.remainingNanos() <= 0) {
      fail(
          Reason.NO_QUORUM,
          "the deadline expired before the call could be forwarded to the leader");
      return;
    }
    Optional<OwnResult<R>> expected = OwnResult.isPossible(context) ? own.get() : Optional.empty();
    then(
        expected.isPresent() ? sendExpecting(leader, expected.get()) : send(leader),
        forwarded -> {
          if (outcome.isDone()) {
            return;
          }
          switch (forwarded) {
            case Forwarded.Answered<R> answered -> leaderAnswered(answered.answer());
            case Forwarded.NotSent<R> not -> findLeaderAgain(not.message());
          }
        });
  }

  private CompletableFuture<Forwarded<R>> send(NodeAddress leader) {
    return repeat == Repeat.READ || call.waitsAtLeader()
        ? forwardUntilDeposed(leader)
        : call.request().forward(call, leader);
  }

  /**
   * Also waits for the write in this node's log, until the leader responds. If the log comes first,
   * the attempt is not cancelled: the leader still has to audit the write and settle its quotas.
   */
  private CompletableFuture<Forwarded<R>> sendExpecting(NodeAddress leader, OwnResult<R> result) {
    ForwardedWrites.Expected write = context.forwardedWrites().expect(result.isOwn());
    call.writeId = write.id();
    try {
      context.readIndex().readLocally();
      CompletableFuture<Forwarded<R>> response =
          send(leader)
              .whenComplete((forwarded, thrown) -> {
                write.close();
                call.writeId = null;
              });
      then(
          write.result(),
          applied ->
              result.response(context, applied).ifPresent(answer -> overtake(response, answer)));
      return response;
    } catch (RuntimeException | Error e) {
      write.close();
      throw e;
    }
  }

  private void overtake(CompletableFuture<?> leaderResponse, CallResult<R> answer) {
    if (!outcome.isDone()) {
      context.forwardedWrites().countAnswer();
      call.overtook(leaderResponse);
      call.stages().enter(Stage.REPLY);
      outcome.complete(answer);
    }
  }

  /**
   * Stops waiting for {@code leader} when it is deposed. Other writes stay, because a leader that
   * was only paused still tells whether they took effect.
   */
  private CompletableFuture<Forwarded<R>> forwardUntilDeposed(NodeAddress leader) {
    Call attempt = call.step(call.request(), call.deadlineNanos());
    call.onCancel(attempt::cancel);
    CompletableFuture<Forwarded<R>> response = call.request().forward(attempt, leader);
    Runnable giveUp =
        () -> {
          String why =
              "the call was forwarded to "
                  + leader.id()
                  + ", which no longer leads and has not responded";
          Failure unknown = context.withLeader(Failure.of(Reason.OUTCOME_UNKNOWN, why));
          if (response.complete(new Forwarded.Answered<>(new CallResult.Failed<>(unknown)))) {
            attempt.cancel();
          }
        };
    retry.deposed().watch(leader.id(), response, giveUp);
    return response;
  }

  private void leaderAnswered(CallResult<R> answer) {
    call.stages().enter(Stage.REPLY);
    if (answer instanceof CallResult.PassedFailure<R> refused
        && refused.failedWith(Reason.NOT_LEADER)
        && mayResend()) {
      findLeaderAgain("the call was forwarded to a node that is no longer the leader");
    } else if (repeat == Repeat.READ && answer instanceof CallResult.Failed<R> lost) {
      findLeaderAgain(lost.failure().message());
    } else {
      outcome.complete(answer);
    }
  }

  /**
   * NOT_LEADER changed nothing. But only the caller of a write that waited knows its remaining
   * wait.
   */
  private boolean mayResend() {
    return repeat != Repeat.NEVER || !call.waitsAtLeader();
  }

  /**
   * Responds with what this node decided as the leader. NOT_LEADER is not a decision: the call is
   * retried at the next leader, unless it was forwarded to this node.
   */
  void complete(CallResult<R> answer) {
    if (!(answer instanceof CallResult.Failed<R> failed)) {
      outcome.complete(answer);
    } else if (failed.failure().reason() == Reason.NOT_LEADER && !call.source().forwarded()) {
      findLeaderAgain(failed.failure().message());
    } else {
      fail(failed.failure());
    }
  }

  /** Answers the caller with {@code failure}, even if another node could serve the call. */
  void fail(Failure failure) {
    outcome.complete(new CallResult.Failed<>(failure));
  }

  /** The same, and includes the leader's address. */
  void fail(Reason reason, String message) {
    fail(context.withLeader(Failure.of(reason, message)));
  }

  /**
   * Retries at the current leader after a pause, when this node can't serve the call and it has had
   * no effect.
   *
   * @param why the error message if the deadline passes first
   */
  void findLeaderAgain(String why) {
    call.stages().enter(Stage.FORWARD);
    if (call.needsLeader() && context.leadership().standing().isLeaderless()) {
      fail(Reason.NO_QUORUM, why);
      return;
    }
    Health health = context.leadership().health();
    if (health.stalled() && context.leadership().standing().leader().isEmpty()) {
      // It cannot follow a new leader before its disk has stored the new term.
      fail(Reason.NO_QUORUM, why + ", and " + health.problem().orElseThrow());
      return;
    }
    retry
        .schedule(call, this, pollInterval, why)
        .ifPresent(reason -> fail(Reason.NO_QUORUM, reason));
  }

  /**
   * Continues with {@code next} when {@code step} completes. The outcome is a separate future: a
   * chain of futures would keep every retry of a long wait in memory.
   */
  <T> void then(CompletableFuture<T> step, Consumer<T> next) {
    CompletableFuture<T> unused =
        step.whenComplete((result, thrown) -> {
          if (thrown instanceof CancellationException) {
            fail(Reason.NO_QUORUM, "the client cancelled the call");
          } else if (thrown != null) {
            outcome.completeExceptionally(thrown);
          } else {
            attempt(() -> next.accept(result));
          }
        });
  }

  /** Runs {@code action}; if it throws, the caller still gets a response. */
  void attempt(Runnable action) {
    try {
      action.run();
    } catch (RefusedException e) {
      fail(e.failure());
    } catch (RuntimeException | Error e) {
      outcome.completeExceptionally(e);
    }
  }
}
