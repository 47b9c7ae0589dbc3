// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.grpc;

import dev.stele.proto.v1.RequestHeader;
import dev.stele.proto.v1.ResponseHeader;
import dev.stele.server.api.grpc.parse.SessionParser;
import dev.stele.server.core.model.ClusterIdentity;
import dev.stele.server.core.model.FeatureLevels;
import dev.stele.server.core.model.Reason;
import dev.stele.server.core.model.StoreMeta;
import dev.stele.server.diagnostics.Headers;
import dev.stele.server.port.Leadership;
import dev.stele.server.port.NodeAddress;
import dev.stele.server.port.Relay;
import dev.stele.server.request.Call;
import dev.stele.server.request.Failure;
import dev.stele.server.request.RefusedException;
import dev.stele.server.request.ServerContext;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.zip.CRC32;
import org.jspecify.annotations.Nullable;

/** Validates request headers, and builds response headers. */
public final class ResponseHeaders implements Headers {
  /**
   * The age for "unknown". Clients subtract it from their time in nanoseconds, without overflow.
   */
  private static final long MAX_AGE_MILLIS = Duration.ofDays(36_500).toMillis();

  private final ServerContext context;

  /** Never changes once it is set: a cluster is restored only while its nodes are stopped. */
  private volatile @Nullable ClusterIdentity identity;

  private volatile @Nullable Cached last;

  /** A header, and everything it was made from. */
  private record Cached(
      StoreMeta meta,
      Leadership.Standing standing,
      List<NodeAddress> nodes,
      ResponseHeader header) {
    boolean isCurrent(StoreMeta now, Leadership.Standing standingNow, List<NodeAddress> nodesNow) {
      // A changed list is always a new object, so comparing references is enough.
      return nodes == nodesNow
          && meta.equals(now)
          && standing.term() == standingNow.term()
          && standing.stateAgeMillis() == standingNow.stateAgeMillis()
          && standing.leader().equals(standingNow.leader());
    }
  }

  public ResponseHeaders(ServerContext context) {
    this.context = context;
  }

  /**
   * Checks that the request is for this cluster and epoch. To be called before any other check.
   *
   * @throws RefusedException WRONG_EPOCH if it is not; NO_QUORUM while the cluster is being formed
   */
  public void check(RequestHeader header) {
    ClusterIdentity own =
        identity()
            .orElseThrow(() ->
                new RefusedException(
                    Reason.NO_QUORUM,
                    "",
                    "not ready: "
                        + context
                            .membership()
                            .relay()
                            .flatMap(Relay::obstacle)
                            .orElse("the cluster is still being formed")));
    checkAgainst(own, header);
  }

  /** Like {@link #check}, for a method that changes nothing. */
  public void checkRead(RequestHeader header) {
    SessionParser.refuseOnRead(header);
    check(header);
  }

  /** Like {@link #checkRead}, but accepts any request while the cluster is being formed. */
  @Override
  public void checkIfFormed(RequestHeader header) {
    SessionParser.refuseOnRead(header);
    identity().ifPresent(own -> checkAgainst(own, header));
  }

  private static void checkAgainst(ClusterIdentity own, RequestHeader header) {
    if (!header.getClusterId().isEmpty() && !header.getClusterId().equals(own.clusterId())) {
      throw new RefusedException(
          Reason.WRONG_EPOCH,
          "header.cluster_id",
          "this is cluster "
              + own.clusterId()
              + ", but the request is for another cluster: check the endpoints");
    }
    boolean namesCluster = !header.getClusterId().isEmpty() || header.getEpoch() != 0;
    if (namesCluster && header.getEpoch() != own.epoch()) {
      // A 1.2.0 client reads the epoch from the message.
      String message =
          String.format(
              Locale.ROOT,
              "this is epoch %d, the request is for %s",
              own.epoch(),
              Long.toUnsignedString(header.getEpoch()));
      throw new RefusedException(
          Failure.of(Reason.WRONG_EPOCH, "header.epoch", message)
              .with(Failure.CLUSTER_EPOCH, Long.toString(own.epoch())));
    }
  }

  private Optional<ClusterIdentity> identity() {
    ClusterIdentity known = identity;
    if (known == null) {
      Optional<ClusterIdentity> stored = context.store().meta().identity();
      stored.ifPresent(formed -> identity = formed);
      return stored;
    }
    return Optional.of(known);
  }

  /** The caller name that the store records with the writes of {@code call}. */
  public String keptName(Call call) {
    return context.store().meta().hasPermissions() ? call.caller().principal().keptName() : "";
  }

  int featureLevel() {
    return context.store().meta().featureLevel();
  }

  @Override
  public ResponseHeader current() {
    return header(context.store().meta());
  }

  /**
   * The header of a response based on {@code meta}. It is rebuilt only when one of its fields has
   * changed.
   */
  public ResponseHeader header(StoreMeta meta) {
    Leadership.Standing standing = standing(meta);
    List<NodeAddress> nodes = context.cluster().nodes();
    Cached cached = last;
    if (cached == null || !cached.isCurrent(meta, standing, nodes)) {
      int hash =
          cached == null
                  || cached.nodes() != nodes
                  || cached.meta().featureLevel() != meta.featureLevel()
              ? hash(nodes, meta)
              : cached.header().getNodesHash();
      cached = new Cached(meta, standing, nodes, header(meta, standing, nodes, hash));
      last = cached;
    }
    return context.leadership().health().problem().isEmpty()
        ? cached.header()
        : cached.header().toBuilder().setUnhealthy(true).build();
  }

  /**
   * A relay may have caught up since {@code meta} was read, which does not make that state younger.
   */
  private Leadership.Standing standing(StoreMeta meta) {
    Leadership.Standing now = context.leadership().standing();
    Optional<Relay> relay = context.membership().relay();
    return relay.isEmpty()
        ? now
        : new Leadership.Standing(
            now.role(),
            now.term(),
            now.leader(),
            now.ready(),
            now.contactAgeMillis(),
            now.commitIndex(),
            relay.get().ageMillis(meta.revision()));
  }

  private ResponseHeader header(
      StoreMeta meta, Leadership.Standing standing, List<NodeAddress> nodes, int nodesHash) {
    ResponseHeader.Builder header =
        ResponseHeader.newBuilder()
            .setMember(context.selfId())
            .setTerm(standing.term())
            .setRevision(meta.revision())
            .setStoreTimeMillis(meta.storeTimeMillis())
            .setLeaderContactAgeMillis(Math.min(standing.stateAgeMillis(), MAX_AGE_MILLIS))
            .setNodesHash(nodesHash);
    meta.identity().ifPresent(own -> header.setClusterId(own.clusterId()).setEpoch(own.epoch()));
    standing.leader().ifPresent(header::setLeader);
    if (standing.role() == Leadership.Role.RELAY) {
      header.setRelay(true);
    }
    leaderAddress(standing, nodes).ifPresent(leader -> header.setLeaderEndpoint(leader.api()));
    return header.build();
  }

  /** Below the level for moves, the hash must equal that of a peer with an older release. */
  private static int hash(List<NodeAddress> nodes, StoreMeta meta) {
    boolean moves = meta.featureLevel() >= FeatureLevels.MEMBER_UPDATES;
    CRC32 hash = new CRC32();
    nodes.stream()
        .map(node -> moves ? node.id() + "=" + node.api() : node.id())
        .sorted()
        .forEach(id -> hash.update((id + ",").getBytes(StandardCharsets.US_ASCII)));
    return (int) hash.getValue();
  }

  /** Adds the id and address of the leader, if they are known. */
  public Failure withLeader(Failure failure) {
    return context.withLeader(failure);
  }

  private static Optional<NodeAddress> leaderAddress(
      Leadership.Standing standing, List<NodeAddress> nodes) {
    return standing
        .leader()
        .flatMap(id -> nodes.stream().filter(node -> node.id().equals(id)).findFirst());
  }
}
