// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.watch;

import dev.stele.client.error.CompactedException;
import dev.stele.client.error.CorruptException;
import dev.stele.client.error.LimitExceededException;
import dev.stele.client.error.OutcomeUnknownException;
import dev.stele.client.error.Reason;
import dev.stele.client.error.SteleException;
import dev.stele.client.error.UnavailableException;
import dev.stele.client.internal.concurrent.Scheduler;
import dev.stele.client.internal.log.Log;
import dev.stele.client.internal.transport.CallFailure;
import dev.stele.client.internal.transport.EndpointConnection;
import dev.stele.client.internal.transport.EpochTracker;
import dev.stele.client.internal.transport.ReconnectingStream;
import dev.stele.client.internal.transport.RetryPolicy;
import io.grpc.SynchronizationContext;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Watches that share one stream, to a fixed node or to any available one. When the stream breaks,
 * they back off together and resume on another node.
 */
final class WatchConnection extends ReconnectingStream<WatchStream> {
  private static final Log LOG = Log.of(WatchConnection.class);

  /** A watch moves only with a position this recent, so that no compaction has passed it. */
  private static final long RECENT_NANOS = TimeUnit.SECONDS.toNanos(1);

  private final SynchronizationContext context;
  private final Set<Subscription> members = new LinkedHashSet<>();
  private final Executor listeners;
  private final Supplier<RetryPolicy> policies;
  private final WatchConnection shared;

  /** Null for watches of a fixed node, and for a stream of one watch. */
  private final @Nullable NearbyPreference nearby;

  /** Whether the last stream would have gone to another node without that preference. */
  private boolean redirected;

  /** Streams of one watch each, whose listener is too slow for its initial state. */
  private final Set<WatchConnection> dedicated = new LinkedHashSet<>();

  /** How many streams were left for an unanswered probe since all watches were last live. */
  int stalledProbes;

  /**
   * @param listeners runs the listeners of the watches
   */
  WatchConnection(
      EpochTracker epochs,
      Scheduler scheduler,
      Supplier<RetryPolicy> policies,
      Executor listeners,
      @Nullable NearbyPreference nearby) {
    super("watches", epochs, scheduler, policies.get());
    this.policies = policies;
    this.listeners = listeners;
    this.context = new SynchronizationContext(this::fault);
    this.shared = this;
    this.nearby = nearby;
  }

  private WatchConnection(WatchConnection shared) {
    super("watches", shared.epochs(), shared.scheduler(), shared.policies.get());
    this.policies = shared.policies;
    this.listeners = shared.listeners;
    this.context = shared.context;
    this.shared = shared;
    this.nearby = null;
  }

  /** The stream that watches share. It may be this one. */
  WatchConnection shared() {
    return shared;
  }

  /** Returns a stream for one watch, in the same context. */
  WatchConnection dedicate() {
    WatchConnection own = new WatchConnection(shared);
    shared.dedicated.add(own);
    return own;
  }

  Executor listeners() {
    return listeners;
  }

  @Override
  public void execute(Runnable task) {
    context.execute(task);
  }

  /** Adds a watch. */
  void join(Subscription watch) {
    members.add(watch);
    if (isIdle()) {
      retries().wasIdle();
      resume();
    } else {
      attach(watch);
    }
  }

  /** Puts a watch on the stream, if there is one and the watch is ready for it. */
  void attach(Subscription watch) {
    WatchStream open = current();
    if (open != null && watch.isReadyToAttach() && members.contains(watch)) {
      open.carry(watch);
    }
  }

  /** A watch is over. */
  void leave(Subscription watch) {
    members.remove(watch);
    if (members.isEmpty()) {
      end();
      shared.dedicated.remove(this);
    }
  }

  @Override
  protected WatchStream newCall(EndpointConnection endpoint) {
    EndpointConnection near = nearby == null ? null : nearby.node(scheduler().nanoTime());
    redirected = near != null && near != endpoint;
    return new WatchStream(this, near == null ? endpoint : near);
  }

  /** Moves the watches to the nearby node, if they are elsewhere and can. Returns whether so. */
  boolean movesNearby(WatchStream stream, long now) {
    EndpointConnection near = nearby == null ? null : nearby.node(now);
    if (near == null
        || near == stream.endpoint()
        || !members.stream().allMatch(Subscription::isMovable)) {
      return false;
    }
    List<Subscription> quiet =
        members.stream().filter(watch -> watch.quietNanos(now) > RECENT_NANOS).toList();
    quiet.forEach(Subscription::requestProgress);
    if (quiet.isEmpty()) {
      end();
      members.forEach(Subscription::detach);
      resume();
    }
    return quiet.isEmpty();
  }

  /** All clients of a zone prefer one node, and its limits must not fail their watches. */
  boolean isNearbyNodeFull(SteleException refusal) {
    return redirected && refusal instanceof LimitExceededException;
  }

  @Override
  protected void resume() {
    if (!members.isEmpty()) {
      openIfNone();
      List.copyOf(members).forEach(this::attach);
    }
  }

  /** A node has begun a watch. */
  void created(WatchStream stream) {
    retries().succeeded(stream.endpoint());
  }

  @Override
  protected boolean isWorthRetrying(CallFailure failure) {
    RetryDecision decision = RetryDecision.on(failure.exception());
    return decision == RetryDecision.ELSEWHERE
        || decision == RetryDecision.LATER
        || isNearbyNodeFull(failure.exception());
  }

  @Override
  protected void onBroken(WatchStream call, CallFailure failure) {
    boolean retried = isWorthRetrying(failure);
    if (nearby != null) {
      nearby.failed(call.endpoint(), failure, scheduler().nanoTime());
    }
    for (Subscription watch : List.copyOf(members)) {
      watch.streamBroken(failure.exception(), retried);
    }
  }

  /** Ends all watches. */
  @Override
  protected void close() {
    super.close();
    List.copyOf(dedicated).forEach(WatchConnection::close);
    List.copyOf(members).forEach(Subscription::closeNow);
  }

  /** Handles a bug in this client: it is better to fail a watch than to let it stall silently. */
  private void fault(Thread thread, Throwable failure) {
    LOG.atError().setCause(failure).log("watches fail because of a bug in this client");
    List<Subscription> all = new ArrayList<>(members);
    dedicated.forEach(own -> all.addAll(own.members));
    all.forEach(watch -> watch.fail(failure));
  }

  /** What a watch does when a node refuses or ends it. */
  enum RetryDecision {
    /** Asks another node, for all watches of the stream. */
    ELSEWHERE,
    /** Asks again after a back-off. */
    LATER,
    /** The changes that the watch needs next are compacted. */
    COMPACTED,
    /** Gives up, because the answer would be the same again. */
    OVER;

    static RetryDecision on(SteleException said) {
      if (said instanceof UnavailableException
          || said instanceof OutcomeUnknownException
          || said instanceof CorruptException) {
        return ELSEWHERE;
      }
      if (said instanceof LimitExceededException limit) {
        boolean passes = limit.reason() == Reason.OVERLOADED || limit.retryAfter().isPresent();
        return passes ? LATER : OVER;
      }
      return said instanceof CompactedException ? COMPACTED : OVER;
    }
  }
}
