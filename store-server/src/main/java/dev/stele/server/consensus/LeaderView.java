// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus;

import dev.stele.server.consensus.ratis.ClusterConfiguration;
import dev.stele.server.consensus.ratis.ConsensusSettings;
import dev.stele.server.consensus.ratis.RatisNode;
import dev.stele.server.lifecycle.MembershipPlan.Situation;
import dev.stele.server.port.Leadership;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.IntSupplier;

/** What this node knows about the members while it leads. Any thread. */
final class LeaderView {
  private final String self;
  private final ClusterConfiguration cluster;
  private final Leadership leadership;
  private final IntSupplier featureLevel;

  /** A node that is silent for twice as long is considered dead. */
  private final Duration electionTimeout;

  LeaderView(ConsensusSettings settings, RatisNode raft) {
    this.self = settings.selfId();
    this.cluster = raft.cluster();
    this.leadership = raft.leadership();
    this.featureLevel = () -> raft.meta().featureLevel();
    this.electionTimeout = settings.electionTimeoutMax();
  }

  boolean leads() {
    return leadership.role() == Leadership.Role.LEADER;
  }

  Situation situation() {
    Leadership.Standing standing = leadership.standing();
    ClusterConfiguration.Progress progress = cluster.progress();
    Set<String> alive = new HashSet<>(Set.of(self));
    progress
        .silentMillis()
        .forEach((id, millis) -> {
          if (millis < 2 * electionTimeout.toMillis()) {
            cluster.node(id).ifPresent(alive::add);
          }
        });
    Map<String, Long> behind = new HashMap<>();
    Set<String> withData = new HashSet<>(Set.of(self));
    progress
        .commits()
        .forEach((raftId, commit) -> {
          Optional<String> node = cluster.node(raftId);
          node.ifPresent(id -> behind.put(id, Math.max(0, standing.commitIndex() - commit)));
          if (commit > 0) {
            node.ifPresent(withData::add);
          }
        });
    return new Situation(
        self,
        cluster.members(),
        alive,
        withData,
        behind,
        Set.copyOf(cluster.removed()),
        cluster.raftIds(),
        cluster.intents(),
        featureLevel.getAsInt());
  }
}
