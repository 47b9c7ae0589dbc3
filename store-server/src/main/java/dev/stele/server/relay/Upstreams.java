// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.relay;

import com.google.common.util.concurrent.Futures;
import dev.stele.proto.peer.v1.NodeResponse;
import dev.stele.proto.v1.NodeStatus;
import dev.stele.server.port.NodeAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Chooses the node that a relay follows: the configured ones in random order, then the cluster's
 * other nodes. It prefers followers. Thread-safe.
 */
final class Upstreams implements AutoCloseable {
  /** How often a relay that follows the leader looks for a follower. */
  private static final Duration PROBE_EVERY = Duration.ofSeconds(2);

  private final RelaySetup setup;
  private final Contact contact;
  private final List<String> configured;
  private Upstream current;
  private @Nullable Probe probe;
  private int probes;
  private long probedNanos;
  private boolean closed;

  private record Probe(Upstream node, Future<NodeResponse> status) {}

  Upstreams(RelaySetup setup, Contact contact) {
    this.setup = setup;
    this.contact = contact;
    configured = new ArrayList<>(setup.upstreams());
    Collections.shuffle(configured);
    current = new Upstream(configured.get(0), setup);
    probedNanos = setup.ticker().nanos() - PROBE_EVERY.toNanos();
  }

  /** The addresses in the order in which they are tried. */
  List<String> all() {
    return Stream.concat(configured.stream(), contact.nodes().stream().map(NodeAddress::api))
        .distinct()
        .toList();
  }

  synchronized Upstream current() {
    if (!current.fits(setup.tls())) {
      switchTo(new Upstream(current.address(), setup));
    }
    return current;
  }

  /** Moves on, with a new connection: the old one may be stuck. */
  synchronized void next() {
    List<String> all = all();
    switchTo(new Upstream(all.get((all.indexOf(current.address()) + 1) % all.size()), setup));
  }

  private void switchTo(Upstream next) {
    current.close();
    current = next;
    if (closed) {
      next.close();
    }
  }

  /**
   * Call after each successful poll. The leader is left only for a node that has reported being
   * ready, so that polls never stall.
   */
  synchronized void preferFollower(boolean followsLeader) {
    if (probe != null && probe.status().isDone()) {
      if (followsLeader && isReadyFollower(probe.status())) {
        switchTo(probe.node());
      } else {
        probe.node().close();
      }
      probe = null;
    } else if (probe == null
        && followsLeader
        && !closed
        && setup.ticker().nanos() - probedNanos >= PROBE_EVERY.toNanos()) {
      probedNanos = setup.ticker().nanos();
      List<String> others =
          configured.stream().filter(address -> !address.equals(current.address())).toList();
      if (!others.isEmpty()) {
        Upstream node = new Upstream(others.get(Math.floorMod(probes++, others.size())), setup);
        probe = new Probe(node, node.status(contact.groupId(), PROBE_EVERY));
      }
    }
  }

  private static boolean isReadyFollower(Future<NodeResponse> done) {
    try {
      NodeStatus status = Futures.getDone(done).getStatus();
      return status.getHealthy() && status.getRole() != NodeStatus.Role.LEADER;
    } catch (ExecutionException unreachable) {
      return false;
    }
  }

  @Override
  public synchronized void close() {
    closed = true;
    current.close();
    if (probe != null) {
      probe.node().close();
    }
  }
}
