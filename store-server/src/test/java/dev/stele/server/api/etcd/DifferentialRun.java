// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.etcd;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.Message;
import dev.stele.proto.etcd.CompactionRequest;
import dev.stele.proto.etcd.DeleteRangeRequest;
import dev.stele.proto.etcd.KVGrpc;
import dev.stele.proto.etcd.LeaseGrpc;
import dev.stele.proto.etcd.PutRequest;
import dev.stele.proto.etcd.ResponseHeader;
import dev.stele.proto.etcd.TxnRequest;
import dev.stele.proto.etcd.WatchCreateRequest;
import dev.stele.proto.etcd.WatchCreateRequest.FilterType;
import dev.stele.proto.etcd.WatchGrpc;
import dev.stele.proto.etcd.WatchRequest;
import dev.stele.proto.etcd.WatchResponse;
import io.grpc.CallOptions;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.stub.BlockingClientCall;
import io.grpc.stub.ClientCalls;
import java.util.Arrays;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;

/** Sends the same requests to etcd and to Stele, and fails at the first different response. */
final class DifferentialRun {
  /** Requests to one node in a row, so that serializable reads follow that node's own writes. */
  private static final int REQUESTS_PER_NODE = 25;

  private static final List<MethodDescriptor<?, ?>> METHODS =
      List.of(
          KVGrpc.getRangeMethod(),
          KVGrpc.getPutMethod(),
          KVGrpc.getDeleteRangeMethod(),
          KVGrpc.getTxnMethod(),
          KVGrpc.getCompactMethod(),
          LeaseGrpc.getLeaseGrantMethod(),
          LeaseGrpc.getLeaseRevokeMethod(),
          LeaseGrpc.getLeaseKeepAliveMethod(),
          LeaseGrpc.getLeaseTimeToLiveMethod(),
          LeaseGrpc.getLeaseLeasesMethod());

  /** Stele may or may not have executed the request, and etcd has not received it. */
  static final class UnknownOutcome extends RuntimeException {
    private static final long serialVersionUID = 1;

    final transient Message request;

    UnknownOutcome(Message request, String error) {
      super(error + ": " + excerpt(shown(request), 0));
      this.request = request;
    }
  }

  final RevisionMap revisions = new RevisionMap();

  private final EtcdStubs etcd;
  private final List<EtcdStubs> nodes;
  private final long seed;

  /** How often each type of response and each error was compared. */
  private final SortedMap<String, Integer> seen = new TreeMap<>();

  private EtcdStubs stele;
  private long steleRevision = 1;
  private long compactRevision;
  private int number;

  DifferentialRun(EtcdStubs etcd, List<EtcdStubs> nodes, long seed) {
    this.etcd = etcd;
    this.nodes = nodes;
    this.seed = seed;
    stele = nodes.get(0);
  }

  /** Returns how often each type of response and each error was compared. */
  SortedMap<String, Integer> run(int requests) throws Exception {
    RandomRequests random = new RandomRequests(seed, revisions::current);
    while (number < requests) {
      if (number % REQUESTS_PER_NODE == 0) {
        use(number / REQUESTS_PER_NODE % nodes.size());
        compare(EtcdStubs.get("\0").setRangeEnd(RandomRequests.TO_THE_END).build());
      }
      send(random.next());
    }
    return seen;
  }

  /** Selects the node that receives the next requests. */
  void use(int node) {
    stele = nodes.get(node);
  }

  void send(Message request) throws Exception {
    if (request instanceof WatchCreateRequest watch) {
      compareWatch(watch);
    } else {
      compare(request);
    }
    number++;
  }

  /**
   * Completes a request whose response was lost. There is no other writer, so the request has taken
   * effect exactly if Stele's revision has grown. Later reads and watches compare that effect.
   *
   * @param steleNow from a linearizable read in a later term
   * @return whether it had taken effect
   */
  boolean resolve(Message request, long steleNow) {
    assertThat(steleNow)
        .as("the revision after a fault")
        .isBetween(steleRevision, steleRevision + 1);
    if (steleNow == steleRevision) {
      compare(request);
      return false;
    }
    Object theirs = call(etcd, request);
    assertThat(theirs)
        .as("etcd's response to a write that Stele applied")
        .isInstanceOf(Message.class);
    revisions.learn(Canonical.header((Message) theirs).getRevision(), steleNow);
    steleRevision = steleNow;
    return true;
  }

  private void compare(Message request) {
    Object actual = call(stele, revisions.requestForStele(request, steleRevision));
    if (actual instanceof String error
        && (error.startsWith("UNAVAILABLE") || error.equals("UNKNOWN channel closed"))) {
      throw new UnknownOutcome(request, error);
    }
    if (isKnownDifference(request, actual)) {
      return;
    }
    Object expected = call(etcd, request);
    if (expected instanceof Message theirs && actual instanceof Message ours) {
      ResponseHeader header = Canonical.header(ours);
      assertThat(List.of(header.getClusterId(), header.getMemberId(), header.getRaftTerm()))
          .doesNotContain(0L);
      steleRevision = Math.max(steleRevision, header.getRevision());
      revisions.learn(Canonical.header(theirs).getRevision(), header.getRevision());
      agree(
          request,
          Canonical.of(request, revisions.responseAsEtcd(ours)),
          Canonical.of(request, theirs));
      compactRevision =
          request instanceof CompactionRequest compact ? compact.getRevision() : compactRevision;
    } else {
      agree(request, actual, expected);
    }
  }

  /**
   * etcd overlooks that a transaction both puts and deletes a key if the delete runs to the end of
   * the keyspace, or is in a nested transaction. Stele always rejects it.
   */
  private static boolean isKnownDifference(Message request, Object stele) {
    return describe(EtcdError.DUPLICATE_KEY.status()).equals(stele)
        && hasOverlookedDelete((TxnRequest) request, false);
  }

  private static boolean hasOverlookedDelete(TxnRequest txn, boolean nested) {
    return Stream.concat(txn.getSuccessList().stream(), txn.getFailureList().stream())
        .anyMatch(op ->
            op.hasRequestTxn()
                ? hasOverlookedDelete(op.getRequestTxn(), true)
                : op.hasRequestDeleteRange()
                    && (nested
                        || op.getRequestDeleteRange()
                            .getRangeEnd()
                            .equals(RandomRequests.TO_THE_END)));
  }

  private void agree(Message request, Object actual, Object expected) {
    if (!actual.equals(expected)) {
      String theirs = shown(expected);
      String ours = shown(actual);
      int difference = Arrays.mismatch(theirs.toCharArray(), ours.toCharArray());
      throw new AssertionError(
          "request "
              + number
              + " of seed "
              + seed
              + ", at revision "
              + revisions.current()
              + ": "
              + excerpt(shown(request), 0)
              + "\netcd:  "
              + excerpt(theirs, difference)
              + "\nn"
              + nodes.indexOf(stele)
              + ":    "
              + excerpt(ours, difference));
    }
    seen.merge(
        expected instanceof Message ? expected.getClass().getSimpleName() : expected.toString(),
        1,
        Integer::sum);
  }

  private static String excerpt(String text, int around) {
    return text.substring(Math.max(0, around - 2_000), Math.min(text.length(), around + 4_000));
  }

  private static String shown(Object value) {
    String text =
        value.toString().replaceAll("\\s*\n\\s*", " ").replaceAll("([a-c])\\1{20,}+", "$1...");
    return value.getClass().getSimpleName() + " " + text;
  }

  private static String describe(Status status) {
    return status.getCode() + " " + status.getDescription();
  }

  /** The response, or the error as text. */
  @SuppressWarnings("unchecked") // The method takes requests of this type.
  private static Object call(EtcdStubs server, Message request) {
    MethodDescriptor<Message, Message> method =
        (MethodDescriptor<Message, Message>) method(request);
    try {
      return ClientCalls.blockingUnaryCall(server.channel, method, options(), request);
    } catch (StatusRuntimeException e) {
      return describe(e.getStatus());
    }
  }

  private static CallOptions options() {
    return CallOptions.DEFAULT.withDeadlineAfter(
        EtcdStubs.TIMEOUT.toMillis(), TimeUnit.MILLISECONDS);
  }

  private static MethodDescriptor<?, ?> method(Message request) {
    return METHODS.stream()
        .filter(method ->
            ((MethodDescriptor.PrototypeMarshaller<?>) method.getRequestMarshaller())
                .getMessageClass()
                .isInstance(request))
        .findFirst()
        .orElseThrow();
  }

  private static BlockingClientCall<WatchRequest, WatchResponse> openWatch(EtcdStubs server) {
    return ClientCalls.blockingBidiStreamingCall(
        server.channel, WatchGrpc.getWatchMethod(), options());
  }

  /** Opens the watch at both, then puts and deletes its first key, and compares all up to those. */
  private void compareWatch(WatchCreateRequest create) throws Exception {
    WatchRequest request = WatchRequest.newBuilder().setCreateRequest(create).build();
    BlockingClientCall<WatchRequest, WatchResponse> theirs = openWatch(etcd);
    BlockingClientCall<WatchRequest, WatchResponse> ours = openWatch(stele);
    try {
      theirs.write(request);
      ours.write((WatchRequest) revisions.requestForStele(request, steleRevision));
      WatchResponse created = Canonical.events(theirs.read(), compactRevision);
      WatchResponse actual = Canonical.events(ours.read(), compactRevision);
      agree(request, actual, created);
      if (created.getCanceled()) {
        return;
      }
      compare(PutRequest.newBuilder().setKey(create.getKey()).build());
      compare(DeleteRangeRequest.newBuilder().setKey(create.getKey()).build());
      long last =
          revisions.current() - (create.getFiltersList().contains(FilterType.NODELETE) ? 1 : 0);
      agree(
          request,
          eventsThrough(last, ours, revisions::responseAsEtcd),
          eventsThrough(last, theirs, it -> it));
    } finally {
      theirs.cancel("compared", null);
      ours.cancel("compared", null);
    }
  }

  /** The responses merged into one, because servers batch events differently. */
  private WatchResponse eventsThrough(
      long last,
      BlockingClientCall<WatchRequest, WatchResponse> watch,
      UnaryOperator<Message> asEtcd)
      throws Exception {
    WatchResponse.Builder all = WatchResponse.newBuilder();
    while (!all.getCanceled()
        && all.getEventsList().stream()
            .noneMatch(event -> event.getKv().getModRevision() >= last)) {
      all.mergeFrom(asEtcd.apply(watch.read()));
    }
    return Canonical.events(all.build(), compactRevision);
  }
}
