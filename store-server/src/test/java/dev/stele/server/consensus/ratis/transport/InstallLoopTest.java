// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis.transport;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.consensus.ratis.transport.SnapshotNotifier.InstallRule;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;
import java.util.function.BooleanSupplier;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.leader.FollowerInfo;
import org.apache.ratis.server.leader.LeaderState;
import org.apache.ratis.server.leader.LogAppender;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.server.raftlog.RaftLog;
import org.apache.ratis.statemachine.StateMachine;
import org.junit.jupiter.api.Test;

/**
 * A leader whose log begins at entry 100, and a follower whose state ends at 99 and that reports
 * each request to install a snapshot.
 */
final class InstallLoopTest {
  private static final long START = 100;
  private static final long END = 200;
  private static final int TURNS = 50;

  private long next = START;
  private long installed = -1;

  private int notices(BooleanSupplier isNeeded) {
    int notices = 0;
    for (int turn = 0; turn < TURNS && isNeeded.getAsBoolean(); turn++) {
      notices++;
      installed = START - 1;
      next = START;
    }
    return notices;
  }

  /** Ratis stops only for a snapshot index, but setting that also marks the entries as matched. */
  @Test
  void ratisRepeatsInstallSnapshotNotificationForever() {
    LogAppender appender = appender();
    assertThat(notices(() -> appender.shouldNotifyToInstallSnapshot() != null)).isEqualTo(TURNS);
  }

  @Test
  void isReportedOnce() {
    assertThat(notices(() -> new InstallRule(START, END).isNeeded(next, installed, false)))
        .isEqualTo(1);
  }

  /** Ratis's own rule, with the leader and the follower of this test. */
  private LogAppender appender() {
    FollowerInfo follower =
        fake(
            FollowerInfo.class,
            (proxy, method, arguments) ->
                switch (method.getName()) {
                  case "getNextIndex" -> next;
                  case "getSnapshotIndex" -> 0L;
                  default -> throw new UnsupportedOperationException(method.getName());
                });
    RaftLog log =
        fake(
            RaftLog.class,
            (proxy, method, arguments) ->
                switch (method.getName()) {
                  case "getStartIndex" -> START;
                  case "getNextIndex" -> END;
                  case "getTermIndex" -> {
                    long index = (long) arguments[0];
                    yield index < START ? null : TermIndex.valueOf(1, index);
                  }
                  default -> throw new UnsupportedOperationException(method.getName());
                });
    LeaderState leader = fake(LeaderState.class, (proxy, method, arguments) -> false);
    StateMachine state = fake(StateMachine.class, (proxy, method, arguments) -> null);
    RaftServer.Division division =
        fake(RaftServer.Division.class, (proxy, method, arguments) -> state);
    return fake(
        LogAppender.class,
        (proxy, method, arguments) ->
            switch (method.getName()) {
              case "getFollower" -> follower;
              case "getRaftLog" -> log;
              case "getLeaderState" -> leader;
              case "getServer" -> division;
              default -> InvocationHandler.invokeDefault(proxy, method, arguments);
            });
  }

  private static <T> T fake(Class<T> type, InvocationHandler handler) {
    return type.cast(Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, handler));
  }
}
