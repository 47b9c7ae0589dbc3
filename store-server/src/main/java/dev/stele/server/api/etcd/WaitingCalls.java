// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.etcd;

import dev.stele.server.core.model.KeyRange;
import dev.stele.server.core.model.Reason;
import dev.stele.server.request.Failure;
import dev.stele.server.request.InFlightLimit;
import dev.stele.server.request.RefusedException;
import dev.stele.server.request.ServerContext;
import java.time.Duration;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.TimeUnit;

/**
 * What the calls of one node share that wait for a lock or an election, or observe one. Limits
 * their number. Thread-safe.
 */
final class WaitingCalls {
  static final int MAX_CALLS = 10_000;

  /** The memory for their names. */
  static final long MAX_BYTES = 16L << 20;

  /** A call keeps its name in this many keys and bounds, after encoding. */
  static final int COPIES_OF_NAME = 8;

  private static final Duration RETRY_DELAY = Duration.ofMillis(200);

  /** The failures that a change of the leader causes. */
  private static final Set<Reason> TRANSIENT =
      Set.of(Reason.NOT_LEADER, Reason.NO_QUORUM, Reason.OUTCOME_UNKNOWN);

  private final ServerContext context;
  private final ScheduledExecutorService timer;
  private final InFlightLimit limit = new InFlightLimit(MAX_CALLS, MAX_BYTES);
  private final Map<OneRequestCall<?>, Long> calls = new ConcurrentHashMap<>();

  WaitingCalls(ServerContext context, ScheduledExecutorService timer) {
    this.context = context;
    this.timer = timer;
  }

  /**
   * Counts {@code call} until it {@link #leave}s.
   *
   * @throws RefusedException beyond the limits
   */
  void enter(OneRequestCall<?> call, KeyRange candidates) {
    long bytes = (long) COPIES_OF_NAME * candidates.from().length();
    if (!limit.tryTake(bytes)) {
      throw new RefusedException(
          Reason.LIMIT_REACHED,
          "name",
          "too many calls are waiting for locks and elections at this node (limit: "
              + MAX_CALLS
              + " calls, fewer with long names): use another node");
    }
    calls.put(call, bytes);
  }

  void leave(OneRequestCall<?> call) {
    Long bytes = calls.remove(call);
    if (bytes != null) {
      limit.giveBack(bytes);
    }
  }

  /** Runs {@code step} again soon if {@code failure} is transient. Otherwise fails the call. */
  void retryOrFail(OneRequestCall<?> call, Failure failure, Runnable step) {
    if (call.needsLeader && EtcdGate.isLeaderless(context.leadership().standing())) {
      call.fail(EtcdError.NO_LEADER.failure());
    } else if (!retry(call, failure, step)) {
      call.fail(failure);
    }
  }

  /** Returns whether {@code step} will run again on the event loop of {@code call}. */
  boolean retry(OneRequestCall<?> call, Failure failure, Runnable step) {
    if (!TRANSIENT.contains(failure.reason())) {
      return false;
    }
    try {
      ScheduledFuture<?> unused =
          timer.schedule(
              () -> call.responses.connection().execute(step),
              RETRY_DELAY.toMillis(),
              TimeUnit.MILLISECONDS);
      return true;
    } catch (RejectedExecutionException stopping) {
      return false;
    }
  }

  /** Ends all calls: the node is stopping. */
  void close() {
    calls.keySet().forEach(call -> call.responses.fail(EtcdStreams.STOPPING));
  }
}
