// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.grpc;

import dev.stele.proto.v1.KeepAliveRequest;
import dev.stele.proto.v1.KeepAliveResponse;
import dev.stele.server.api.grpc.parse.LeaseParser;
import dev.stele.server.core.auth.Access;
import dev.stele.server.core.auth.Principal;
import dev.stele.server.core.auth.Rights;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.EtcdKeys;
import dev.stele.server.core.model.LeaseRef;
import dev.stele.server.core.model.Reason;
import dev.stele.server.core.model.StoreMeta;
import dev.stele.server.core.view.Need;
import dev.stele.server.lease.Renewal;
import dev.stele.server.peer.RenewalForwarder;
import dev.stele.server.port.Leadership;
import dev.stele.server.port.ReadIndex;
import dev.stele.server.port.StateStore;
import dev.stele.server.request.CallRights;
import dev.stele.server.request.Failure;
import dev.stele.server.request.ServerContext;
import dev.stele.server.request.Source;
import dev.stele.server.transport.call.HeldRequest;
import dev.stele.server.transport.call.PeerClient;
import dev.stele.server.transport.call.ResponseStream;
import dev.stele.server.transport.call.StreamCall.RequestListener;
import dev.stele.server.transport.call.StreamCall.StreamMethod;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/**
 * The streams on which clients renew their leases. The leader renews them itself; any other node
 * checks the caller's permissions and passes them to the {@link RenewalForwarder}. A node that
 * cannot reach a leader ends its streams with NOT_LEADER, so that their callers try another node.
 * Thread-safe.
 */
public final class LeaseKeepAlives implements StreamMethod<KeepAliveRequest> {
  /** Maximum renewals per stream that are in flight, or whose responses the caller has not read. */
  public static final int STREAM_MAX_RENEWALS = 10_000;

  /** How long a renewal waits for the leader's quorum check. */
  private static final Duration RENEWAL_TIME = Duration.ofSeconds(3);

  /**
   * The responses of an incomplete batch wait this long for the rest. That is safe for a holder: it
   * measures the TTL from before it sent the renewal.
   */
  private static final Duration GATHER = Duration.ofMillis(2);

  private final Set<KeepAliveStream> streams = ConcurrentHashMap.newKeySet();
  private final ServerContext context;
  private final ResponseHeaders headers;
  private final ScheduledExecutorService timer;
  private final RenewalForwarder relay;

  public LeaseKeepAlives(
      ServerContext context,
      ResponseHeaders headers,
      PeerClient peers,
      ScheduledExecutorService timer) {
    this.context = context;
    this.headers = headers;
    this.timer = timer;
    this.relay = new RenewalForwarder(context, peers, timer);
  }

  @Override
  public RequestListener<KeepAliveRequest> open(ResponseStream responses) {
    responses.limit(STREAM_MAX_RENEWALS, LeaseParser.KEEP_ALIVE_MAX_LEASES);
    KeepAliveStream stream = new KeepAliveStream(responses.source(), responses);
    streams.add(stream);
    context.accesses().history().keepAliveOpened(stream, stream.caller);
    return stream;
  }

  public boolean hasStreams() {
    return !streams.isEmpty();
  }

  /** Ends the streams if this node knows no leader. Call periodically. */
  public void sweep() {
    relay.sweep();
    if (!streams.isEmpty() && !leads() && context.leadership().standing().leader().isEmpty()) {
      end("this node does not know a leader");
    }
  }

  /** Ends all streams: the node is stopping. */
  public void close() {
    end("this node is stopping");
  }

  private void end(String why) {
    Failure failure = notLeader(why);
    streams.forEach(stream -> stream.end(failure));
  }

  private boolean leads() {
    return context.leadership().role() == Leadership.Role.LEADER;
  }

  private Failure notLeader(String why) {
    return headers.withLeader(Failure.of(Reason.NOT_LEADER, why));
  }

  /**
   * One stream of renewals. Each renewal is answered as soon as its outcome is known, so a slow one
   * does not delay the others.
   *
   * <p>gRPC is never called under the lock.
   */
  private final class KeepAliveStream implements RequestListener<KeepAliveRequest> {

    private final Source source;
    private final Principal caller;
    private final ResponseStream responses;

    /** Whether the caller is another node or a relay, which forwards renewals. */
    private final boolean relayed;

    /** Batches with answers that were not sent. */
    private final Deque<Batch> answered = new ArrayDeque<>();

    // The next three fields are used only by the request callback, which never runs concurrently.
    private boolean headerChecked;

    /** The caller's rights under the permissions in effect since {@link #rightsSince}. */
    private @Nullable Rights rights;

    private long rightsSince;

    private boolean sendScheduled;
    private boolean sendQueued;
    private boolean closed;

    KeepAliveStream(Source source, ResponseStream responses) {
      this.source = source;
      this.caller = source.caller().principal();
      this.relayed = source.peer().isPresent();
      this.responses = responses;
    }

    /** The renewals of one request. */
    private static final class Batch {
      private final long number;

      /** Whether this node was the leader when the request arrived. */
      private final boolean local;

      private List<dev.stele.proto.v1.Renewal> answers = new ArrayList<>();

      /** The request's memory also covers its renewals and their answers. */
      private final HeldRequest memory;

      private final AtomicInteger unconfirmed;
      private int unsent;

      Batch(long number, boolean local, HeldRequest memory, int renewals) {
        this.number = number;
        this.local = local;
        this.memory = memory;
        unconfirmed = new AtomicInteger(renewals);
        unsent = renewals;
      }
    }

    /** Responses of one batch that are sent together, and whether they complete the batch. */
    private record Response(Batch batch, List<dev.stele.proto.v1.Renewal> answers, boolean last) {}

    @Override
    public void request(KeepAliveRequest request) {
      if (!headerChecked || request.hasHeader()) {
        headers.checkRead(request.getHeader());
        headerChecked = true;
      }
      List<LeaseRef> leases = LeaseParser.keepAlive(request);
      boolean leads = leads();
      if (relayed && !leads) {
        // Two nodes that each consider the other the leader would relay in a loop.
        end(notLeader("this node is not the leader, and a renewal is relayed only once"));
        return;
      }
      responses.begin(leases.size());
      long deadlineNanos = context.ticker().nanos() + RENEWAL_TIME.toNanos();
      if (!leases.isEmpty()) {
        Batch batch = new Batch(request.getBatch(), leads, responses.takeRequest(), leases.size());
        Runnable renewAll =
            () -> {
              // The lease manager keeps the renewals even if the stream ends.
              responses.memory().retain();
              leases.forEach(lease -> renew(batch, lease, deadlineNanos));
            };
        if (leads || context.store().meta().authRevision() == 0) {
          renewAll.run();
        } else {
          whenCurrent(deadlineNanos, renewAll);
        }
      }
      // Without waiting, so that the requests of a stream share their quorum checks.
      responses.requestNext();
    }

    /**
     * Runs {@code step} on the connection's thread once this node has applied everything that is
     * committed. With older permissions, a follower would serve a caller whose right was revoked,
     * or report a lease as lost whose holder has just been granted the right.
     */
    private void whenCurrent(long deadlineNanos, Runnable step) {
      CompletableFuture<Void> unused =
          context
              .readIndex()
              .linearizable(deadlineNanos)
              .thenAccept(admission -> {
                if (admission instanceof ReadIndex.Denied denied) {
                  end(notLeader("this node cannot check permissions: " + denied.message()));
                } else {
                  responses.connection().execute(step);
                }
              });
    }

    /** Whether the caller may still renew {@code lease}, according to this node's applied state. */
    private boolean mayRenew(LeaseRef lease) {
      StoreMeta meta = context.store().meta();
      if (!meta.hasPermissions()) {
        return true;
      }
      if (lease.name().startsWith(EtcdKeys.LEASE_PREFIX)) {
        try (StateStore.Snapshot snapshot = context.store().snapshot()) {
          return new CallRights(context.accesses())
              .etcdRenewalRefusal(snapshot, source, lease)
              .isEmpty();
        }
      }
      if (rights == null || rightsSince != meta.authRevision()) {
        try (StateStore.Snapshot snapshot = context.store().snapshot()) {
          rights = snapshot.rights(caller);
          rightsSince = snapshot.meta().authRevision();
        }
      }
      Need.OfKey need = new Need.OfKey(Access.WRITE, lease.key());
      return !context
          .accesses()
          .refuses(rights.key(Access.WRITE, need.key()), caller, need, () -> mayNotRenew(lease));
    }

    private String mayNotRenew(LeaseRef lease) {
      return caller.name() + " may not write " + lease.key();
    }

    private void renew(Batch batch, LeaseRef lease, long deadlineNanos) {
      if (!mayRenew(lease)) {
        // The holder must stop, as if the lease had a new holder.
        done(batch, lease, new Renewal.Lost(mayNotRenew(lease)), null);
        return;
      }
      CompletableFuture<Renewal> outcome =
          batch.local
              ? context.leases().renew(lease, source.vote(), deadlineNanos)
              : relay.renew(lease);
      CompletableFuture<Renewal> unused =
          outcome.whenComplete((renewal, thrown) -> done(batch, lease, renewal, thrown));
    }

    private void done(
        Batch batch, LeaseRef lease, @Nullable Renewal renewal, @Nullable Throwable thrown) {
      if (renewal instanceof Renewal.NotConfirmed not && isElsewhere(not)) {
        end(notLeader(not.message()));
      } else if (renewal != null) {
        answer(batch, message(lease, renewal));
      } else {
        end(Failure.of(Reason.NO_QUORUM, "the renewal was interrupted: " + thrown));
      }
      if (batch.unconfirmed.decrementAndGet() == 0) {
        responses.memory().close();
      }
    }

    /** A new leader that is not ready yet will be ready soon, so its callers are not redirected. */
    private boolean isElsewhere(Renewal.NotConfirmed not) {
      return not.reason() == Reason.NOT_LEADER && !leads();
    }

    private void answer(Batch batch, dev.stele.proto.v1.Renewal answer) {
      boolean isComplete;
      synchronized (this) {
        if (closed) {
          return;
        }
        if (batch.answers.isEmpty()) {
          answered.add(batch);
        }
        batch.answers.add(answer);
        isComplete = batch.answers.size() == batch.unsent;
        if (isComplete ? sendQueued : sendScheduled) {
          return;
        }
        sendQueued |= isComplete;
        sendScheduled |= !isComplete;
      }
      try {
        if (isComplete) {
          responses.connection().execute(this::send);
        } else {
          ScheduledFuture<?> unused =
              timer.schedule(this::send, GATHER.toNanos(), TimeUnit.NANOSECONDS);
        }
      } catch (RejectedExecutionException e) {
        end(notLeader("this node is stopping"));
      }
    }

    private static dev.stele.proto.v1.Renewal message(LeaseRef lease, Renewal renewal) {
      dev.stele.proto.v1.Renewal.Builder message = dev.stele.proto.v1.Renewal.newBuilder();
      message.getLeaseBuilder().setName(lease.name()).setToken(lease.token());
      switch (renewal) {
        case Renewal.Renewed renewed -> message.setRenewedTtlMillis(renewed.ttlMillis());
        case Renewal.Lost lost -> message.setLost(lost.message());
        case Renewal.NotConfirmed not ->
            message.setNotConfirmed(not.reason() + ": " + not.message());
      }
      return message.build();
    }

    /** Sends responses while the caller accepts them. */
    private void send() {
      synchronized (this) {
        sendScheduled = false;
        sendQueued = false;
      }
      while (responses.isReady()) {
        Response response = next();
        if (response == null) {
          return;
        }
        responses.send(List.of(Bytes.wrap(message(response).toByteArray())));
        if (response.last()) {
          response.batch().memory.close();
        }
        responses.answered(response.answers().size());
      }
    }

    private synchronized @Nullable Response next() {
      Batch batch = answered.poll();
      if (batch == null) {
        return null;
      }
      List<dev.stele.proto.v1.Renewal> answers = batch.answers;
      batch.answers = new ArrayList<>();
      batch.unsent -= answers.size();
      return new Response(batch, answers, batch.unsent == 0);
    }

    private KeepAliveResponse message(Response response) {
      return KeepAliveResponse.newBuilder()
          .setHeader(headers.header(context.store().meta()))
          .setBatch(response.batch().number)
          .addAllRenewals(response.answers())
          .build();
    }

    @Override
    public void ready() {
      send();
    }

    @Override
    public void finished() {
      responses.endWhenAnswered();
    }

    /** Ends the stream with {@code failure}. Renewals in flight get no response. */
    void end(Failure failure) {
      responses.fail(failure);
      closed();
    }

    @Override
    public void closed() {

      synchronized (this) {
        closed = true;

        answered.clear();
      }
      streams.remove(this);
      context.accesses().history().keepAliveClosed(this);
    }
  }
}
