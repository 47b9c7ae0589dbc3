// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.admission;

import dev.stele.server.admission.DiskSpaceGuard.QuorumSpace.Disk;
import dev.stele.server.admission.DiskSpaceGuard.QuorumSpace.Voter;
import dev.stele.server.core.command.Refusal;
import dev.stele.server.core.model.Cause;
import dev.stele.server.core.model.Footprint;
import dev.stele.server.core.model.Reason;
import dev.stele.server.port.Alarm;
import dev.stele.server.port.Alarms;
import dev.stele.server.port.Ticker;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/**
 * Refuses writes that add data while the leader, or too many other nodes, are low on disk space.
 * The leader consults it before proposing a write. Thread-safe; never blocks.
 */
public final class DiskSpaceGuard {
  /** How long a node's disk report stays valid. */
  static final Duration REPORT_LIFETIME = Duration.ofSeconds(5);

  private final String selfId;
  private final Alarms alarms;
  private final Ticker ticker;
  private final Map<String, Report> reports = new ConcurrentHashMap<>();
  private volatile Optional<String> obstacle = Optional.empty();
  private volatile List<String> blockingVoters = List.of();

  /**
   * @param alarms this node's own
   */
  public DiskSpaceGuard(String selfId, Alarms alarms, Ticker ticker) {
    this.selfId = selfId;
    this.alarms = alarms;
    this.ticker = ticker;
  }

  /**
   * Records a node's report about itself.
   *
   * @param votes false for a learner, which does not count toward the write quorum
   */
  public void report(String node, boolean votes, boolean low) {
    reports.put(node, new Report(votes, low, ticker.nanos()));
  }

  /** Re-evaluates the latest reports. {@code nodes} lists every node of the cluster. */
  public void weigh(Collection<String> nodes) {
    reports.keySet().retainAll(nodes);
    List<Voter> others =
        nodes.stream()
            .filter(id -> !id.equals(selfId) && votes(reports.get(id)))
            .map(id -> new Voter(id, disk(reports.get(id))))
            .toList();
    obstacle = QuorumSpace.obstacle(new Voter(selfId, Disk.FINE), others);
    blockingVoters = obstacle.isPresent() ? QuorumSpace.low(others) : List.of();
  }

  /** The other voters whose disks are low, if that leaves no quorum with space. */
  public List<String> blockingVoters() {
    return blockingVoters;
  }

  /** A node that has never reported counts as a voter. */
  private static boolean votes(@Nullable Report report) {
    return report == null || report.votes();
  }

  private Disk disk(@Nullable Report report) {
    if (report == null || ticker.nanos() - report.atNanos() > REPORT_LIFETIME.toNanos()) {
      return Disk.SILENT;
    }
    return report.low() ? Disk.LOW : Disk.FINE;
  }

  /** Whether new data is refused for lack of disk space, on this node or on too many others. */
  public boolean isLow() {
    return alarms.isRaised(Alarm.DISK_LOW) || obstacle.isPresent();
  }

  /** A STORE_FULL refusal if the command adds data and disk space is too low. */
  public Optional<Refusal> refusal(Footprint footprint) {
    Optional<String> reason = alarms.isRaised(Alarm.DISK_LOW) ? own() : obstacle;
    return reason.isEmpty() || !footprint.addsData()
        ? Optional.empty()
        : Optional.of(
            Refusal.of(Reason.STORE_FULL, "", message(reason.get())).because(Cause.DISK_LOW));
  }

  private Optional<String> own() {
    return QuorumSpace.obstacle(new Voter(selfId, Disk.LOW), List.of())
        .map(low -> low + ": " + alarms.raised().getOrDefault(Alarm.DISK_LOW, ""));
  }

  private static String message(String reason) {
    return "DISK_LOW: "
        + reason
        + ". Free disk space, or delete facts and run `stele compact REVISION`. Deletes, leases and"
        + " reads still work";
  }

  private record Report(boolean votes, boolean low, long atNanos) {}

  /**
   * Decides whether the cluster has disk space for more data, as a function of the voters' reports.
   *
   * <p>A write needs only a quorum, so one full follower is no reason to refuse writes: it stops if
   * it must, and the others continue. But a quorum must have free space, and so must the leader,
   * which writes everything to its own disk first.
   */
  static final class QuorumSpace {
    private QuorumSpace() {}

    enum Disk {
      FINE,
      LOW,
      /** The voter has not reported recently, so writes cannot rely on it. */
      SILENT
    }

    /**
     * @param id of the node
     */
    record Voter(String id, Disk disk) {}

    /**
     * Why no data may be added; empty if adding data is allowed.
     *
     * @param self this node's own disk
     * @param others the other voters
     */
    static Optional<String> obstacle(Voter self, List<Voter> others) {
      if (self.disk() == Disk.LOW) {
        return Optional.of("the disk of " + self.id() + " (the leader) is low on space");
      }
      List<String> low = low(others);
      long fine = 1 + countFine(others);
      // If no disk is low, the quorum itself is missing, and the proposal will fail for that
      // reason.
      if (low.isEmpty() || fine >= majority(others)) {
        return Optional.empty();
      }
      return Optional.of(
          String.format(
              Locale.ROOT,
              "the disk of %s is low on space, and only %d of %d nodes have enough",
              String.join(" and of ", low),
              fine,
              1 + others.size()));
    }

    private static List<String> low(List<Voter> voters) {
      return voters.stream()
          .filter(voter -> voter.disk() == Disk.LOW)
          .map(Voter::id)
          .sorted()
          .toList();
    }

    private static long countFine(List<Voter> voters) {
      return voters.stream().filter(voter -> voter.disk() == Disk.FINE).count();
    }

    /** The majority of {@code others} and this node. */
    private static int majority(List<Voter> others) {
      return (1 + others.size()) / 2 + 1;
    }
  }
}
