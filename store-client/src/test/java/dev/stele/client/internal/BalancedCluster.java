// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal;

import dev.stele.client.error.Reason;
import dev.stele.client.internal.concurrent.Scheduler;
import dev.stele.proto.v1.AcquireLeaseRequest;
import dev.stele.proto.v1.AcquireLeaseResponse;
import dev.stele.proto.v1.AnswerBatch;
import dev.stele.proto.v1.CallBatch;
import dev.stele.proto.v1.CreateWatch;
import dev.stele.proto.v1.HelloRequest;
import dev.stele.proto.v1.HelloResponse;
import dev.stele.proto.v1.KeepAliveRequest;
import dev.stele.proto.v1.KeepAliveResponse;
import dev.stele.proto.v1.PipelineAnswer;
import dev.stele.proto.v1.PipelineCall;
import dev.stele.proto.v1.PutResponse;
import dev.stele.proto.v1.RenewLeaseRequest;
import dev.stele.proto.v1.RenewLeaseResponse;
import dev.stele.proto.v1.Renewal;
import dev.stele.proto.v1.RequestHeader;
import dev.stele.proto.v1.ResponseHeader;
import dev.stele.proto.v1.WatchCreated;
import dev.stele.proto.v1.WatchEvent;
import dev.stele.proto.v1.WatchEvents;
import dev.stele.proto.v1.WatchProgress;
import dev.stele.proto.v1.WatchRequest;
import dev.stele.proto.v1.WatchResponse;
import io.grpc.CallOptions;
import io.grpc.ClientCall;
import io.grpc.ConnectivityState;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.protobuf.StatusProto;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Random;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * A model of three nodes behind a TCP load balancer, in simulated time. Like a Kubernetes Service,
 * the balancer notices a broken node late, and never moves an established connection.
 */
final class BalancedCluster {
  private static final int NODES = 3;
  private static final long SECOND = TimeUnit.SECONDS.toNanos(1);
  private static final WatchEvent EVENT = FakeWatches.put(1, "x/a", 48 << 10);

  private final Scheduler time;
  private final Random random;
  private final long delayNanos;
  private final Executor process;
  private final Map<Long, Lease> leases = new HashMap<>();
  private final List<Call<?, ?>> calls = new ArrayList<>();
  private int broken = -1;
  private boolean silent;
  private long brokenNanos;
  private long epoch = 1;
  private long revision = 1;
  private int connections;

  private record Lease(long ttlMillis, long endNanos) {}

  /**
   * @param process runs what arrives at the client
   */
  BalancedCluster(Scheduler time, Random random, long roundTripNanos, Executor process) {
    this.time = time;
    this.random = random;
    this.delayNanos = roundTripNanos / 2;
    this.process = process;
  }

  long revision() {
    return revision;
  }

  /** How many connections the client has opened. */
  int connections() {
    return connections;
  }

  boolean holds(long token) {
    Lease lease = leases.get(token);
    return lease != null && lease.endNanos > time.nanoTime();
  }

  /** Breaks one node until the next such fault. It is dead and silent, or only partitioned. */
  void breakNode(boolean dead) {
    calls.stream().filter(call -> call.node() == broken).forEach(Call::reset);
    broken = random.nextInt(NODES);
    silent = dead;
    brokenNanos = time.nanoTime();
  }

  void restore() {
    epoch++;
    revision = epoch << 40;
    leases.clear();
    calls.forEach(Call::reset);
  }

  /** Sends what the watches have missed. Call this regularly. */
  void tick() {
    calls.removeIf(call -> call.closed);
    calls.forEach(Call::serveWatches);
  }

  ManagedChannel channel() {
    return new Channel();
  }

  private int pickNode() {
    int node = random.nextInt(NODES);
    return node == broken && time.nanoTime() - brokenNanos > SECOND ? pickNode() : node;
  }

  private static StatusRuntimeException noQuorum() {
    return Errors.of(Status.Code.UNAVAILABLE, Reason.NO_QUORUM);
  }

  private static StatusRuntimeException wrongEpoch() {
    return Errors.of(Status.Code.FAILED_PRECONDITION, Reason.WRONG_EPOCH);
  }

  private boolean isOfOtherEpoch(RequestHeader header) {
    return header.getEpoch() != 0 && header.getEpoch() != epoch;
  }

  /** Returns the TTL, or 0 if the lease has ended. */
  private long renew(long token) {
    return holds(token) ? grant(token, leases.get(token).ttlMillis) : 0;
  }

  private long grant(long token, long ttlMillis) {
    leases.put(token, new Lease(ttlMillis, time.nanoTime() + ttlMillis * 1_000_000));
    return ttlMillis;
  }

  /** One TCP connection. */
  private final class Connection {
    final int node = pickNode();
    boolean ready;
  }

  private final class Channel extends ManagedChannel {
    private final List<Call<?, ?>> pending = new ArrayList<>();
    private @Nullable Connection connection;

    private Connection connect() {
      if (connection == null) {
        Connection opened = new Connection();
        connection = opened;
        connections++;
        time.schedule(4 * delayNanos, () -> process.execute(() -> established(opened)));
      }
      return connection;
    }

    private void established(Connection opened) {
      if (opened == connection && !(silent && opened.node == broken)) {
        opened.ready = true;
        List<Call<?, ?>> waited = List.copyOf(pending);
        pending.clear();
        waited.forEach(call -> call.open(opened));
      }
    }

    @Override
    public void enterIdle() {
      connection = null;
      if (!pending.isEmpty()) {
        connect();
      }
    }

    @Override
    public ConnectivityState getState(boolean requestConnection) {
      Connection now = connection;
      if (requestConnection) {
        connect();
      }
      if (now == null) {
        return ConnectivityState.IDLE;
      }
      return now.ready ? ConnectivityState.READY : ConnectivityState.CONNECTING;
    }

    @Override
    public <Q, A> ClientCall<Q, A> newCall(MethodDescriptor<Q, A> method, CallOptions options) {
      return new Call<>(this, options);
    }

    @Override
    public String authority() {
      return "balancer:1";
    }

    @Override
    public ManagedChannel shutdown() {
      return this;
    }

    @Override
    public ManagedChannel shutdownNow() {
      return this;
    }

    @Override
    public boolean isShutdown() {
      return false;
    }

    @Override
    public boolean isTerminated() {
      return false;
    }

    @Override
    public boolean awaitTermination(long timeout, TimeUnit unit) {
      return true;
    }
  }

  /** Both ends of a call. Responses wait until the client requests them. */
  private final class Call<Q, A> extends ClientCall<Q, A> {
    private static final int WINDOW = 16;

    private final Channel channel;
    private final CallOptions options;
    private final List<Q> unsent = new ArrayList<>();
    private final Queue<Object> inbox = new ArrayDeque<>();
    private final Map<Long, Long> positions = new LinkedHashMap<>();
    private Listener<A> listener = new Listener<>() {};
    private @Nullable Connection connection;
    private long requested;
    private int unread;
    private long markedNanos;
    private boolean closed;

    Call(Channel channel, CallOptions options) {
      this.channel = channel;
      this.options = options;
    }

    int node() {
      return connection == null ? NODES : connection.node;
    }

    @Override
    public void start(Listener<A> responses, Metadata headers) {
      listener = responses;
      calls.add(this);
      if (options.getDeadline() != null) {
        // The deadline runs in real time, so the moments since it was set are rounded away.
        long seconds = options.getDeadline().timeRemaining(TimeUnit.SECONDS) + 1;
        time.schedule(seconds * SECOND, () -> end(Status.DEADLINE_EXCEEDED.asRuntimeException()));
      }
      Connection there = channel.connect();
      if (there.ready) {
        open(there);
      } else {
        channel.pending.add(this);
      }
    }

    void open(Connection there) {
      connection = there;
      unsent.forEach(this::sendMessage);
      process.execute(listener::onReady);
    }

    @Override
    public boolean isReady() {
      return connection != null && !closed;
    }

    @Override
    public void sendMessage(Q message) {
      if (connection == null) {
        unsent.add(message);
      } else if (!closed) {
        time.schedule(delayNanos, () -> serve(message));
      }
    }

    @Override
    public void request(int count) {
      requested += count;
      process.execute(this::deliver);
    }

    @SuppressWarnings("unchecked") // each request gets the response type of its method
    private void deliver() {
      while (!closed && requested > 0 && !inbox.isEmpty()) {
        requested--;
        unread--;
        listener.onMessage((A) inbox.remove());
      }
    }

    @Override
    public void halfClose() {
      // The client cancels a stream soon afterwards.
    }

    @Override
    public void cancel(@Nullable String reason, @Nullable Throwable cause) {
      end(Status.CANCELLED.asRuntimeException());
    }

    void reset() {
      end(Status.UNAVAILABLE.asRuntimeException());
    }

    private void end(StatusRuntimeException status) {
      process.execute(() -> {
        deliver();
        if (!closed) {
          closed = true;
          Metadata trailers = status.getTrailers();
          listener.onClose(status.getStatus(), trailers == null ? new Metadata() : trailers);
        }
      });
    }

    private void refuse(StatusRuntimeException status) {
      time.schedule(delayNanos, () -> end(status));
    }

    private void respond(Object response) {
      unread++;
      time.schedule(
          delayNanos,
          () -> {
            inbox.add(response);
            process.execute(this::deliver);
          });
    }

    private void finish(Object response) {
      respond(response);
      refuse(Status.OK.asRuntimeException());
    }

    private ResponseHeader header() {
      return FakeCluster.header("n" + node(), node() == broken ? "" : "n0", 1, revision).toBuilder()
          .setEpoch(epoch)
          .setStoreTimeMillis(time.nanoTime() / 1_000_000)
          .build();
    }

    private void serve(Object message) {
      if (closed || (silent && node() == broken)) {
        return;
      }
      if (message instanceof HelloRequest) {
        finish(HelloResponse.newBuilder().setHeader(header()).build());
      } else if (message instanceof CallBatch batch) {
        batch.getCallsList().forEach(call -> put(batch.getHeader(), call));
      } else if (node() == broken) {
        refuse(noQuorum());
      } else if (message instanceof AcquireLeaseRequest request) {
        acquire(request);
      } else if (message instanceof RenewLeaseRequest request) {
        long ttl = renew(request.getLease().getToken());
        if (ttl == 0) {
          refuse(Errors.of(Status.Code.FAILED_PRECONDITION, Reason.FENCED));
        } else {
          finish(RenewLeaseResponse.newBuilder().setHeader(header()).setTtlMillis(ttl).build());
        }
      } else if (message instanceof KeepAliveRequest request) {
        keepAlive(request);
      } else if (message instanceof WatchRequest request) {
        watch(request);
      }
    }

    private void put(RequestHeader header, PipelineCall call) {
      PipelineAnswer.Builder answer = PipelineAnswer.newBuilder().setId(call.getId());
      if (node() == broken || isOfOtherEpoch(header)) {
        answer.setRefused(StatusProto.fromThrowable(node() == broken ? noQuorum() : wrongEpoch()));
      } else {
        answer.setPut(PutResponse.newBuilder().setRevision(++revision));
      }
      respond(AnswerBatch.newBuilder().setHeader(header()).addAnswers(answer).build());
    }

    private void acquire(AcquireLeaseRequest request) {
      if (isOfOtherEpoch(request.getHeader())) {
        refuse(wrongEpoch());
        return;
      }
      revision++;
      finish(
          AcquireLeaseResponse.newBuilder()
              .setHeader(header())
              .setName(request.getName())
              .setToken(revision)
              .setTtlMillis(grant(revision, request.getTtlMillis()))
              .build());
    }

    private void keepAlive(KeepAliveRequest request) {
      if (isOfOtherEpoch(request.getHeader())) {
        refuse(wrongEpoch());
        return;
      }
      KeepAliveResponse.Builder response =
          KeepAliveResponse.newBuilder().setHeader(header()).setBatch(request.getBatch());
      for (var lease : request.getLeasesList()) {
        long ttl = renew(lease.getToken());
        Renewal.Builder renewal = Renewal.newBuilder().setLease(lease);
        response.addRenewals(
            ttl == 0 ? renewal.setLost("ended") : renewal.setRenewedTtlMillis(ttl));
      }
      respond(response.build());
    }

    private void watch(WatchRequest request) {
      if (isOfOtherEpoch(request.getHeader())) {
        refuse(wrongEpoch());
      } else if (request.hasCancel()) {
        positions.remove(request.getCancel().getWatchId());
      } else if (request.hasCreate()) {
        CreateWatch create = request.getCreate();
        long next = create.hasFromRevision() ? create.getFromRevision() : revision + 1;
        positions.put(create.getWatchId(), Math.max(next - 1, epoch == 1 ? 0 : epoch << 40));
        announce(
            create.getWatchId(),
            WatchResponse.newBuilder().setCreated(WatchCreated.newBuilder().setNextRevision(next)));
      }
    }

    private void announce(long id, WatchResponse.Builder response) {
      respond(response.setHeader(header()).setWatchId(id).build());
    }

    /** Each revision is one event for every watch. */
    void serveWatches() {
      if (positions.isEmpty() || (silent && node() == broken)) {
        return;
      }
      if (node() == broken) {
        positions.clear();
        refuse(noQuorum());
        return;
      }
      boolean marks = time.nanoTime() - markedNanos >= SECOND;
      markedNanos = marks ? time.nanoTime() : markedNanos;
      for (Map.Entry<Long, Long> watch : positions.entrySet()) {
        long limit = unread < 4 * WINDOW ? Math.min(revision, watch.getValue() + WINDOW) : 0;
        while (watch.getValue() < limit) {
          watch.setValue(watch.getValue() + 1);
          var event = EVENT.toBuilder();
          event.getFactBuilder().setModRevision(watch.getValue());
          announce(
              watch.getKey(),
              WatchResponse.newBuilder().setEvents(WatchEvents.newBuilder().addEvents(event)));
        }
        if (marks && watch.getValue() == revision) {
          announce(
              watch.getKey(),
              WatchResponse.newBuilder()
                  .setProgress(WatchProgress.newBuilder().setRevision(revision)));
        }
      }
    }
  }
}
