// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.relay;

import dev.stele.proto.peer.v1.EntriesRequest;
import dev.stele.proto.peer.v1.EntriesResponse;
import dev.stele.proto.peer.v1.NodeResponse;
import dev.stele.server.common.WorkerThread;
import dev.stele.server.consensus.CheckpointDownloader;
import dev.stele.server.consensus.ratis.InstallRequest;
import dev.stele.server.core.model.ClusterIdentity;
import dev.stele.server.port.Alarm;
import dev.stele.server.port.StateStore;
import dev.stele.server.relay.Upstream.PollException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The feed thread: it polls one node at a time, and moves to the next when a poll fails. It
 * installs a snapshot if no node has the next entry.
 */
final class LogFollower implements AutoCloseable {
  /** A poll asks for a quorum check if the last one is older than this. */
  private static final Duration CONFIRM_EVERY = Duration.ofMillis(200);

  /** Short enough to reach another node within {@link Contact#MAX_SILENCE}. */
  private static final Duration TIMEOUT = Duration.ofMillis(1_500);

  /** The timeout doubles this often while all nodes fail, for slow links. */
  private static final int MAX_DOUBLINGS = 3;

  private static final Duration RETRY = Duration.ofMillis(500);

  /** How long a corrupt relay shows its alarm before it starts over. */
  private static final Duration CORRUPT_PAUSE = Duration.ofSeconds(3);

  private static final Logger LOG = LoggerFactory.getLogger(LogFollower.class);

  private final RelaySetup setup;
  private final Contact contact;
  private final EntryChecks entries;
  private final UpstreamAccess access;
  private final Runnable onFailure;
  private final Upstreams upstreams;
  private final NodeSurvey survey;
  private final WorkerThread thread;

  /** The failures since the last successful poll or complete round, by address. */
  private final Map<String, PollException> failures = new TreeMap<>();

  private volatile @Nullable Outage outage;
  private volatile @Nullable CheckpointDownloader downloader;
  private @Nullable InstallRequest snapshot;
  private volatile boolean closing;

  /** The first poll also loads classes. */
  private int doublings = 1;

  private String following = "";

  /** All nodes were tried without success. */
  record Outage(Kind kind, String why) {
    enum Kind {
      UNREACHABLE,
      REFUSED,
      NEEDS_SNAPSHOT
    }
  }

  /**
   * @param onFailure runs after each failed poll
   */
  LogFollower(
      RelaySetup setup,
      Contact contact,
      EntryChecks entries,
      UpstreamAccess access,
      Runnable onFailure) {
    this.access = access;
    this.setup = setup;
    this.contact = contact;
    this.entries = entries;
    this.onFailure = onFailure;
    upstreams = new Upstreams(setup, contact);
    survey = new NodeSurvey(setup);
    thread =
        new WorkerThread(
            "stele-relay-feed-" + setup.self().id(),
            this::step,
            setup.faults(),
            "the relay could not apply the log");
  }

  void start() {
    thread.start();
  }

  /** Null while polls succeed, and until each node was tried. */
  @Nullable Outage outage() {
    return outage;
  }

  Optional<String> copying() {
    return Optional.ofNullable(downloader).flatMap(CheckpointDownloader::copying);
  }

  private long step() {
    if (setup.alarms().isRaised(Alarm.CORRUPT)) {
      return thread.rest(CORRUPT_PAUSE.toNanos()) ? startOver(false) : 0;
    }
    Upstream upstream = upstreams.current();
    try {
      return poll(upstream);
    } catch (PollException e) {
      return closing ? RETRY.toNanos() : failed(upstream.address(), e);
    }
  }

  private long poll(Upstream upstream) throws PollException {
    StateStore store = setup.store();
    Optional<ClusterIdentity> own = store.meta().identity();
    EntriesRequest.Builder request =
        EntriesRequest.newBuilder()
            .setCluster(setup.cluster())
            .setNext(store.applied().index() + 1)
            .setMaxFeatureLevel(setup.maxFeatureLevel())
            .setConfirm(following.isEmpty() || contact.silenceMillis() >= CONFIRM_EVERY.toMillis());
    own.ifPresent(
        identity -> request.setClusterId(identity.clusterId()).setEpoch(identity.epoch()));
    long sentNanos = setup.ticker().nanos();
    EntriesResponse response =
        upstream.poll(request.build(), TIMEOUT.multipliedBy(1L << doublings));
    if (isReplaced(own, response)) {
      LOG.atWarn()
          .addKeyValue("node", setup.self().id())
          .log(
              "the cluster was restored, and is in epoch {}: the relay copies its state again",
              response.getEpoch());
      return startOver(own.isPresent());
    }
    // A new relay hears all nodes before it has anything to serve.
    List<NodeResponse> others = survey.responses(upstream.address(), response, access.isUnknown());
    if (closing) {
      return RETRY.toNanos();
    }
    if (access.learn(response, others)) {
      LOG.atInfo()
          .addKeyValue("node", setup.self().id())
          .log("reopening to treat callers as the strictest node does: {}", access);
      return reopen();
    }
    contact.learn(response);
    if (response.hasSnapshot()) {
      snapshot = new InstallRequest(response.getSnapshot(), response.getLeader(), contact.nodes());
      throw new PollException("the relay needs a snapshot", false);
    }
    entries.apply(response);
    contact.applied(response, sentNanos, store.applied().index(), store.meta().revision());
    if (request.getConfirm() && !response.hasConfirmed()) {
      throw new PollException("it has no quorum", false);
    }
    succeeded(response);
    return 0;
  }

  /**
   * Whether the relay's data is of a history that a restore has ended. Throws if the node is of any
   * other history.
   */
  private boolean isReplaced(Optional<ClusterIdentity> own, EntriesResponse response)
      throws PollException {
    boolean sameGroup =
        contact.groupId().isEmpty() || contact.groupId().equals(response.getGroupId());
    if (own.isEmpty()) {
      return !sameGroup;
    }
    if (!own.get().clusterId().equals(response.getClusterId())) {
      throw new PollException(
          "it is of cluster %s, but the relay's data is of cluster %s: correct relay.upstreams. If that cluster is lost, this relay may have its last copy: see docs/operations/disaster-recovery.md"
              .formatted(response.getClusterId(), own.get().clusterId()),
          true);
    }
    if (response.getEpoch() < own.get().epoch()) {
      throw new PollException(
          "it is in epoch %s, but the relay is in epoch %s: stop the nodes from before the restore"
              .formatted(response.getEpoch(), own.get().epoch()),
          true);
    }
    if (!sameGroup && response.getEpoch() == own.get().epoch()) {
      throw new PollException(
          "it was restored from another snapshot than the relay's data: save that with 'stele snapshot save --local', then use a new node.data-dir",
          true);
    }
    return response.getEpoch() > own.get().epoch();
  }

  private void succeeded(EntriesResponse response) {
    failures.clear();
    snapshot = null;
    outage = null;
    if (response.getApplied() <= setup.store().applied().index()) {
      doublings = 0;
    }
    if (!following.equals(response.getMember())) {
      following = response.getMember();
      LOG.atInfo().addKeyValue("node", setup.self().id()).log("following node {}", following);
    }
    upstreams.preferFollower(response.getMember().equals(response.getLeader()));
  }

  private long failed(String address, PollException failure) {
    if (!following.isEmpty()) {
      LOG.atInfo()
          .addKeyValue("node", setup.self().id())
          .log("leaving node {}: {}", following, failure.getMessage());
      following = "";
    }
    onFailure.run();
    failures.put(address, failure);
    upstreams.next();
    boolean hasNoData = snapshot != null && setup.store().meta().identity().isEmpty();
    if (!hasNoData && !failures.keySet().containsAll(upstreams.all())) {
      return 0;
    }
    outage = summary();
    if (snapshot != null) {
      download(snapshot);
    }
    snapshot = null;
    failures.clear();
    doublings = Math.min(MAX_DOUBLINGS, doublings + 1);
    return RETRY.toNanos();
  }

  private Outage summary() {
    if (snapshot != null) {
      return new Outage(Outage.Kind.NEEDS_SNAPSHOT, "needs a snapshot");
    }
    return failures.entrySet().stream()
        .filter(each -> each.getValue().isRefusal)
        .findFirst()
        .map(each -> new Outage(Outage.Kind.REFUSED, "cannot follow " + describe(each)))
        .orElseGet(() ->
            new Outage(
                Outage.Kind.UNREACHABLE,
                "cannot follow any node: "
                    + failures.entrySet().stream()
                        .map(LogFollower::describe)
                        .collect(Collectors.joining("; "))));
  }

  private static String describe(Map.Entry<String, PollException> failure) {
    return failure.getKey() + ": " + failure.getValue().getMessage();
  }

  private void download(InstallRequest need) {
    CheckpointDownloader running = downloader;
    if (running == null) {
      running =
          new CheckpointDownloader(
              new CheckpointDownloader.Setup(
                  setup.identity(),
                  setup.tls(),
                  contact.groupId(),
                  contact::nodes,
                  setup.intake(),
                  () -> setup.store().applied().index(),
                  (position, configuration) -> {},
                  setup.reopen(),
                  setup.ticker(),
                  setup.meters(),
                  setup.faults()));
      downloader = running;
    }
    running.needed(need);
  }

  /**
   * A snapshot can replace only an older state of the same history, so the relay reopens without
   * data.
   *
   * @param keepsOld whether the old data may have writes that no other copy has
   */
  private long startOver(boolean keepsOld) {
    RelayFiles.discardAtNextStart(setup.directory(), keepsOld);
    return reopen();
  }

  private long reopen() {
    setup.reopen().run();
    while (thread.rest(RETRY.toNanos())) {
      // Nothing may be applied until the server has closed this thread.
    }
    return 0;
  }

  @Override
  public void close() {
    closing = true;
    // Closing the connection ends the poll. An interrupt could hit the store.
    upstreams.close();
    survey.close();
    thread.close();
    Optional.ofNullable(downloader).ifPresent(CheckpointDownloader::close);
  }
}
