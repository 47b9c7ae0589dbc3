// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.peer;

import dev.stele.proto.v1.NodeStatus;
import dev.stele.server.admission.DiskSpaceGuard;
import dev.stele.server.port.Alarm;
import dev.stele.server.port.Leadership;
import dev.stele.server.port.Membership;
import dev.stele.server.port.NodeAddress;
import dev.stele.server.request.ServerContext;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * While this node is the leader, polls its peers every second for low disk space. If its own disk
 * is low, it transfers leadership to a node with free space.
 */
public final class PeerDisks {
  private static final Logger LOG = LoggerFactory.getLogger(PeerDisks.class);
  private static final Duration EVERY = Duration.ofSeconds(1);

  /** The delay between two leadership transfer attempts: writes stall during an attempt. */
  static final Duration HAND_OVER_EVERY = Duration.ofSeconds(10);

  /** The timeout of one attempt. */
  private static final Duration HAND_OVER = Duration.ofSeconds(2);

  private final ServerContext context;
  private final NodeStatusReader statuses;
  private final DiskSpaceGuard guard;

  /** Nodes that have not responded to the last poll. */
  private final Set<String> asked = ConcurrentHashMap.newKeySet();

  private int attempts;
  private long nextAttemptNanos;

  public PeerDisks(ServerContext context, NodeStatusReader statuses, DiskSpaceGuard guard) {
    this.context = context;
    this.statuses = statuses;
    this.guard = guard;
    this.nextAttemptNanos = context.ticker().nanos();
  }

  /** Starts polling. To stop, cancel the returned future. */
  public ScheduledFuture<?> start(ScheduledExecutorService timer) {
    return timer.scheduleWithFixedDelay(
        this::askAll, EVERY.toMillis(), EVERY.toMillis(), TimeUnit.MILLISECONDS);
  }

  private void askAll() {
    try {
      if (context.leadership().role() == Leadership.Role.LEADER) {
        guard.weigh(context.nodes().stream().map(NodeAddress::id).toList());
        context.nodes().forEach(this::ask);
        handOver(guard.heirs());
      }
    } catch (RuntimeException e) {
      // Rethrowing would stop the timer.
      LOG.atError().setCause(e).log("cannot query the other nodes' disk space");
    }
  }

  private void handOver(List<String> heirs) {
    long now = context.ticker().nanos();
    if (heirs.isEmpty() || now - nextAttemptNanos < 0) {
      return;
    }
    nextAttemptNanos = now + HAND_OVER_EVERY.toNanos();
    String heir = heirs.get(attempts++ % heirs.size());
    LOG.atWarn()
        .addKeyValue("node", context.selfId())
        .addKeyValue("to", heir)
        .log("transferring leadership, because this node is low on disk space");
    CompletableFuture<?> unused =
        context
            .membership()
            .change(new Membership.Transfer(heir), now + HAND_OVER.toNanos())
            .thenAccept(this::handedOver);
  }

  /**
   * Checks the role, because after a successful transfer the outcome says only that this node is
   * not the leader.
   */
  private void handedOver(Membership.Outcome outcome) {
    if (context.leadership().role() == Leadership.Role.LEADER) {
      LOG.atWarn()
          .addKeyValue("node", context.selfId())
          .addKeyValue("why", outcome)
          .log("the leadership transfer failed; writes that add data are rejected");
    }
  }

  private void ask(NodeAddress node) {
    if (node.id().equals(context.selfId()) || !asked.add(node.id())) {
      return;
    }
    CompletableFuture<?> unused =
        statuses
            .read(node)
            .whenComplete(
                (answer, never) -> {
                  asked.remove(node.id());
                  answer.response().ifPresent(each -> answered(node.id(), each.getStatus()));
                });
  }

  private void answered(String node, NodeStatus status) {
    boolean low =
        status.getAlarmsList().stream()
            .anyMatch(alarm -> alarm.getName().equals(Alarm.DISK_LOW.name()));
    guard.report(node, status.getRole() != NodeStatus.Role.LEARNER, low);
  }
}
