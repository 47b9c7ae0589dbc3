// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus;

import dev.stele.server.consensus.readindex.ConfirmationChannels;
import dev.stele.server.core.model.ClusterIdentity;
import dev.stele.server.core.model.FeatureLevels;
import dev.stele.server.core.model.Reason;
import dev.stele.server.core.model.StoreMeta;
import dev.stele.server.lifecycle.MembershipPlan.Situation;
import dev.stele.server.membership.PeerStatus;
import dev.stele.server.membership.Peers;
import dev.stele.server.membership.Question;
import dev.stele.server.net.PeerChannels;
import dev.stele.server.port.Introduction;
import dev.stele.server.port.Membership.Refused;
import dev.stele.server.port.NodeAddress;
import dev.stele.server.port.PeerIdentity;
import dev.stele.server.port.Ticker;
import dev.stele.tls.HostResolver;
import io.grpc.Status;
import java.io.IOException;
import java.net.Socket;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletionException;
import java.util.function.Supplier;

/**
 * Checks that a node that is to be added is the right one, before the configuration names it.
 * Blocks.
 */
final class JoinCheck {
  /** Leaves time for a change within the 5 s of {@code etcdctl}. */
  private static final Duration MEMBER_WAIT = Duration.ofSeconds(1);

  private final String cluster;
  private final PeerIdentity identity;
  private final ConfirmationChannels channels;
  private final Supplier<StoreMeta> meta;
  private final Ticker ticker;

  /**
   * @param cluster the cluster name
   */
  JoinCheck(
      String cluster,
      PeerIdentity identity,
      ConfirmationChannels channels,
      Supplier<StoreMeta> meta,
      Ticker ticker) {
    this.cluster = cluster;
    this.identity = identity;
    this.channels = channels;
    this.meta = meta;
    this.ticker = ticker;
  }

  /**
   * @param objection why the node can't be added; empty when it can
   * @param incarnation the one that responded
   * @param reopens whether it now closes for a while, to take a new incarnation
   */
  record Verdict(Optional<Refused> objection, String incarnation, boolean reopens) {}

  Verdict check(NodeAddress node, Situation now) {
    boolean wasRemoved = now.wasRemoved(node.id());
    PeerStatus peer;
    try {
      Optional<Refused> stranger = introduced(node);
      if (stranger.isPresent()) {
        return new Verdict(stranger, "", false);
      }
      Question invite = new Question.Invite(cluster, now.members().lists(node.id()), wasRemoved);
      peer = channels.peers().ask(node, invite).join().status();
    } catch (CompletionException e) {
      return new Verdict(Optional.of(unreached(node, Status.fromThrowable(e))), "", false);
    }
    Optional<Refused> objection = objection(node, peer);
    boolean mustReincarnate = wasRemoved && peer.incarnation().isEmpty();
    if (objection.isEmpty() && mustReincarnate) {
      objection =
          refuse(
              "api",
              node.id()
                  + " was removed before, and has not restarted as a new incarnation yet. Check that it runs this release, and retry");
    }
    return new Verdict(objection, peer.incarnation(), mustReincarnate && peer.phase().joins());
  }

  private Optional<Refused> objection(NodeAddress node, PeerStatus peer) {
    if (!peer.incarnation().isEmpty() && meta.get().featureLevel() < FeatureLevels.INCARNATIONS) {
      return notWaiting(node);
    }
    String own = meta.get().identity().map(ClusterIdentity::clusterId).orElse("");
    if (!peer.clusterId().isEmpty() && !peer.clusterId().equals(own)) {
      return refuse(
          "api",
          "%s has data from another cluster, %s. Check the address, or start it with a new node.data-dir"
              .formatted(node.id(), peer.clusterId()));
    }
    return peer.phase().joins() ? raftListens(node) : notWaiting(node);
  }

  /** Whether a member responds at its API address, even with an error. */
  boolean responds(NodeAddress node) {
    return channels
        .call(node.id(), ticker.nanos() + MEMBER_WAIT.toNanos(), Peers::knock)
        .handle((answer, failure) ->
            failure == null
                || Status.fromThrowable(failure).getCode() == Status.Code.INVALID_ARGUMENT)
        .join();
  }

  /** What {@code node} says about its own state, if it answers. */
  Optional<String> detail(NodeAddress node) {
    return channels
        .status(node, ticker.nanos() + Peers.TIMEOUT.toNanos())
        .handle((answer, failure) -> Optional.ofNullable(answer))
        .join()
        .map(answer -> answer.getStatus().getDetail())
        .filter(detail -> !detail.isEmpty());
  }

  /**
   * Requires the process at the given address to prove that it is {@code node} and knows the
   * cluster secret, before this node discloses anything to it.
   */
  private Optional<Refused> introduced(NodeAddress node) {
    String challenge = Introduction.challenge();
    Optional<String> said =
        channels.introduction(node, challenge, ticker.nanos() + Peers.TIMEOUT.toNanos()).join();
    if (said.isEmpty()) {
      return refuse(
          "api",
          "%s at %s runs an older release, or is not a Stele node. Upgrade it before you add it"
              .formatted(node.id(), node.api()));
    }
    if (said.get().equals(Introduction.NOT_WAITING)) {
      return notWaiting(node);
    }
    Optional<NodeAddress> proved =
        Introduction.read(said.get())
            .filter(introduction ->
                identity.secrets().stream()
                    .anyMatch(secret -> introduction.isProved(secret, challenge)))
            .map(Introduction::node);
    return proved.isEmpty()
        ? refuse("api", "%s at %s has a different cluster.secret".formatted(node.id(), node.api()))
        : isMeant(node, proved.get());
  }

  /**
   * Compares the given id and addresses with the node's own: wrong ones would stay in the
   * configuration.
   */
  private static Optional<Refused> isMeant(NodeAddress node, NodeAddress proved) {
    if (!proved.id().equals(node.id())) {
      return refuse("id", "%s is the API address of %s".formatted(node.api(), proved.id()));
    }
    if (!proved.api().equals(node.api())) {
      return refuse("api", otherAddress(node.id(), proved.api(), node.api()));
    }
    return proved.raft().equals(node.raft())
        ? Optional.empty()
        : refuse("raft", otherAddress(node.id(), proved.raft(), node.raft()));
  }

  private static String otherAddress(String id, String own, String given) {
    return ("%s has the addresses %s in its own cluster.nodes, not %s. Correct that"
            + " setting or this request")
        .formatted(id, own, given);
  }

  private static Optional<Refused> notWaiting(NodeAddress node) {
    return refuse(
        "api",
        ("%s is not waiting to be added. Start it with cluster.join: true and an empty"
                + " node.data-dir")
            .formatted(node.id()));
  }

  private static Refused unreached(NodeAddress node, Status status) {
    String why =
        switch (status.getCode()) {
          case UNAUTHENTICATED -> "has a different cluster.secret";
          case INVALID_ARGUMENT -> "has a different cluster.name";
          default -> "is unreachable (%s). Check that it is running".formatted(status.getCode());
        };
    return new Refused(
        Reason.INVALID_FIELD, "api", "%s at %s %s".formatted(node.id(), node.api(), why));
  }

  static Optional<Refused> raftListens(NodeAddress node) {
    int colon = node.raft().lastIndexOf(':');
    String host = node.raft().substring(0, colon).replaceAll("[\\[\\]]", "");
    int port = Integer.parseInt(node.raft().substring(colon + 1));
    try (Socket socket = PeerChannels.socket()) {
      socket.connect(
          HostResolver.SYSTEM.socketAddress(host, port, Peers.TIMEOUT),
          (int) Peers.TIMEOUT.toMillis());
      return Optional.empty();
    } catch (IOException e) {
      return refuse("raft", "cannot connect to %s (%s)".formatted(node.raft(), e.getMessage()));
    }
  }

  private static Optional<Refused> refuse(String field, String message) {
    return Optional.of(new Refused(Reason.INVALID_FIELD, field, message));
  }
}
