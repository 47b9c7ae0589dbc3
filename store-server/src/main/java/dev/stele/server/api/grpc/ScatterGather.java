// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.grpc;

import com.google.protobuf.ByteString;
import dev.stele.proto.peer.v1.WatchersRequest;
import dev.stele.proto.peer.v1.WatchersResponse;
import dev.stele.proto.v1.WatchSelector;
import dev.stele.server.api.grpc.AwaitApplied.AppliedCall;
import dev.stele.server.api.grpc.AwaitApplied.SharedVerdict;
import dev.stele.server.core.model.Reason;
import dev.stele.server.memory.Purpose;
import dev.stele.server.memory.Reservation;
import dev.stele.server.peer.WatcherFilter;
import dev.stele.server.peer.WatcherReports;
import dev.stele.server.peer.WatcherReports.WatcherMessages;
import dev.stele.server.port.NodeAddress;
import dev.stele.server.port.PeerIdentity;
import dev.stele.server.request.Failure;
import dev.stele.server.transport.call.PeerClient.PeerAnswer;
import dev.stele.server.watch.AppliedDecision;
import dev.stele.server.watch.AppliedQuery;
import dev.stele.server.watch.AppliedVerdict;
import dev.stele.server.watch.WatcherName;
import dev.stele.server.watch.WatcherProgress;
import dev.stele.server.watch.WatcherRegistry;
import dev.stele.server.watch.WatcherRegistry.Subscription;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Queries all nodes for the progress of their named watchers, until all waiting calls are answered.
 * Calls with the same selector share one instance.
 *
 * <p>It works in rounds. Each round sends a fresh query to every peer, and merges the responses
 * with this node's state. If that settles no call, it leaves a long poll at each peer, which
 * responds when it has an update. Failed queries are retried. When the updates appear to settle a
 * call, the next round begins. So a verdict is based on responses from all nodes to queries sent
 * after the call arrived, and after the last report that the verdict needs. While a node is
 * unreachable, no call reports its revision as applied.
 *
 * <p>Events arrive on any thread. One thread at a time processes all of them.
 */
final class ScatterGather {
  /** Delay before retrying a node that did not respond. */
  private static final Duration ASK_AGAIN = Duration.ofMillis(100);

  /** Memory is reserved in advance for this many responses, and for more as they arrive. */
  private static final int RESERVED_ANSWERS_MAX = 8;

  private final AwaitApplied service;
  private final WatcherRegistry registry;
  private final Scope scope;
  private final List<NodeQuery> others = new ArrayList<>();
  private final Set<AppliedCall> waiting = new LinkedHashSet<>();
  private boolean begun;
  private boolean over;

  /** Bytes reserved from {@link AwaitApplied#nodeAnswers}. */
  private long reservedBytes;

  private @Nullable Reservation reserved;

  /** Number of the last round. */
  private long lastRound;

  private boolean inRound;
  private boolean polling;
  private boolean pollAgain;
  private @Nullable Subscription localChanges;

  /**
   * The scope of the query.
   *
   * @param filter the watchers that count
   * @param message its selector as a message for the peers
   * @param nodes the cluster's nodes and relays at that time. Those that join later are not queried
   * @param names of the watchers to fetch; empty for all
   */
  record Scope(
      WatcherFilter filter, WatchSelector message, List<NodeAddress> nodes, List<String> names) {}

  ScatterGather(AwaitApplied service, Scope scope) {
    this.service = service;
    this.registry = service.context.namedWatchers();
    this.scope = scope;
    for (NodeAddress node : scope.nodes()) {
      if (!node.id().equals(service.context.selfId())) {
        others.add(
            new NodeQuery(service, node, scope, this::lastDeadlineNanos, this::nodeAnswered));
      }
    }
  }

  /**
   * Answers {@code call} by its deadline. If this query has already ended, does nothing and returns
   * false.
   */
  boolean join(AppliedCall call) {
    synchronized (this) {
      if (over) {
        return false;
      }
      waiting.add(call);
      call.beginsWith(lastRound + 1);
    }
    long gatheringNanos = call.gatheringNanos(registry.count() * scope.nodes().size());
    try {
      ScheduledFuture<?> end =
          service.timer.schedule(() -> timeIsOver(call), gatheringNanos, TimeUnit.NANOSECONDS);
      CompletableFuture<?> unused =
          call.outcome()
              .whenComplete((answer, thrown) -> {
                end.cancel(false);
                leave(call);
              });
    } catch (RejectedExecutionException e) {
      call.fail(Failure.of(Reason.NO_QUORUM, "this node is stopping"));
      leave(call);
      return true;
    }
    call.call()
        .onCancel(() -> call.fail(Failure.of(Reason.NO_QUORUM, "the client cancelled the call")));
    begin();
    return true;
  }

  private void begin() {
    boolean hasRoom = true;
    synchronized (this) {
      if (over) {
        return;
      }
      boolean isFirst = !begun;
      if (isFirst) {
        begun = true;
        reservedBytes = service.expectedBytes() * Math.min(others.size(), RESERVED_ANSWERS_MAX);
        reserved = service.nodeAnswers.tryReserve(Purpose.RESPONSE, reservedBytes);
        hasRoom = reserved != null;
      }
      if (hasRoom && isFirst) {
        beginRound();
      } else if (hasRoom) {
        // What is known may already show that the call has to wait.
        pollSoon();
      }
    }
    if (!hasRoom) {
      failAll(Failure.noMemory(service.nodeAnswers));
    }
  }

  private void beginRound() {
    inRound = true;
    lastRound++;
    others.forEach(NodeQuery::requestAgain);
    if (others.isEmpty()) {
      pollSoon();
    }
  }

  /** Signals that a node has responded, or that its query failed. */
  private void nodeAnswered() {
    boolean hasRoom;
    synchronized (this) {
      boolean all = others.stream().noneMatch(NodeQuery::isAsked);
      hasRoom = reserve(all);
      if (hasRoom && (!inRound || all)) {
        pollSoon();
      }
    }
    if (!hasRoom) {
      failAll(Failure.noMemory(service.nodeAnswers));
    }
  }

  /**
   * Reserves memory for the responses; false if there is not enough.
   *
   * @param all whether all nodes have responded
   */
  private boolean reserve(boolean all) {
    long bytes = others.stream().mapToLong(NodeQuery::answerBytes).sum();
    if (reserved == null || (!all && bytes <= reservedBytes)) {
      return true;
    }
    if (!reserved.tryResize(bytes)) {
      return false;
    }
    reservedBytes = bytes;
    return true;
  }

  private synchronized void timeIsOver(AppliedCall call) {
    call.endTime();
    pollSoon();
  }

  private synchronized void pollSoon() {
    if (polling) {
      pollAgain = true;
      return;
    }
    polling = true;
    try {
      service.readers.execute(this::poll);
    } catch (RejectedExecutionException e) {
      polling = false;
      failAll(Failure.of(Reason.OVERLOADED, "too many reads are queued"));
    }
  }

  // Any exception goes to UnaryCall, which distinguishes store faults from other errors.
  private void poll() {
    try {
      pollNow();
    } catch (RuntimeException | Error e) {
      waiting().forEach(call -> call.outcome().completeExceptionally(e));
    }
    synchronized (this) {
      polling = false;
      if (pollAgain) {
        pollAgain = false;
        pollSoon();
      }
    }
  }

  private void pollNow() {
    boolean asking;
    boolean roundDone;
    long round;
    List<AppliedCall> calls;
    List<String> unheard = new ArrayList<>();
    NodeReplies replies = NodeReplies.none();
    synchronized (this) {
      asking = inRound && others.stream().anyMatch(NodeQuery::isAsked);
      roundDone = inRound && !asking;
      round = lastRound;
      calls = waiting.stream().filter(each -> !asking || each.isTimeOver()).toList();
      if (calls.isEmpty()) {
        inRound = asking;
        return;
      }
      for (NodeQuery other : others) {
        other.answer().ifPresent(replies::add);
        if (other.answer().isEmpty() || (inRound && other.isAsked())) {
          unheard.add(other.node().id());
        }
      }
    }
    // This node is read last, so that its state is no older than the others' answers.
    WatcherRegistry.Snapshot own = registry.snapshot();
    own.watchers().forEach(known -> replies.add(known, scope.filter()));
    forgetExpiredRelays(unheard);
    boolean seemsSettled = false;
    Verdicts verdicts = new Verdicts(replies.newest(), unheard, new HashMap<>());
    for (AppliedCall call : calls) {
      seemsSettled |= evaluate(call, verdicts, roundDone && call.isOlderThan(round));
    }
    if (!asking) {
      proceed(seemsSettled, own.version());
    }
  }

  /**
   * A relay without a lease accepts no named watchers, so its silence no longer blocks a verdict.
   */
  private void forgetExpiredRelays(List<String> unheard) {
    if (unheard.stream().anyMatch(PeerIdentity::isRelay)) {
      List<String> listed = service.roster.list().stream().map(NodeAddress::id).toList();
      unheard.removeIf(id -> PeerIdentity.isRelay(id) && !listed.contains(id));
    }
  }

  /** The verdicts of one evaluation, shared because many calls have the same query. */
  private record Verdicts(
      SortedMap<String, WatcherProgress> newest,
      List<String> unheard,
      Map<AppliedQuery, SharedVerdict> decided) {
    SharedVerdict on(AppliedQuery query) {
      return decided.computeIfAbsent(
          query,
          each ->
              new SharedVerdict(AppliedDecision.decide(each, newest, unheard.isEmpty()), unheard));
    }
  }

  /**
   * Answers {@code call} if it can be answered now. Returns true if it seems settled, but has to be
   * confirmed by another round.
   *
   * @param confirmed whether all nodes were asked after the call arrived
   */
  private boolean evaluate(AppliedCall call, Verdicts verdicts, boolean confirmed) {
    AppliedQuery query = call.query();
    if (query.expected().isEmpty() && verdicts.newest().size() > AppliedQuery.EXPECTED_MAX) {
      call.fail(tooMany());
      return false;
    }
    SharedVerdict shared = verdicts.on(query);
    AppliedVerdict verdict = shared.verdict();
    if (verdict.settled() ? confirmed : call.isTimeOver()) {
      respond(call, shared);
      return false;
    }
    if (call.isTimeOver()) {
      // It seems settled, but no time is left for the round that would confirm it.
      List<String> all = others.stream().map(other -> other.node().id()).toList();
      respond(
          call, new SharedVerdict(AppliedDecision.decide(query, verdicts.newest(), false), all));
      return false;
    }
    return verdict.settled();
  }

  private void respond(AppliedCall call, SharedVerdict verdict) {
    synchronized (this) {
      // The response may have to wait for memory. Meanwhile the call must not be evaluated again.
      waiting.remove(call);
    }
    service.respond(call, verdict);
  }

  private static Failure tooMany() {
    return Failure.of(
        Reason.LIMIT_REACHED,
        String.format(
            Locale.ROOT,
            "there are more than %d watchers: use a selector, or list the expected ones",
            AppliedQuery.EXPECTED_MAX));
  }

  private synchronized void proceed(boolean seemsSettled, long ownVersion) {
    inRound = false;
    if (waiting.isEmpty() || over) {
      return;
    }
    if (seemsSettled) {
      beginRound();
      return;
    }
    others.forEach(NodeQuery::awaitChange);
    if (localChanges == null) {
      localChanges = registry.whenChanged(ownVersion, this::ownWatcherReported);
    }
  }

  /** Runs on the thread of the watcher that reported, and does not block it. */
  private void ownWatcherReported() {
    try {
      ScheduledFuture<?> unused =
          service.timer.schedule(
              this::pollOnLocalChange, WatcherReports.GATHER.toNanos(), TimeUnit.NANOSECONDS);
    } catch (RejectedExecutionException e) {
      failAll(Failure.of(Reason.NO_QUORUM, "this node is stopping"));
    }
  }

  private synchronized void pollOnLocalChange() {
    localChanges = null;
    if (!inRound) {
      pollSoon();
    }
  }

  private synchronized List<AppliedCall> waiting() {
    return List.copyOf(waiting);
  }

  /** Peers get the time of the most patient call. Each of the others ends by its own timer. */
  private synchronized long lastDeadlineNanos() {
    return service.context.ticker().nanos()
        + waiting.stream().mapToLong(each -> each.call().remainingNanos()).max().orElse(0);
  }

  private void failAll(Failure failure) {
    waiting().forEach(call -> call.fail(failure));
  }

  /** Removes {@code call}, which has been answered. The query ends with the last call. */
  private void leave(AppliedCall call) {
    synchronized (this) {
      waiting.remove(call);
      if (!waiting.isEmpty() || over) {
        return;
      }
      over = true;
      others.forEach(NodeQuery::stop);
      if (reserved != null) {
        reserved.close();
        reserved = null;
      }
      if (localChanges != null) {
        localChanges.close();
        localChanges = null;
      }
    }
    service.ended(scope, this);
  }

  /** Queries one peer for its named watchers. Thread-safe. */
  private static final class NodeQuery {
    private final AwaitApplied service;
    private final NodeAddress node;
    private final LongSupplier deadlineNanos;
    private final Runnable onAnswer;
    private final WatchersRequest fullRequest;
    private Optional<WatchersResponse> answer = Optional.empty();
    private long answerBytes;

    /** Sequence number of the latest query. Responses to earlier ones are ignored. */
    private long latestQuery;

    private boolean asked;
    private boolean askScheduled;
    private boolean stopped;

    /**
     * @param onAnswer runs when the node has responded, or the query has failed
     */
    NodeQuery(
        AwaitApplied service,
        NodeAddress node,
        Scope scope,
        LongSupplier deadlineNanos,
        Runnable onAnswer) {
      this.service = service;
      this.node = node;
      this.deadlineNanos = deadlineNanos;
      this.onAnswer = onAnswer;
      WatchersRequest.Builder request =
          WatchersRequest.newBuilder()
              .setGroupId(service.context.peerQueries().groupId())
              .addAllNames(scope.names());
      if (scope.filter().selector().isPresent()) {
        request.setSelector(scope.message());
      }
      scope
          .filter()
          .key()
          .ifPresent(key -> request.setKey(ByteString.copyFrom(key.bytes().unsafeArray())));
      this.fullRequest = request.build();
    }

    NodeAddress node() {
      return node;
    }

    /** The last response; empty if the last completed query got none. */
    synchronized Optional<WatchersResponse> answer() {
      return answer;
    }

    /** The approximate size of the response in memory. */
    synchronized long answerBytes() {
      return answerBytes;
    }

    /** Whether a query is in flight. */
    synchronized boolean isAsked() {
      return asked;
    }

    /** Queries the node's current state, and ignores the response to any earlier query. */
    void requestAgain() {
      ask(fullRequest);
    }

    /** Long-polls for an update. If the node did not respond, retries after a delay. */
    void awaitChange() {
      WatchersRequest update;
      synchronized (this) {
        if (asked || askScheduled || stopped) {
          return;
        }
        if (answer.isEmpty()) {
          scheduleAsk();
          return;
        }
        update =
            fullRequest.toBuilder()
                .setSeenVersion(answer.get().getVersion())
                .setSeenStart(answer.get().getStart())
                .build();
      }
      ask(update);
    }

    private void scheduleAsk() {
      try {
        ScheduledFuture<?> unused =
            service.timer.schedule(this::askAgain, ASK_AGAIN.toNanos(), TimeUnit.NANOSECONDS);
        askScheduled = true;
      } catch (RejectedExecutionException e) {
        // This node is stopping, and ends the calls that wait for the answer.
        stopped = true;
      }
    }

    private void askAgain() {
      synchronized (this) {
        askScheduled = false;
        if (asked) {
          return;
        }
      }
      requestAgain();
    }

    private void ask(WatchersRequest request) {
      long number;
      synchronized (this) {
        if (stopped) {
          return;
        }
        latestQuery++;
        number = latestQuery;
        asked = true;
      }
      CompletableFuture<Void> unused =
          service
              .peers
              .<WatchersResponse>askBefore(
                  node,
                  deadlineNanos.getAsLong(),
                  (stub, observer) -> stub.watchers(request, observer))
              .thenAccept(given -> answered(number, given));
    }

    private void answered(long number, PeerAnswer<WatchersResponse> given) {
      synchronized (this) {
        if (number != latestQuery || stopped) {
          return;
        }
        asked = false;
        answer = given.response();
        answerBytes = answer.map(service::bytes).orElse(0L);
      }
      onAnswer.run();
    }

    synchronized void stop() {
      stopped = true;
    }
  }

  /**
   * The nodes' responses.
   *
   * @param watchers those that match the selector
   * @param others the names of the rest: a newer stream of the same name may be among them
   */
  private record NodeReplies(List<WatcherProgress> watchers, List<WatcherName> others) {
    static NodeReplies none() {
      return new NodeReplies(new ArrayList<>(), new ArrayList<>());
    }

    void add(WatchersResponse answer) {
      answer.getWatchersList().forEach(each -> watchers.add(WatcherMessages.progress(each)));
      answer.getOthersList().forEach(each -> others.add(WatcherMessages.name(each)));
    }

    void add(WatcherRegistry.Known known, WatcherFilter filter) {
      if (filter.includes(known.selector())) {
        watchers.add(known.standing());
      } else {
        others.add(new WatcherName(known.standing().name(), known.standing().incarnation()));
      }
    }

    /** The progress that counts for each name: that of its newest stream. */
    SortedMap<String, WatcherProgress> newest() {
      return AppliedDecision.newest(watchers, others);
    }
  }
}
