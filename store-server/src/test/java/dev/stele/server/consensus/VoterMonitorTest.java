// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.consensus.ratis.ClusterConfiguration.Progress;
import dev.stele.server.consensus.readindex.RaftView.Voters;
import dev.stele.server.port.Alarm;
import dev.stele.server.port.Alarms;
import dev.stele.server.port.Leadership.Role;
import dev.stele.server.port.Leadership.Standing;
import dev.stele.server.port.NodeAddress;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Test;

final class VoterMonitorTest {
  private final SimpleMeterRegistry meters = new SimpleMeterRegistry();
  private final Alarms alarms = new Alarms(Alarms.Listener.NONE);
  private final Map<String, Long> silentMillis = new HashMap<>();
  private final Map<String, Long> commits = new HashMap<>();
  private final Map<String, Long> lagEntries = new HashMap<>();
  private boolean usesRaft = true;
  private final VoterMonitor monitor =
      new VoterMonitor(
          "a",
          Duration.ofSeconds(1),
          this::progress,
          id -> Optional.of(new NodeAddress(id, id + ":7400", id + ":7401")),
          () -> usesRaft,
          alarms,
          meters);
  private Voters voters = new Voters(Set.of("a", "b", "c"), Set.of());
  private long term = 1;
  private long commitIndex = 1_000_000;
  private long nowMillis;
  private int samples;

  private Progress progress() {
    samples++;
    return new Progress(commits, silentMillis);
  }

  private void elect() {
    term++;
    silentMillis.replaceAll((_, _) -> 0L);
  }

  private void lead(int seconds, String... responding) {
    for (int i = 0; i < seconds; i++) {
      voters.current().forEach(id -> silentMillis.merge(id, 1_000L, Long::sum));
      commitIndex += 10_000;
      for (String id : responding) {
        silentMillis.put(id, 50L);
        commits.put(id, commitIndex - lagEntries.getOrDefault(id, 0L));
      }
      check(Role.LEADER, 0);
    }
  }

  private void follow(int seconds, long contactAgeMillis) {
    for (int i = 0; i < seconds; i++) {
      check(Role.FOLLOWER, contactAgeMillis);
    }
  }

  private void check(Role role, long contactAgeMillis) {
    nowMillis += 1_000;
    monitor.check(
        new Standing(role, term, Optional.empty(), true, contactAgeMillis, commitIndex),
        voters,
        nowMillis);
  }

  /** The alarm, and each series as the last part of its name or its peer, with its value. */
  private String shown() {
    List<String> series =
        meters.find("stele.voter.up").gauges().stream()
            .map(it -> Objects.requireNonNull(it.getId().getTag("peer")) + "=" + (int) it.value())
            .sorted()
            .toList();
    return "%s of %s %s%s"
        .formatted(
            value("stele.failures.tolerated"),
            value("stele.voters"),
            series,
            alarms.isRaised(Alarm.VOTER_DOWN) ? " alarm" : "");
  }

  private String value(String name) {
    return meters.find(name).gauges().stream()
        .map(it -> Integer.toString((int) it.value()))
        .findAny()
        .orElse("?");
  }

  @Test
  void aVoterIsDownAfterTenSecondsAndUpAtItsNextResponse() {
    lead(2, "b", "c");
    lead(9, "b");
    assertThat(shown()).isEqualTo("1 of 3 [a=1, b=1, c=1]");
    lead(1, "b");
    assertThat(shown()).isEqualTo("0 of 3 [a=1, b=1, c=0] alarm");
    assertThat(alarms.raised().get(Alarm.VOTER_DOWN))
        .contains("Raft port of c (c:7401)", "0 of 3 voters");
    lead(1, "b", "c");
    assertThat(shown()).isEqualTo("1 of 3 [a=1, b=1, c=1]");
  }

  @Test
  void anIdleLeaderSamplesLessOftenAndStillFindsAVoterDownAfterTenSeconds() {
    lead(12, "b", "c");
    samples = 0;
    for (int i = 0; i < 10; i++) {
      check(Role.LEADER, 0);
    }
    assertThat(samples).isEqualTo(5);

    for (long second = 1; second <= 10; second++) {
      assertThat(shown()).isEqualTo("1 of 3 [a=1, b=1, c=1]");
      silentMillis.put("c", second * 1_000);
      check(Role.LEADER, 0);
    }
    assertThat(shown()).isEqualTo("0 of 3 [a=1, b=1, c=0] alarm");
  }

  @Test
  void aVoterThatIsOverTenSecondsBehindCannotReplaceAnother() {
    lead(11, "b", "c");
    for (long seconds : new long[] {3, 10, 0, 11, 30, 12, 9}) {
      lagEntries.put("c", seconds * 10_000);
      for (int i = 0; i < 15; i++) {
        lead(1, "b", "c");
        assertThat(shown()).isEqualTo((seconds > 10 ? 0 : 1) + " of 3 [a=1, b=1, c=1]");
      }
    }
  }

  @Test
  void aNewLeaderJudgesALagOnlyAfterTenSeconds() {
    lagEntries.put("c", 500_000L);
    lead(10, "b", "c");
    assertThat(shown()).isEqualTo("? of 3 [a=1, b=1, c=1]");
    lead(1, "b", "c");
    assertThat(shown()).isEqualTo("0 of 3 [a=1, b=1, c=1]");
  }

  @Test
  void anElectionNeitherRevivesAVoterNorEndsTheAlarm() {
    lead(11, "b");
    elect();
    lead(10, "b");
    assertThat(shown()).isEqualTo("? of 3 [a=1, b=1] alarm");
    lead(1, "b");
    assertThat(shown()).isEqualTo("0 of 3 [a=1, b=1, c=0] alarm");
    follow(19, 0);
    assertThat(shown()).isEqualTo("? of 3 [] alarm");
    follow(1, 0);
    assertThat(shown()).isEqualTo("? of 3 []");
  }

  @Test
  void aPauseOfTheLeaderBlamesNoVoter() {
    lead(20, "b", "c");
    nowMillis += 60_000;
    silentMillis.replaceAll((_, _) -> 60_000L);
    lead(1);
    assertThat(shown()).isEqualTo("? of 3 [a=1]");
  }

  @Test
  void aLeaderThatStepsDownDuringACheckBlamesNoVoter() {
    lead(20, "b", "c");
    silentMillis.clear();
    commitIndex++;
    check(Role.LEADER, 0);
    assertThat(shown()).isEqualTo("? of 3 [a=1]");
  }

  @Test
  void aVoterWithoutALeaderToleratesNoFailure() {
    follow(10, Long.MAX_VALUE);
    assertThat(shown()).isEqualTo("? of 3 []");
    follow(1, Long.MAX_VALUE);
    assertThat(shown()).isEqualTo("0 of 3 [] alarm");
    follow(1, 0);
    assertThat(shown()).isEqualTo("? of 3 []");
  }

  @Test
  void aQuarantinedVoterSaysNothingAboutTheLeader() {
    follow(11, Long.MAX_VALUE);
    usesRaft = false;
    follow(1, Long.MAX_VALUE);
    assertThat(shown()).isEqualTo("? of 3 []");
  }

  @Test
  void onlyTheIncarnationThatVotesCounts() {
    lead(11, "b", "c~2");
    assertThat(shown()).isEqualTo("0 of 3 [a=1, b=1, c=0] alarm");
    voters = new Voters(Set.of("a", "b"), Set.of());
    lead(1, "b", "c~2");
    assertThat(shown()).isEqualTo("0 of 2 [a=1, b=1]");
    voters = new Voters(Set.of("a", "b", "c~2"), Set.of("a", "b"));
    lead(2, "b", "c~2");
    assertThat(shown()).isEqualTo("0 of 3 [a=1, b=1, c=1]");
    voters = new Voters(Set.of("a", "b", "c~2"), Set.of());
    lead(1, "b", "c~2");
    assertThat(shown()).isEqualTo("1 of 3 [a=1, b=1, c=1]");
    monitor.close();
    assertThat(meters.getMeters()).isEmpty();
  }
}
