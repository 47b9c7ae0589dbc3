// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis;

import dev.stele.server.common.DroppedConnections;
import dev.stele.server.common.DurableFiles;
import dev.stele.server.consensus.apply.AfterCommit;
import dev.stele.server.consensus.propose.EntryLog;
import dev.stele.server.consensus.ratis.LogPurger.CopyHolds;
import dev.stele.server.consensus.ratis.RaftDirectory.Installed;
import dev.stele.server.consensus.ratis.RaftStatus.LeaderLog;
import dev.stele.server.consensus.ratis.RaftStatus.StateAge;
import dev.stele.server.consensus.ratis.patch.AppliedEntryEvictor;
import dev.stele.server.consensus.ratis.patch.CommitSignal;
import dev.stele.server.consensus.ratis.patch.ElectionTimeouts;
import dev.stele.server.consensus.ratis.patch.RatisInternals;
import dev.stele.server.consensus.ratis.transport.Inquiries;
import dev.stele.server.consensus.ratis.transport.RaftRoles;
import dev.stele.server.consensus.ratis.transport.TransportSettings;
import dev.stele.server.consensus.ratis.transport.TransportType;
import dev.stele.server.consensus.readindex.RaftView;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.ClusterIdentity;
import dev.stele.server.core.model.StoreMeta;
import dev.stele.server.lifecycle.Evidence;
import dev.stele.server.lifecycle.Lifecycle;
import dev.stele.server.port.Checkpoints;
import dev.stele.server.port.Checkpoints.Checkpoint;
import dev.stele.server.port.FaultPolicy;
import dev.stele.server.port.Health;
import dev.stele.server.port.Leadership;
import dev.stele.server.port.LogFeed;
import dev.stele.server.port.LogPosition;
import dev.stele.server.port.Network;
import dev.stele.server.port.NodeAddress;
import dev.stele.server.port.PeerIdentity;
import dev.stele.server.port.StateStore;
import dev.stele.server.port.Ticker;
import io.micrometer.core.instrument.Counter;
import io.micrometer.core.instrument.MeterRegistry;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import java.util.function.ToLongFunction;
import org.apache.ratis.conf.Parameters;
import org.apache.ratis.conf.RaftProperties;
import org.apache.ratis.proto.RaftProtos.RaftPeerRole;
import org.apache.ratis.protocol.ClientId;
import org.apache.ratis.protocol.RaftGroup;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.protocol.RaftGroupMemberId;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.storage.RaftStorage;
import org.apache.ratis.util.ExitUtils;
import org.apache.ratis.util.LifeCycle;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Runs Ratis at this node: builds, starts and stops it, and gives access to its parts. */
public final class RatisNode {

  public static final Duration HEALTH_EVERY = Duration.ofMillis(HealthRule.SAMPLE_MILLIS);

  private static final Logger LOG = LoggerFactory.getLogger(RatisNode.class);

  private final ConsensusSettings settings;
  private final RaftGroupId groupId;
  private final RaftPeerId self;
  private final String memberId;
  private final LogActivity activity = new LogActivity();
  private final AppendedEntries appended = new AppendedEntries();
  private final HealthRule health = new HealthRule();
  private final Runnable onLeadership;
  private final Resignation resignation;
  private final StoreStateMachine stateMachine;
  private final StateStore store;
  private final DeniedNodes denied;
  private final RaftServer server;
  private final RaftServer.Division division;
  private final RatisEntryLog entries;
  private final RaftStatus status;
  private final ClusterConfiguration cluster;
  private final LeaderLog leaders;
  private final CopyHolds holds;
  private final LogPurger purger;
  private final LogWorkerCheck logWorker = new LogWorkerCheck();
  private final LogFeed feed;
  private final HistoryGuard history;
  private final OwnEvidence evidence;
  private final WinnerGate gate;
  private final Counter announcedCommits;

  private final ElectionTimeouts timeouts;
  private final ClientId client = ClientId.randomId();
  private final LongSupplier callIds = new AtomicLong()::incrementAndGet;

  private volatile boolean started;
  private volatile boolean closing;

  /**
   * Prepares Ratis without joining the cluster yet. The caller owns the store, and closes it after
   * this node.
   *
   * @param identity authenticates this node to its peers
   * @param onLeadership runs when a leader is elected, becomes ready or is lost. Runs on Ratis
   *     threads, sometimes while they hold its locks, so it must neither block nor call Ratis
   * @param copyNeeded called when a leader no longer has the entries that this node needs. Returns
   *     the download's progress
   * @param hooks for tests
   * @throws IOException if the directory is unusable
   */
  public RatisNode(
      ConsensusSettings settings,
      PeerIdentity identity,
      Lifecycle lifecycle,
      StateStore store,
      AfterCommit after,
      Ticker ticker,
      MeterRegistry meters,
      FaultPolicy faults,
      Runnable onLeadership,
      ToLongFunction<InstallRequest> copyNeeded,
      Hooks hooks)
      throws IOException {
    leaveTheProcessAlone();
    this.settings = settings;
    this.store = store;
    this.onLeadership = onLeadership;
    this.groupId = RaftGroupId.valueOf(UUID.fromString(RaftDirectory.of(settings)));
    this.self = RaftPeerId.valueOf(identity.raftId());
    this.memberId = RaftGroupMemberId.valueOf(self, groupId).toString();
    RatisMetrics.bind(memberId, meters, activity);
    VoteSync votes = new VoteSync(hooks.disk(), faults);
    this.holds = new CopyHolds(ticker);
    this.gate = new WinnerGate(this::division, meters);
    this.announcedCommits = announcedCommits(meters);
    this.denied = new DeniedNodes(store, lifecycle);
    this.history = historyGuard(lifecycle, ticker);
    this.evidence = ownEvidence(lifecycle);
    this.stateMachine = stateMachine(after, ticker, meters, faults, votes);
    PeerAddresses addresses = new PeerAddresses(settings.nodes(), settings.raftDirectory());
    StateAge age = new StateAge(stateMachine::getLastAppliedTermIndex);
    this.server =
        build(
            hooks,
            new TransportSettings(
                identity,
                settings.tls(),
                new DroppedConnections(meters, ticker).reporter(DroppedConnections.Cause.RAFT),
                denied,
                groupId.getUuid().toString(),
                settings.raftListen(),
                hooks.network(),
                votes.guard(() -> health.mayStand() && evidence.mayCampaign()),
                age::heard,
                new CopyGuard(history, evidence, this::division, store::applied, lifecycle),
                new SnapshotInstallHandler(this::division, holds, copyNeeded),
                ticker,
                settings.electionTimeoutMin(),
                settings.electionTimeoutMax(),
                addresses::of));
    this.division = server.getDivision(groupId);
    this.timeouts = ElectionTimeouts.installAt(division, ticker);
    this.entries = new RatisEntryLog(division, appended, client, callIds);
    this.status = status(age, ticker);
    this.leaders = new LeaderLog(settings.selfId(), status);
    this.cluster = new ClusterConfiguration(server, division, client, callIds, addresses);
    this.purger = new LogPurger(division, settings.laggardLogBytes(), settings.heapBytes(), holds);
    this.resignation = resignation(ticker);
    this.feed = feed(after);
  }

  private StoreStateMachine stateMachine(
      AfterCommit after, Ticker ticker, MeterRegistry meters, FaultPolicy faults, VoteSync votes) {
    return new StoreStateMachine(
        store, after, ticker, meters, faults, this::notifyRole, votes, appended, settings);
  }

  private static Counter announcedCommits(MeterRegistry meters) {
    return Counter.builder("stele.raft.announced.commits")
        .description(
            "Times that this follower committed entries that the leader announced as synced")
        .register(meters);
  }

  /**
   * Keeps Ratis from affecting the whole process. It would exit the process when its port is in
   * use, and it replaces the process's uncaught exception handler as soon as {@code ExitUtils} is
   * loaded.
   */
  private static void leaveTheProcessAlone() {
    Thread.UncaughtExceptionHandler before = Thread.getDefaultUncaughtExceptionHandler();
    ExitUtils.disableSystemExit();
    Thread.setDefaultUncaughtExceptionHandler(before);
  }

  private RaftStatus status(StateAge age, Ticker ticker) {
    return new RaftStatus(
        division,
        TransportType.winner(division),
        TransportType.announcements(division),
        age,
        health,
        ticker);
  }

  private RaftServer build(Hooks hooks, TransportSettings transport) throws IOException {
    if (settings.place() == ConsensusSettings.Place.NEWCOMER) {
      RaftDirectory.leaveOthers(settings.raftDirectory(), transport.group());
    }
    RaftProperties properties =
        new ElectionProperties(
            RatisProperties.of(settings),
            () -> timeouts,
            () -> division.getInfo().isFollower() && cluster.nodes().size() == 1,
            gate);
    hooks.properties().accept(properties);
    Parameters parameters = new Parameters();
    TransportType.set(parameters, transport);
    return RaftServer.newBuilder()
        .setServerId(self)
        .setGroup(RaftGroup.valueOf(groupId, firstPeers()))
        .setStateMachineRegistry(RatisProperties.toleratingPauses(properties, stateMachine))
        // FORMAT, the default, refuses a directory that exists. RECOVER also creates a missing one.
        .setOption(RaftStorage.StartupOption.RECOVER)
        .setProperties(properties)
        .setParameters(parameters)
        .build();
  }

  private HistoryGuard historyGuard(Lifecycle lifecycle, Ticker ticker) throws IOException {
    Optional<String> noted = RaftDirectory.cluster(settings.raftDirectory());
    Optional<ClusterIdentity> begun = RaftDirectory.identity(settings.raftDirectory());
    return new HistoryGuard(
        () -> store.meta().identity().or(() -> begun),
        noted,
        store::applied,
        new HistoryGuard.OwnRaft(
            () -> division().getInfo().getCurrentTerm(),
            () -> division().getRaftLog().getNextIndex() - 1,
            this::isLeader,
            () -> cluster().nodes().size() == 1),
        RestoredLog.firstTerm(settings.raftDirectory()),
        lifecycle,
        InstantSource.system(),
        ticker);
  }

  private OwnEvidence ownEvidence(Lifecycle lifecycle) throws IOException {
    OwnEvidence own =
        new OwnEvidence(settings.raftDirectory(), this::sample, () -> view().committedIndex());
    if (!lifecycle.mayBeCopy()) {
      own.update(known -> known.asked().called());
    }
    return own;
  }

  private Evidence.Own sample() {
    ClusterConfiguration.Electorate electorate = cluster.electorate();
    LogPositions positions = positions();
    return new Evidence.Own(
        settings.selfId(),
        electorate.voters(),
        electorate.index(),
        isLeader(),
        positions.last(),
        positions::termAt);
  }

  private void notifyRole() {
    onLeadership.run();
    status.leadershipChanged();
  }

  private boolean isLeader() {
    return status.isLeader();
  }

  private RaftServer.Division division() {
    return division;
  }

  /** The configuration of a log that has none yet. */
  private RaftPeer[] firstPeers() throws IOException {
    return settings.place() == ConsensusSettings.Place.FOUNDER
            && !configurationFile().isLost(store.durable())
        ? ClusterConfiguration.firstPeers(settings.nodes(), self, RaftPeerRole.FOLLOWER)
        // A learner never stands for election, and knows no voters until a leader tells them.
        : ClusterConfiguration.firstPeers(List.of(settings.self()), self, RaftPeerRole.LISTENER);
  }

  /**
   * Joins the cluster.
   *
   * @throws DamagedLogException when the log is damaged
   * @throws IOException when the listener's address is taken
   */
  public void start() throws IOException {
    try {
      String group = groupId.getUuid().toString();
      new RaftLogChecker(settings.selfId(), settings.raftDirectory(), group, store.durable()).run();
      stateMachine.startWith(configurationFile().read());
      RaftDirectory.forgetFirstPeers(settings.raftDirectory(), group);
      stateMachine.afterApply(new AppliedEntryEvictor(division));
      server.start();
      long index = division.getRaftConf().getLogEntryIndex();
      TransportType.started(server, CommitSignal.replaceAt(division), announcedCommits::increment);
      RaftRoles.begin(division);
      cluster.addresses().started(index);
    } catch (DamagedLogException e) {
      close();
      throw e;
    } catch (IOException | RuntimeException e) {
      close();
      throw new IOException("cannot start Raft on " + settings.raftListen(), e);
    }
    status.revertedWhile(evidence::isReverted);
    status.started();
    started = true;
    settings.nodes().forEach(this::logIfOutdated);
  }

  private void logIfOutdated(NodeAddress listed) {
    cluster
        .address(listed.id())
        .filter(now -> !now.equals(listed))
        .ifPresent(now ->
            LOG.atInfo()
                .addKeyValue("node", settings.selfId())
                .log(
                    "ignoring the entry for {} in cluster.nodes, because it has since moved to {}/{}",
                    now.id(),
                    now.api(),
                    now.raft()));
  }

  /** What the peers know about this node. */
  public OwnEvidence evidence() {
    return evidence;
  }

  public Inquiries inquiries() {
    return TransportType.inquiries(server);
  }

  /** Lets the first election begin without a timeout, if this node may campaign. Never blocks. */
  public void mayBeReadyToCampaign() {
    TransportType.mayBeReadyToCampaign(server);
  }

  public LogPositions positions() {
    return new LogPositions(division);
  }

  /** The thread that sends entries to the followers. It exists from {@link #start} on. */
  public ScheduledExecutorService senderThread() {
    return TransportType.senderThread(server);
  }

  /** Raft's state, for quorum checks. */
  public RaftView view() {
    return status;
  }

  /**
   * Asks another node for its term, over the connection that this leader's appends use. Fails when
   * there is none. Any thread.
   */
  public CompletableFuture<Long> askTerm(String member) {
    return TransportType.askTerm(server, member);
  }

  /** The same for another node's wall clock. */
  public CompletableFuture<Long> askClock(String member) {
    return TransportType.askClock(server, member);
  }

  /** For the next second, this node learns of each commit and applies it at once. Any thread. */
  public void wantCommits() {
    TransportType.wantCommits(server);
  }

  /** Whether requests to {@code member} have lately had to wait behind a large entry. */
  public boolean isCongested(String member) {
    return TransportType.isCongested(server, member);
  }

  public ElectionTimeouts electionTimeouts() {
    return timeouts;
  }

  public Leadership leadership() {
    return status;
  }

  /** The log, for relays. */
  public LogFeed feed() {
    return feed;
  }

  private Resignation resignation(Ticker ticker) {
    LeadershipTransfer transfer =
        new LeadershipTransfer(
            server, division, client, callIds, ticker, settings.electionTimeoutMax());
    return new Resignation(settings, cluster, transfer, health, () -> started && !closing);
  }

  public Resignation resignation() {
    return resignation;
  }

  private LogFeed feed(AfterCommit after) {
    return new RaftLogFeed(settings.clusterName(), division, after, holds, this::wantCommits);
  }

  /** The members of the cluster. */
  public ClusterConfiguration cluster() {
    return cluster;
  }

  /** The store's metadata after the last applied entry. Any thread. */
  public StoreMeta meta() {
    return stateMachine.meta();
  }

  public EntryLog entries() {
    return entries;
  }

  /** The size of the log entries on the heap. */
  public long cachedLogBytes() {
    try {
      return started && !closing ? RatisInternals.get().cachedLogBytes(division.getRaftLog()) : 0;
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /**
   * Whether Ratis stopped by itself, which it does after a failure or when this node is removed.
   */
  public boolean closedItself() {
    return started
        && LifeCycle.States.CLOSING_OR_CLOSED_OR_EXCEPTION.contains(
            division.getInfo().getLifeCycleState())
        && !closing;
  }

  /**
   * Updates this node's health. One thread calls this every {@link #HEALTH_EVERY}, unless the node
   * {@link #isIdle}. It waits neither for the disk nor for a lock of Ratis.
   */
  public Health checkHealth(boolean downloading) throws IOException {
    return health.sample(
        new HealthRule.Sample(
            status.standing(),
            stateMachine.getLastAppliedTermIndex().getIndex(),
            activity.task(),
            status.isOvertaken(),
            activity.syncs(),
            downloading,
            timeouts.maxRpcTimeoutMs()));
  }

  /** Whether the node is healthy, and has no work that could hang. Never blocks. */
  public boolean isIdle() {
    return activity.task() == LogActivity.IDLE
        && health.isSettled(status.standing(), stateMachine.getLastAppliedTermIndex().getIndex());
  }

  /** Runs {@code listener}, which must not block, whenever a task of the log begins. */
  public void onLogTask(Runnable listener) {
    activity.onTask(listener);
  }

  /** Describes a damaged entry that was found in the log, until it is purged. Never blocks. */
  public Optional<String> logDamage() throws IOException {
    return TransportType.logDamage(division);
  }

  /** The cluster id of this node's data; empty if it has none yet. */
  public String clusterId() {
    return history.clusterId();
  }

  /** Whether this node's data has an epoch, even before a flush. */
  public boolean knowsEpoch() {
    return history.knowsEpoch();
  }

  /** Whether this node's data has an epoch that is not {@code epoch}, even before a flush. */
  public boolean hasOtherEpoch(long epoch) {
    return history.hasOtherEpoch(epoch);
  }

  /** Adds to {@link #foreignPeer}. */
  public void refusedOtherGroup(String peer) {
    history.refusedOtherGroup(peer);
  }

  /** Describes a peer of another history that was refused lately. Never blocks. */
  public Optional<String> foreignPeer() {
    return history.foreignPeer();
  }

  /** Purges the log, and notes who leads. One thread calls this a few times a second. */
  public void maintain() {
    if (!started || closing || closedItself()) {
      return;
    }
    gate.maintain();
    logWorker.run(memberId);
    denied.refresh();
    status.sampleContact();
    if (status.leaderReady()) {
      timeouts.elected();
    }
    leaders.poll();
    purger.purge(store.durable());
  }

  /**
   * The last Raft configuration entry applied here, for a peer that downloads a snapshot; empty if
   * there is none yet.
   *
   * @throws UncheckedIOException if it is lost
   */
  public Bytes configuration() {
    // Ratis reports a configuration before the store applies its entry.
    LogPosition applied = store.applied();
    Bytes configuration = stateMachine.configuration();
    try {
      configurationFile().requireKnown(configuration, applied);
      return configuration;
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Throws if Ratis has stopped because it could not save a configuration. */
  public void requireSavedConfiguration() throws IOException {
    if (closedItself()) {
      configurationFile().requireWritten();
    }
  }

  private ConfigurationFile configurationFile() {
    return new ConfigurationFile(settings.raftDirectory(), groupId.getUuid().toString());
  }

  /** Takes a checkpoint for a peer. While it is open, the log retains the entries after it. */
  public Checkpoint checkpoint(Checkpoints checkpoints, Runnable progress) throws IOException {
    return holds.take(checkpoints, store.durable().index(), progress);
  }

  /** At the leader: a number that changes while {@code follower} makes progress on a snapshot. */
  public long snapshotProgress(String follower) {
    return holds.progress(follower);
  }

  /** Writes a marker that the store may be a snapshot from a peer when it is next opened. */
  public void noteCopy(LogPosition position, Bytes configuration) throws IOException {
    configurationFile().requireKnown(configuration, position);
    Installed.write(settings.raftDirectory(), position, configuration, store.durable());
  }

  /** Commit index of each other member, as far as this node knows it; -1 when it does not. */
  public Map<String, Long> peerCommits() {
    return started && !closing ? cluster.commits().byPeer() : Map.of();
  }

  /**
   * Stops Ratis, after it has applied what is committed. Entries in flight fail. Blocks for a
   * bounded time. Must not be called by a thread of Ratis.
   */
  public void close() {
    closing = true;
    entries.refuseNew();
    resignation.close();
    TransportType.retire(server);
    new RatisShutdown(server, division).run();
    RatisMetrics.unbind(memberId, activity);
    entries.failInFlight();
  }

  /** The Ratis server itself, for tests. */
  RaftServer server() {
    return server;
  }

  /**
   * What tests change.
   *
   * @param properties overrides
   * @param disk makes votes durable
   */
  public record Hooks(Consumer<RaftProperties> properties, Network network, DurableFiles disk) {
    /** Changes nothing. */
    public static final Hooks NONE = over(Network.REAL);

    /** Replaces only the network. */
    public static Hooks over(Network network) {
      return new Hooks(properties -> {}, network, DurableFiles.REAL);
    }
  }
}
