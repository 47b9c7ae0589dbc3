// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.etcd;

import dev.stele.server.admission.StoreQuota;
import dev.stele.server.common.WorkerThread;
import dev.stele.server.peer.PeerProbe;
import dev.stele.server.port.Leadership;
import dev.stele.server.port.NodeAddress;
import dev.stele.server.request.ServerContext;
import dev.stele.server.transport.call.PeerClient;
import io.micrometer.core.instrument.Counter;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Timer;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * The state of the node under the names that etcd's alerts and dashboards use. Like etcd, it probes
 * its peers, so that every link is measured and not only the leader's.
 */
final class EtcdMetrics implements AutoCloseable {
  private static final Duration LEADER_EVERY = Duration.ofMillis(250);
  private static final Duration PROBE_EVERY = Duration.ofSeconds(2);
  private static final Path PROCESS_STATUS = Path.of("/proc/self/status");

  private final ServerContext context;
  private final MeterRegistry meters;
  private final PeerClient peers;
  private final Counter leaderChanges;
  private final List<ScheduledFuture<?>> timers;

  /** Used only on the timer, like {@link #leaderTerm}. */
  private final Map<String, Link> links = new HashMap<>();

  private long leaderTerm = -1;

  private record Link(Timer roundTrips, Counter failures) {}

  EtcdMetrics(
      ServerContext context, PeerClient peers, StoreQuota quota, ScheduledExecutorService timer) {
    this.context = context;
    this.meters = context.meters();
    this.peers = peers;
    leaderChanges =
        Counter.builder("etcd.server.leader.changes.seen")
            .description("Leaders that this node has seen")
            .register(meters);
    gauge(
        "etcd.server.has.leader",
        "1 if this node is in contact with a leader",
        () -> EtcdGate.leader(context.leadership().standing()).isPresent() ? 1 : 0);
    gauge(
        "etcd.server.is.leader",
        "1 on the leader",
        () -> context.leadership().role() == Leadership.Role.LEADER ? 1 : 0);
    for (String size : List.of("size", "size.in.use")) {
      gauge(
          "etcd.mvcc.db.total." + size + ".in.bytes",
          "Size of the current keys and values",
          () -> EtcdMaintenance.databaseBytes(context.store().meta()));
    }
    gauge("etcd.server.quota.backend.bytes", "Limit of that size", quota::bytes);
    if (Files.isReadable(PROCESS_STATUS)) {
      gauge("process.resident.memory.bytes", "Resident memory", EtcdMetrics::residentBytes);
    }
    timers =
        List.of(
            every(timer, LEADER_EVERY, this::countLeader),
            every(timer, PROBE_EVERY, this::probePeers));
  }

  private static ScheduledFuture<?> every(
      ScheduledExecutorService timer, Duration delay, Runnable task) {
    return WorkerThread.repeat(timer, delay, delay, task);
  }

  private void gauge(String name, String description, Supplier<Number> value) {
    Gauge.builder(name, value).description(description).register(meters);
  }

  private static double residentBytes() {
    try (Stream<String> lines = Files.lines(PROCESS_STATUS, StandardCharsets.ISO_8859_1)) {
      return lines
          .filter(line -> line.startsWith("VmRSS:"))
          .mapToDouble(line -> 1024.0 * Long.parseLong(line.replaceAll("[^0-9]", "")))
          .findFirst()
          .orElse(Double.NaN);
    } catch (IOException e) {
      return Double.NaN;
    }
  }

  private void countLeader() {
    Leadership.Standing standing = context.leadership().standing();
    if (standing.leader().isPresent() && standing.term() != leaderTerm) {
      leaderTerm = standing.term();
      leaderChanges.increment();
    }
  }

  private void probePeers() {
    for (String id : List.copyOf(links.keySet())) {
      if (context.node(id).isEmpty()) {
        Link removed = links.remove(id);
        meters.remove(removed.roundTrips());
        meters.remove(removed.failures());
      }
    }
    for (NodeAddress node : context.nodes()) {
      if (!node.id().equals(context.selfId())) {
        probe(node, links.computeIfAbsent(node.id(), this::link));
      }
    }
  }

  private Link link(String nodeId) {
    String member = Long.toHexString(EtcdHeaders.memberId(nodeId));
    return new Link(
        Timer.builder("etcd.network.peer.round.trip.time")
            .description("Round-trip time of probes to a peer")
            .tag("To", member)
            .register(meters),
        Counter.builder("etcd.network.peer.sent.failures")
            .description("Probes that a peer did not answer")
            .tag("To", member)
            .register(meters));
  }

  private void probe(NodeAddress node, Link link) {
    long beganNanos = context.ticker().nanos();
    CompletableFuture<Void> unused =
        PeerProbe.send(context, peers, node, PROBE_EVERY)
            .thenAccept(down -> {
              if (down.isEmpty()) {
                link.roundTrips()
                    .record(context.ticker().nanos() - beganNanos, TimeUnit.NANOSECONDS);
              } else {
                link.failures().increment();
              }
            });
  }

  @Override
  public void close() {
    timers.forEach(timer -> timer.cancel(false));
  }
}
