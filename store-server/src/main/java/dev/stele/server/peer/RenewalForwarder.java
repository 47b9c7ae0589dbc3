// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.peer;

import dev.stele.proto.v1.KeepAliveRequest;
import dev.stele.proto.v1.KeepAliveResponse;
import dev.stele.server.core.model.LeaseRef;
import dev.stele.server.core.model.Reason;
import dev.stele.server.lease.Renewal;
import dev.stele.server.port.NodeAddress;
import dev.stele.server.port.Vote;
import dev.stele.server.request.ServerContext;
import dev.stele.server.transport.call.PeerClient;
import io.grpc.ClientCall;
import io.grpc.Metadata;
import io.grpc.Status;
import io.grpc.SynchronizationContext;
import io.micrometer.core.instrument.Counter;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Merges the lease renewals of a follower's clients onto one stream to the leader. The stream is an
 * ordinary {@code KeepAlive} call under this node's identity, which leaders of every release serve.
 * The leader therefore does not check the clients' rights: {@code LeaseKeepAlives} does.
 *
 * <p>A renewal is answered only by the leader's answer to a batch that was sent after the renewal
 * arrived here. So the leader counts the TTL from a later moment than the holder does, which is all
 * that the proof in {@code Lessor} needs. This class acknowledges nothing by itself, and never
 * reuses an answer.
 *
 * <p>The stream's headers carry this node's {@link Vote}. Sending a batch repeats that vote, so it
 * is read again after the batch has closed, and a different one gets a new stream.
 *
 * <p>Thread-safe: all state is confined to {@link #serial}. The caller bounds the number of
 * renewals in flight.
 */
public final class RenewalForwarder {
  /** Maximum leases that one request of a stream may renew. */
  public static final int MAX_LEASES_PER_REQUEST = 1_000;

  /**
   * The stream is replaced if a batch is unanswered for this long. The leader needs 3 s at most.
   */
  public static final Duration TIMEOUT = Duration.ofSeconds(4);

  /** While a batch is in flight, renewals wait this long for others to share the next one. */
  private static final Duration GATHER = Duration.ofMillis(1);

  /** gRPC's demand is a count, which even the largest value would use up within weeks. */
  private static final int RESPONSES_AHEAD = 16;

  private static final Logger log = LoggerFactory.getLogger(RenewalForwarder.class);

  private final SynchronizationContext serial = new SynchronizationContext(this::fault);
  private final ServerContext context;
  private final PeerClient peers;
  private final ScheduledExecutorService timer;
  private final Counter relayed;

  /** Renewals that were not sent yet. */
  private List<Pending> queued = new ArrayList<>();

  private @Nullable Upstream upstream;

  private record Pending(LeaseRef lease, CompletableFuture<Renewal> outcome) {}

  /** The unanswered renewals of one request. Several clients may renew the same lease. */
  private record Batch(long sentNanos, Map<LeaseRef, List<Pending>> unanswered) {}

  public RenewalForwarder(ServerContext context, PeerClient peers, ScheduledExecutorService timer) {
    this.context = context;
    this.peers = peers;
    this.timer = timer;
    this.relayed =
        Counter.builder("stele.lease.renewals.relayed")
            .description("lease renewals that this node sent to the leader for its clients")
            .register(context.meters());
  }

  /**
   * Has the leader renew {@code lease}. The future always completes, and never exceptionally: with
   * NOT_LEADER if no leader answers.
   */
  public CompletableFuture<Renewal> renew(LeaseRef lease) {
    Pending pending = new Pending(lease, new CompletableFuture<>());
    serial.execute(() -> {
      queued.add(pending);
      if (upstream == null || upstream.batches.isEmpty()) {
        send();
      } else if (queued.size() == 1) {
        sendSoon();
      }
    });
    return pending.outcome();
  }

  /** Closes the stream if the leader has changed or does not respond. Call periodically. */
  public void sweep() {
    serial.execute(this::dropUnusableUpstream);
  }

  private void sendSoon() {
    try {
      ScheduledFuture<?> unused =
          timer.schedule(() -> serial.execute(this::send), GATHER.toNanos(), TimeUnit.NANOSECONDS);
    } catch (RejectedExecutionException e) {
      fail(takeQueued(), "this node is stopping");
    }
  }

  private List<Pending> takeQueued() {
    List<Pending> taken = queued;
    queued = new ArrayList<>();
    return taken;
  }

  private void send() {
    if (queued.isEmpty()) {
      return;
    }
    dropUnusableUpstream();
    Optional<Vote> vote = context.peerQueries().vote();
    if (upstream != null && !upstream.vote.equals(vote)) {
      upstream.close("was asked in an earlier term");
    }
    if (upstream == null) {
      upstream = context.otherLeader().map(leader -> new Upstream(leader, vote)).orElse(null);
    }
    List<Pending> renewals = takeQueued();
    if (upstream == null) {
      fail(renewals, "this node does not know a leader");
      return;
    }
    for (int from = 0; from < renewals.size(); from += MAX_LEASES_PER_REQUEST) {
      int to = Math.min(renewals.size(), from + MAX_LEASES_PER_REQUEST);
      upstream.send(renewals.subList(from, to));
    }
  }

  private void dropUnusableUpstream() {
    if (upstream == null) {
      return;
    }
    if (!context.otherLeader().equals(Optional.of(upstream.leader))) {
      upstream.close("no longer leads");
    } else if (upstream.isOverdue()) {
      upstream.close("did not answer within " + TIMEOUT.toSeconds() + " s");
    }
  }

  private static void fail(List<Pending> renewals, String why) {
    Renewal outcome = new Renewal.NotConfirmed(Reason.NOT_LEADER, why);
    renewals.forEach(pending -> pending.outcome().complete(outcome));
  }

  private void fault(Thread thread, Throwable failure) {
    log.atError().setCause(failure).log("relaying lease renewals failed unexpectedly");
    fail(takeQueued(), "this node could not relay the renewal: " + failure);
    if (upstream != null) {
      upstream.close("could not be asked: " + failure);
    }
  }

  private static Renewal outcome(dev.stele.proto.v1.Renewal answer) {
    return switch (answer.getOutcomeCase()) {
      case RENEWED_TTL_MILLIS -> new Renewal.Renewed(answer.getRenewedTtlMillis());
      case LOST -> new Renewal.Lost(answer.getLost());
      case NOT_CONFIRMED, OUTCOME_NOT_SET ->
          new Renewal.NotConfirmed(
              answer.getNotConfirmed().startsWith(Reason.OVERLOADED.name())
                  ? Reason.OVERLOADED
                  : Reason.NO_QUORUM,
              "the leader answered " + answer.getNotConfirmed());
    };
  }

  /** One stream to one leader. */
  private final class Upstream extends ClientCall.Listener<KeepAliveResponse> {
    private final NodeAddress leader;
    private final Optional<Vote> vote;
    private final ClientCall<KeepAliveRequest, KeepAliveResponse> call;

    /** By batch number, oldest first. */
    private final Map<Long, Batch> batches = new LinkedHashMap<>();

    private long lastBatch;

    Upstream(NodeAddress leader, Optional<Vote> vote) {
      this.leader = leader;
      this.vote = vote;
      call = peers.keepAlive(leader, vote, this);
      call.request(RESPONSES_AHEAD);
    }

    void send(List<Pending> renewals) {
      KeepAliveRequest.Builder request = KeepAliveRequest.newBuilder().setBatch(++lastBatch);
      // A leader of a restored cluster has other leases under the same names.
      context
          .store()
          .meta()
          .identity()
          .ifPresent(own ->
              request.getHeaderBuilder().setClusterId(own.clusterId()).setEpoch(own.epoch()));
      Map<LeaseRef, List<Pending>> unanswered = new HashMap<>();
      for (Pending pending : renewals) {
        unanswered.computeIfAbsent(pending.lease(), lease -> new ArrayList<>(1)).add(pending);
      }
      unanswered
          .keySet()
          .forEach(
              lease -> request.addLeasesBuilder().setName(lease.name()).setToken(lease.token()));
      batches.put(lastBatch, new Batch(context.ticker().nanos(), unanswered));
      relayed.increment(renewals.size());
      call.sendMessage(request.build());
    }

    boolean isOverdue() {
      return !batches.isEmpty()
          && context.ticker().nanos() - batches.values().iterator().next().sentNanos()
              >= TIMEOUT.toNanos();
    }

    @Override
    public void onMessage(KeepAliveResponse response) {
      call.request(1);
      serial.execute(() -> received(response));
    }

    private void received(KeepAliveResponse response) {
      Batch batch = batches.get(response.getBatch());
      if (batch == null) {
        return;
      }
      for (dev.stele.proto.v1.Renewal answer : response.getRenewalsList()) {
        LeaseRef lease = new LeaseRef(answer.getLease().getName(), answer.getLease().getToken());
        List<Pending> answered = batch.unanswered().remove(lease);
        if (answered != null) {
          Renewal outcome = outcome(answer);
          answered.forEach(pending -> pending.outcome().complete(outcome));
        }
      }
      if (batch.unanswered().isEmpty()) {
        batches.remove(response.getBatch());
      }
    }

    @Override
    public void onClose(Status status, Metadata trailers) {
      serial.execute(() -> close("failed: " + PeerClient.describe(status)));
    }

    /** Fails the renewals in flight. The next renewal opens a new stream. */
    void close(String why) {
      if (upstream != this) {
        return;
      }
      upstream = null;
      call.cancel(why, null);
      String message = "this node relays renewals to " + leader.id() + ", which " + why;
      batches
          .values()
          .forEach(batch -> batch.unanswered().values().forEach(same -> fail(same, message)));
      batches.clear();
    }
  }
}
