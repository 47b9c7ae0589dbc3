// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.boot;

import dev.stele.server.boot.config.StoreConfig;
import dev.stele.server.common.Marker;
import dev.stele.server.common.RejoinRequest;
import dev.stele.server.common.WorkerThread;
import dev.stele.server.consensus.ConsensusNode;
import dev.stele.server.consensus.Founders;
import dev.stele.server.consensus.Replication;
import dev.stele.server.lifecycle.Belonging;
import dev.stele.server.lifecycle.Damage;
import dev.stele.server.lifecycle.Effect;
import dev.stele.server.lifecycle.Event;
import dev.stele.server.lifecycle.Lifecycle;
import dev.stele.server.lifecycle.NodeLifecycle;
import dev.stele.server.lifecycle.SetAsideReason;
import dev.stele.server.lifecycle.State;
import dev.stele.server.port.Alarm;
import dev.stele.server.port.FaultPolicy;
import dev.stele.server.port.NodeAddress;
import dev.stele.server.port.Ticker;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Performs the effects of a node's {@link NodeLifecycle}, in order: on the starting thread until
 * the node has opened, and then on a thread of its own, which also samples Raft and the data
 * directory.
 */
final class LifecycleDriver implements Lifecycle {
  private static final Logger LOG = LoggerFactory.getLogger(LifecycleDriver.class);

  private static final Duration TICK = Duration.ofMillis(100);
  private static final Duration SERVING_TICK = Duration.ofMillis(250);
  private static final Duration READ_MARKERS_EVERY = Duration.ofSeconds(1);
  private static final Duration SURVEY_PAUSE_MAX = Duration.ofSeconds(1);
  private static final Duration ASK_PEERS_EVERY = Duration.ofSeconds(1);

  /** A leader that has the node's address calls it sooner. */
  private static final Duration FIRST_CLAIM = Duration.ofSeconds(3);

  private static final Duration RENOUNCE_EVERY = Duration.ofSeconds(2);
  private static final Duration ASK_CONSENT_EVERY = Duration.ofSeconds(5);
  private static final Duration FIRST_LOG = Duration.ofSeconds(10);
  private static final Duration LOG_EVERY = Duration.ofSeconds(30);

  /** See {@link Event.Stranger#recently}. */
  private static final Duration RECENT = Duration.ofDays(1);

  private final StoreConfig config;
  private final StoreServer.Options options;
  private final FaultPolicy faults;
  private final DataDirectory directory;
  private final CurrentState current;
  private final ReopeningNode node;
  private final PeerQuestions peers;
  private final RejoinRequest request;
  private final WorkerThread thread;

  /** When each periodic task may run next, by the system's ticker. */
  private final Map<Object, Long> dueNanos = new ConcurrentHashMap<>();

  private volatile Loaded loaded;
  private volatile Runnable onRemoved = () -> {};
  private long observedNanos;

  // These belong to the thread that performs the effects.
  private List<NodeAddress> knownNodes;
  private Duration surveyPause = Duration.ZERO;
  private String lastObjection = "";
  private List<String> loggedFounders = List.of();
  private @Nullable Damage unsaved;
  private @Nullable StartException failure;

  /**
   * @param foundedAt empty unless the node is a founder that was not restored
   */
  private record Loaded(Founders founders, Optional<Instant> foundedAt) {}

  private LifecycleDriver(
      StoreConfig config, StoreServer.Options options, FaultPolicy faults, DataDirectory directory)
      throws IOException {
    this.config = config;
    this.options = options;
    this.faults = faults;
    this.directory = directory;
    this.current = new CurrentState(config.node().id(), PartSettings.lifecycle(config));
    this.node = new ReopeningNode(config);
    this.peers = new PeerQuestions(config, directory, options.ticker());
    this.request = new RejoinRequest(directory.notes());
    this.thread =
        new WorkerThread(
            "stele-lifecycle", this::step, faults, "cannot continue the node's lifecycle");
    this.loaded = new Loaded(new Founders(directory.notes()), Optional.empty());
    this.knownNodes = config.cluster().nodes();
    this.observedNanos = options.ticker().nanos();
  }

  /**
   * Opens a node, after repairing it if that is requested, or allowed and needed.
   *
   * @throws StartException if it cannot open
   */
  static LifecycleDriver open(StoreConfig config, StoreServer.Options options, FaultPolicy faults) {
    NodeStarter.check(config);
    DataDirectory directory = DataDirectory.acquire(config.node().dataDir());
    boolean isOpen = false;
    try {
      LifecycleDriver driver = new LifecycleDriver(config, options, faults, directory);
      driver.open();
      isOpen = true;
      return driver;
    } catch (IOException e) {
      throw StartFailure.ofFolder(config.node().dataDir(), e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new StartException(
          "node " + config.node().id() + " was interrupted while it started", e);
    } finally {
      if (!isOpen) {
        directory.close();
      }
    }
  }

  private void open() throws IOException, InterruptedException {
    // An empty directory has nothing to set aside.
    boolean hasData = !config.relay().isOn() && Marker.NODE.exists(directory.notes());
    boolean isRequested = hasData && request.accept();
    report(new Event.Started(isRequested, hasData ? savedDamage() : Optional.empty()));
    while (!node.isOpen()) {
      Effect effect = Objects.requireNonNull(current.nextEffect(), "the lifecycle is stuck");
      if (effect instanceof Effect.Exit exit) {
        throw switch (exit.cause()) {
          case REMOVED -> removedBefore(directory.notes(), config.node().id());
          case CANNOT_OPEN -> withRefusedRequest(Objects.requireNonNull(failure), isRequested);
          case EXCHANGED -> exchange();
        };
      }
      perform(effect);
    }
  }

  /** The failure may advise the very command that has just been refused. */
  private StartException withRefusedRequest(StartException cause, boolean isRequested) {
    return isRequested && !lastObjection.isEmpty()
        ? new StartException(
            "%s The requested rejoin was refused, and is not retried: %s"
                .formatted(cause.getMessage(), lastObjection),
            cause,
            cause.exitCode())
        : cause;
  }

  static StartException removedBefore(Path directory, String node) {
    return new DataDirectoryException(
        ("%s belongs to node %s, which was removed from the cluster and must not vote"
                + " again. To bring this machine back, give it an empty"
                + " node.data-dir, set cluster.join: true, and add it with 'stele cluster add'.")
            .formatted(directory, node));
  }

  /**
   * @param removed runs when the cluster has removed the node; must not wait for {@link #end}
   */
  void start(Runnable removed) {
    onRemoved = removed;
    thread.start();
  }

  ReopeningNode node() {
    return node;
  }

  /** Closes the components, and releases the data directory. May be repeated. */
  void end(Consumer<NodeComponents> manner) {
    report(new Event.Stop());
    new CloseSteps()
        .then(() -> node.end(manner))
        .then(thread::interrupt)
        .then(peers::close)
        .then(this::savePendingDamage)
        .then(directory::close)
        .run();
  }

  /** The node may stop before its thread has saved what a check has found. */
  private void savePendingDamage() {
    for (Effect effect = current.nextEffect(); effect != null; effect = current.nextEffect()) {
      if (effect instanceof Effect.SaveDamage save && !directory.isExchanged()) {
        saveDamage(save.damage());
      }
    }
  }

  @Override
  public State state() {
    return current.lastOpen();
  }

  @Override
  public void report(Event event) {
    if (current.apply(event)) {
      thread.wake();
    }
  }

  @Override
  public Optional<String> obstacle() {
    if (!(current.get() instanceof State.Serving) && observe()) {
      thread.wake();
    }
    return current.get().obstacle();
  }

  @Override
  public boolean keepsData() {
    return !current.kept().isEmpty();
  }

  @Override
  public boolean admitsFounder(String founder, String dataId) throws IOException {
    return directory.marker().incarnation().isEmpty()
        && loaded.founders().admits(founder, dataId, this::surveyNow);
  }

  private void surveyNow() {
    dueNanos.remove(Effect.Survey.class);
    thread.wake();
  }

  @Override
  public boolean awaitsFounder(String founder) {
    return loaded.founders().awaits(founder);
  }

  @Override
  public Event.Stranger stranger(String caller, boolean isListed, boolean awaitedByCaller) {
    Loaded own = loaded;
    return new Event.Stranger(
        own.foundedAt().isPresent(),
        own.foundedAt()
            .filter(at -> Duration.between(at, Instant.now()).abs().compareTo(RECENT) < 0)
            .isPresent(),
        own.founders().knows(caller) || (isListed && !own.founders().awaits(caller)),
        awaitedByCaller);
  }

  private long step() throws InterruptedException {
    try {
      if (isDue(Marker.class, READ_MARKERS_EVERY)) {
        readMarkers();
      }
      boolean unused = observe();
      for (Effect effect = current.nextEffect(); effect != null; effect = current.nextEffect()) {
        perform(effect);
      }
    } catch (IOException | RuntimeException e) {
      // Components fail while they close.
      if (!(current.get() instanceof State.Stopped)) {
        faults.fatal(
            node.isOpen() ? "cannot use the data directory" : "the node could not restart", e);
        report(new Event.Stop());
      }
    }
    State state = current.get();
    if (!(state instanceof State.Surveying)) {
      peers.close();
    }
    logProgress(state);
    if (state instanceof State.Stopped || state instanceof State.Removed) {
      return WorkerThread.UNTIL_WOKEN;
    }
    if (state instanceof State.Serving && isAlone()) {
      return READ_MARKERS_EVERY.toNanos();
    }
    return (state instanceof State.Serving || state instanceof State.Relaying ? SERVING_TICK : TICK)
        .toNanos();
  }

  private boolean isAlone() {
    return node.isOpen()
        && node.last().consensus() instanceof ConsensusNode consensus
        && consensus.place().isAlone();
  }

  /** Returns whether there are new effects. */
  private boolean observe() {
    if (!node.isOpen() || !(node.last().consensus() instanceof ConsensusNode consensus)) {
      return false;
    }
    String logDamage = node.last().storage().alarms().raised().get(Alarm.LOG_DAMAGED);
    return current.apply(() -> {
      long millis = Duration.ofNanos(options.ticker().nanos() - observedNanos).toMillis();
      observedNanos += Duration.ofMillis(millis).toNanos();
      return consensus.place().observe(Optional.ofNullable(logDamage), millis);
    });
  }

  private void readMarkers() throws IOException {
    if (directory.isExchanged()) {
      report(new Event.Exchanged());
      return;
    }
    if (unsaved != null) {
      saveDamage(unsaved);
    }
    if (keepsData()) {
      current.keep(SetAside.kept(directory.notes()));
    }
    if (!config.relay().isOn() && request.accept()) {
      report(new Event.RejoinRequested());
    }
  }

  private void logProgress(State state) {
    List<String> awaited = state.awaitedFounders();
    if (!awaited.isEmpty() && !awaited.equals(loggedFounders)) {
      // Not a warning yet, because the nodes of every new cluster start one after another.
      LOG.atInfo().addKeyValue("node", config.node().id()).log(state.obstacle().orElseThrow());
    }
    loggedFounders = awaited;
    boolean waits =
        state instanceof State.Rejoining
            || (state instanceof State.Surveying
                && (!state.isNewcomer() || state.alarm().isPresent()));
    if (!waits) {
      postpone(State.class, FIRST_LOG);
    } else if (isDue(State.class, LOG_EVERY)) {
      LOG.atWarn().addKeyValue("node", config.node().id()).log(state.obstacle().orElseThrow());
    }
  }

  private boolean isDue(Object task, Duration pause) {
    Long due = dueNanos.get(task);
    if (due != null && Ticker.SYSTEM.nanos() - due < 0) {
      return false;
    }
    postpone(task, pause);
    return true;
  }

  private void postpone(Object task, Duration pause) {
    dueNanos.put(task, Ticker.SYSTEM.nanos() + pause.toNanos());
  }

  private void perform(Effect effect) throws IOException, InterruptedException {
    // The order matters: each guard holds back the effects below it.
    switch (effect) {
      case Effect.Exit exit -> exit(exit.cause());
      case Effect.Refuse refuse -> refuse(refuse.reason(), refuse.objection());
      case Effect _ when directory.isExchanged() -> report(new Event.Exchanged());
      case Effect.SaveDamage save -> saveDamage(save.damage());
      case Effect.SaveHeard heard -> loaded.founders().heard(heard.founders());
      case Effect.Save save -> save(save);
      case Effect _ when current.get() instanceof State.Stopped -> {}
      case Effect.Load _ -> load();
      case Effect.Open _ -> openComponents();
      case Effect.Close close -> {
        knownNodes = nodesOf(node.last().consensus());
        peers.close();
        node.close(close.transfersLeadership());
      }
      case Effect.AdmitClients _ -> node.whileOpen(open -> open.admitClients().run());
      case Effect.AskConsent ask -> askConsent(ask.reason());
      case Effect.SetAside setAside -> {
        directory.setAside(setAside.damage());
        unsaved = null;
        LOG.atWarn()
            .addKeyValue("node", config.node().id())
            .log(
                "set the data in {} aside, in order to rejoin: {}",
                directory.notes(),
                setAside.damage().cause());
      }
      case Effect.Repeated repeated -> {
        if (node.isOpen() && node.last().consensus() instanceof ConsensusNode consensus) {
          repeat(repeated, consensus);
        }
      }
    }
  }

  private void repeat(Effect.Repeated effect, ConsensusNode consensus) throws InterruptedException {
    switch (effect) {
      case Effect.Survey _ -> {
        if (isDue(Effect.Survey.class, surveyPause.plus(TICK))) {
          surveyPause =
              Collections.min(List.of(surveyPause.plus(TICK), SURVEY_PAUSE_MAX.minus(TICK)));
          report(peers.survey(node.last().requests().context()));
        }
      }
      case Effect.AskPeers _ -> {
        if (isDue(Effect.AskPeers.class, ASK_PEERS_EVERY)) {
          consensus.place().askPeers();
        }
      }
      case Effect.ClaimPlace _ -> {
        if (isDue(Effect.ClaimPlace.class, ASK_PEERS_EVERY)) {
          consensus.place().claim();
        }
      }
      case Effect.Renounce _ -> {
        if (isDue(Effect.Renounce.class, RENOUNCE_EVERY)) {
          consensus.candidacy().renounce();
        }
      }
    }
  }

  private void load() throws IOException {
    directory.load(config.cluster().name(), config.node().id(), config.relay().isOn());
    DataMarker marker = directory.marker();
    Founders founders = new Founders(directory.notes());
    if (marker.belonging() == Belonging.UNDECIDED) {
      List<NodeAddress> others =
          config.cluster().join() ? List.of() : peers.others(config.cluster().nodes());
      founders.expect(others.stream().map(NodeAddress::id).toList());
    }
    loaded = new Loaded(founders, foundedAt());
    current.keep(SetAside.kept(directory.notes()));
    report(
        new Event.Loaded(
            marker.belonging(), !marker.incarnation().isEmpty(), keepsData(), savedDamage()));
  }

  private Optional<Instant> foundedAt() throws IOException {
    DataMarker marker = directory.marker();
    boolean isRestored = Marker.GROUP.exists(directory.raft());
    return marker.belonging() == Belonging.FOUNDER && !isRestored
        ? Optional.of(marker.createdAt())
        : Optional.empty();
  }

  private void save(Effect.Save save) throws IOException {
    directory.save(save.belonging(), save.reincarnates());
    loaded = new Loaded(loaded.founders(), foundedAt());
    if (save.reincarnates() && save.belonging() == Belonging.NEWCOMER) {
      LOG.atWarn()
          .addKeyValue("node", config.node().id())
          .log(
              "{} has no data, but its cluster exists. The node continues as incarnation {}",
              config.node().dataDir(),
              directory.marker().incarnation());
    }
    postpone(Effect.ClaimPlace.class, FIRST_CLAIM);
    current.saved();
    if (node.isOpen() && node.last().consensus() instanceof ConsensusNode consensus) {
      consensus.inquireNow();
    }
  }

  private void openComponents() {
    dueNanos.clear();
    postpone(Effect.AskConsent.class, ASK_CONSENT_EVERY);
    postpone(Effect.ClaimPlace.class, FIRST_CLAIM);
    postpone(State.class, FIRST_LOG);
    try {
      node.open(new NodeStarter.Host(options, this::fatal, directory, this, current.newAlarms()));
    } catch (StartException e) {
      failure = e;
      report(
          new Event.OpenFailed(
              StartFailure.isDamage(e)
                  ? Optional.of(Damage.corrupt(String.valueOf(e.getMessage())))
                  : Optional.empty()));
    }
  }

  /** A node that reads a damaged block stops. The marker makes its next start repair it. */
  private void fatal(String what, Throwable cause) {
    try {
      if (!(cause instanceof Error)
          && PartSettings.lifecycle(config).rejoinsDamaged()
          && StartFailure.isDamage(cause)
          && state().damage().isEmpty()
          && !directory.isExchanged()) {
        Marker.CORRUPT.write(directory.notes(), Damage.corrupt(what + ": " + cause).saved());
      }
    } catch (IOException e) {
      cause.addSuppressed(e);
    } finally {
      faults.fatal(what, cause);
    }
  }

  private Optional<Damage> savedDamage() throws IOException {
    return Marker.CORRUPT.read(directory.notes()).map(Damage::read);
  }

  /** A failure must not end the node, which would restart without knowing of the damage. */
  private void saveDamage(Damage damage) {
    try {
      Marker.CORRUPT.write(directory.notes(), damage.saved());
      Marker.DISPUTED.delete(directory.notes());
      unsaved = null;
    } catch (IOException e) {
      if (unsaved == null) {
        LOG.atError()
            .addKeyValue("node", config.node().id())
            .setCause(e)
            .log("cannot save alarm CORRUPT to disk; retrying");
      }
      unsaved = damage;
    }
  }

  private void askConsent(SetAsideReason reason) throws IOException, InterruptedException {
    if (!node.isOpen()) {
      report(peers.consent(reason, knownNodes, null));
    } else if (reason.requested() || isDue(Effect.AskConsent.class, ASK_CONSENT_EVERY)) {
      Replication open = node.last().consensus();
      report(peers.consent(reason, nodesOf(open), open));
    }
  }

  /** A node without data has no configuration of its cluster. */
  private List<NodeAddress> nodesOf(Replication open) {
    return open.membership().members().index() < 0
        ? config.cluster().nodes()
        : open.roster().nodes();
  }

  private void refuse(SetAsideReason reason, String objection) throws IOException {
    if (reason.requested() || !objection.equals(lastObjection)) {
      LOG.atWarn()
          .addKeyValue("node", config.node().id())
          .log("cannot set this node's data aside and rejoin: {}", objection);
    }
    lastObjection = objection;
    if (reason.requested()) {
      request.refuse(objection);
    } else if (failure != null
        && !keepsData()
        && knownNodes.size() > 1
        && SetAside.obstacle(directory.notes()).isEmpty()) {
      // A later start repairs the node, once the others have a quorum.
      failure = new StartException(String.valueOf(failure.getMessage()), failure);
    }
  }

  private void exit(Effect.Exit.Cause cause) {
    switch (cause) {
      case REMOVED -> onRemoved.run();
      case CANNOT_OPEN ->
          faults.fatal("the node could not restart", Objects.requireNonNull(failure));
      case EXCHANGED -> faults.fatal(exchange().getMessage(), exchange());
    }
  }

  private StartException exchange() {
    return new StartException(
        "node.data-dir %s no longer has the files that this node opened: a volume was mounted or unmounted, or the directory was moved. Start the node again once the right volume is mounted"
            .formatted(config.node().dataDir()));
  }
}
