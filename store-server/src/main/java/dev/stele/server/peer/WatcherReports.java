// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.peer;

import dev.stele.proto.peer.v1.WatchersRequest;
import dev.stele.proto.peer.v1.WatchersResponse;
import dev.stele.proto.v1.WatcherStanding;
import dev.stele.server.core.model.Reason;
import dev.stele.server.port.Ticker;
import dev.stele.server.request.Call;
import dev.stele.server.request.CallResult;
import dev.stele.server.request.Failure;
import dev.stele.server.request.InFlightLimit;
import dev.stele.server.watch.AppliedVerdict.Evaluated;
import dev.stele.server.watch.AppliedVerdict.State;
import dev.stele.server.watch.WatcherName;
import dev.stele.server.watch.WatcherProgress;
import dev.stele.server.watch.WatcherRegistry;
import dev.stele.server.watch.WatcherRegistry.Subscription;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;

/**
 * Reports the progress of this node's named watchers to peers. A peer that is already up to date
 * gets its response when there is an update, or after half of its timeout.
 */
public final class WatcherReports {
  /** Maximum long polls waiting for an update. */
  static final int HELD_MAX_CALLS = 256;

  /**
   * Updates within this window are batched, so a thousand watchers that apply the same revision
   * cause only a few responses.
   */
  public static final Duration GATHER = Duration.ofMillis(50);

  private final WatcherRegistry registry;
  private final Ticker ticker;
  private final Executor readers;
  private final ScheduledExecutorService timer;
  private final Function<WatchersRequest, WatcherFilter> parser;
  private final InFlightLimit waiting = new InFlightLimit(HELD_MAX_CALLS);

  /**
   * @param readers threads that may scan all watchers
   * @param parser validates the filter of a query
   */
  public WatcherReports(
      WatcherRegistry registry,
      Ticker ticker,
      Executor readers,
      ScheduledExecutorService timer,
      Function<WatchersRequest, WatcherFilter> parser) {
    this.parser = parser;
    this.registry = registry;
    this.ticker = ticker;
    this.readers = readers;
    this.timer = timer;
  }

  /** Answers another node. */
  public CompletableFuture<CallResult<WatchersResponse>> watchers(
      Call call, WatchersRequest request) {
    WatcherFilter filter = parser.apply(request);
    Set<String> names = Set.copyOf(request.getNamesList());
    boolean awaitsChange =
        request.getSeenStart() == registry.start() && request.getSeenVersion() != 0;
    if (!awaitsChange) {
      return poll(filter, names);
    }
    if (!waiting.tryTake()) {
      return CallResult.now(
          Failure.of(
                  Reason.OVERLOADED,
                  HELD_MAX_CALLS + " watcher queries are queued, which is the limit")
              .retryAfter(waiting.refuse(ticker.nanos())));
    }
    return nextChange(call, request.getSeenVersion())
        .whenComplete((done, thrown) -> waiting.giveBack())
        .thenCompose(done -> poll(filter, names));
  }

  /** Completes on an update, after half of the call's timeout, or when the call is cancelled. */
  private CompletableFuture<Void> nextChange(Call call, long seenVersion) {
    CompletableFuture<Void> changed = new CompletableFuture<>();
    try {
      ScheduledFuture<?> end =
          timer.schedule(
              () -> changed.complete(null), call.remainingNanos() / 2, TimeUnit.NANOSECONDS);
      Subscription subscription = registry.whenChanged(seenVersion, () -> completeSoon(changed));
      CompletableFuture<Void> unused =
          changed.whenComplete((done, thrown) -> {
            end.cancel(false);
            subscription.close();
          });
      call.onCancel(() -> changed.complete(null));
    } catch (RejectedExecutionException e) {
      // This node is stopping, and responds with its current state.
      changed.complete(null);
    }
    return changed;
  }

  private void completeSoon(CompletableFuture<Void> changed) {
    try {
      ScheduledFuture<?> unused =
          timer.schedule(() -> changed.complete(null), GATHER.toNanos(), TimeUnit.NANOSECONDS);
    } catch (RejectedExecutionException e) {
      changed.complete(null);
    }
  }

  private CompletableFuture<CallResult<WatchersResponse>> poll(
      WatcherFilter filter, Set<String> names) {
    CompletableFuture<CallResult<WatchersResponse>> answer = new CompletableFuture<>();
    try {
      readers.execute(() ->
          answer.complete(
              new CallResult.Given<>(
                  WatcherMessages.response(registry.snapshot(), registry.start(), filter, names))));
    } catch (RejectedExecutionException e) {
      answer.complete(
          new CallResult.Failed<>(Failure.of(Reason.OVERLOADED, "too many reads are queued")));
    }
    return answer;
  }

  /**
   * Converts the progress of watchers to messages, for one response. Refusal texts may take {@link
   * #REFUSALS_MAX_BYTES} of it, so that 10,000 watchers fit into one message. Further refusals are
   * reported without their text.
   */
  public static final class WatcherMessages {
    /** Maximum total size of the refusal texts in one response. */
    static final int REFUSALS_MAX_BYTES = 1 << 20;

    private int leftBytes = REFUSALS_MAX_BYTES;

    /**
     * @param names of the watchers to report; empty for all
     */
    static WatchersResponse response(
        WatcherRegistry.Snapshot snapshot, long start, WatcherFilter filter, Set<String> names) {
      WatchersResponse.Builder response =
          WatchersResponse.newBuilder().setVersion(snapshot.version()).setStart(start);
      WatcherMessages messages = new WatcherMessages();
      for (WatcherRegistry.Known known : snapshot.watchers()) {
        WatcherProgress progress = known.standing();
        if (!names.isEmpty() && !names.contains(progress.name())) {
          continue;
        }
        if (filter.includes(known.selector())) {
          response.addWatchers(messages.message(progress));
        } else {
          response.addOthers(
              dev.stele.proto.v1.WatcherName.newBuilder()
                  .setName(progress.name())
                  .setIncarnation(progress.incarnation()));
        }
      }
      return response.build();
    }

    /** One watcher, as reported to callers of {@code AwaitApplied}. */
    public WatcherStanding.Builder message(Evaluated evaluated) {
      return message(evaluated.standing()).setState(state(evaluated.state()));
    }

    private WatcherStanding.Builder message(WatcherProgress progress) {
      return WatcherStanding.newBuilder()
          .setName(progress.name())
          .setNode(progress.node())
          .setIncarnation(progress.incarnation())
          .setApplied(progress.applied())
          .setRefused(progress.refused())
          .setRefusal(ifRoom(progress.refusal()))
          .setConnected(progress.connected())
          .setLastRefused(progress.lastRefused())
          .setLastRefusal(ifRoom(progress.lastRefusal()));
    }

    private String ifRoom(String text) {
      int bytes = text.getBytes(StandardCharsets.UTF_8).length;
      if (bytes > leftBytes) {
        return "";
      }
      leftBytes -= bytes;
      return text;
    }

    public static WatcherProgress progress(WatcherStanding message) {
      return new WatcherProgress(
          message.getName(),
          message.getNode(),
          message.getIncarnation(),
          message.getApplied(),
          message.getRefused(),
          message.getRefusal(),
          message.getConnected(),
          message.getLastRefused(),
          message.getLastRefusal());
    }

    public static WatcherName name(dev.stele.proto.v1.WatcherName message) {
      return new WatcherName(message.getName(), message.getIncarnation());
    }

    private static WatcherStanding.State state(State state) {
      return switch (state) {
        case LAGGING -> WatcherStanding.State.LAGGING;
        case APPLIED -> WatcherStanding.State.APPLIED;
        case REFUSED -> WatcherStanding.State.REFUSED;
        case AWAY -> WatcherStanding.State.AWAY;
      };
    }
  }
}
