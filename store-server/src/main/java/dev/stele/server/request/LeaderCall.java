// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.request;

import dev.stele.server.core.model.Reason;
import dev.stele.server.port.Leadership;
import dev.stele.server.port.NodeAddress;
import dev.stele.server.port.Stage;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/**
 * Brings one call to the leader. If this node leads, the call is served here. If another node
 * leads, the call is forwarded to it. If no leader is known, the call waits and looks again, until
 * its deadline.
 *
 * <p>A node never forwards a call that was forwarded to it: two nodes that take each other for the
 * leader would send it back and forth.
 *
 * @param <R> the response
 */
public final class LeaderCall<R> implements Runnable {

  private final ServerContext context;
  private final LeaderRetry retry;
  private final Call call;

  private final LocalStep<R> local;
  private final Repeat repeat;
  private final Duration lookEvery;
  private final CompletableFuture<CallResult<R>> outcome = new CompletableFuture<>();

  /**
   * Why it is unknown whether an earlier attempt changed something; empty when none may have. Only
   * with {@link Repeat#IDEMPOTENT}.
   */
  private volatile String unknownAttempt = "";

  /** Whether the call may be sent again when it is unknown what an earlier attempt did. */
  public enum Repeat {
    /** No. Whatever the leader answers is the answer, and a lost answer is an unknown outcome. */
    NEVER,
    /** Yes, because it changes nothing. */
    READ,
    /**
     * Yes, because to do it twice changes no more than to do it once. A later leader's refusal does
     * not prove that the earlier attempt changed nothing, so the outcome is then unknown.
     */
    IDEMPOTENT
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
   * @param lookEvery pause between two looks for a leader
   */
  LeaderCall(
      ServerContext context,
      LeaderRetry retry,
      Call call,
      LocalStep<R> local,
      Repeat repeat,
      Duration lookEvery) {
    this.context = context;
    this.retry = retry;
    this.call = call;

    this.local = local;
    this.repeat = repeat;
    this.lookEvery = lookEvery;
  }

  /** Begins. The future always completes. */
  CompletableFuture<CallResult<R>> start() {
    run();
    return outcome;
  }

  /** Looks who leads, and goes on there. */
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
      Optional<NodeAddress> leader =
          context
              .leadership()
              .standing()
              .leader()
              .filter(id -> !id.equals(context.selfId()))
              .flatMap(context::node);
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
    then(
        call.request().<R>forward(call, leader),
        forwarded -> {
          if (forwarded instanceof Forwarded.Answered<R> answered) {
            leaderAnswered(answered.answer());
          } else if (forwarded instanceof Forwarded.NotSent<R> not) {

            findLeaderAgain(not.message());
          }
        });
  }

  private void leaderAnswered(CallResult<R> answer) {
    call.stages().enter(Stage.REPLY);
    if (repeat == Repeat.NEVER) {
      outcome.complete(answer);
    } else if (answer instanceof CallResult.Failed<R> lost) {
      unknownAttempt = repeat == Repeat.IDEMPOTENT ? lost.failure().message() : "";
      findLeaderAgain(lost.failure().message());
    } else if (answer instanceof CallResult.PassedFailure<R> refused && refused.isNotLeader()) {
      findLeaderAgain("the call was forwarded to a node that is no longer the leader");
    } else if (answer instanceof CallResult.PassedFailure<R> refused && !unknownAttempt.isEmpty()) {
      outcome.complete(new CallResult.Failed<>(unknown(refused.message())));
    } else {
      outcome.complete(answer);
    }
  }

  /**
   * Answers the caller with what this node decided as the leader. NOT_LEADER is no decision: the
   * next leader is asked, unless the call was forwarded to this node.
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
    outcome.complete(
        new CallResult.Failed<>(unknownAttempt.isEmpty() ? failure : unknown(failure.message())));
  }

  /** The same, and tells the caller where the leader is. */
  void fail(Reason reason, String message) {
    fail(context.withLeader(Failure.of(reason, message)));
  }

  private Failure unknown(String last) {
    return Failure.of(
        Reason.OUTCOME_UNKNOWN,
        unknownAttempt.equals(last) ? unknownAttempt : unknownAttempt + "; then: " + last);
  }

  /**
   * This node can't serve the call, and nothing has happened: asks whoever leads after a pause.
   *
   * @param why the caller is told if its deadline comes first
   */
  void findLeaderAgain(String why) {
    call.stages().enter(Stage.FORWARD);
    retry.schedule(call, this, lookEvery, why).ifPresent(reason -> fail(Reason.NO_QUORUM, reason));
  }

  /**
   * Goes on with {@code next} when {@code step} is done. The outcome is a future of its own: a
   * chain of futures would keep every look of a long wait in memory.
   */
  <T> void then(CompletableFuture<T> step, Consumer<T> next) {
    CompletableFuture<T> unused =
        step.whenComplete(
            (result, thrown) -> {
              if (thrown instanceof CancellationException) {
                fail(Reason.NO_QUORUM, "the client cancelled the call");
              } else if (thrown != null) {
                outcome.completeExceptionally(thrown);
              } else {
                attempt(() -> next.accept(result));
              }
            });
  }

  /** Runs {@code action}; if it throws, the caller is still answered. */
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
