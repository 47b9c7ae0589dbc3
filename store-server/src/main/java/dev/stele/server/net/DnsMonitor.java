// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.net;

import dev.stele.server.common.WorkerThread;
import dev.stele.server.port.FaultPolicy;
import dev.stele.server.port.Membership;
import dev.stele.server.port.Membership.Nodes;
import dev.stele.server.port.NodeAddress;
import dev.stele.tls.HostResolver;
import io.micrometer.core.instrument.FunctionCounter;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps the names of all nodes and relays resolved, and reports those that fail. A follower may not
 * call another follower before an election, when DNS may be down too.
 */
public final class DnsMonitor implements AutoCloseable {
  private static final Duration INTERVAL = Duration.ofSeconds(2);
  private static final Logger LOG = LoggerFactory.getLogger(DnsMonitor.class);

  private final Membership membership;
  private final Nodes roster;
  private final Supplier<List<NodeAddress>> relays;
  private final WorkerThread thread;
  private volatile Set<String> failing = Set.of();

  private DnsMonitor(
      Membership membership, Nodes roster, Supplier<List<NodeAddress>> relays, FaultPolicy faults) {
    this.membership = membership;
    this.roster = roster;
    this.relays = relays;
    thread = new WorkerThread("stele-dns-monitor", this::refresh, faults, "monitoring DNS failed");
  }

  public static DnsMonitor start(
      Membership membership,
      Nodes roster,
      Supplier<List<NodeAddress>> relays,
      MeterRegistry meters,
      FaultPolicy faults) {
    DnsMonitor monitor = new DnsMonitor(membership, roster, relays, faults);
    FunctionCounter.builder(
            "stele.dns.lookup.failures", HostResolver.SYSTEM, HostResolver::failures)
        .description("Host name lookups in this process that failed or timed out")
        .register(meters);
    Gauge.builder("stele.dns.failing.names", monitor, it -> it.failing.size())
        .description("Host names of nodes and relays whose latest lookup failed or timed out")
        .register(meters);
    monitor.thread.start();
    return monitor;
  }

  private List<String> hosts() {
    return membership
        .relay()
        .map(relay -> relay.addresses().stream())
        .orElseGet(() ->
            Stream.concat(roster.nodes().stream(), relays.get().stream())
                .flatMap(node -> Stream.of(node.api(), node.raft())))
        .filter(address -> address.contains(":"))
        .map(address -> address.substring(0, address.lastIndexOf(':')))
        .distinct()
        .toList();
  }

  private long refresh() {
    Set<String> now = new HashSet<>();
    for (String host : hosts()) {
      Optional<String> failure = HostResolver.SYSTEM.failure(host);
      if (failure.isPresent()) {
        now.add(host);
        if (!failing.contains(host)) {
          LOG.warn(
              "cannot resolve {}; its last addresses, if any, stay in use: {}",
              host,
              failure.get());
        }
      } else if (failing.contains(host)) {
        LOG.info("{} resolves again", host);
      }
      HostResolver.SYSTEM.prefetch(host);
    }
    failing = now;
    return INTERVAL.toNanos();
  }

  @Override
  public void close() {
    thread.close();
  }
}
