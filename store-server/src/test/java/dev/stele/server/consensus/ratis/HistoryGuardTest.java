// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.stele.server.core.model.ClusterIdentity;
import dev.stele.server.lifecycle.Damage;
import dev.stele.server.lifecycle.Event;
import dev.stele.server.lifecycle.Lifecycle;
import dev.stele.server.lifecycle.State;
import dev.stele.server.port.LogPosition;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.CommitInfoProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto;
import org.apache.ratis.proto.RaftProtos.RaftRpcRequestProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteRequestProto;
import org.apache.ratis.server.protocol.TermIndex;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class HistoryGuardTest {
  private static final long NOW = 1_800_000_000;

  private final List<Event> reported = new ArrayList<>();
  private final Lifecycle lifecycle =
      new Lifecycle() {
        @Override
        public State state() {
          return new State.Serving();
        }

        @Override
        public void report(Event event) {
          reported.add(event);
        }
      };
  private final AtomicLong nanos = new AtomicLong();
  private boolean isAlone;
  private long unapplied;

  private HistoryGuard guard(LogPosition applied, long restoredTerm) {
    return guard("a", applied, restoredTerm);
  }

  private HistoryGuard guard(String cluster, LogPosition applied, long restoredTerm) {
    return guard(new ClusterIdentity(cluster, 0), applied, restoredTerm);
  }

  private HistoryGuard guard(ClusterIdentity own, LogPosition applied, long restoredTerm) {
    return new HistoryGuard(
        () -> Optional.of(own),
        Optional.empty(),
        () -> applied,
        new HistoryGuard.OwnRaft(
            () -> 6, () -> applied.index() + unapplied, () -> isAlone, () -> isAlone),
        restoredTerm,
        lifecycle,
        () -> Instant.ofEpochSecond(NOW),
        nanos::get);
  }

  private static AppendEntriesRequestProto append(long leaderTerm, long term, long index) {
    return AppendEntriesRequestProto.newBuilder()
        .setLeaderTerm(leaderTerm)
        .setPreviousLog(TermIndex.valueOf(term, index).toProto())
        .build();
  }

  @ParameterizedTest
  @CsvSource({"6, 5, 100", "6, 4, 99", "6, 6, 101", "5, 4, 120"})
  void acceptsALogThatMayHaveItsEntryAndIgnoresAFormerLeader(long leader, long term, long index)
      throws IOException {
    guard(new LogPosition(5, 100), 0).check(append(leader, term, index));
    assertThat(reported).isEmpty();
  }

  @ParameterizedTest
  @CsvSource({"6, 100", "6, 40", "4, 100", "4, 120"})
  void refusesEveryLeaderAfterOneThatLacksItsEntry(long term, long index) {
    HistoryGuard guard = guard(new LogPosition(5, 100), 0);
    assertThatThrownBy(() -> receive(guard, append(6, term, index)))
        .hasMessageContaining("committed entry 100");
    assertThat(reported)
        .singleElement()
        .isInstanceOfSatisfying(
            Event.DamageFound.class,
            found -> assertThat(found.damage().kind()).isEqualTo(Damage.Kind.AHEAD));
    assertThatThrownBy(() -> receive(guard, append(7, 7, 200))).isInstanceOf(IOException.class);
  }

  @Test
  void restoredNodeElectsNoLogFromBeforeItsRestore() throws IOException {
    HistoryGuard guard = guard(new LogPosition(1, 3), 500);
    receive(guard, vote(1));
    receive(guard, vote(501));
    assertThatThrownBy(() -> receive(guard, vote(320))).hasMessageContaining("earlier restore");
  }

  @Test
  void refusesAnotherClusterWhoseLogHasTheSameTerms() throws IOException {
    LogPosition applied = new LogPosition(6, 100);
    RaftRpcRequestProto sent =
        RaftRpcRequestProto.parseFrom(
            guard("b", applied, 0).stamp(RaftRpcRequestProto.getDefaultInstance()).toByteArray());
    AppendEntriesRequestProto append = append(6, 6, 100).toBuilder().setServerRequest(sent).build();
    receive(guard("b", applied, 0), append);

    HistoryGuard other = guard("a", applied, 0);
    assertThatThrownBy(() -> receive(other, append)).hasMessageContaining("data of cluster b");
    assertThatThrownBy(() -> receive(other, vote(6).toBuilder().setServerRequest(sent).build()))
        .hasMessageContaining("data of cluster b");
  }

  @Test
  void reportsAPeerOfAnotherRestoreUntilItStopsCalling() {
    LogPosition applied = new LogPosition(6, 100);
    RaftRpcRequestProto sent =
        guard(new ClusterIdentity("a", 7), applied, 0)
            .stamp(RaftRpcRequestProto.getDefaultInstance());
    HistoryGuard guard = guard(new ClusterIdentity("a", 8), applied, 0);
    assertThat(guard.foreignPeer()).isEmpty();

    assertThatThrownBy(
            () -> receive(guard, append(6, 6, 100).toBuilder().setServerRequest(sent).build()))
        .hasMessageContaining("it has epoch 7");
    assertThat(guard.foreignPeer()).isPresent();
    nanos.addAndGet(HistoryGuard.FOREIGN_FOR.toNanos());
    assertThat(guard.foreignPeer()).isEmpty();
  }

  @ParameterizedTest
  @CsvSource({
    "true, 100, 50, true",
    "true, 2, 50, true",
    "true, 50, 50, true",
    "true, 50, 100, false",
    "false, 100, 50, false"
  })
  void nodeRestoredAloneStopsUnlessTheOtherLeaderIsOldAndCameBack(
      boolean alone, long ownAge, long theirAge, boolean stops) {
    isAlone = alone;
    LogPosition applied = new LogPosition(6, 100);
    RaftRpcRequestProto sent =
        guard(new ClusterIdentity("a", NOW - theirAge), applied, 5)
            .stamp(RaftRpcRequestProto.getDefaultInstance());
    HistoryGuard guard = guard(new ClusterIdentity("a", NOW - ownAge), applied, 5);

    assertThatThrownBy(
            () -> receive(guard, append(6, 6, 100).toBuilder().setServerRequest(sent).build()))
        .isInstanceOf(IOException.class);

    assertThat(reported.contains(new Event.DamageFound(Damage.claimed("")))).isEqualTo(stops);
    assertThat(Damage.claimed("").kind()).isEqualTo(Damage.Kind.SECOND_CLUSTER);
  }

  @Test
  void restoredNodeFollowsNoLeaderThatHasSeenItCommit() throws IOException {
    HistoryGuard guard = guard(new LogPosition(1, 3), 500);
    assertThatThrownBy(() -> receive(guard, knowing(400, 9))).hasMessageContaining("already run");
    assertThatThrownBy(() -> receive(guard, append(400, 1, 3))).isInstanceOf(IOException.class);

    receive(guard, knowing(501, 3));
    receive(guard, append(501, 1, 3));
    assertThat(reported).isEmpty();

    // It has crashed before its store's first flush.
    unapplied = 6;
    guard(new LogPosition(1, 3), 500).check(knowing(501, 9));
  }

  @Test
  void memberOfAnEarlierRestoreReportsNoCommitToALeaderWithoutAnEpoch() {
    RaftRpcRequestProto sent =
        new HistoryGuard(
                Optional::empty,
                Optional.of("a"),
                () -> new LogPosition(1, 3),
                new HistoryGuard.OwnRaft(() -> 9, () -> 4, () -> true, () -> false),
                8,
                lifecycle,
                Instant::now,
                nanos::get)
            .stamp(RaftRpcRequestProto.getDefaultInstance());
    HistoryGuard old = guard(new LogPosition(6, 100), 5);
    assertThatThrownBy(
            () -> receive(old, append(9, 1, 3).toBuilder().setServerRequest(sent).build()))
        .hasMessageContaining("has not begun one");
  }

  @Test
  void restoredNodeInstallsNoSnapshotOfALeaderThatItRefuses() throws IOException {
    HistoryGuard guard = guard(new LogPosition(1, 3), 500);
    RaftRpcRequestProto unstamped = RaftRpcRequestProto.getDefaultInstance();
    InstallSnapshotRequestProto notice =
        InstallSnapshotRequestProto.newBuilder().setLeaderTerm(501).build();
    assertThatThrownBy(() -> receive(guard, knowing(501, 9))).hasMessageContaining("already run");
    assertThatThrownBy(() -> guard.admit(unstamped, notice)).hasMessageContaining("not accepted");

    receive(guard, knowing(501, 3));
    guard.admit(unstamped, notice);
  }

  private static void receive(HistoryGuard guard, AppendEntriesRequestProto request)
      throws IOException {
    guard.admit(request.getServerRequest(), request);
    guard.check(request);
  }

  private static void receive(HistoryGuard guard, RequestVoteRequestProto request)
      throws IOException {
    guard.admit(request.getServerRequest(), request);
  }

  private static AppendEntriesRequestProto knowing(long leaderTerm, long followerCommit) {
    return append(leaderTerm, 1, 3).toBuilder()
        .addCommitInfos(CommitInfoProto.newBuilder().setCommitIndex(followerCommit))
        .build();
  }

  private static RequestVoteRequestProto vote(long lastTerm) {
    return RequestVoteRequestProto.newBuilder()
        .setCandidateLastEntry(TermIndex.valueOf(lastTerm, 9).toProto())
        .build();
  }
}
