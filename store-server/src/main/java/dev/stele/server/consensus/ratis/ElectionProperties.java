// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis;

import java.io.File;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.apache.ratis.conf.RaftProperties;
import org.apache.ratis.server.DivisionProperties;
import org.apache.ratis.server.RaftServerConfigKeys;
import org.apache.ratis.util.MemoizedSupplier;
import org.apache.ratis.util.TimeDuration;
import org.jspecify.annotations.Nullable;

/**
 * Takes part in Ratis's elections through the properties that Ratis reads during them.
 *
 * <p>The first election after a start gets the same timeouts as later ones. For that election,
 * Ratis reads its properties at every round instead of the division's timeouts. Without the
 * backoff, a candidate on slow disks would time out in every round, and keep the other nodes from
 * campaigning.
 *
 * <p>A node that is alone in its cluster has no leader to wait for, so it campaigns at once.
 *
 * <p>Each leadership must pass the {@link WinnerGate}. Only the constructor of Ratis's leader state
 * reads the heartbeat check's property, after it has read the term. The state machine is notified
 * too late: from then on, even stopping the leader appends its first entry.
 */
final class ElectionProperties extends RaftProperties {
  private static final TimeDuration ALONE_MIN = TimeDuration.valueOf(25, TimeUnit.MILLISECONDS);
  private static final TimeDuration ALONE_MAX = ALONE_MIN.multiply(2);

  private final Supplier<@Nullable DivisionProperties> timeouts;
  private final Supplier<Boolean> startedAlone;
  private final WinnerGate gate;

  /** The timeouts are null until the server is built. */
  ElectionProperties(
      RaftProperties configured,
      Supplier<@Nullable DivisionProperties> timeouts,
      Supplier<Boolean> isAlone,
      WinnerGate gate) {
    super(configured);
    this.gate = gate;
    this.timeouts = timeouts;
    // Ratis reads the minimum and then the maximum, and fails if the latter is smaller.
    this.startedAlone = MemoizedSupplier.valueOf(isAlone);
  }

  @Override
  public TimeDuration getTimeDuration(String name, TimeDuration fallback, TimeUnit unit) {
    // An explicit setting stays in effect.
    DivisionProperties current = getRaw(name) == null ? timeouts.get() : null;
    if (current != null && name.equals(RaftServerConfigKeys.Rpc.FIRST_ELECTION_TIMEOUT_MIN_KEY)) {
      return limited(current.minRpcTimeout(), ALONE_MIN);
    }
    if (current != null && name.equals(RaftServerConfigKeys.Rpc.FIRST_ELECTION_TIMEOUT_MAX_KEY)) {
      return limited(current.maxRpcTimeout(), ALONE_MAX);
    }
    return super.getTimeDuration(name, fallback, unit);
  }

  @Override
  public Boolean getBoolean(String name, Boolean fallback) {
    if (name.equals(RaftServerConfigKeys.Read.LEADER_HEARTBEAT_CHECK_ENABLED_KEY)) {
      gate.beforeLeading();
    }
    return super.getBoolean(name, fallback);
  }

  /**
   * The only list of files is the one storage directory, so a comma or "${" is part of its path.
   */
  @Override
  public List<File> getFiles(String name, List<File> fallback) {
    String path = getRaw(name);
    return path == null ? fallback : List.of(new File(path));
  }

  private TimeDuration limited(TimeDuration usual, TimeDuration ifAlone) {
    return startedAlone.get() ? TimeDuration.min(usual, ifAlone) : usual;
  }
}
