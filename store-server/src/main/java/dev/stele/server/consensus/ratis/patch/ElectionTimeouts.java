// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis.patch;

import dev.stele.server.port.Ticker;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.server.DivisionProperties;
import org.apache.ratis.server.RaftServer.Division;
import org.apache.ratis.util.TimeDuration;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Lengthens the election timeouts in two situations. Thread-safe.
 *
 * <p>While this node or its leader is overloaded, it pauses for garbage collection, and an election
 * would only move the load to the next node.
 *
 * <p>A vote takes four disk syncs and a round trip. If that exceeds the timeout, every round fails.
 * So the timeouts double with each failed round, until there is a leader.
 */
public final class ElectionTimeouts implements DivisionProperties {
  /** How long the minimum stays long after an overload. */
  static final Duration HOLD = Duration.ofSeconds(10);

  /** Without another round, the backoff ends after this time. */
  static final Duration BACKOFF_HOLD = Duration.ofMinutes(1);

  static final int MAX_FACTOR = 32;

  /** Pre-votes need no disk, and they also time out at a node that is merely cut off. */
  static final int MAX_PRE_VOTE_FACTOR = 4;

  private static final TimeDuration LONG_MIN = TimeDuration.ONE_SECOND;
  private static final TimeDuration LONG_MAX = LONG_MIN.multiply(2);

  private static final Logger LOG = LoggerFactory.getLogger(ElectionTimeouts.class);

  private final DivisionProperties configured;
  private final Ticker ticker;
  private volatile long ownUntilNanos;
  private volatile long leaderUntilNanos;
  private volatile Backoff backoff = Backoff.NONE;

  /** Ratis reads the minimum and then the maximum, and fails if the latter is smaller. */
  @SuppressWarnings("ThreadLocalUsage") // One JVM can run several nodes. The maximum removes it.
  private final ThreadLocal<TimeDuration> backedOffMin = new ThreadLocal<>();

  /**
   * @param term of the latest round; 0 if there was none since the last leader
   */
  private record Backoff(long term, int factor, long untilNanos) {
    static final Backoff NONE = new Backoff(0, 1, 0);
  }

  ElectionTimeouts(DivisionProperties configured, Ticker ticker) {
    this.configured = configured;
    this.ticker = ticker;
    ownUntilNanos = ticker.nanos() - HOLD.toNanos();
    leaderUntilNanos = ownUntilNanos;
  }

  /** Call before the division starts. */
  public static ElectionTimeouts installAt(Division division, Ticker ticker) {
    ElectionTimeouts timeouts = new ElectionTimeouts(division.properties(), ticker);
    RatisInternals.get().replaceProperties(division, timeouts);
    return timeouts;
  }

  /** This node is overloaded now. */
  public void overloaded() {
    if (!isAhead(ownUntilNanos)) {
      LOG.warn(
          "clients need more memory than this node has. Until that ends, the election timeout is at least 1 s. `stele cluster clients` shows the largest callers");
    }
    ownUntilNanos = ticker.nanos() + HOLD.toNanos();
  }

  public static boolean isOverloaded(Division division) {
    return division.properties() instanceof ElectionTimeouts own && own.isAhead(own.ownUntilNanos);
  }

  /** Marks the append of an overloaded leader, in a field that Ratis does not use for appends. */
  public static AppendEntriesRequestProto sending(Division from, AppendEntriesRequestProto append) {
    return isOverloaded(from)
        ? append.toBuilder()
            .setServerRequest(append.getServerRequest().toBuilder().setTimeoutMs(HOLD.toMillis()))
            .build()
        : append;
  }

  /** The timeouts of {@code division}, unless it has Ratis's own. */
  public static Optional<ElectionTimeouts> of(Division division) {
    return division.properties() instanceof ElectionTimeouts own
        ? Optional.of(own)
        : Optional.empty();
  }

  /** This node asks for votes in {@code term}, or is asked. Any earlier round has failed. */
  public synchronized void round(long term) {
    Backoff last = backoff();
    if (term > last.term()) {
      int factor = last.term() == 0 ? last.factor() : Math.min(2 * last.factor(), MAX_FACTOR);
      backoff = new Backoff(term, factor, ticker.nanos() + BACKOFF_HOLD.toNanos());
    }
  }

  /** A request for a pre-vote was given up after {@code nanos}, without a response. */
  public synchronized void preVoteUnanswered(long nanos) {
    Backoff last = backoff();
    // A shorter wait ended because the other nodes had decided the round.
    long minNanos = configured.minRpcTimeout().toLong(TimeUnit.NANOSECONDS) * last.factor();
    if (nanos >= minNanos && last.factor() < MAX_PRE_VOTE_FACTOR) {
      backoff =
          new Backoff(last.term(), 2 * last.factor(), ticker.nanos() + BACKOFF_HOLD.toNanos());
    }
  }

  /** There is a leader. */
  public void elected() {
    backoff = Backoff.NONE;
  }

  private Backoff backoff() {
    Backoff last = backoff;
    return last.untilNanos() != 0 && isAhead(last.untilNanos()) ? last : Backoff.NONE;
  }

  /** Follows the mark of {@link #sending}, and ends the backoff if a current leader sent it. */
  public static void received(Division at, AppendEntriesRequestProto append) {
    if (!(at.properties() instanceof ElectionTimeouts own)) {
      return;
    }
    if (append.getServerRequest().getTimeoutMs() != 0) {
      own.leaderUntilNanos = own.ticker.nanos() + HOLD.toNanos();
    }
    if (own.backoff.untilNanos() != 0 && append.getLeaderTerm() >= at.getInfo().getCurrentTerm()) {
      own.elected();
    }
  }

  private boolean isAhead(long nanos) {
    return nanos - ticker.nanos() > 0;
  }

  private TimeDuration choose(TimeDuration usual, TimeDuration longer, long extraNanos) {
    return isAhead(ownUntilNanos + extraNanos) || isAhead(leaderUntilNanos + extraNanos)
        ? TimeDuration.max(usual, longer)
        : usual;
  }

  @Override
  public TimeDuration minRpcTimeout() {
    int factor = backoff().factor();
    if (factor == 1) {
      return choose(configured.minRpcTimeout(), LONG_MIN, 0);
    }
    TimeDuration min = choose(configured.minRpcTimeout().multiply(factor), LONG_MIN, 0);
    backedOffMin.set(min);
    return min;
  }

  /** Stays long for longer, because Ratis reads it second, and fails if it is below the minimum. */
  @Override
  public TimeDuration maxRpcTimeout() {
    int factor = backoff().factor();
    TimeDuration usual = configured.maxRpcTimeout();
    TimeDuration max =
        choose(factor == 1 ? usual : usual.multiply(factor), LONG_MAX, HOLD.toNanos());
    TimeDuration min = backedOffMin.get();
    if (min == null) {
      return max;
    }
    backedOffMin.remove();
    return TimeDuration.max(min, max);
  }

  @Override
  public TimeDuration rpcSleepTime() {
    return configured.rpcSleepTime();
  }

  @Override
  public TimeDuration rpcSlownessTimeout() {
    return configured.rpcSlownessTimeout();
  }
}
