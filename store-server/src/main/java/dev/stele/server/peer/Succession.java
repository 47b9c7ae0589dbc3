// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.peer;

import dev.stele.proto.peer.v1.NodeResponse;
import dev.stele.proto.v1.NodeAlarm;
import dev.stele.proto.v1.NodeStatus;
import dev.stele.server.port.Alarm;
import dev.stele.server.port.Health;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import org.jspecify.annotations.Nullable;

/**
 * Decides when a leader gives way, and to which voter. There is one rule: a leader with a handicap
 * hands over if the voters without that handicap form a majority without it. Otherwise a new leader
 * would be no better, and leadership would circle. A leader without a handicap hands over to a
 * voter with a higher priority. Used by one thread, at the leader.
 */
final class Succession {
  /** A disk whose syncs take less is never slow. */
  static final long SLOW_SYNC_MILLIS = 100;

  static final int SLOW_FACTOR = 4;

  /** How long a disk must be slow, or a preferred voter ready, before the leader acts. */
  static final Duration SETTLE = Duration.ofSeconds(10);

  /** Lets the peers report a stall that began at the same time. */
  static final Duration STALL_SETTLE = Duration.ofMillis(400);

  /** The delay between two attempts, because writes stall during each. */
  static final Duration ATTEMPT_EVERY = Duration.ofSeconds(10);

  /** Each transfer by priority doubles the wait for the next one, until this time has passed. */
  static final Duration PRIORITY_MEMORY = Duration.ofHours(1);

  private static final int MAX_DOUBLINGS = 6;

  private @Nullable Cause pending;
  private long pendingSinceNanos;
  private int attempts;
  private OptionalLong attemptNanos = OptionalLong.empty();
  private int doublings;
  private long preferredNanos;

  /** Why a leader gives way, the most urgent first. */
  enum Cause {
    STALLED("this node is stalled"),
    API_BLOCKED("a quorum cannot call this node's API port"),
    LOW_SPACE("this node is low on disk space"),
    SLOW_DISK("this node's disk is far slower than those of a quorum"),
    PRIORITY("that node has a higher node.leader-priority");

    final String text;

    Cause(String text) {
      this.text = text;
    }
  }

  /** The leader. */
  record Self(Health health, boolean lowOnSpace, int priority) {}

  /** Hand over to {@code successor} now. */
  record Step(Cause cause, String successor) {}

  /**
   * @param peers the recent reports of the other voters
   * @param voters how many voters there are, including the leader and those without a report
   */
  Optional<Step> next(Self self, List<NodeResponse> peers, int voters, long nowNanos) {
    if (nowNanos - preferredNanos > PRIORITY_MEMORY.toNanos()) {
      doublings = 0;
    }
    if (peers.isEmpty()) {
      reset();
      return Optional.empty();
    }
    for (Cause cause : Cause.values()) {
      List<NodeResponse> better = new ArrayList<>(peers);
      better.removeIf(peer -> !isBetter(cause, self, peer));
      List<String> successors = better.isEmpty() ? List.of() : successors(better);
      if (!successors.isEmpty() && (cause == Cause.PRIORITY || 2 * better.size() > voters)) {
        return whenSettled(cause, successors, nowNanos);
      }
    }
    reset();
    return Optional.empty();
  }

  /** This node does not lead, or has no reason to give way. */
  void reset() {
    pending = null;
    attempts = 0;
  }

  private Optional<Step> whenSettled(Cause cause, List<String> successors, long nowNanos) {
    if (cause != pending) {
      pending = cause;
      pendingSinceNanos = nowNanos;
    }
    long settleNanos =
        switch (cause) {
          case STALLED -> STALL_SETTLE.toNanos();
          case API_BLOCKED, LOW_SPACE -> 0;
          case SLOW_DISK -> SETTLE.toNanos();
          case PRIORITY -> SETTLE.toNanos() << doublings;
        };
    if (nowNanos - pendingSinceNanos < settleNanos
        || (attemptNanos.isPresent()
            && nowNanos - attemptNanos.getAsLong() < ATTEMPT_EVERY.toNanos())) {
      return Optional.empty();
    }
    attemptNanos = OptionalLong.of(nowNanos);
    pendingSinceNanos = nowNanos;
    if (cause == Cause.PRIORITY) {
      doublings = Math.min(doublings + 1, MAX_DOUBLINGS);
      preferredNanos = nowNanos;
    }
    return Optional.of(new Step(cause, successors.get(attempts++ % successors.size())));
  }

  private static boolean isBetter(Cause cause, Self self, NodeResponse peer) {
    if (has(peer, Alarm.STALLED)) {
      return false;
    }
    NodeStatus status = peer.getStatus();
    boolean hasSpace = !has(peer, Alarm.DISK_LOW);
    Optional<Health.Syncs> own = self.health().syncs();
    return switch (cause) {
      // The followers of a leader that has never committed are not ready, but they keep up.
      case STALLED ->
          self.health().stalled()
              && (status.getHealthy() || status.getApplied() >= peer.getCommitIndex());
      // The report came from the peer's API port. If all ports are closed, there is no report.
      case API_BLOCKED -> peer.getCannotCallLeader();
      case LOW_SPACE -> self.lowOnSpace() && hasSpace;
      case SLOW_DISK ->
          hasSpace
              && peer.hasSyncMillis()
              && own.isPresent()
              && isSlow(own.get().lowMillis(), peer.getSyncMillis());
      // Twice its time, so that a node near the limit does not get leadership and give it back.
      case PRIORITY ->
          peer.getLeaderPriority() > self.priority()
              && status.getHealthy()
              && hasSpace
              && !isSlow(2 * peer.getSyncMillis(), own.map(Health.Syncs::medianMillis).orElse(0L));
    };
  }

  /** Those that may lead, the best first. */
  private static List<String> successors(List<NodeResponse> peers) {
    long fastest =
        peers.stream()
            .filter(NodeResponse::hasSyncMillis)
            .mapToLong(NodeResponse::getSyncMillis)
            .min()
            .orElse(0);
    return peers.stream()
        .filter(peer -> !has(peer, Alarm.CORRUPT))
        .sorted(
            Comparator.comparing((NodeResponse peer) -> !peer.getStatus().getHealthy())
                .thenComparing(peer -> has(peer, Alarm.DISK_LOW))
                .thenComparing(peer -> isSlow(peer.getSyncMillis(), fastest))
                .thenComparingInt(peer -> -peer.getLeaderPriority())
                .thenComparingLong(peer -> -peer.getStatus().getApplied()))
        .map(peer -> peer.getStatus().getId())
        .toList();
  }

  private static boolean isSlow(long syncMillis, long otherMillis) {
    return syncMillis >= SLOW_SYNC_MILLIS && syncMillis >= SLOW_FACTOR * otherMillis;
  }

  static boolean has(NodeResponse peer, Alarm alarm) {
    for (NodeAlarm raised : peer.getStatus().getAlarmsList()) {
      if (raised.getName().equals(alarm.name())) {
        return true;
      }
    }
    return false;
  }
}
