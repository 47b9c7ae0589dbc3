// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis.transport;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.common.NodeTls;
import dev.stele.server.port.Network;
import dev.stele.server.port.NodeAddress;
import dev.stele.server.port.PeerIdentity;
import java.io.IOException;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.CommitInfoProto;
import org.apache.ratis.server.DivisionInfo;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.leader.LeaderState;
import org.apache.ratis.server.leader.LogAppender;
import org.apache.ratis.server.raftlog.RaftLog;
import org.junit.jupiter.api.Test;

final class AppendRequestsTest {
  private long nanos;
  private long term = 2;
  private long committed = 7;
  private long followerCommitted = 7;
  private int builds;
  private final AppendRequests requests = new AppendRequests(appender(), settings());

  @Test
  void anIdleLeaderRepeatsItsHeaderForTwoSeconds() throws IOException {
    for (int i = 0; i < 10; i++) {
      assertThat(heartbeat()).containsExactly(7L, 7L);
    }
    assertThat(builds).isEqualTo(1);

    heartbeat();
    assertThat(builds).isEqualTo(2);
  }

  @Test
  void eachHeartbeatHasTheLatestCommitIndexes() throws IOException {
    heartbeat();
    committed = 8;
    assertThat(heartbeat()).containsExactly(8L, 7L);
    followerCommitted = 8;
    assertThat(heartbeat()).containsExactly(8L, 8L);
  }

  @Test
  void ratisChecksTheFirstHeartbeatAfterTheTermHasChanged() throws IOException {
    heartbeat();
    term++;
    heartbeat();

    assertThat(builds).isEqualTo(2);
  }

  private List<Long> heartbeat() throws IOException {
    nanos += Duration.ofMillis(200).toNanos();
    return AppendEntriesRequestProto.parseFrom(requests.of(2, committed + 1, List.of()).header())
        .getCommitInfosList()
        .stream()
        .map(CommitInfoProto::getCommitIndex)
        .toList();
  }

  private AppendEntriesRequestProto build() {
    builds++;
    return AppendEntriesRequestProto.newBuilder()
        .setLeaderTerm(term)
        .addCommitInfos(CommitInfoProto.newBuilder().setCommitIndex(committed))
        .addCommitInfos(CommitInfoProto.newBuilder().setCommitIndex(followerCommitted))
        .build();
  }

  private LogAppender appender() {
    RaftLog log = fake(RaftLog.class, Map.of("getLastCommittedIndex", () -> committed));
    DivisionInfo info = fake(DivisionInfo.class, Map.of("getCurrentTerm", () -> term));
    RaftServer.Division server = fake(RaftServer.Division.class, Map.of("getInfo", () -> info));
    LeaderState leader =
        fake(
            LeaderState.class,
            Map.of(
                "isFollowerBootstrapping",
                () -> false,
                "newAppendEntriesRequestProto",
                this::build));
    return fake(
        LogAppender.class,
        Map.of(
            "getRaftLog",
            () -> log,
            "getServer",
            () -> server,
            "getLeaderState",
            () -> leader,
            "getCallId",
            () -> 0L));
  }

  /** The other methods return null. */
  private static <T> T fake(Class<T> type, Map<String, Supplier<?>> answers) {
    return type.cast(
        Proxy.newProxyInstance(
            type.getClassLoader(),
            new Class<?>[] {type},
            (_, method, _) -> answers.getOrDefault(method.getName(), () -> null).get()));
  }

  private TransportSettings settings() {
    return new TransportSettings(
        new PeerIdentity("n0", "a secret of this test"),
        NodeTls.OFF,
        _ -> {},
        _ -> false,
        "",
        "",
        Network.REAL,
        _ -> {},
        (_, _, _) -> {},
        new TransportSettings.HistoryCheck() {},
        null,
        () -> nanos,
        Duration.ofMillis(300),
        Duration.ofMillis(600),
        _ -> new NodeAddress("", "", ""));
  }
}
