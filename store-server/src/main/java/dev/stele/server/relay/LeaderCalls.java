// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.relay;

import dev.stele.proto.peer.v1.RegisterRelayRequest;
import dev.stele.proto.peer.v1.RegisterRelayResponse;
import dev.stele.server.consensus.readindex.BatchedReadIndex;
import dev.stele.server.consensus.readindex.ConfirmationChannels;
import dev.stele.server.port.PeerQueries;
import dev.stele.server.port.Vote;
import io.grpc.Status;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * A relay's own calls to the leader: ReadIndex, and the lease under which the leader lists it.
 * Thread-safe.
 */
final class LeaderCalls implements BatchedReadIndex.LeaderQueries, AutoCloseable {
  private static final Duration RENEW_EVERY = Duration.ofSeconds(2);
  private static final Duration TIMEOUT = Duration.ofSeconds(2);

  private final RelaySetup setup;
  private final Contact contact;
  private @Nullable ConfirmationChannels channels;
  private CompletableFuture<?> renewal = CompletableFuture.completedFuture(null);
  private boolean ended;
  private volatile long renewAtNanos;
  private volatile long listedUntilNanos;
  private volatile String problem = "no leader is known";

  LeaderCalls(RelaySetup setup, Contact contact) {
    this.setup = setup;
    this.contact = contact;
    renewAtNanos = setup.ticker().nanos();
    listedUntilNanos = renewAtNanos;
  }

  /** Only once a leader is known, and with it the Raft group. */
  private synchronized ConfirmationChannels channels() {
    if (channels == null) {
      channels =
          new ConfirmationChannels(
              setup.identity(), contact.groupId(), setup.ticker(), setup.tls());
      channels.follow(contact::nodes);
    }
    return channels;
  }

  @Override
  public CompletableFuture<PeerQueries.IndexAnswer> confirmedIndex(
      String leader, Optional<Vote> vote, long deadlineNanos) {
    return channels().confirmedIndex(leader, vote, deadlineNanos);
  }

  /** Why the leader may not list this relay; empty if it certainly does. */
  Optional<String> unlisted() {
    return setup.ticker().nanos() - listedUntilNanos < 0
        ? Optional.empty()
        : Optional.of("is not registered at the leader: " + problem);
  }

  /** Renews the lease if that is due. Does not block. */
  synchronized void maintain() {
    Optional<String> leader = contact.leader();
    long sentNanos = setup.ticker().nanos();
    if (ended || leader.isEmpty() || !renewal.isDone() || sentNanos - renewAtNanos < 0) {
      return;
    }
    renewal =
        register(leader.get(), false)
            .whenComplete((response, failure) -> {
              if (failure != null) {
                problem = leader.get() + ": " + Status.fromThrowable(failure).getDescription();
              } else if (response.getTtlMillis() > 0) {
                // A tenth of the TTL allows for clocks that run at different rates.
                listedUntilNanos =
                    sentNanos + TimeUnit.MILLISECONDS.toNanos(response.getTtlMillis() * 9 / 10);
                renewAtNanos = sentNanos + RENEW_EVERY.toNanos();
              }
            });
  }

  private CompletableFuture<RegisterRelayResponse> register(String leader, boolean leave) {
    RegisterRelayRequest request =
        RegisterRelayRequest.newBuilder()
            .setGroupId(contact.groupId())
            .setAddress(setup.self().api())
            .setLeave(leave)
            .build();
    return channels()
        .call(
            leader,
            setup.ticker().nanos() + TIMEOUT.toNanos(),
            (peer, observer) -> peer.registerRelay(request, observer));
  }

  /**
   * Releases the lease, so that no caller waits for it to expire. Blocks for a few seconds at most.
   */
  void leave() {
    CompletableFuture<?> last;
    synchronized (this) {
      ended = true;
      last = renewal;
    }
    last.handle((response, failure) -> response).join();
    listedUntilNanos = setup.ticker().nanos();
    problem = "the relay is stopping";
    contact
        .leader()
        .ifPresent(leader -> register(leader, true).handle((response, failure) -> response).join());
  }

  @Override
  public synchronized void close() {
    ended = true;
    channels().close();
  }
}
