// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis.patch;

import dev.stele.server.port.Ticker;
import java.time.Duration;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.server.DivisionProperties;
import org.apache.ratis.server.RaftServer.Division;
import org.apache.ratis.util.TimeDuration;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Lengthens the election timeouts while this node or its leader is overloaded. Such a node pauses
 * for garbage collection, and an election would only move the load to the next one. Thread-safe.
 */
public final class ElectionTimeouts implements DivisionProperties {
  /** How long the minimum stays long after an overload. */
  static final Duration HOLD = Duration.ofSeconds(10);

  private static final TimeDuration LONG_MIN = TimeDuration.ONE_SECOND;
  private static final TimeDuration LONG_MAX = LONG_MIN.multiply(2);

  private static final Logger LOG = LoggerFactory.getLogger(ElectionTimeouts.class);

  private final DivisionProperties configured;
  private final Ticker ticker;
  private volatile long ownUntilNanos;
  private volatile long leaderUntilNanos;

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

  /** Marks the append of an overloaded leader, in a field that Ratis does not use for appends. */
  public static AppendEntriesRequestProto sending(Division from, AppendEntriesRequestProto append) {
    return from.properties() instanceof ElectionTimeouts own && own.isAhead(own.ownUntilNanos)
        ? append.toBuilder()
            .setServerRequest(append.getServerRequest().toBuilder().setTimeoutMs(HOLD.toMillis()))
            .build()
        : append;
  }

  /** Follows the mark of {@link #sending}. */
  public static void received(Division at, AppendEntriesRequestProto append) {
    if (append.getServerRequest().getTimeoutMs() != 0
        && at.properties() instanceof ElectionTimeouts own) {
      own.leaderUntilNanos = own.ticker.nanos() + HOLD.toNanos();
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
    return choose(configured.minRpcTimeout(), LONG_MIN, 0);
  }

  /** Stays long for longer, because Ratis reads it second, and fails if it is below the minimum. */
  @Override
  public TimeDuration maxRpcTimeout() {
    return choose(configured.maxRpcTimeout(), LONG_MAX, HOLD.toNanos());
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
