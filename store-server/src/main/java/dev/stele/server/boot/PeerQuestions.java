// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.boot;

import dev.stele.server.boot.config.StoreConfig;
import dev.stele.server.common.NodeTls;
import dev.stele.server.consensus.PeerSurvey;
import dev.stele.server.consensus.Replication;
import dev.stele.server.consensus.ratis.RaftDirectory;
import dev.stele.server.lifecycle.Event;
import dev.stele.server.lifecycle.RepairRules;
import dev.stele.server.lifecycle.SetAsideReason;
import dev.stele.server.lifecycle.SurveyAnswer;
import dev.stele.server.port.NodeAddress;
import dev.stele.server.port.Ticker;
import dev.stele.server.request.ServerContext;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.SortedMap;
import org.jspecify.annotations.Nullable;

/** Asks peers on behalf of a node's lifecycle. For one thread, which it blocks. */
final class PeerQuestions implements AutoCloseable {
  /** A leader that has just closed needs a successor. */
  private static final Duration CONSENT_WAIT = Duration.ofSeconds(6);

  private static final Duration CONSENT_PAUSE = Duration.ofMillis(500);

  private final StoreConfig config;
  private final DataDirectory directory;
  private final Ticker ticker;

  /** Open while the node surveys, because a slow handshake must outlast a round. */
  private @Nullable PeerSurvey survey;

  private long surveyedNanos;

  PeerQuestions(StoreConfig config, DataDirectory directory, Ticker ticker) {
    this.config = config;
    this.directory = directory;
    this.ticker = ticker;
  }

  List<NodeAddress> others(List<NodeAddress> nodes) {
    return nodes.stream().filter(node -> !node.id().equals(config.node().id())).toList();
  }

  /**
   * @param context of the open node, whose credentials follow their files
   */
  Event.Surveyed survey(ServerContext context) throws InterruptedException {
    if (survey == null) {
      survey = new PeerSurvey(config.cluster().name(), context.identity(), context.tls(), ticker);
      surveyedNanos = ticker.nanos();
    }
    SortedMap<String, SurveyAnswer> answers =
        survey.firstStart(others(config.cluster().nodes()), directory.marker().dataId());
    long before = surveyedNanos;
    surveyedNanos = ticker.nanos();
    return new Event.Surveyed(answers, Duration.ofNanos(surveyedNanos - before).toMillis());
  }

  /**
   * A leader hands over first, because only the node that gave a consent remembers it.
   *
   * @param open null if the node has closed for this question, and so waits for a leader
   */
  Event.Consent consent(SetAsideReason reason, List<NodeAddress> nodes, @Nullable Replication open)
      throws IOException, InterruptedException {
    Path root = directory.notes();
    Optional<String> objection =
        RepairRules.ownObjection(PartSettings.lifecycle(config), reason, SetAside.kept(root));
    objection = objection.isPresent() ? objection : SetAside.obstacle(root);
    boolean waits = open == null;
    if (objection.isEmpty() && open != null && open.leadership().standing().ready()) {
      objection = open.membership().repairs().orElseThrow().handOverToRejoin();
      waits = true;
    }
    if (objection.isEmpty()) {
      objection = leaderObjection(reason, others(nodes), waits);
    }
    return new Event.Consent(reason, objection);
  }

  private Optional<String> leaderObjection(
      SetAsideReason reason, List<NodeAddress> peers, boolean waits)
      throws IOException, InterruptedException {
    String clusterId = RaftDirectory.cluster(directory.raft()).orElse("");
    NodeTls tls = CredentialRefresh.open(config);
    tls.follow(() -> peers);
    try (PeerSurvey leaders =
        new PeerSurvey(config.cluster().name(), PartSettings.identity(config), tls, ticker)) {
      long deadlineNanos = ticker.nanos() + CONSENT_WAIT.toNanos();
      while (true) {
        Optional<String> objection =
            leaders.objectionToSetAside(peers, clusterId, reason.requested());
        if (objection.isEmpty()
            || !waits
            || peers.isEmpty()
            || ticker.nanos() - deadlineNanos >= 0) {
          return objection;
        }
        Thread.sleep(CONSENT_PAUSE.toMillis());
      }
    }
  }

  /** Ends the survey's connections. A later survey opens new ones. */
  @Override
  public void close() {
    if (survey != null) {
      survey.close();
      survey = null;
    }
  }
}
