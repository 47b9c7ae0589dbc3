// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus;

import dev.stele.proto.v1.NodeStatus;
import dev.stele.server.port.FaultPolicy;
import dev.stele.server.port.NodeAddress;
import dev.stele.server.port.Ticker;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Pattern;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Checks that every peer runs release 1.2.0 or later. A node that starts under an older leader
 * stops, which halts a rolling upgrade at its first node. Any other older peer is only logged, so
 * that a forgotten node cannot stop an upgraded cluster.
 */
final class PeerVersions {
  /** How long after its start a node stops for an older leader. */
  static final Duration STARTING = Duration.ofSeconds(30);

  /** The time between two requests to a peer, and the timeout of each. */
  static final Duration INTERVAL = Duration.ofSeconds(2);

  private static final Logger LOG = LoggerFactory.getLogger(PeerVersions.class);
  private static final Pattern TOO_OLD = Pattern.compile("0\\.|1\\.[01]\\.");

  /** Requests a peer's status. */
  interface Statuses {
    CompletableFuture<NodeStatus> of(String peer, long deadlineNanos);
  }

  private final Statuses statuses;
  private final FaultPolicy faults;
  private final Ticker ticker;
  private final long startNanos;
  private final Set<String> supported = ConcurrentHashMap.newKeySet();
  private final Set<String> logged = ConcurrentHashMap.newKeySet();
  private long dueNanos;

  PeerVersions(String self, Statuses statuses, FaultPolicy faults, Ticker ticker) {
    this.statuses = statuses;
    this.faults = faults;
    this.ticker = ticker;
    startNanos = ticker.nanos();
    dueNanos = startNanos;
    supported.add(self);
  }

  /** Asks each peer until it reports a supported release. One thread calls this periodically. */
  void maintain(List<NodeAddress> nodes) {
    long now = ticker.nanos();
    if (now - dueNanos < 0) {
      return;
    }
    dueNanos = now + INTERVAL.toNanos();
    for (NodeAddress node : nodes) {
      if (!supported.contains(node.id())) {
        // A failure says nothing about the release, and the next round asks again.
        var _ = statuses.of(node.id(), dueNanos).thenAccept(status -> check(node.id(), status));
      }
    }
  }

  private void check(String peer, NodeStatus status) {
    if (!TOO_OLD.matcher(status.getVersion()).lookingAt()) {
      supported.add(peer);
      return;
    }
    String problem =
        ("peer %s runs release %s, but a rolling upgrade must start from 1.2.0. Upgrade every node"
                + " to 1.2.0 first, or stop all nodes and start them with this release")
            .formatted(peer, status.getVersion());
    if (status.getRole() == NodeStatus.Role.LEADER
        && ticker.nanos() - startNanos < STARTING.toNanos()) {
      faults.fatal(problem, new OldLeaderException(problem));
    } else if (logged.add(peer)) {
      LOG.atError().addKeyValue("peer", peer).log(problem);
    }
  }
}
