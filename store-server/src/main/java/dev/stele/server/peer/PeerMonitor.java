// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.peer;

import dev.stele.proto.peer.v1.NodeResponse;
import dev.stele.proto.v1.NodeStatus;
import dev.stele.server.admission.DiskSpaceGuard;
import dev.stele.server.peer.Succession.Cause;
import dev.stele.server.peer.Succession.Step;
import dev.stele.server.port.Alarm;
import dev.stele.server.port.Health;
import dev.stele.server.port.Leadership;
import dev.stele.server.port.Membership;
import dev.stele.server.port.NodeAddress;
import dev.stele.server.request.ServerContext;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.event.Level;

/**
 * While this node is the leader, polls the status of its peers. It passes their disk space on to
 * admission, and gives up leadership when {@link Succession} says so. Never waits for the disk.
 */
public final class PeerMonitor {
  private static final Logger LOG = LoggerFactory.getLogger(PeerMonitor.class);

  /** How often the leader checks itself. While it is stalled, it polls as often. */
  public static final Duration TICK = Duration.ofMillis(200);

  private static final int TICKS_PER_POLL = 5;

  /** A peer without a newer report is no successor. */
  private static final Duration REPORT_LIFETIME = Duration.ofSeconds(3);

  /** The timeout of one transfer. */
  private static final Duration HAND_OVER = Duration.ofSeconds(2);

  private final ServerContext context;
  private final NodeStatusReader statuses;
  private final DiskSpaceGuard guard;
  private final Succession succession = new Succession();
  private final Map<String, Report> reports = new ConcurrentHashMap<>();

  /** Nodes that have not responded to the last poll. */
  private final Set<String> asked = ConcurrentHashMap.newKeySet();

  private long ticks;

  public PeerMonitor(ServerContext context, NodeStatusReader statuses, DiskSpaceGuard guard) {
    this.context = context;
    this.statuses = statuses;
    this.guard = guard;
  }

  private record Report(NodeResponse response, long atNanos) {}

  /** One thread calls this every {@link #TICK}. */
  public void tick() {
    try {
      if (context.leadership().role() != Leadership.Role.LEADER) {
        succession.reset();
        reports.clear();
        return;
      }
      Health health = context.leadership().health();
      if (++ticks % TICKS_PER_POLL == 0 || health.stalled()) {
        guard.weigh(context.nodes().stream().map(NodeAddress::id).toList());
        context.nodes().forEach(this::ask);
        nextStep(health).ifPresent(this::handOver);
      }
    } catch (RuntimeException e) {
      // Rethrowing would stop the timer.
      LOG.atError().setCause(e).log("cannot query the other nodes' status");
    }
  }

  private Optional<Step> nextStep(Health health) {
    long now = context.ticker().nanos();
    reports.values().removeIf(report -> now - report.atNanos() > REPORT_LIFETIME.toNanos());
    Membership.Members members = context.membership().members();
    List<NodeAddress> voters =
        context.nodes().stream().filter(node -> !members.learners().contains(node)).toList();
    List<NodeResponse> peers =
        voters.stream()
            .map(voter -> reports.get(voter.id()))
            .filter(Objects::nonNull)
            .map(Report::response)
            .toList();
    Succession.Self self =
        new Succession.Self(
            health,
            context.alarms().isRaised(Alarm.DISK_LOW),
            context.membership().leaderPriority());
    return succession.next(self, peers, voters.size(), now);
  }

  private void handOver(Step step) {
    LOG.atLevel(step.cause() == Cause.PRIORITY ? Level.INFO : Level.WARN)
        .addKeyValue("node", context.selfId())
        .addKeyValue("to", step.successor())
        .log("transferring leadership to {}, because {}", step.successor(), step.cause().text);
    if (step.cause() == Cause.STALLED || step.cause() == Cause.SLOW_DISK) {
      context.membership().resign(step.successor());
      return;
    }
    long deadlineNanos = context.ticker().nanos() + HAND_OVER.toNanos();
    CompletableFuture<?> unused =
        context
            .membership()
            .change(new Membership.Transfer(step.successor()), deadlineNanos)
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
          .log("the leadership transfer failed, and will be retried");
    }
  }

  private void ask(NodeAddress node) {
    if (node.id().equals(context.selfId()) || !asked.add(node.id())) {
      return;
    }
    CompletableFuture<?> unused =
        statuses
            .read(node)
            .whenComplete((answer, never) -> {
              asked.remove(node.id());
              answer.response().ifPresent(response -> answered(node.id(), response));
            });
  }

  private void answered(String node, NodeResponse response) {
    reports.put(node, new Report(response, context.ticker().nanos()));
    boolean votes = response.getStatus().getRole() != NodeStatus.Role.LEARNER;
    guard.report(node, votes, Succession.has(response, Alarm.DISK_LOW));
  }
}
