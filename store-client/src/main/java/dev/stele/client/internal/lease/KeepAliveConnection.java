// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.lease;

import dev.stele.client.error.WrongEpochException;
import dev.stele.client.internal.codec.Requests;
import dev.stele.client.internal.concurrent.Scheduler;
import dev.stele.client.internal.transport.CallFailure;
import dev.stele.client.internal.transport.EndpointConnection;
import dev.stele.client.internal.transport.Endpoints;
import dev.stele.client.internal.transport.EpochTracker;
import dev.stele.client.internal.transport.ReconnectingStream;
import dev.stele.client.internal.transport.RetryPolicy;
import dev.stele.client.internal.transport.RetryPolicy.Rules;
import dev.stele.client.internal.transport.Route;
import dev.stele.proto.v1.KeepAliveRequest;
import dev.stele.proto.v1.KeepAliveResponse;
import dev.stele.proto.v1.LeasesGrpc;
import dev.stele.proto.v1.Renewal;
import dev.stele.proto.v1.RequestHeader;
import dev.stele.proto.v1.ResponseHeader;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/**
 * The stream of lease renewals to the leader. When it ends, is rejected, or times out, the client
 * looks for the leader again. Runs entirely in the renewer's context. It has dedicated connections,
 * so that neither a large response nor a blocking callback delays a renewal.
 */
final class KeepAliveConnection extends ReconnectingStream<KeepAliveConnection.KeepAliveStream> {
  /** The response timeout is the shortest TTL divided by this, within the two limits below. */
  private static final int TIMEOUT_PART = 6;

  private static final long MIN_TIMEOUT_NANOS = TimeUnit.MILLISECONDS.toNanos(100);
  private static final long MAX_TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(2);
  private static final int MAX_DOUBLINGS = 5;

  /** A backoff lasts at most the shortest TTL divided by this. */
  private static final int BACKOFF_PART = 20;

  private final LeaseRenewer renewer;
  private final Endpoints endpoints;
  private long roundTripNanos = -1;
  private int timeouts;

  KeepAliveConnection(
      LeaseRenewer renewer, Endpoints endpoints, EpochTracker epochs, Scheduler scheduler) {
    super(
        "lease renewals",
        epochs,
        scheduler,
        new RetryPolicy(endpoints, scheduler, Rules.urgent(Route.LEADER)));
    this.renewer = renewer;
    this.endpoints = endpoints;
  }

  @Override
  public void execute(Runnable task) {
    renewer.execute(task);
  }

  LeaseRenewer renewer() {
    return renewer;
  }

  boolean isOpen() {
    return current() != null;
  }

  /** Whether a batch can be sent immediately; opens a stream if there is none. */
  boolean isReady() {
    openIfNone();
    KeepAliveStream open = current();
    return open != null && open.isReady();
  }

  void renew(List<DefaultLeaseHandle> batch) {
    KeepAliveStream open = current();
    if (open != null) {
      open.renew(batch);
    }
  }

  @Override
  protected KeepAliveStream newCall(EndpointConnection endpoint) {
    return new KeepAliveStream(this, endpoint);
  }

  /** A lease was granted after {@code nanos}, which is the first estimate of the round trip. */
  void granted(long nanos) {
    if (roundTripNanos < 0) {
      roundTripNanos = nanos;
    }
  }

  /** Called when a node responds to renewals that were sent at {@code sentNanos}. */
  void answered(KeepAliveStream stream, long sentNanos, long now) {
    retries().succeeded(stream.endpoint());
    stream.endpoint().served(now);
    cancelOverdue();
    roundTripNanos = now - sentNanos;
    timeouts = 0;
  }

  /**
   * The response timeout. It grows with the round-trip time and after each timeout, so that a slow
   * link or a short lease does not make every renewal time out.
   */
  private long timeoutNanos() {
    long part = renewer.shortestTtlNanos() / TIMEOUT_PART;
    long usual = Math.max(MIN_TIMEOUT_NANOS, Math.min(MAX_TIMEOUT_NANOS, part));
    long adapted = Math.max(usual << timeouts, 2 * roundTripNanos);
    return Math.min(adapted, Math.max(MAX_TIMEOUT_NANOS, part));
  }

  @Override
  protected long reconnectNanos() {
    long part = renewer.shortestTtlNanos() / TIMEOUT_PART;
    return Math.min(super.reconnectNanos(), Math.max(part, 2 * roundTripNanos));
  }

  @Override
  protected long maxBackoffNanos() {
    return renewer.shortestTtlNanos() / BACKOFF_PART;
  }

  /** Gives up the stream if no answer came in time. */
  void check(long now) {
    KeepAliveStream open = current();
    if (open != null && !open.isOutdated() && open.isSilent(now)) {
      long waitedNanos = timeoutNanos();
      timeouts = Math.min(timeouts + 1, MAX_DOUBLINGS);
      open.silent("lease renewals timed out" + open.lastRefusal, waitedNanos);
    }
  }

  /** Returns when to call {@link #check} again; {@code otherwise} if no answer is expected. */
  long nextCheckNanos(long otherwise) {
    KeepAliveStream open = current();
    return open == null ? otherwise : open.silentAtNanos(otherwise);
  }

  /**
   * Always true: a lease ends only when the store says so or it expires, so the stream keeps
   * retrying.
   */
  @Override
  protected boolean isWorthRetrying(CallFailure failure) {
    return true;
  }

  /** When all nodes are overloaded, a new connection is slower than the one that timed out. */
  @Override
  protected boolean awaitsLateResponses() {
    return true;
  }

  @Override
  protected void onBroken(KeepAliveStream call, CallFailure failure) {
    String why = String.valueOf(failure.exception().getMessage());
    if (failure.exception() instanceof WrongEpochException) {
      // The store ended the leases of the old epoch when it was restored.
      renewer.loseEpoch(call.sentUnder().last(), why);
    }
    renewer.connectionBroke(why);
  }

  @Override
  protected void resume() {
    if (renewer.hasLeases()) {
      renewer.connectionChanged();
    }
  }

  @Override
  protected void close() {
    super.close();
    end();
  }

  /** Closes the connections and waits for them. Any thread, after {@link #close}. */
  void closeEndpoints() {
    endpoints.close();
  }

  /**
   * One call to one node. Runs entirely in the renewer's context.
   *
   * <p>Each batch is remembered, with a timestamp taken before sending, until all its leases have a
   * response. The TTL counts from that timestamp. A response for an unknown batch is ignored.
   */
  static final class KeepAliveStream
      extends ReconnectingStream.Call<KeepAliveRequest, KeepAliveResponse> {
    /** How many unanswered batches are remembered. Answers to older ones are ignored. */
    static final int MAX_UNANSWERED = 1_024;

    /** How many messages are asked for in advance. */
    private static final int AHEAD = 64;

    private final KeepAliveConnection connection;
    private final Map<Long, Batch> unanswered = new LinkedHashMap<>();
    private long lastBatch;
    private long contactNanos;

    /** Why renewals are not confirmed since {@link #refusedNanos}; empty while they are. */
    private String lastRefusal = "";

    private long refusedNanos;

    private static final class Batch {
      private final long sentNanos;
      private int open;

      Batch(long sentNanos, int open) {
        this.sentNanos = sentNanos;
        this.open = open;
      }
    }

    KeepAliveStream(KeepAliveConnection connection, EndpointConnection endpoint) {
      super(connection, endpoint, LeasesGrpc.getKeepAliveMethod());
      this.connection = connection;
    }

    @Override
    protected void start() {
      contactNanos = connection.scheduler().nanoTime();
      super.start();
      request(AHEAD);
    }

    /** Sends one batch. */
    void renew(List<DefaultLeaseHandle> leases) {
      lastBatch++;
      KeepAliveRequest.Builder request = KeepAliveRequest.newBuilder().setBatch(lastBatch);
      RequestHeader header = unsentHeader();
      if (header != null) {
        request.setHeader(header);
      }
      leases.forEach(lease -> request.addLeases(Requests.lease(lease.ref())));
      // Take the time before the batch is sent: the TTL counts from here.
      unanswered.put(lastBatch, new Batch(connection.scheduler().nanoTime(), leases.size()));
      send(request.build());
      if (unanswered.size() > MAX_UNANSWERED) {
        Iterator<Batch> eldest = unanswered.values().iterator();
        eldest.next();
        eldest.remove();
      }
    }

    /** Returns when the node times out; {@code otherwise} if no response is expected. */
    long silentAtNanos(long otherwise) {
      if (!lastRefusal.isEmpty()) {
        // A node that confirms nothing is as useless as a silent one.
        return refusedNanos + connection.timeoutNanos();
      }
      if (unanswered.isEmpty()) {
        // A stream is only opened if there is something to send. If it never gets ready, it is of
        // no use.
        return isReady() ? otherwise : contactNanos + connection.timeoutNanos();
      }
      long since = unanswered.values().iterator().next().sentNanos;
      return (since - contactNanos > 0 ? since : contactNanos) + connection.timeoutNanos();
    }

    boolean isSilent(long now) {
      return now - silentAtNanos(now + 1) >= 0;
    }

    @Override
    protected ResponseHeader header(KeepAliveResponse message) {
      return message.getHeader();
    }

    @Override
    protected void ready() {
      connection.renewer().connectionChanged();
    }

    @Override
    protected void receivedLate(KeepAliveResponse message) {
      if (message.getRenewalsList().stream().anyMatch(Renewal::hasRenewedTtlMillis)) {
        connection.returnToOverdue();
        connection.renewer().connectionBroke("lease renewals are slow (" + endpoint() + ")");
        received(message);
      } else {
        request(1);
      }
    }

    @Override
    protected void received(KeepAliveResponse message) {
      request(1);
      contactNanos = connection.scheduler().nanoTime();
      connection.endpoints.observe(endpoint(), message.getHeader());
      Batch batch = unanswered.get(message.getBatch());
      if (batch == null) {
        return;
      }
      if (!message.getRenewalsList().stream().allMatch(Renewal::hasNotConfirmed)) {
        lastRefusal = "";
        connection.answered(this, batch.sentNanos, contactNanos);
      } else if (message.getRenewalsCount() > 0) {
        refusedNanos = lastRefusal.isEmpty() ? contactNanos : refusedNanos;
        lastRefusal = ": " + message.getRenewals(0).getNotConfirmed();
      }
      batch.open -= message.getRenewalsCount();
      if (batch.open <= 0) {
        unanswered.remove(message.getBatch());
      }
      message
          .getRenewalsList()
          .forEach(renewal -> connection.renewer().answered(renewal, batch.sentNanos));
      connection.renewer().connectionChanged();
    }
  }
}
