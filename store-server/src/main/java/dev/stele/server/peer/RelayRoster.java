// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.peer;

import dev.stele.proto.peer.v1.RegisterRelayRequest;
import dev.stele.proto.peer.v1.RegisterRelayResponse;
import dev.stele.server.common.NodeTls;
import dev.stele.server.core.auth.Principal;
import dev.stele.server.core.command.CallerCommand;
import dev.stele.server.core.command.Command;
import dev.stele.server.core.command.LeaseCommands;
import dev.stele.server.core.command.Refusal;
import dev.stele.server.core.kind.LeaseRecord;
import dev.stele.server.core.kind.Leases;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.Fact;
import dev.stele.server.core.model.KeyRange;
import dev.stele.server.core.model.KindNames;
import dev.stele.server.core.model.LeaseRef;
import dev.stele.server.core.model.Reason;
import dev.stele.server.lease.Renewal;
import dev.stele.server.port.Caller;
import dev.stele.server.port.CommandLog;
import dev.stele.server.port.LogFeed;
import dev.stele.server.port.NodeAddress;
import dev.stele.server.port.PeerIdentity;
import dev.stele.server.port.StateStore;
import dev.stele.server.request.Call;
import dev.stele.server.request.CallResult;
import dev.stele.server.request.Failure;
import dev.stele.server.request.RefusedException;
import dev.stele.server.request.ServerContext;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.regex.Pattern;

/**
 * The relays of the cluster. The leader holds the lease {@code stele-relay/ID} for each, whose
 * holder is the relay's address. Leases of that name that a client has acquired do not count.
 * Thread-safe.
 */
public final class RelayRoster {
  /** How long a dead relay stays listed. */
  static final Duration TTL = Duration.ofSeconds(10);

  /** As many as the largest cluster can feed. */
  static final int RELAYS_MAX = 9 * RelayFeed.RELAYS_MAX;

  private static final String PREFIX = "stele-relay/";
  private static final KeyRange LEASES = KeyRange.prefix(Leases.key(PREFIX).bytes());
  private static final Pattern ADDRESS =
      Pattern.compile("([0-9A-Za-z._-]+|\\[[0-9A-Fa-f:.]+]):[0-9]{1,5}");

  /** The metadata of a relay that has a certificate. */
  private static final Bytes TLS = Bytes.utf8("tls");

  private final ServerContext context;

  public RelayRoster(ServerContext context) {
    this.context = context;
  }

  /** The listed relays, with their ids as peers: {@code relay/ID}. */
  public List<NodeAddress> list() {
    if (context.store().meta().usage().facts(KindNames.LEASE) == 0
        || context.membership().relay().isPresent()) {
      return List.of();
    }
    List<NodeAddress> relays = new ArrayList<>();
    try (StateStore.Snapshot snapshot = context.store().snapshot()) {
      snapshot.scan(
          LEASES,
          row -> {
            if (row instanceof Fact lease && isListing(lease)) {
              relays.add(address(lease));
            }
            return relays.size() < RELAYS_MAX;
          });
    }
    return relays;
  }

  private NodeAddress address(Fact lease) {
    LeaseRecord record = Leases.record(lease);
    if (context.tls().mode() == NodeTls.Mode.ALLOW) {
      context.tls().learn(record.holder(), record.metadata().equals(TLS));
    }
    return new NodeAddress(
        PeerIdentity.RELAY + lease.key().name().substring(PREFIX.length()), record.holder(), "");
  }

  private static boolean isListing(Fact lease) {
    return lease.by().equals(Principal.STORE.name());
  }

  /** Keeps the log for all relays, which may switch to this node. Call periodically. */
  public void retainLog() {
    if (!list().isEmpty()) {
      context.peerQueries().feed().ifPresent(LogFeed::retain);
    }
  }

  /** The id of the relay that makes {@code call}. */
  static String idOf(ServerContext context, Call call) {
    String id =
        call.source()
            .peer()
            .filter(PeerIdentity::isRelay)
            .orElseThrow(() ->
                new RefusedException(Reason.FORBIDDEN, "", "only relays may call this method"))
            .substring(PeerIdentity.RELAY.length());
    if (context.node(id).isPresent()) {
      throw new RefusedException(
          Reason.INVALID_FIELD, "", id + " is the id of a node: give the relay another node.id");
    }
    return id;
  }

  /**
   * Acquires, renews or releases the caller's lease. The relay repeats the call until it succeeds.
   */
  public CompletableFuture<CallResult<RegisterRelayResponse>> register(
      Call call, RegisterRelayRequest request) {
    PeerService.checkGroup(context, request.getGroupId());
    String name = PREFIX + idOf(context, call);
    if (!ADDRESS.matcher(request.getAddress()).matches()) {
      throw new RefusedException(
          Reason.INVALID_FIELD, "address", "address is not host:port: check relay.advertise");
    }
    Optional<Fact> held;
    try (StateStore.Snapshot snapshot = context.store().snapshot()) {
      held = snapshot.fact(Leases.key(name));
    }
    if (held.isEmpty()) {
      return request.getLeave()
          ? CallResult.now(RegisterRelayResponse.getDefaultInstance())
          : acquire(call, name, request);
    }
    LeaseRef lease = new LeaseRef(name, held.get().modRevision());
    String holder = Leases.record(held.get()).holder();
    if (isListing(held.get()) && !holder.equals(request.getAddress())) {
      return CallResult.now(
          Failure.of(
              Reason.LEASE_HELD,
              "a relay with the same node.id is listed at %s: give each relay its own, or wait %s s if that one has stopped"
                  .formatted(holder, TTL.toSeconds())));
    }
    if (request.getLeave() || !isListing(held.get())) {
      return propose(call, new LeaseCommands.ReleaseLease(lease), 0);
    }
    return context
        .leases()
        .renew(lease, call.deadlineNanos())
        .thenApply(renewal ->
            renewal instanceof Renewal.Renewed renewed
                ? granted(renewed.ttlMillis())
                : new CallResult.Failed<>(
                    Failure.of(Reason.NO_QUORUM, "the leader could not renew the lease " + name)));
  }

  private CompletableFuture<CallResult<RegisterRelayResponse>> acquire(
      Call call, String name, RegisterRelayRequest request) {
    if (list().size() >= RELAYS_MAX) {
      return CallResult.now(
          Failure.of(
              Reason.LIMIT_REACHED,
              "the cluster already has the maximum of " + RELAYS_MAX + " relays"));
    }
    Bytes metadata = call.caller().kind() == Caller.Kind.NODE ? Bytes.EMPTY : TLS;
    return propose(
        call,
        new LeaseCommands.AcquireLease(name, request.getAddress(), TTL.toMillis(), metadata),
        TTL.toMillis());
  }

  private CompletableFuture<CallResult<RegisterRelayResponse>> propose(
      Call call, Command command, long ttlMillis) {
    return context
        .log()
        .propose(
            CallerCommand.of(Principal.STORE, command, context.store().meta()),
            call.deadlineNanos())
        .thenApply(proposal -> {
          if (!(proposal instanceof CommandLog.Proposal.Decided decided)) {
            return new CallResult.Failed<>(
                Failure.of(Reason.NO_QUORUM, "the relay's lease was not committed"));
          }
          return decided.result() instanceof Refusal refusal
              ? new CallResult.Failed<>(Failure.of(refusal))
              : granted(ttlMillis);
        });
  }

  private static CallResult<RegisterRelayResponse> granted(long ttlMillis) {
    return new CallResult.Given<>(
        RegisterRelayResponse.newBuilder().setTtlMillis(ttlMillis).build());
  }
}
