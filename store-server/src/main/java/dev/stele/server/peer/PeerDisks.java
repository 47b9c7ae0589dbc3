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
 * While this node leads, asks the other nodes every second whether their disks are low. If this
 * node's own disk is low, it hands leadership over to a node that has room.
 */
public final class PeerDisks {
  private static final Logger LOG = LoggerFactory.getLogger(PeerDisks.class);
  private static final Duration EVERY = Duration.ofSeconds(1);

  /** Pause between two attempts to hand leadership over: writes wait during an attempt. */
  static final Duration HAND_OVER_EVERY = Duration.ofSeconds(10);

  /** Time for one attempt. */
  private static final Duration HAND_OVER = Duration.ofSeconds(2);

  private final ServerContext context;
  private final NodeStatusReader statuses;
  private final DiskSpaceGuard guard;

  /** Nodes that have not answered the last question. */
  private final Set<String> asked = ConcurrentHashMap.newKeySet();

  private int attempts;
  private long nextAttemptNanos;

  public PeerDisks(ServerContext context, NodeStatusReader statuses, DiskSpaceGuard guard) {
    this.context = context;
    this.statuses = statuses;
    this.guard = guard;
    this.nextAttemptNanos = context.ticker().nanos();
  }

  /** Starts to ask. To stop, cancel the returned future. */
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
      // If this were thrown, the timer would never ask again.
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

  /** The outcome says nothing after a success: this node is then told that it does not lead. */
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
