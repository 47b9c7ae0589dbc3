// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis;

import dev.stele.server.consensus.ratis.patch.RatisInternals;
import dev.stele.server.consensus.ratis.transport.TransportType;
import dev.stele.server.lifecycle.Event.Seat;
import dev.stele.server.lifecycle.MembershipPlan.Configure;
import dev.stele.server.lifecycle.MembershipPlan.Intent;
import dev.stele.server.lifecycle.MembershipPlan.Situation;
import dev.stele.server.port.Membership.Members;
import dev.stele.server.port.Membership.Nodes;
import dev.stele.server.port.NodeAddress;
import dev.stele.server.port.RaftIds;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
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
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.protocol.SetConfigurationRequest;
import org.apache.ratis.protocol.SetConfigurationRequest.Arguments;
import org.apache.ratis.protocol.SetConfigurationRequest.Mode;
import org.apache.ratis.server.RaftConfiguration;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.raftlog.RaftLog;
import org.jspecify.annotations.Nullable;

/**
 * Reads and changes the cluster's nodes in the Raft configuration. Any thread.
 *
 * <p>The addresses that it returns are those of {@link PeerAddresses}.
 *
 * <p>The configuration has {@link RaftIds}, and this class translates them to node ids. It leaves
 * out other incarnations of this node, which the log still names while this one catches up.
 */
public final class ClusterConfiguration implements Nodes {
  /**
   * The prefix of the list of removed node ids. The list is stored in Ratis's otherwise unused
   * field for a peer's admin address. So it is in the log and in every snapshot, and the next
   * leader knows it.
   */
  private static final String REMOVED = "removed:";

  /** In the same field of a learner. Release 0.5.0 knows only the first. */
  private static final Map<Intent, String> INTENTS =
      Map.of(Intent.RETURNING, "returning", Intent.PROMOTING, "promoting");

  private final RaftServer server;
  private final RaftServer.Division division;
  private final ClientId client;
  private final LongSupplier callIds;
  private final PeerAddresses addresses;
  private volatile @Nullable Known known;
  private volatile @Nullable Settled settled;

  ClusterConfiguration(
      RaftServer server,
      RaftServer.Division division,
      ClientId client,
      LongSupplier callIds,
      PeerAddresses addresses) {
    this.server = server;
    this.division = division;
    this.client = client;
    this.callIds = callIds;
    this.addresses = addresses;
  }

  /** What was derived from a configuration. Ratis returns the same object until it changes. */
  private record Known(
      RaftConfiguration configuration,
      Members members,
      List<NodeAddress> all,
      Set<String> removed,
      Map<String, RaftPeer> peers,
      Map<String, String> raftIds,
      Map<String, Intent> intents,
      Electorate electorate,
      Set<String> peerIds) {}

  /** The ids of the voters in both halves of a configuration, and the configuration's index. */
  record Electorate(List<String> voters, long index) {}

  /**
   * The members' commit indexes.
   *
   * @param byPeer by node id, without this node
   */
  record Commits(Map<String, Long> byRaftId, Map<String, Long> byPeer) {}

  /** Every member has committed the leader's whole log, which ends at {@code index}. */
  private record Settled(Known known, long index, Commits commits) {}

  /** A node that a change adds as a learner, possibly in place of its earlier incarnation. */
  public record Arrival(String raftId, Intent intent) {}

  /** The commit index of each node and the time since its last response, by Raft id. */
  public record Progress(Map<String, Long> commits, Map<String, Long> silentMillis) {}

  /** The raft peers of {@code nodes}, for a cluster that begins with them. */
  static RaftPeer[] firstPeers(List<NodeAddress> nodes, RaftPeerId self, RaftPeerRole role) {
    String own = self.toString();
    return nodes.stream()
        .map(node -> peer(node, node.id().equals(RaftIds.node(own)) ? own : node.id()))
        .map(peer -> peer.setStartupRole(role).build())
        .toArray(RaftPeer[]::new);
  }

  @Override
  public List<NodeAddress> nodes() {
    return known().all();
  }

  /** The ids of {@link #nodes}, without this node's. */
  public Set<String> peerIds() {
    return known().peerIds();
  }

  Electorate electorate() {
    return known().electorate();
  }

  public PeerAddresses addresses() {
    return addresses;
  }

  /** The addresses that the log has for a member. */
  public Optional<NodeAddress> logged(String node) {
    return Optional.ofNullable(known().peers().get(node)).map(PeerAddresses::logged);
  }

  /** The addresses at which this node calls a member. */
  public Optional<NodeAddress> address(String node) {
    return Optional.ofNullable(known().peers().get(node)).map(addresses::of);
  }

  /** Orders the members by their last move or return; -1 if {@code node} has had none. */
  public long movedAt(String node) {
    return Optional.ofNullable(known().peers().get(node)).map(PeerAddresses::movedAt).orElse(-1L);
  }

  /** Whether this node's settings have newer addresses for it than its log. */
  public boolean hasMoved() {
    String self = RaftIds.node(server.getId().toString());
    return !address(self).equals(logged(self));
  }

  /** Ids of nodes that were removed, as the configuration lists them. */
  public Set<String> removed() {
    return known().removed();
  }

  /** The Raft id of the incarnation of {@code node} that the configuration has. */
  public String raftId(String node) {
    return known().raftIds().getOrDefault(node, node);
  }

  /**
   * The node that {@code raftId} stands for; empty if the configuration has another incarnation.
   */
  public Optional<String> node(String raftId) {
    String node = RaftIds.node(raftId);
    return Optional.of(node)
        .filter(id -> known().raftIds().getOrDefault(id, raftId).equals(raftId));
  }

  /** The Raft ids of {@link #nodes}. */
  public Set<String> raftIds() {
    return Set.copyOf(known().raftIds().values());
  }

  /** What is to become of each learner, by id. */
  public Map<String, Intent> intents() {
    return known().intents();
  }

  /** This incarnation's place in the configuration that it uses now. */
  public Seat seat() {
    Known now = known();
    String self = RaftIds.node(server.getId().toString());
    long index = now.members().index();
    boolean isSettled =
        index >= 0
            && index <= division.getRaftLog().getLastCommittedIndex()
            && now.configuration().getPreviousPeers().isEmpty();
    if (now.removed().contains(self)) {
      return isSettled ? Seat.REMOVED : Seat.LEAVING;
    }
    if (!isSettled) {
      return Seat.UNSETTLED;
    }
    Intent intent = now.intents().get(self);
    if (intent == null) {
      return now.members().lists(self) ? Seat.VOTER : Seat.ABSENT;
    }
    return switch (intent) {
      case STAYING -> Seat.LEARNER;
      case PROMOTING -> Seat.PROMOTING;
      case RETURNING -> Seat.RETURNING;
    };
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
    Map<String, RaftPeer> peers = new HashMap<>();
    Collection<RaftPeer> listeners = configuration.getCurrentPeers(RaftPeerRole.LISTENER);
    // During a change a node can have two incarnations or addresses, and the new one counts.
    Stream.of(configuration.getPreviousPeers(), configuration.getCurrentPeers(), listeners)
        .flatMap(this::withoutOwnPast)
        .forEach(peer -> peers.put(node(peer), peer));
    List<NodeAddress> voters = resolve(configuration.getCurrentPeers(), peers);
    List<NodeAddress> learners = resolve(listeners, peers);
    List<NodeAddress> leaving =
        resolve(configuration.getPreviousPeers(), peers).stream()
            .filter(Predicate.not(voters::contains))
            .toList();
    List<NodeAddress> all =
        Stream.of(voters, learners, leaving).flatMap(List::stream).distinct().toList();
    Members members =
        new Members(configuration.getLogEntryIndex(), false, voters, learners, leaving);
    Map<String, String> raftIds = new HashMap<>();
    peers.forEach((id, peer) -> raftIds.put(id, peer.getId().toString()));
    Map<String, Intent> intents = new HashMap<>();
    withoutOwnPast(listeners).forEach(peer -> intents.put(node(peer), intent(peer)));
    List<String> voterIds =
        Stream.concat(voters.stream(), leaving.stream()).map(NodeAddress::id).toList();
    Set<String> peerIds = new HashSet<>(peers.keySet());
    peerIds.remove(RaftIds.node(server.getId().toString()));
    return new Known(
        configuration,
        members,
        all,
        removed(configuration),
        peers,
        raftIds,
        Map.copyOf(intents),
        new Electorate(voterIds, members.index()),
        Set.copyOf(peerIds));
  }

  private static Intent intent(RaftPeer learner) {
    return INTENTS.keySet().stream()
        .filter(intent -> Objects.equals(INTENTS.get(intent), learner.getAdminAddress()))
        .findAny()
        .orElse(Intent.STAYING);
  }

  private Stream<RaftPeer> withoutOwnPast(Collection<RaftPeer> peers) {
    String self = RaftIds.node(server.getId().toString());
    return peers.stream()
        .filter(peer -> peer.getId().equals(server.getId()) || !node(peer).equals(self));
  }

  private static String node(RaftPeer peer) {
    return RaftIds.node(peer.getId().toString());
  }

  private static Set<String> removed(RaftConfiguration configuration) {
    return Stream.of(configuration.getCurrentPeers(), configuration.getPreviousPeers())
        .flatMap(Collection::stream)
        .map(RaftPeer::getAdminAddress)
        .filter(text -> text != null && text.startsWith(REMOVED))
        .flatMap(text -> Stream.of(text.substring(REMOVED.length()).split(",")))
        .collect(Collectors.toUnmodifiableSet());
  }

  private List<NodeAddress> resolve(Collection<RaftPeer> peers, Map<String, RaftPeer> latest) {
    return withoutOwnPast(peers)
        .map(peer -> addresses.of(latest.getOrDefault(node(peer), peer)))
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

  /** Ratis builds several messages for each call, so an idle leader keeps the last result. */
  Commits commits() {
    Known now = known();
    RaftLog log = division.getRaftLog();
    long index = log.getLastCommittedIndex();
    // A node that is being added is a follower before it is in the configuration.
    boolean isIdleLeader =
        division.getInfo().isLeader()
            && log.getFlushIndex() == index
            && TransportType.followers(division).size() == now.peerIds().size();
    Settled last = settled;
    if (isIdleLeader && last != null && last.known().equals(now) && last.index() == index) {
      return last.commits();
    }
    Map<String, Long> byRaftId = new HashMap<>();
    Map<String, Long> byPeer = new HashMap<>();
    String self = RaftIds.node(server.getId().toString());
    for (CommitInfoProto info : division.getCommitInfos()) {
      String raftId = info.getServer().getId().toStringUtf8();
      byRaftId.put(raftId, info.getCommitIndex());
      node(raftId)
          .filter(id -> !id.equals(self))
          .ifPresent(id -> byPeer.put(id, info.getCommitIndex()));
    }
    Commits commits = new Commits(Map.copyOf(byRaftId), Map.copyOf(byPeer));
    if (isIdleLeader
        && byPeer.keySet().equals(now.peerIds())
        && byRaftId.values().stream().allMatch(commit -> commit == index)) {
      settled = new Settled(now, index, commits);
    }
    return commits;
  }

  /** The leader's view of the other nodes' progress; empty if this node is not the leader. */
  public Progress progress() {
    Map<String, Long> commits = commits().byRaftId();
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
   */
  public CompletableFuture<RaftClientReply> configure(
      Situation from, Configure step, Optional<Arrival> arrival) {
    Known now = known();
    if (now.members().index() != from.members().index()) {
      return CompletableFuture.failedFuture(new IOException("the configuration has changed"));
    }
    List<RaftPeer.Builder> voters =
        step.voters().stream().map(node -> kept(now, from, node).setAdminAddress("")).toList();
    Set<String> removed = new TreeSet<>(step.removed(from));
    if (!removed.isEmpty()) {
      voters.get(0).setAdminAddress(REMOVED + String.join(",", removed));
    }
    List<RaftPeer.Builder> learners =
        step.learners().stream()
            .map(node ->
                arrival
                    .filter(it -> RaftIds.node(it.raftId()).equals(node.id()))
                    .map(it -> arriving(now, from, node, it))
                    .orElseGet(() -> kept(now, from, node)))
            .toList();
    return replace(now, voters, learners, priority(now));
  }

  /** Below the feature level for moves, only other changes bring new addresses into the log. */
  private static RaftPeer.Builder kept(Known now, Situation from, NodeAddress node) {
    RaftPeer.Builder peer = RaftPeer.newBuilder(now.peers().get(node.id()));
    return from.allowsUpdates() ? peer : at(peer, node);
  }

  private RaftPeer.Builder arriving(Known now, Situation from, NodeAddress node, Arrival arrival) {
    RaftPeer.Builder peer =
        peer(node, arrival.raftId()).setAdminAddress(INTENTS.getOrDefault(arrival.intent(), ""));
    RaftPeer before = now.peers().get(node.id());
    if (before != null) {
      boolean stays =
          node.equals(PeerAddresses.logged(before)) && node.equals(addresses.of(before));
      return stays || !from.allowsUpdates()
          ? peer.setDataStreamAddress(before.getDataStreamAddress())
          : PeerAddresses.supersede(peer, now.members().index());
    }
    return from.wasRemoved(node.id()) ? PeerAddresses.supersede(peer, now.members().index()) : peer;
  }

  /**
   * Like {@link #configure}, but changes only the addresses of {@code node}.
   *
   * @param supersedes whether they replace those in the other nodes' settings
   */
  public CompletableFuture<RaftClientReply> readdress(NodeAddress node, boolean supersedes) {
    Known now = known();
    Function<RaftPeer, RaftPeer.Builder> next =
        peer -> {
          if (!node(peer).equals(node.id())) {
            return RaftPeer.newBuilder(peer);
          }
          RaftPeer.Builder moved = at(RaftPeer.newBuilder(peer), node);
          return supersedes ? PeerAddresses.supersede(moved, now.members().index()) : moved;
        };
    // Ratis skips a change that keeps all ids and priorities. Equal priorities have no other
    // effect.
    return replace(
        now,
        now.configuration().getCurrentPeers().stream().map(next).toList(),
        now.configuration().getCurrentPeers(RaftPeerRole.LISTENER).stream().map(next).toList(),
        1 - priority(now));
  }

  private static int priority(Known now) {
    return now.configuration().getCurrentPeers().iterator().next().getPriority();
  }

  private CompletableFuture<RaftClientReply> replace(
      Known now, List<RaftPeer.Builder> voters, List<RaftPeer.Builder> learners, int priority) {
    Function<RaftPeer.Builder, RaftPeer> build = peer -> peer.setPriority(priority).build();
    Arguments arguments =
        Arguments.newBuilder()
            .setMode(Mode.COMPARE_AND_SET)
            .setServersInCurrentConf(List.copyOf(now.configuration().getCurrentPeers()))
            .setListenersInCurrentConf(
                List.copyOf(now.configuration().getCurrentPeers(RaftPeerRole.LISTENER)))
            .setServersInNewConf(voters.stream().map(build).toList())
            .setListenersInNewConf(learners.stream().map(build).toList())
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
        RatisInternals.get().admitLearners(division, TransportType.followers(division));
      }
      return reply;
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static RaftPeer.Builder peer(NodeAddress node, String raftId) {
    return at(RaftPeer.newBuilder().setId(raftId), node);
  }

  private static RaftPeer.Builder at(RaftPeer.Builder peer, NodeAddress node) {
    return peer.setAddress(node.raft()).setClientAddress(node.api());
  }
}
