// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis;

import dev.stele.server.port.Health;
import dev.stele.server.port.Leadership.Role;
import dev.stele.server.port.Leadership.Standing;
import java.util.Optional;

/**
 * Derives a node's {@link Health} from periodic samples, and decides whether it may stand for
 * election. It counts samples instead of reading a clock, so the time for which the process is
 * paused or starved of CPU does not count. One thread samples; any thread may ask.
 */
final class HealthRule {
  static final long SAMPLE_MILLIS = 100;

  /** How long the leader's log may hang while a quorum has the entries without it. */
  static final long OVERTAKEN_MILLIS = 1_500;

  /** Added to that limit where no comparison with the peers is possible. */
  static final long ALONE_MILLIS = 3_000;

  /** A node is behind once its state has been older than this for {@link #ALONE_MILLIS}. */
  static final long STALE_MILLIS = 2_000;

  /** An idle node makes no syncs, so it cannot tell whether its disk is still slow. */
  static final long SLOW_MEMORY_MILLIS = 600_000;

  private long logTask = LogActivity.IDLE;
  private long logMillis;
  private long overtakenMillis;
  private boolean logHangs;
  private long applied = -1;
  private long applyMillis;
  private long staleMillis;
  private long leaderlessMillis;
  private long slowSyncMillis;
  private long slowLeftMillis;

  private volatile Health health = Health.WELL;
  private volatile boolean renounced;
  private volatile boolean slow;
  private volatile boolean lastResort;

  /**
   * @param logTask see {@link LogActivity#task}
   * @param overtaken whether this node leads, and a quorum of the others has synced more than it
   * @param downloading whether the node is downloading a snapshot
   * @param electionMillis the current maximum election timeout
   */
  record Sample(
      Standing standing,
      long applied,
      long logTask,
      boolean overtaken,
      Optional<Health.Syncs> syncs,
      boolean downloading,
      long electionMillis) {}

  Health health() {
    return health;
  }

  /**
   * An unfit node leaves elections to the others. If they elect nobody, it may have the longest
   * log, which only it can pass on. It then stands, and hands over afterwards.
   */
  boolean mayStand() {
    return lastResort || !(renounced || slow || health.stalled());
  }

  /** The node is unfit to lead until it restarts. */
  void renounce() {
    renounced = true;
  }

  /** The node is unfit to lead until its syncs take half as long as now. */
  synchronized void resignedAsSlow() {
    slowSyncMillis = health.syncs().map(Health.Syncs::medianMillis).orElse(0L);
    slowLeftMillis = SLOW_MEMORY_MILLIS;
    slow = true;
  }

  /** Whether further samples would change nothing while the log is idle. */
  synchronized boolean isSettled(Standing standing, long appliedIndex) {
    return health.problem().isEmpty()
        && !slow
        && logMillis + applyMillis + staleMillis + leaderlessMillis == 0
        && standing.leader().isPresent()
        && standing.commitIndex() <= appliedIndex
        && standing.stateAgeMillis() <= STALE_MILLIS / 2;
  }

  synchronized Health sample(Sample now) {
    long syncMillis = now.syncs().map(Health.Syncs::medianMillis).orElse(0L);
    // An operator who raised the election timeout expects long pauses.
    long limitMillis = Math.max(OVERTAKEN_MILLIS, now.electionMillis() * 3 / 2);
    Optional<String> log = log(now, limitMillis + 2 * syncMillis);
    Optional<String> apply = apply(now, limitMillis + ALONE_MILLIS);
    Optional<String> lag = lag(now, 2 * syncMillis);
    Optional<String> stall = log.or(() -> apply);
    health = new Health(stall.or(() -> lag), stall.isPresent(), now.syncs());

    leaderlessMillis = count(leaderlessMillis, now.standing().leader().isEmpty());
    // Not scaled with the election timeout, which grows while elections fail.
    lastResort = leaderlessMillis >= OVERTAKEN_MILLIS + ALONE_MILLIS;
    slowLeftMillis = 2 * syncMillis <= slowSyncMillis ? 0 : slowLeftMillis - SAMPLE_MILLIS;
    slow = slowLeftMillis > 0;
    return health;
  }

  private Optional<String> log(Sample now, long limitMillis) {
    boolean waits = now.logTask() != LogActivity.IDLE && now.logTask() == logTask;
    logTask = now.logTask();
    logMillis = count(logMillis, waits);
    overtakenMillis = count(overtakenMillis, waits && now.overtaken());
    logHangs =
        waits
            && (logHangs
                || overtakenMillis >= limitMillis
                || logMillis >= limitMillis + ALONE_MILLIS);
    return logHangs
        ? Optional.of("a write to the Raft log has waited " + logMillis + " ms for the disk")
        : Optional.empty();
  }

  private Optional<String> apply(Sample now, long limitMillis) {
    long waiting = now.standing().commitIndex() - now.applied();
    applyMillis = count(applyMillis, waiting > 0 && now.applied() == applied);
    applied = now.applied();
    return applyMillis >= limitMillis
        ? Optional.of(
            "no log entry was applied for " + applyMillis + " ms, with " + waiting + " waiting")
        : Optional.empty();
  }

  /** The commit index of a node that lacks entries is low too, so only the state's age shows it. */
  private Optional<String> lag(Sample now, long allowanceMillis) {
    Standing standing = now.standing();
    boolean follows = standing.role() != Role.LEADER && standing.contactAgeMillis() <= STALE_MILLIS;
    staleMillis =
        count(staleMillis, follows && standing.stateAgeMillis() > STALE_MILLIS + allowanceMillis);
    if (now.downloading()) {
      return Optional.of("is behind the leader, and downloads a snapshot");
    }
    return staleMillis >= ALONE_MILLIS
        ? Optional.of("has been behind the leader for over " + staleMillis + " ms")
        : Optional.empty();
  }

  private static long count(long millis, boolean continues) {
    return continues ? millis + SAMPLE_MILLIS : 0;
  }
}
