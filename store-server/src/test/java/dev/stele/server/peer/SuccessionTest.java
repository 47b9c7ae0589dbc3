// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.peer;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.proto.peer.v1.NodeResponse;
import dev.stele.proto.v1.NodeAlarm;
import dev.stele.proto.v1.NodeStatus;
import dev.stele.server.peer.Succession.Cause;
import dev.stele.server.peer.Succession.Self;
import dev.stele.server.peer.Succession.Step;
import dev.stele.server.port.Alarm;
import dev.stele.server.port.Health;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

final class SuccessionTest {
  private static final Self STALLED =
      new Self(new Health(Optional.of("hangs"), true, Optional.empty()), false, 0);
  private static final Self LOW = new Self(Health.WELL, true, 0);

  private final Succession succession = new Succession();
  private long seconds;

  private static Self syncing(long millis) {
    return new Self(
        new Health(Optional.empty(), false, Optional.of(new Health.Syncs(millis, millis))),
        false,
        0);
  }

  private static NodeResponse.Builder peer(String id, Alarm... alarms) {
    NodeStatus.Builder status = NodeStatus.newBuilder().setId(id).setHealthy(true);
    for (Alarm alarm : alarms) {
      status.addAlarms(NodeAlarm.newBuilder().setName(alarm.name()));
    }
    return NodeResponse.newBuilder().setStatus(status).setSyncMillis(1);
  }

  /** The first step within an hour, in a cluster of three voters. */
  private Optional<Step> step(Self self, NodeResponse.Builder... peers) {
    List<NodeResponse> reports = Stream.of(peers).map(NodeResponse.Builder::build).toList();
    Optional<Step> step = Optional.empty();
    for (long end = seconds + 3_600; step.isEmpty() && seconds < end; seconds++) {
      step = succession.next(self, reports, 3, seconds * 1_000_000_000);
    }
    return step;
  }

  @Test
  void aLowLeaderGivesWayOnlyWhileAMajorityHasSpace() {
    assertThat(step(LOW, peer("a"), peer("b"))).hasValue(new Step(Cause.LOW_SPACE, "a"));
    assertThat(step(LOW, peer("a"), peer("b")))
        .as("the next attempt")
        .hasValue(new Step(Cause.LOW_SPACE, "b"));
    assertThat(seconds).isEqualTo(Succession.ATTEMPT_EVERY.toSeconds() + 1);
    assertThat(step(LOW, peer("a"), peer("b", Alarm.DISK_LOW))).isEmpty();
    assertThat(step(LOW, peer("a"), peer("b", Alarm.STALLED))).isEmpty();
    assertThat(step(LOW, peer("a"))).as("one is silent").isEmpty();
  }

  @Test
  void aLeaderGivesWayOnlyIfAMajorityReportsThatItCannotCallIt() {
    NodeResponse.Builder cutOff = peer("a").setCannotCallLeader(true);
    assertThat(step(syncing(1), cutOff, peer("b").setCannotCallLeader(true)))
        .hasValue(new Step(Cause.API_BLOCKED, "a"));
    assertThat(step(syncing(1), cutOff, peer("b"))).isEmpty();
    assertThat(step(syncing(1), cutOff)).as("another API port is closed too").isEmpty();
  }

  @Test
  void aStalledLeaderGivesWayToTheBestOfAWorkingMajority() {
    assertThat(step(STALLED, peer("a", Alarm.DISK_LOW), peer("b")))
        .hasValue(new Step(Cause.STALLED, "b"));
    assertThat(seconds).isEqualTo(2);
    assertThat(step(STALLED, peer("a", Alarm.STALLED), peer("b"))).isEmpty();
    assertThat(step(STALLED, peer("a", Alarm.CORRUPT), peer("b")))
        .hasValue(new Step(Cause.STALLED, "b"));
  }

  @Test
  void aStalledLeaderStaysIfItsPeersCannotApplyEither() {
    NodeResponse.Builder unready = peer("a");
    unready.getStatusBuilder().setHealthy(false).setApplied(7);
    assertThat(step(STALLED, unready.setCommitIndex(9), peer("b"))).isEmpty();
    assertThat(step(STALLED, unready.setCommitIndex(7), peer("b"))).isPresent();
  }

  @Test
  void aLeaderGivesWayIfItsDiskStaysFarSlowerThanAQuorums() {
    assertThat(step(syncing(300), peer("a"), peer("b"))).hasValue(new Step(Cause.SLOW_DISK, "a"));
    assertThat(seconds).isEqualTo(Succession.SETTLE.toSeconds() + 1);
  }

  @Test
  void otherSlowDisksChangeNothing() {
    assertThat(step(syncing(1), peer("a").setSyncMillis(300), peer("b"))).isEmpty();
    assertThat(step(syncing(300), peer("a").setSyncMillis(100), peer("b"))).isEmpty();
    assertThat(step(syncing(99), peer("a"), peer("b"))).isEmpty();
    assertThat(step(syncing(300), peer("a").clearSyncMillis(), peer("b")))
        .as("an older release")
        .isEmpty();
  }

  @Test
  void onlyAFitVoterGetsLeadershipByPriority() {
    NodeResponse.Builder unready = peer("a").setLeaderPriority(1);
    unready.getStatusBuilder().setHealthy(false);
    assertThat(step(syncing(1), unready, peer("b"))).isEmpty();
    assertThat(step(syncing(1), peer("a", Alarm.DISK_LOW).setLeaderPriority(1))).isEmpty();
    assertThat(step(syncing(1), peer("a").setLeaderPriority(1).setSyncMillis(60))).isEmpty();
    assertThat(step(new Self(Health.WELL, false, 1), peer("a").setLeaderPriority(1))).isEmpty();
    assertThat(step(syncing(1), peer("a").setLeaderPriority(1), peer("b").setLeaderPriority(2)))
        .hasValue(new Step(Cause.PRIORITY, "b"));
  }

  @Test
  void aPreferredVoterThatKeepsLosingLeadershipWaitsLongerEachTime() {
    List<Long> waits = new ArrayList<>();
    for (int round = 0; round < 8; round++) {
      long before = seconds + 1;
      assertThat(step(syncing(1), peer("a").setLeaderPriority(1))).isPresent();
      waits.add(seconds - before);
      succession.reset();
    }
    assertThat(waits).containsExactly(10L, 20L, 40L, 80L, 160L, 320L, 640L, 640L);
  }
}
