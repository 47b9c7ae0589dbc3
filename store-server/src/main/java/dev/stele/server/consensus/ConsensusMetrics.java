// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus;

import dev.stele.server.core.kind.KindPolicy;
import dev.stele.server.core.model.StoreMeta;
import dev.stele.server.core.view.Kinds;
import dev.stele.server.port.Leadership;
import dev.stele.server.port.Leadership.Role;
import dev.stele.server.port.StateStore;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.Meter;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.MultiGauge;
import io.micrometer.core.instrument.MultiGauge.Row;
import io.micrometer.core.instrument.Tags;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Supplier;
import java.util.function.ToDoubleFunction;
import org.jspecify.annotations.Nullable;

/** Metrics of this node's role in the cluster and of its state. */
final class ConsensusMetrics {
  private final MeterRegistry meters;
  private final Leadership leadership;
  private final Supplier<StoreMeta> meta;
  private final StateStore store;
  private final Supplier<Map<String, Long>> peerCommits;
  private final List<Meter> gauges = new ArrayList<>();
  private final MultiGauge facts;
  private final MultiGauge factsLimit;
  private final MultiGauge lag;
  private @Nullable StoreMeta refreshed;
  private Set<String> shownPeers = Set.of();
  private final TenantMetrics tenants;

  ConsensusMetrics(
      MeterRegistry meters,
      Leadership leadership,
      Supplier<StoreMeta> meta,
      StateStore store,
      Supplier<Map<String, Long>> peerCommits) {
    this.meters = meters;
    this.leadership = leadership;
    this.meta = meta;
    this.store = store;
    this.peerCommits = peerCommits;
    this.facts = MultiGauge.builder("stele.facts").description("Number of facts").register(meters);
    this.factsLimit =
        MultiGauge.builder("stele.facts.limit")
            .description("Maximum number of facts")
            .register(meters);
    this.tenants = new TenantMetrics(meters, meta, store);
    this.lag =
        MultiGauge.builder("stele.raft.lag")
            .description("Committed log entries that a peer has not acknowledged; leader only")
            .register(meters);
  }

  void bind() {
    gauge("stele.leader", "1 on the leader, 0 on other nodes", it -> role() == Role.LEADER ? 1 : 0);
    gauge("stele.term", "Raft term", it -> it.leadership.standing().term());
    gauge("stele.revision", "Last applied revision", it -> it.meta.get().revision());
    gauge(
        "stele.floor",
        "Compaction revision: the oldest readable revision",
        it -> it.meta.get().floor());
    gauge(
        "stele.reclaimed",
        "Revision through which compacted history has been freed",
        it -> it.store.reclaimed());
    gauge(
        "stele.raft.committed",
        "Commit index known to this node",
        it -> it.leadership.standing().commitIndex());
    gauge(
        "stele.raft.applied",
        "Index of the last applied log entry",
        it -> it.store.applied().index());
    gauge("stele.sessions", "Number of client sessions", it -> it.meta.get().sessions().count());
    gauge(
        "stele.sessions.bytes",
        "Size of client sessions and their stored responses",
        it -> it.meta.get().sessions().bytes());
    gauge(
        "stele.store.bytes",
        "Size of the store on disk and in write buffers",
        it -> it.store.sizeBytes());
    gauge(
        "stele.store.used.bytes",
        "Total size of all keys and bodies",
        it -> it.meta.get().usage().bytes());

    refresh();
  }

  /**
   * Adds rows for new kinds and peers, and removes obsolete rows. Called a few times a second.
   * Other rows are left alone and read their own values: a row replaced during a scrape would
   * appear twice, and the whole scrape would fail.
   */
  void refresh() {
    StoreMeta now = meta.get();
    if (!now.equals(refreshed)) {
      refreshed = now;
      refreshKinds();
      tenants.refresh();
    }
    refreshPeers();
  }

  private void refreshKinds() {
    List<Row<?>> kinds = new ArrayList<>();
    List<Row<?>> limits = new ArrayList<>();
    for (String kind : meta.get().usage().byKind().keySet()) {
      Tags tags = Tags.of("kind", kind);
      kinds.add(Row.of(tags, () -> meta.get().usage().facts(kind)));
      limits.add(Row.of(tags, () -> maxFacts(kind)));
    }
    facts.register(kinds, false);
    factsLimit.register(limits, false);
  }

  private void refreshPeers() {
    Set<String> peers = role() == Role.LEADER ? peerCommits.get().keySet() : Set.of();
    if (peers.equals(shownPeers)) {
      return;
    }
    shownPeers = Set.copyOf(peers);
    List<Row<?>> rows = new ArrayList<>();
    for (String peer : peers) {
      rows.add(Row.of(Tags.of("peer", peer), () -> lagOf(peer)));
    }
    lag.register(rows, false);
  }

  private long maxFacts(String kind) {
    try (StateStore.Snapshot snapshot = store.snapshot()) {
      return Kinds.policy(snapshot, kind).map(KindPolicy::maxFacts).orElse(0L);
    }
  }

  private long lagOf(String peer) {
    long commit = peerCommits.get().getOrDefault(peer, -1L);
    return Math.max(0, leadership.standing().commitIndex() - commit);
  }

  /** Removes all metrics, because the registry may outlive this node. */
  void unbind() {
    gauges.forEach(meters::remove);
    facts.register(List.of(), true);
    factsLimit.register(List.of(), true);
    lag.register(List.of(), true);
    tenants.unbind();
  }

  private Role role() {
    return leadership.role();
  }

  private void gauge(String name, String description, ToDoubleFunction<ConsensusMetrics> value) {
    gauges.add(
        Gauge.builder(name, this, value)
            .description(description)
            .strongReference(true)
            .register(meters));
  }
}
