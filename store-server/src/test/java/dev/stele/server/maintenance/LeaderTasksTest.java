// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.maintenance;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.stele.server.common.ChangeQueue;
import dev.stele.server.common.Claims;
import dev.stele.server.consensus.ManualTicker;
import dev.stele.server.core.command.ClaimCommands.ClaimChanged;
import dev.stele.server.core.command.ClaimCommands.EndDrain;
import dev.stele.server.core.command.ClusterCommands.Compact;
import dev.stele.server.core.command.Command;
import dev.stele.server.maintenance.DrainTimeouts.ClaimWalk;
import dev.stele.server.port.CommandLog;
import dev.stele.server.port.CommandLog.Proposal;
import dev.stele.server.port.FaultPolicy;
import dev.stele.server.port.Leadership.Role;
import dev.stele.server.port.Leadership.Standing;
import dev.stele.server.port.Ticker;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

final class LeaderTasksTest {
  private static final CompactionPolicy TWO_REVISIONS = new CompactionPolicy(Duration.ZERO, 2, 0);

  private final ManualTicker ticker = new ManualTicker();
  private final SimpleMeterRegistry meters = new SimpleMeterRegistry();
  private final Claims claims = new Claims();
  private final ChangeQueue feed = ChangeQueue.ofClaims();
  private final List<Command> proposed = new CopyOnWriteArrayList<>();
  private final List<String> faults = new CopyOnWriteArrayList<>();
  private volatile Standing standing = new Standing(Role.LEADER, 4, Optional.of("n1"), true, 0, 1);

  @AfterEach
  void close() {
    claims.store.close();
  }

  @Test
  void everyTaskTakesItsTurnAndIsMeasured() {
    LeaderTasks leaderTasks = new LeaderTasks(setup(this::neverDecided, ticker));
    claims.draining(1, 1, 1_000);
    leaderTasks.round();
    claims.owned(2, 1);
    claims.owned(3, 1);
    ticker.advanceMillis(1_000);
    leaderTasks.round();
    assertThat(proposed)
        .containsExactlyInAnyOrder(new Compact(1), new EndDrain(4, Claims.key(1), 1));
    assertThat(steps("history")).isEqualTo(1);
    assertThat(steps("sessions")).isEqualTo(1);
    assertThat(steps("drains")).isEqualTo(2);
  }

  @Test
  void onlyALeaderThatIsReadyWorks() {
    LeaderTasks leaderTasks = new LeaderTasks(setup(this::neverDecided, ticker));
    claims.draining(1, 1, 1);
    claims.owned(2, 1);
    claims.owned(3, 1);
    for (Standing idle :
        List.of(
            new Standing(Role.LEADER, 4, Optional.of("n1"), false, 0, 1),
            new Standing(Role.FOLLOWER, 4, Optional.of("n2"), false, 0, 1))) {
      standing = idle;
      leaderTasks.round();
      ticker.advanceMillis(60_000);
      leaderTasks.round();
    }
    assertThat(proposed).isEmpty();
  }

  @Test
  void unfinishedTaskSchedulesNextRoundSoon() {
    LeaderTasks leaderTasks = new LeaderTasks(setup(this::neverDecided, ticker));
    claims.allDraining(0, ClaimWalk.STEP_ROWS, 60_000);
    assertThat(leaderTasks.round()).isTrue();
    assertThat(leaderTasks.round()).isFalse();
  }

  @Tag("integration")
  @Test
  void threadTimesOutDrainAndExitsOnClose() {
    claims.listeners.add(feed);
    LeaderTasks leaderTasks = LeaderTasks.start(setup(this::decided, Ticker.SYSTEM));
    claims.draining(1, 6, 1);
    await()
        .atMost(Duration.ofSeconds(10))
        .untilAsserted(() -> assertThat(items("drains", "done")).isEqualTo(1));
    assertThat(proposed).contains(new EndDrain(4, Claims.key(1), 1));
    leaderTasks.close();
    leaderTasks.close();
    assertThat(leaderTasks.isAlive()).isFalse();
    assertThat(faults).isEmpty();
  }

  @Tag("integration")
  @Test
  void taskFailureIsNodeFault() {
    LeaderTasks leaderTasks =
        LeaderTasks.start(
            setup(
                (command, deadline) -> {
                  throw new IllegalStateException("broken");
                },
                Ticker.SYSTEM));
    claims.owned(1, 1);
    claims.owned(2, 1);
    claims.owned(3, 1);
    await()
        .atMost(Duration.ofSeconds(10))
        .untilAsserted(() ->
            assertThat(faults).containsExactly("background maintenance on the leader failed"));
    leaderTasks.close();
  }

  private LeaderTasks.Setup setup(CommandLog log, Ticker time) {
    FaultPolicy policy = (what, cause) -> faults.add(what);
    return new LeaderTasks.Setup(
        feed, TWO_REVISIONS, log, () -> standing, claims.store, time, policy, meters);
  }

  private CompletableFuture<Proposal> neverDecided(Command command, long deadlineNanos) {
    proposed.add(command);
    return new CompletableFuture<>();
  }

  private CompletableFuture<Proposal> decided(Command command, long deadlineNanos) {
    proposed.add(command);
    return CompletableFuture.completedFuture(new Proposal.Decided(new ClaimChanged(9)));
  }

  private long steps(String task) {
    return meters.timer("stele.janitor.steps", "task", task).count();
  }

  private double items(String task, String outcome) {
    return meters.counter("stele.janitor.items", "task", task, "outcome", outcome).count();
  }
}
