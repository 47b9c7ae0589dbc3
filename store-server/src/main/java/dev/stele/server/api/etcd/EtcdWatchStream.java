// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.etcd;

import dev.stele.proto.etcd.WatchCreateRequest;
import dev.stele.proto.etcd.WatchCreateRequest.FilterType;
import dev.stele.proto.etcd.WatchRequest;
import dev.stele.proto.etcd.WatchResponse;
import dev.stele.server.core.auth.Principal;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.EtcdKeys;
import dev.stele.server.core.model.EtcdRevisions;
import dev.stele.server.core.model.KeyRange;
import dev.stele.server.core.model.Limits;
import dev.stele.server.core.model.Reason;
import dev.stele.server.core.model.StoreMeta;
import dev.stele.server.memory.Account;
import dev.stele.server.memory.Reservation;
import dev.stele.server.port.Caller;
import dev.stele.server.request.ServerContext;
import dev.stele.server.request.Source;
import dev.stele.server.transport.call.CallRuntime;
import dev.stele.server.transport.call.RequestWindow;
import dev.stele.server.transport.call.ResponseStream;
import dev.stele.server.transport.call.StreamCall.RequestListener;
import dev.stele.server.watch.EventEncoder;
import dev.stele.server.watch.LargeRevision;
import dev.stele.server.watch.Selector;
import dev.stele.server.watch.WatchError;
import dev.stele.server.watch.WatchMessage;
import dev.stele.server.watch.WatchSink;
import dev.stele.server.watch.WatchSpec;
import dev.stele.server.watch.WatchStream;
import io.grpc.Status;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Queue;
import org.jspecify.annotations.Nullable;

/**
 * One stream of etcd watches: translates its requests for the node's {@link WatchManager}, and the
 * manager's messages into responses. Clients resume a watch from the revision in a header, so no
 * header is ahead of the events sent to its watch.
 *
 * <p>Thread-safe: the state is confined to the outbox's tasks.
 */
final class EtcdWatchStream implements RequestListener<WatchRequest>, WatchSink {
  /** The id in a refusal, and in a progress notification for all watches. */
  private static final long NO_ID = -1;

  /** The end of a range may be one escaped byte longer than a key. */
  private static final int BOUND_MAX_BYTES = Limits.ETCD_KEY_MAX_BYTES + 3;

  private static final EventEncoder ENCODER = new EtcdEventEncoder();

  private final ServerContext context;
  private final EtcdHeaders headers;
  private final long progressMillis;
  private final Source source;
  private final boolean needsLeader;
  private final ResponseStream responses;
  private final RequestWindow window;
  private final WatchOutbox outbox;

  /** Without the watches that are being cancelled, whose ids are free again. */
  private final Map<Long, Watch> byId = new HashMap<>();

  /** By the manager's ids, which are never reused: late messages of a cancelled watch find none. */
  private final Map<Long, Watch> byNumber = new HashMap<>();

  private final WatchStream stream;
  private long nextId;
  private long lastNumber;

  /**
   * For each request to the manager, what runs once it is handled. Clients match responses to
   * requests by their order, so even a request that is refused here waits for its turn.
   */
  private final Queue<Runnable> afterHandled = new ArrayDeque<>(0);

  /**
   * @param id the client's watch id
   * @param number the manager's watch id
   * @param start the first revision to deliver
   * @param encodedId the id as a field of a response
   */
  private record Watch(
      long id, long number, long start, boolean progress, boolean fragments, Bytes encodedId) {
    Watch(long id, long number, long start, boolean progress, boolean fragments) {
      this(
          id,
          number,
          start,
          progress,
          fragments,
          Bytes.wrap(WatchResponse.newBuilder().setWatchId(id).build().toByteArray()));
    }
  }

  /** What the streams of a node share. */
  record Setup(
      ServerContext context, CallRuntime runtime, EtcdHeaders headers, Duration progressInterval) {}

  EtcdWatchStream(Setup setup, ResponseStream responses) {
    this.context = setup.context();
    this.headers = setup.headers();
    this.progressMillis = setup.progressInterval().toMillis();
    this.responses = responses;
    source = responses.source();
    needsLeader = responses.call().needsLeader();
    window = new RequestWindow(responses);
    outbox = new WatchOutbox(responses, setup.runtime(), this::resume);
    stream = context.watches().open(this);
  }

  private void resume() {
    stream.ready();
  }

  @Override
  public void request(WatchRequest request) {
    // Not a confirmed revision: a put that the client sends right after this must not be missed.
    StoreMeta meta = context.store().meta();
    window.add(() -> outbox.enqueue(() -> handle(request, meta)));
  }

  private void handle(WatchRequest request, StoreMeta meta) {
    switch (request.getRequestUnionCase()) {
      case CREATE_REQUEST -> create(request.getCreateRequest(), meta);
      case CANCEL_REQUEST -> cancel(request.getCancelRequest().getWatchId());
      case PROGRESS_REQUEST -> submit(stream::progressOfAll, () -> {});
      case REQUESTUNION_NOT_SET -> submit(stream::skip, () -> {});
    }
  }

  /** Passes a client's request to the manager, and runs {@code then} once that has handled it. */
  private void submit(Runnable request, Runnable then) {
    afterHandled.add(() -> {
      then.run();
      window.handled();
    });
    request.run();
  }

  private void create(WatchCreateRequest request, StoreMeta meta) {
    Bytes key =
        request.getKey().isEmpty()
            ? Bytes.wrap(new byte[1])
            : Bytes.wrap(request.getKey().toByteArray());
    KeyRange range = EtcdKeys.range(key, Bytes.wrap(request.getRangeEnd().toByteArray()));
    Optional<String> obstacle = obstacle(request, range);
    if (obstacle.isPresent()) {
      submit(stream::skip, () -> refuse(obstacle.get()));
      return;
    }
    long start = request.getStartRevision() == 0 ? meta.revision() + 1 : request.getStartRevision();
    Watch watch =
        new Watch(
            id(request), ++lastNumber, start, request.getProgressNotify(), request.getFragment());
    byId.put(watch.id(), watch);
    byNumber.put(watch.number(), watch);
    submit(() -> stream.create(spec(watch, range, request)), () -> {});
  }

  private Optional<String> obstacle(WatchCreateRequest request, KeyRange range) {
    if (request.getStartRevision() < 0) {
      return Optional.ofNullable(EtcdError.COMPACTED.status().getDescription());
    }
    if (range.isEmpty()) {
      return Optional.of("mvcc: watcher range is empty");
    }
    if (Math.max(range.from().length(), range.to().map(Bytes::length).orElse(0))
        > BOUND_MAX_BYTES) {
      return Optional.of(reason(EtcdError.REQUEST_TOO_LARGE.status()));
    }
    return request.getWatchId() != 0 && byId.containsKey(request.getWatchId())
        ? Optional.of("mvcc: duplicate watch ID provided on the WatchStream")
        : Optional.empty();
  }

  private long id(WatchCreateRequest request) {
    if (request.getWatchId() != 0) {
      return request.getWatchId();
    }
    while (byId.containsKey(nextId)) {
      nextId++;
    }
    return nextId++;
  }

  /** Every watch has progress notifications, because they also check the caller's permissions. */
  private WatchSpec spec(Watch watch, KeyRange range, WatchCreateRequest request) {
    return new WatchSpec(
        watch.number(),
        Selector.range(range),
        List.of(),
        new WatchSpec.FromAny(watch.start()),
        !request.getFiltersList().contains(FilterType.NOPUT),
        !request.getFiltersList().contains(FilterType.NODELETE),
        request.getPrevKv(),
        /* latestOnly= */ false,
        progressMillis,
        !needsLeader,
        Optional.empty(),
        /* sharedEvents= */ false);
  }

  private void cancel(long id) {
    Watch watch = byId.remove(id);
    if (watch == null) {
      submit(stream::skip, () -> {});
      return;
    }
    submit(
        () -> stream.cancel(watch.number()),
        () -> {
          // Unless it was refused or has ended meanwhile.
          if (byNumber.remove(watch.number()) != null) {
            send(canceled(watch));
          }
        });
  }

  /** Ends a watch that the manager still has. */
  private void end(Watch watch, WatchResponse.Builder last) {
    forget(watch);
    send(last);
    afterHandled.add(() -> {});
    stream.cancel(watch.number());
  }

  private void forget(Watch watch) {
    byId.remove(watch.id(), watch);
    byNumber.remove(watch.number());
  }

  @Override
  public void send(long number, WatchMessage message) {
    outbox.enqueue(() -> {
      Watch watch = byNumber.get(number);
      if (watch != null) {
        pass(watch, message);
      } else if (number == 0 && message instanceof WatchMessage.Progress all) {
        send(response(NO_ID, all.revision()));
      }
    });
  }

  private void pass(Watch watch, WatchMessage message) {
    switch (message) {
      case WatchMessage.Created _ -> {
        send(created(watch));
        if (watch.start() < compactRevision()) {
          end(watch, compacted(watch));
        }
      }
      case WatchMessage.Refused refused -> {
        forget(watch);
        refused(watch, refused.problem());
      }
      case WatchMessage.Ended ended when ended.problem().isPresent() -> {
        forget(watch);
        ended(watch, ended.problem().get());
      }
      case WatchMessage _ when !watch.equals(byId.get(watch.id())) -> {}
      case WatchMessage.Events events ->
          outbox.send(headers.encoded(events.through()), watch.encodedId(), events.events());
      case WatchMessage.Large large -> sendLarge(watch, large.events());
      case WatchMessage.Progress progress -> {
        // A watch with a future start is at the revision before that start, which does not exist
        // yet.
        if (watch.progress() && progress.revision() <= revision()) {
          send(response(watch.id(), progress.revision()));
        }
      }
      case WatchMessage.Initial _, WatchMessage.Ended _ -> {}
    }
  }

  private void sendLarge(Watch watch, LargeRevision large) {
    WatchResponse.Builder head = response(watch.id(), large.revision());
    if (watch.fragments()) {
      outbox.sendFragments(head, large);
    } else {
      String why =
          "stele: the events of revision "
              + large.revision()
              + " exceed gRPC's limit of 2 GiB: watch with fragment";
      outbox.sendWhole(head, large, () -> end(watch, canceled(watch).setCancelReason(why)));
    }
  }

  private void refused(Watch watch, WatchError why) {
    switch (why.reason()) {
      case COMPACTED -> {
        send(created(watch));
        send(compacted(watch));
      }
      case FORBIDDEN, LIMIT_REACHED -> refuse(reason(why));
      default -> responses.fail(EtcdStreams.failure(why));
    }
  }

  private void ended(Watch watch, WatchError why) {
    switch (why.reason()) {
      case COMPACTED -> send(compacted(watch));
      case FORBIDDEN -> send(canceled(watch).setCancelReason(reason(why)));
      default -> responses.fail(EtcdStreams.failure(why));
    }
  }

  private String reason(WatchError why) {
    if (why.reason() != Reason.FORBIDDEN) {
      return "stele: " + why.message();
    }
    boolean isNamed = source.caller().kind() != Caller.Kind.ANONYMOUS;
    return reason((isNamed ? EtcdError.PERMISSION_DENIED : EtcdError.USER_EMPTY).status());
  }

  /**
   * Clients compare the reason with this form, in which Go prints an INVALID_ARGUMENT or a denial.
   */
  private static String reason(Status status) {
    String code =
        status.getCode() == Status.Code.PERMISSION_DENIED ? "PermissionDenied" : "InvalidArgument";
    return "rpc error: code = " + code + " desc = " + status.getDescription();
  }

  private void refuse(String reason) {
    send(response(NO_ID, revision()).setCreated(true).setCanceled(true).setCancelReason(reason));
  }

  private WatchResponse.Builder created(Watch watch) {
    return response(watch.id(), Math.min(watch.start() - 1, revision())).setCreated(true);
  }

  private WatchResponse.Builder canceled(Watch watch) {
    return response(watch.id(), revision()).setCanceled(true);
  }

  /** As in etcd, the header has no revision. */
  private WatchResponse.Builder compacted(Watch watch) {
    return response(watch.id(), 0).setCanceled(true).setCompactRevision(compactRevision());
  }

  private WatchResponse.Builder response(long id, long revision) {
    return WatchResponse.newBuilder().setHeader(headers.at(revision)).setWatchId(id);
  }

  private void send(WatchResponse.Builder response) {
    outbox.send(response, List.of());
  }

  private long revision() {
    return context.store().meta().revision();
  }

  private long compactRevision() {
    return EtcdRevisions.compacted(context.store().meta());
  }

  @Override
  public Principal caller() {
    return source.caller().principal();
  }

  @Override
  public Optional<EventEncoder> encoder() {
    return Optional.of(ENCODER);
  }

  @Override
  public boolean needsWholeRevisions() {
    return true;
  }

  @Override
  public boolean needsOrderedResponses() {
    return true;
  }

  @Override
  public boolean isReady() {
    return outbox.isReady();
  }

  @Override
  public Account memory() {
    return responses.memory();
  }

  @Override
  public @Nullable Reservation reserve(long bytes) {
    return responses.reserve(bytes);
  }

  @Override
  public void taken() {
    outbox.enqueue(() -> afterHandled.remove().run());
  }

  @Override
  public void end() {
    responses.fail(EtcdStreams.STOPPING);
  }

  @Override
  public void ready() {
    outbox.ready();
  }

  /** As in etcd, the watches continue. */
  @Override
  public void finished() {}

  @Override
  public void expired() {
    responses.fail(EtcdStreams.EXPIRED);
  }

  @Override
  public void closed() {
    outbox.close();
    stream.gone();
  }
}
