// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.etcd.election;

import dev.stele.server.api.etcd.EtcdError;
import dev.stele.server.api.etcd.EtcdStreams;
import dev.stele.server.api.etcd.OneRequestCall;
import dev.stele.server.core.model.Reason;
import dev.stele.server.memory.Account;
import dev.stele.server.memory.Purpose;
import dev.stele.server.request.Failure;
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
 * Per-node state shared by the calls that wait for a lock or an election, or observe one.
 * Thread-safe.
 */
public final class WaitingCalls {
  /**
   * A call stores the name in its request, its key and its bounds. Its watches are accounted
   * separately.
   */
  private static final int COPIES_OF_NAME = 5;

  private static final int WAITER_BYTES = 1 << 10;

  private static final Duration RETRY_DELAY = Duration.ofMillis(200);

  /** The failures that a change of the leader causes. */
  private static final Set<Reason> TRANSIENT =
      Set.of(Reason.NOT_LEADER, Reason.NO_QUORUM, Reason.OUTCOME_UNKNOWN);

  private final ServerContext context;
  private final ScheduledExecutorService timer;
  private final Map<OneRequestCall<?>, Candidates> calls = new ConcurrentHashMap<>();
  private final Map<Candidates, CandidateIndex> indexes = new ConcurrentHashMap<>();

  public WaitingCalls(ServerContext context, ScheduledExecutorService timer) {
    this.context = context;
    this.timer = timer;
  }

  /**
   * Retains the memory of {@code call} until it {@link #leave}s, which may be after the call ends.
   *
   * @return the index that the calls for these candidates share
   * @throws RefusedException if no memory is available
   */
  CandidateIndex enter(OneRequestCall<?> call, Candidates candidates) {
    Account memory = call.responses.memory();
    long bytes =
        WAITER_BYTES
            + CandidateIndex.BYTES_PER_CALL
            + (long) COPIES_OF_NAME * candidates.range().from().length();
    if (!call.responses.keepOpen() || memory.tryReserve(Purpose.WATCH, bytes) == null) {
      throw new RefusedException(Failure.noMemory(memory));
    }
    memory.retain();
    calls.put(call, candidates);
    return indexes.compute(
        candidates,
        (name, known) -> {
          CandidateIndex index = known != null ? known : new CandidateIndex(name);
          index.enter();
          return index;
        });
  }

  /**
   * The index of the calls that wait for {@code candidates}. If none waits, one that only scans.
   */
  CandidateIndex index(Candidates candidates) {
    CandidateIndex shared = indexes.get(candidates);
    return shared != null ? shared : new CandidateIndex(candidates);
  }

  void leave(OneRequestCall<?> call) {
    Candidates candidates = calls.remove(call);
    if (candidates != null) {
      indexes.computeIfPresent(candidates, (name, index) -> index.leave() ? index : null);
      call.responses.memory().close();
    }
  }

  /** Runs {@code step} again soon if {@code failure} is transient. Otherwise fails the call. */
  void retryOrFail(OneRequestCall<?> call, Failure failure, Runnable step) {
    if (call.needsLeader && context.leadership().standing().isLeaderless()) {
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
  public void close() {
    calls.keySet().forEach(call -> call.responses.fail(EtcdStreams.STOPPING));
  }
}
