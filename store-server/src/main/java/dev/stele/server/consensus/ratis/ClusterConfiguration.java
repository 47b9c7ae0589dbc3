// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis;

import dev.stele.server.consensus.ratis.patch.RatisInternals;
import dev.stele.server.port.Membership.Members;
import dev.stele.server.port.Membership.Nodes;
import dev.stele.server.port.NodeAddress;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.apache.ratis.proto.RaftProtos.CommitInfoProto;
import org.apache.ratis.proto.RaftProtos.RaftPeerRole;
import org.apache.ratis.proto.RaftProtos.ServerRpcProto;
import org.apache.ratis.protocol.ClientId;
import org.apache.ratis.protocol.RaftClientReply;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.protocol.SetConfigurationRequest;
import org.apache.ratis.protocol.SetConfigurationRequest.Arguments;
import org.apache.ratis.protocol.SetConfigurationRequest.Mode;
import org.apache.ratis.server.RaftConfiguration;
import org.apache.ratis.server.RaftServer;
import org.jspecify.annotations.Nullable;

/**
 * Reads and changes the cluster's nodes in the Raft configuration. Any thread.
 *
 * <p>An address in this node's own settings overrides the one in the configuration, so a cluster
 * can move to new addresses with a restart.
 */
public final class ClusterConfiguration implements Nodes {
  /**
   * The prefix of the list of removed node ids. The list is stored in Ratis's otherwise unused
   * field for a peer's admin address. So it is in the log and in every snapshot, and the next
   * leader knows it.
   */
  private static final String REMOVED = "removed:";

  private final RaftServer server;
  private final RaftServer.Division division;
  private final ClientId client;
  private final LongSupplier callIds;
  private final Map<String, NodeAddress> ownAddresses;
  private volatile @Nullable Known known;

  ClusterConfiguration(
      RaftServer server,
      RaftServer.Division division,
      ClientId client,
      LongSupplier callIds,
      ConsensusSettings settings) {
    this.server = server;
    this.division = division;
    this.client = client;
    this.callIds = callIds;
    this.ownAddresses =
        settings.nodes().stream().collect(Collectors.toMap(NodeAddress::id, address -> address));
  }

  /** What was derived from a configuration. Ratis returns the same object until it changes. */
  private record Known(
      RaftConfiguration configuration,
      Members members,
      List<NodeAddress> all,
      Set<String> removed) {}

  /** The commit index of each node and the time since its last response, by id. */
  public record Progress(Map<String, Long> commits, Map<String, Long> silentMillis) {}

  /** The raft peers of {@code nodes}, for a cluster that begins with them. */
  static RaftPeer[] peers(List<NodeAddress> nodes, RaftPeerRole role) {
    return nodes.stream()
        .map(node -> peer(node).setStartupRole(role).build())
        .toArray(RaftPeer[]::new);
  }

  @Override
  public List<NodeAddress> nodes() {
    return known().all();
  }

  /** Ids of nodes that were removed, as the configuration lists them. */
  public Set<String> removed() {
    return known().removed();
  }

  /** The configuration that this node uses now. */
  public Members members() {
    Members last = known().members();
    boolean committed = last.index() <= division.getRaftLog().getLastCommittedIndex();
    return new Members(last.index(), committed, last.voters(), last.learners(), last.leaving());
  }

  private Known known() {
    RaftConfiguration configuration = division.getRaftConf();
    Known last = known;
    if (last == null || last.configuration() != configuration) {
      last = read(configuration);
      known = last;
    }
    return last;
  }

  private Known read(RaftConfiguration configuration) {
    List<NodeAddress> voters = addresses(configuration.getCurrentPeers());
    List<NodeAddress> learners = addresses(configuration.getCurrentPeers(RaftPeerRole.LISTENER));
    List<NodeAddress> leaving =
        addresses(configuration.getPreviousPeers()).stream()
            .filter(Predicate.not(voters::contains))
            .toList();
    List<NodeAddress> all =
        Stream.of(voters, learners, leaving).flatMap(List::stream).distinct().toList();
    Members members =
        new Members(configuration.getLogEntryIndex(), false, voters, learners, leaving);
    return new Known(configuration, members, all, removed(configuration));
  }

  private static Set<String> removed(RaftConfiguration configuration) {
    return Stream.of(configuration.getCurrentPeers(), configuration.getPreviousPeers())
        .flatMap(Collection::stream)
        .map(RaftPeer::getAdminAddress)
        .filter(text -> text != null && text.startsWith(REMOVED))
        .flatMap(text -> Stream.of(text.substring(REMOVED.length()).split(",")))
        .collect(Collectors.toUnmodifiableSet());
  }

  private List<NodeAddress> addresses(Collection<RaftPeer> peers) {
    return peers.stream()
        .map(
            peer ->
                new NodeAddress(
                    peer.getId().toString(),
                    peer.getClientAddress() == null ? "" : peer.getClientAddress(),
                    peer.getAddress()))
        .map(node -> ownAddresses.getOrDefault(node.id(), node))
        .sorted((one, other) -> one.id().compareTo(other.id()))
        .toList();
  }

  /**
   * Whether a configuration change is in progress: its entries are written but not committed, or a
   * joint configuration is in effect.
   */
  public boolean isChanging() {
    RaftConfiguration configuration = division.getRaftConf();
    return !configuration.getPreviousPeers().isEmpty()
        || configuration.getLogEntryIndex() > division.getRaftLog().getLastCommittedIndex();
  }

  /** The leader's view of the other nodes' progress; empty if this node is not the leader. */
  public Progress progress() {
    Map<String, Long> commits = new HashMap<>();
    for (CommitInfoProto info : division.getCommitInfos()) {
      commits.put(info.getServer().getId().toStringUtf8(), info.getCommitIndex());
    }
    Map<String, Long> silent = new HashMap<>();
    for (ServerRpcProto follower :
        division.getInfo().getRoleInfoProto().getLeaderInfo().getFollowerInfoList()) {
      silent.merge(
          follower.getId().getId().toStringUtf8(), follower.getLastRpcElapsedTimeMs(), Math::min);
    }
    return new Progress(commits, silent);
  }

  /**
   * Replaces the configuration {@code from}, at the leader. The future completes once the new
   * configuration is committed, or with the reason why it was not.
   *
   * @param removed ids that must not rejoin
   */
  public CompletableFuture<RaftClientReply> configure(
      Members from, List<NodeAddress> voters, List<NodeAddress> learners, Set<String> removed) {
    Arguments arguments =
        Arguments.newBuilder()
            .setMode(Mode.COMPARE_AND_SET)
            .setServersInCurrentConf(peers(from.voters()))
            .setListenersInCurrentConf(peers(from.learners()))
            .setServersInNewConf(peers(voters, removed))
            .setListenersInNewConf(peers(learners))
            .build();
    SetConfigurationRequest request =
        new SetConfigurationRequest(
            client,
            server.getId(),
            division.getMemberId().getGroupId(),
            callIds.getAsLong(),
            arguments);
    try {
      return server.setConfigurationAsync(request).thenApply(this::admitLearners);
    } catch (IOException e) {
      return CompletableFuture.failedFuture(e);
    }
  }

  /**
   * Fails the change that waits for a new node to catch up, if there is one. It is not in the log
   * yet.
   */
  public void abortAddition() {
    try {
      RatisInternals.get().abortStaging(division);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private RaftClientReply admitLearners(RaftClientReply reply) {
    try {
      if (reply.isSuccess()) {
        RatisInternals.get().admitLearners(division);
      }
      return reply;
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static List<RaftPeer> peers(List<NodeAddress> nodes) {
    List<RaftPeer> peers = new ArrayList<>();
    nodes.forEach(node -> peers.add(peer(node).build()));
    return peers;
  }

  private static List<RaftPeer> peers(List<NodeAddress> voters, Set<String> removed) {
    List<RaftPeer> peers = peers(voters);
    if (!removed.isEmpty()) {
      String ids = String.join(",", new TreeSet<>(removed));
      peers.set(0, peer(voters.get(0)).setAdminAddress(REMOVED + ids).build());
    }
    return peers;
  }

  private static RaftPeer.Builder peer(NodeAddress node) {
    return RaftPeer.newBuilder()
        .setId(node.id())
        .setAddress(node.raft())
        .setClientAddress(node.api());
  }
}
