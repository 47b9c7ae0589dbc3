// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.propose;

import dev.stele.server.core.model.FeatureLevels;
import dev.stele.server.core.model.StoreMeta;
import dev.stele.server.port.Leadership;
import dev.stele.server.port.Ticker;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import java.time.Duration;
import java.time.Instant;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The wall-clock time that a leader gives its entries (decision 079). The time of changes never
 * decreases, so one stamp from the future would freeze it until then. The leader therefore uses the
 * median of the voters' clocks, which is its own unless that differs from the others. Thread-safe.
 */
public final class QuorumClock {
  /** Clocks that differ by no more than this agree. */
  static final long TOLERANCE_MILLIS = 1_000;

  /** How often the leader reads its peers' clocks, and how long a new leader waits for them. */
  static final long POLL_MILLIS = 1_000;

  /** How long the reading of a peer that has stopped responding still counts. */
  static final long READING_MILLIS = Duration.ofMinutes(1).toMillis();

  /** Without a peer to ask, a larger jump ahead is more likely a wrong clock than downtime. */
  static final long LONE_JUMP_MILLIS = Duration.ofDays(90).toMillis();

  /** The same while the peers have not responded yet: their clocks will settle it shortly. */
  static final long UNCONFIRMED_JUMP_MILLIS = Duration.ofMinutes(1).toMillis();

  /** How long a clock must persist after such a jump to be accepted. */
  static final long PROBATION_MILLIS = Duration.ofHours(1).toMillis();

  private static final long NONE = Long.MIN_VALUE;
  private static final Logger LOG = LoggerFactory.getLogger(QuorumClock.class);

  /** The other voters. No method blocks. */
  public interface Peers {
    Set<String> ids();

    /** A peer's clock; 0 if it does not report it. The future may fail, or never complete. */
    CompletableFuture<Long> askClock(String id);

    /** Called after each response. */
    void responded();
  }

  /** A peer's clock, read between two moments of this node's ticker. */
  private record Reading(long millis, long askedAt, long answeredAt) {
    long estimate(long own, long now) {
      long earliest = millis + (now - answeredAt);
      long latest = millis + (now - askedAt);
      return own >= earliest - TOLERANCE_MILLIS && own <= latest + TOLERANCE_MILLIS
          ? own
          : earliest;
    }
  }

  private final Ticker ticker;
  private final LongSupplier wallClock;
  private final Supplier<StoreMeta> meta;
  private final Peers peers;
  private final Map<String, Reading> readings = new HashMap<>();
  private long term = NONE;
  private long termBeganAt;
  private long polledAt;
  private int voters;
  private long lastOwn;
  private long lastMillis;
  private long lastAt;
  private long jumpedAt = NONE;
  private volatile long readyTerm = NONE;
  private volatile long errorMillis;

  /**
   * @param meta after the last applied entry
   */
  public QuorumClock(
      Ticker ticker,
      LongSupplier wallClock,
      Supplier<StoreMeta> meta,
      Peers peers,
      MeterRegistry meters) {
    this.ticker = ticker;
    this.wallClock = wallClock;
    this.meta = meta;
    this.peers = peers;
    Gauge.builder("stele.clock.error", this, clock -> clock.errorMillis / 1e3)
        .baseUnit("seconds")
        .description(
            "How far the leader's clock is ahead of the time that changes get; 0 on other nodes")
        .register(meters);
  }

  /**
   * Whether the leader of {@code leaderTerm} knows a quorum's clocks, or has waited long enough.
   */
  public boolean isReady(long leaderTerm) {
    int level = meta.get().featureLevel();
    if (level > 0 && level < FeatureLevels.CHANGE_TIMES) {
      // No time is recorded yet, and peers of an earlier release would not report theirs.
      return true;
    }
    if (readyTerm != leaderTerm) {
      poll(leaderTerm);
      checkReady();
    }
    return readyTerm == leaderTerm;
  }

  private synchronized void checkReady() {
    boolean hasQuorum = 2 * (readings.size() + 1) > voters;
    if (hasQuorum || now() - termBeganAt >= POLL_MILLIS) {
      readyTerm = term;
    }
  }

  /** One thread calls this several times a second. */
  public void maintain(Leadership.Standing standing) {
    if (standing.role() != Leadership.Role.LEADER || !standing.ready()) {
      errorMillis = 0;
      return;
    }
    poll(standing.term());
    if (isReady(standing.term())) {
      measure();
    }
  }

  /**
   * Uses the reading of {@link #millis}, so that a pause of this process is not taken for an error.
   */
  private synchronized void measure() {
    long time = Math.max(meta.get().timeMillis(), millis());
    report(lastOwn - time, time);
  }

  private void report(long error, long time) {
    boolean wasWrong = errorMillis != 0;
    errorMillis = Math.abs(error) > 2 * TOLERANCE_MILLIS ? error : 0;
    if (errorMillis != 0 && !wasWrong) {
      LOG.atWarn()
          .log(
              "the leader's clock is {} s {} the other nodes or earlier changes, so changes get the time {}: check the clocks of all nodes",
              Math.abs(error) / 1_000,
              error > 0 ? "ahead of" : "behind",
              Instant.ofEpochMilli(time));
    } else if (errorMillis == 0 && wasWrong) {
      LOG.atInfo().log("changes get the time of the leader's clock again");
    }
  }

  private void poll(long leaderTerm) {
    Set<String> ids = peers.ids();
    long now = now();
    if (beginPoll(leaderTerm, ids, now)) {
      for (String id : ids) {
        CompletableFuture<Long> unused =
            peers
                .askClock(id)
                .whenComplete((millis, failure) -> {
                  answered(id, now, failure == null ? millis : 0);
                  peers.responded();
                });
      }
    }
  }

  private synchronized boolean beginPoll(long leaderTerm, Set<String> ids, long now) {
    if (leaderTerm < term || (leaderTerm == term && now - polledAt < POLL_MILLIS)) {
      return false;
    }
    if (leaderTerm > term) {
      term = leaderTerm;
      termBeganAt = now;
    }
    polledAt = now;
    voters = ids.size() + 1;
    readings.keySet().retainAll(ids);
    readings.values().removeIf(reading -> now - reading.answeredAt() > READING_MILLIS);
    return true;
  }

  private synchronized void answered(String id, long askedAt, long millis) {
    if (millis > 0) {
      readings.put(id, new Reading(millis, askedAt, now()));
    }
  }

  /** The time for the next entry, in milliseconds since 1970. */
  public synchronized long millis() {
    long now = now();
    long own = wallClock.getAsLong();
    long continued =
        Math.max(meta.get().timeMillis(), lastMillis == 0 ? 0 : lastMillis + (now - lastAt));
    lastMillis = readings.isEmpty() ? alone(own, continued, now) : median(own, continued, now);
    lastOwn = own;
    lastAt = now;
    return lastMillis;
  }

  /** With an even number of clocks, the time that continues from the last entry breaks the tie. */
  private long median(long own, long continued, long now) {
    long[] clocks = new long[(readings.size() + 1) | 1];
    clocks[clocks.length - 1] = continued;
    int count = 0;
    clocks[count++] = own;
    for (Reading reading : readings.values()) {
      clocks[count++] = reading.estimate(own, now);
    }
    Arrays.sort(clocks);
    jumpedAt = NONE;
    return clocks[clocks.length / 2];
  }

  private long alone(long own, long continued, long now) {
    long trusted = voters > 1 ? UNCONFIRMED_JUMP_MILLIS : LONE_JUMP_MILLIS;
    if (continued == 0 || own - continued <= trusted) {
      jumpedAt = NONE;
      return own;
    }
    if (jumpedAt == NONE) {
      jumpedAt = now;
    }
    return now - jumpedAt < PROBATION_MILLIS ? continued : own;
  }

  private long now() {
    return TimeUnit.NANOSECONDS.toMillis(ticker.nanos());
  }
}
