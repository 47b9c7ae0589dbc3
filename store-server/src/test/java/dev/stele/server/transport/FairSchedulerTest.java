// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.consensus.ManualTicker;
import dev.stele.server.transport.FairScheduler.Share;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

final class FairSchedulerTest {
  private final ManualTicker ticker = new ManualTicker();
  private final FairScheduler scheduler = new FairScheduler(ticker);
  private final List<String> ran = new ArrayList<>();

  /** Takes a millisecond, a third of a turn. */
  private Runnable work(String name) {
    return () -> {
      ran.add(name);
      ticker.advanceMillis(1);
    };
  }

  private void turn() {
    scheduler.beginTurn();
    scheduler.serveWaiting();
  }

  private List<Share> shares(int count) {
    return Stream.generate(scheduler::newShare).limit(count).toList();
  }

  private void flood(List<Share> shares) {
    shares.forEach(
        share -> IntStream.range(0, 10).forEach(i -> share.submit(work("flood"), Runnable::run)));
  }

  @Test
  void workRunsAtOnceUntilTheTurnIsUsedUpAndThenInOrder() {
    Share share = scheduler.newShare();
    List<String> names = IntStream.range(0, 10).mapToObj(Integer::toString).toList();
    names.forEach(name -> share.submit(work(name), Runnable::run));
    assertThat(ran).containsExactly("0", "1", "2");
    assertThat(share.isWaiting()).isTrue();
    turn();
    assertThat(ran).hasSize(6);
    turn();
    turn();
    assertThat(ran).isEqualTo(names);
    assertThat(scheduler.hasWaiting()).isFalse();
  }

  @Test
  void aLightConnectionOvertakesThousandsOfBusyOnes() {
    Share light = scheduler.newShare();
    ticker.advanceMillis(1_000);
    flood(shares(2_000));
    for (int call = 0; call < 20; call++) {
      ran.clear();
      light.runIo(work("light"));
      turn();
      assertThat(ran).startsWith("light");
    }
  }

  @Test
  void tasksThatAConnectionSubmitsInItsTurnRunInThatTurnAndInOrder() {
    Share light = scheduler.newShare();
    ticker.advanceMillis(1_000);
    flood(shares(100));
    ran.clear();
    List<Runnable> loopQueue = new ArrayList<>();
    light.runIo(() -> light.submit(() -> ran.add("flush"), loopQueue::add));
    light.submit(() -> ran.add("write"), loopQueue::add);
    turn();
    assertThat(ran).startsWith("write", "flush");
    loopQueue.forEach(Runnable::run);
    assertThat(light.isWaiting()).isFalse();
  }

  @Test
  void connectionsWithMuchCreditDoNotStarveOneWithout() {
    List<Share> rested = shares(5);
    ticker.advanceMillis(60_000);
    flood(rested);
    scheduler.newShare().submit(work("new"), Runnable::run);
    IntStream.rangeClosed(0, rested.size()).forEach(i -> turn());
    assertThat(ran).contains("new");
    assertThat(scheduler.hasWaiting()).isTrue();
  }

  @Test
  void anExemptConnectionNeverWaits() {
    Share peer = scheduler.newShare();
    peer.exempt();
    flood(shares(10));
    peer.submit(work("peer"), Runnable::run);
    assertThat(ran).endsWith("peer");
  }

  @Test
  void onlyTheLatestReadinessEventOfAWaitingSocketIsHandled() {
    flood(shares(1));
    Share share = scheduler.newShare();
    share.submit(work("task"), Runnable::run);
    share.runIo(work("earlier"));
    share.runIo(work("latest"));
    while (scheduler.hasWaiting()) {
      turn();
    }
    assertThat(ran).doesNotContain("earlier").containsSequence("latest", "task");
  }
}
