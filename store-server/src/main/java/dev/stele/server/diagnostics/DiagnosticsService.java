// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.diagnostics;

import dev.stele.proto.peer.v1.CallersRequest;
import dev.stele.proto.peer.v1.CallersResponse;
import dev.stele.proto.v1.CheckStepRequest;
import dev.stele.proto.v1.CheckStepResponse;
import dev.stele.proto.v1.ClientsRequest;
import dev.stele.proto.v1.ClientsResponse;
import dev.stele.proto.v1.DiagnosticsGrpc;
import dev.stele.proto.v1.DumpFile;
import dev.stele.proto.v1.DumpRequest;
import dev.stele.proto.v1.DumpResponse;
import dev.stele.proto.v1.Finding;
import dev.stele.proto.v1.FindingsRequest;
import dev.stele.proto.v1.FindingsResponse;
import dev.stele.proto.v1.InspectRequest;
import dev.stele.proto.v1.InspectResponse;
import dev.stele.proto.v1.MissingNode;
import dev.stele.proto.v1.SlowRequest;
import dev.stele.proto.v1.SlowResponse;
import dev.stele.proto.v1.TimelinePoint;
import dev.stele.proto.v1.TimelineRequest;
import dev.stele.proto.v1.TimelineResponse;
import dev.stele.server.common.SingleFlight;
import dev.stele.server.core.auth.Access;
import dev.stele.server.core.auth.Rights;
import dev.stele.server.core.auth.Share;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.FeatureLevels;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.Reason;
import dev.stele.server.core.view.Need;
import dev.stele.server.core.view.RevisionTimes;
import dev.stele.server.peer.NodeStatusReader;
import dev.stele.server.port.NodeAddress;
import dev.stele.server.port.StateStore;
import dev.stele.server.request.Call;
import dev.stele.server.request.CallResult;
import dev.stele.server.request.Failure;
import dev.stele.server.request.InFlightLimit;
import dev.stele.server.request.ReadConsistency;
import dev.stele.server.request.RefusedException;
import dev.stele.server.request.RequestLayer;
import dev.stele.server.request.ServerContext;
import dev.stele.server.transport.ConnectionLimiter;
import dev.stele.server.transport.call.PeerClient;
import dev.stele.server.transport.call.PeerClient.PeerAnswer;
import io.grpc.stub.StreamObserver;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.BiConsumer;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Serves troubleshooting data. No method needs a quorum. */
public final class DiagnosticsService {
  /** Maximum client calls in flight that hold a response from every node. */
  static final int LISTS_MAX = 16;

  static final int POINTS_MAX = 2_000;

  private static final int TICKS_PER_SAMPLE = 10;
  private static final Logger log = LoggerFactory.getLogger(DiagnosticsService.class);

  private final RequestLayer requests;
  private final ServerContext context;
  private final Headers headers;
  private final ConnectionLimiter connections;
  private final Readings readings;
  private final RevisionTimeline samples;
  private final NodeInspector inspector;
  private final StepCheck steps;
  private final SingleFlight<List<Finding>> findings;
  private final SingleFlight<List<DumpFile>> dump;
  private final InFlightLimit lists = new InFlightLimit(LISTS_MAX);
  private long ticks;

  public DiagnosticsService(
      RequestLayer requests,
      Headers headers,
      PeerClient peers,
      NodeStatusReader statuses,
      ConnectionLimiter connections) {
    this.requests = requests;
    this.context = requests.context();
    this.connections = connections;
    this.headers = headers;
    readings = new Readings(context.meters(), context.ticker());
    samples = new RevisionTimeline(context.store().meta().revision());
    inspector = new NodeInspector(requests, headers, peers, statuses, readings);
    steps = new StepCheck(requests, peers);
    findings = new SingleFlight<>(inspector::findings);
    dump = new SingleFlight<>(() -> NodeDump.collect(context.meters(), requests.support()));
  }

  /** One thread calls this once a second. Does not block. */
  public void tick() {
    try {
      if (!hasChangeTimes()) {
        samples.record(context.store().meta().revision(), context.ticker().nanos());
      }
      readings.observe(context.leadership().standing());
      steps.tick();
      if (++ticks % TICKS_PER_SAMPLE == 0) {
        readings.sample();
        connections.markCalls();
      }
    } catch (RuntimeException e) {
      // Rethrowing would stop the timer.
      log.atError().setCause(e).log("cannot sample the node for diagnostics");
    }
  }

  public CompletableFuture<CallResult<FindingsResponse>> findings(
      Call call, FindingsRequest request) {
    headers.checkIfFormed(request.getHeader());
    return result(
        findings
            .get()
            .thenApply(all ->
                FindingsResponse.newBuilder()
                    .setHeader(headers.current())
                    .addAllFindings(all)
                    .build()));
  }

  public CompletableFuture<CallResult<InspectResponse>> inspect(Call call, InspectRequest request) {
    headers.checkIfFormed(request.getHeader());
    return result(inspector.inspect());
  }

  public CompletableFuture<CallResult<SlowResponse>> slow(Call call, SlowRequest request) {
    headers.checkIfFormed(request.getHeader());
    SlowRequest local = SlowRequest.newBuilder().setLocal(true).build();
    return this.<SlowResponse>list(
        call,
        request.getLocal(),
        (stub, observer) -> stub.slow(local, observer),
        (others, missing) ->
            SlowTable.merge(requests, others, readable(call))
                .setHeader(headers.current())
                .addAllMissing(missing)
                .build());
  }

  /**
   * Which keys and prefixes the caller may see. Hiding one is not a denial, so it is not logged.
   */
  private Predicate<String> readable(Call call) {
    Rights rights = rights(call).orElse(null);
    if (rights == null) {
      return key -> true;
    }
    boolean stale = context.accesses().isTooStaleFor(rights);
    return key ->
        !stale && rights.key(Access.READ, Key.trusted(Bytes.utf8(key))) != Rights.Verdict.REFUSED;
  }

  /** Empty if the cluster's feature level has no permissions. */
  private Optional<Rights> rights(Call call) {
    try (StateStore.Snapshot snapshot = context.store().snapshot()) {
      return snapshot.meta().hasPermissions()
          ? Optional.of(snapshot.rights(call.caller().principal()))
          : Optional.empty();
    }
  }

  public CompletableFuture<CallResult<ClientsResponse>> clients(Call call, ClientsRequest request) {
    headers.checkIfFormed(request.getHeader());
    ClientsRequest local = ClientsRequest.newBuilder().setLocal(true).build();
    return this.<ClientsResponse>list(
        call,
        request.getLocal(),
        (stub, observer) -> stub.clients(local, observer),
        (others, missing) -> {
          ClientTable table = new ClientTable();
          Map<String, Long> memory = connections.memoryByCaller();
          connections.forEachClient(memory, table::add);
          table.addMemory(memory);
          return table
              .mergedWith(others)
              .setHeader(headers.current())
              .addAllMissing(missing)
              .build();
        });
  }

  /** Asks the other nodes, unless {@code local}, and then runs {@code merge} on a reader thread. */
  private <R> CompletableFuture<CallResult<R>> list(
      Call call,
      boolean local,
      BiConsumer<DiagnosticsGrpc.DiagnosticsStub, StreamObserver<R>> query,
      BiFunction<List<R>, List<MissingNode>, R> merge) {
    // A calling peer has already applied its own limit.
    boolean isLimited = call.source().peer().isEmpty();
    Share share = requests.context().share(call.caller());
    if (isLimited && !lists.tryTake(share)) {
      return CallResult.now(tooManyLists());
    }
    List<NodeAddress> nodes = local ? List.of() : inspector.others();
    List<CompletableFuture<PeerAnswer<R>>> asked =
        nodes.stream()
            .map(node -> inspector.ask(node, NodeInspector.PROBE_TIMEOUT, query))
            .toList();
    Function<List<PeerAnswer<R>>, R> respond =
        answers ->
            merge.apply(
                answers.stream().flatMap(answer -> answer.response().stream()).toList(),
                IntStream.range(0, nodes.size())
                    .filter(i -> answers.get(i).response().isEmpty())
                    .mapToObj(i -> NodeInspector.missing(nodes.get(i), answers.get(i)))
                    .toList());
    return result(NodeInspector.all(asked).thenApplyAsync(respond, requests.readers()))
        .whenComplete((response, thrown) -> {
          if (isLimited) {
            lists.giveBack(share);
          }
        });
  }

  public CompletableFuture<CallResult<CheckStepResponse>> checkStep(
      Call call, CheckStepRequest request) {
    headers.checkIfFormed(request.getHeader());
    CallersRequest query = StepCheck.query(request);
    Share share = context.share(call.caller());
    if (!lists.tryTake(share)) {
      return CallResult.now(tooManyLists());
    }
    return result(
            steps
                .check(query, call.deadlineNanos())
                .thenApply(response -> response.setHeader(headers.current()).build()))
        .whenComplete((response, thrown) -> lists.giveBack(share));
  }

  /** Serves {@code Peer.Callers}. */
  public CompletableFuture<CallResult<CallersResponse>> callers(Call call, CallersRequest request) {
    return result(steps.report(request));
  }

  private Failure tooManyLists() {
    return overloaded(LISTS_MAX + " diagnostic calls are in flight, which is the limit");
  }

  public CompletableFuture<CallResult<TimelineResponse>> timeline(
      Call call, TimelineRequest request) {
    headers.checkIfFormed(request.getHeader());
    long limit = Integer.toUnsignedLong(request.getLimit());
    if (limit > POINTS_MAX) {
      throw invalid("limit", POINTS_MAX, limit);
    }
    long to = request.getToRevision() == 0 ? Long.MAX_VALUE : request.getToRevision();
    if (to < 0) {
      throw invalid("to_revision", Long.MAX_VALUE, to);
    }
    long from = request.getFromRevision();
    if (from < 0 || from > to) {
      throw invalid("from_revision", to, from);
    }
    int count = limit == 0 ? POINTS_MAX : (int) limit;
    if (!hasChangeTimes()) {
      List<TimelinePoint> points =
          samples.points(from, to, count, context.ticker().nanos(), System.currentTimeMillis());
      return CallResult.now(
          TimelineResponse.newBuilder().setHeader(headers.current()).addAllPoints(points).build());
    }
    return requests
        .reads()
        .readPage(
            call, new ReadConsistency.Local(), snapshot -> timeline(snapshot, from, to, count));
  }

  private boolean hasChangeTimes() {
    return context.store().meta().featureLevel() >= FeatureLevels.CHANGE_TIMES;
  }

  /** Evenly spaced revisions, with the newest one, and from two points on the oldest. */
  private TimelineResponse timeline(StateStore.Snapshot snapshot, long from, long to, int limit) {
    RevisionTimes times = new RevisionTimes(snapshot.meta(), snapshot);
    long last = Math.min(to, snapshot.meta().revision());
    long span = last - Math.max(from, times.firstAfter(0));
    long count = Math.min(span + 1, limit);
    TimelineResponse.Builder response = TimelineResponse.newBuilder().setHeader(headers.current());
    for (long back = count - 1; back >= 0; back--) {
      long revision = last - back * span / Math.max(1, count - 1);
      response.addPointsBuilder().setRevision(revision).setTimeMillis(times.timeOf(revision));
    }
    return response.build();
  }

  private static RefusedException invalid(String field, long max, long actual) {
    return new RefusedException(
        Reason.INVALID_FIELD,
        field,
        field + " must be at most " + max + ", but is " + Long.toUnsignedString(actual));
  }

  public CompletableFuture<CallResult<DumpResponse>> dump(Call call, DumpRequest request) {
    headers.checkIfFormed(request.getHeader());
    String caller = call.caller().name();
    String why = caller + " may not read a node's log and threads, which needs the role admin";
    Rights.Verdict verdict = rights(call).map(Rights::nodeInternals).orElse(Rights.Verdict.ALLOWED);
    if (context
        .accesses()
        .refuses(verdict, call.caller().principal(), Need.Fixed.ADMIN, () -> why)) {
      throw new RefusedException(Failure.missingPermission(call.caller().principal(), "", why));
    }
    return result(
        dump.get()
            .thenApply(files ->
                DumpResponse.newBuilder().setHeader(headers.current()).addAllFiles(files).build()));
  }

  private <R> CompletableFuture<CallResult<R>> result(CompletableFuture<R> response) {
    return response
        .<CallResult<R>>thenApply(CallResult.Given::new)
        .exceptionallyCompose(thrown ->
            thrown.getCause() instanceof RejectedExecutionException
                ? CallResult.<R>now(overloaded("too many reads are queued"))
                : CompletableFuture.failedFuture(thrown));
  }

  private Failure overloaded(String message) {
    return Failure.of(Reason.OVERLOADED, message)
        .retryAfter(lists.refuse(context.ticker().nanos()));
  }
}
