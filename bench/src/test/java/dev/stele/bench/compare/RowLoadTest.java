// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.compare;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.stele.bench.load.LoadClock;
import dev.stele.bench.load.LoadRunner;
import dev.stele.bench.load.SteppedClock;
import dev.stele.bench.system.Client;
import dev.stele.bench.system.Security;
import dev.stele.bench.system.Servers;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

@Tag("integration")
final class RowLoadTest {
  private static final Times SHORT =
      new Times(
          Duration.ofMillis(50),
          Duration.ofMillis(100),
          Duration.ofMillis(20),
          Duration.ofMillis(300),
          500,
          3);

  private final ScheduledExecutorService timer = Executors.newSingleThreadScheduledExecutor();
  private final FakeCluster cluster = new FakeCluster();
  private RowLoad load = load(new SteppedClock(timer, cluster.answers));

  private RowLoad load(LoadClock clock) {
    return new RowLoad(cluster, new LoadRunner(timer, clock), SHORT);
  }

  private static Plan.Step step(Row row) {
    Servers servers = new Servers.Missing("fake", "");
    return new Plan.Step(
        new Contender("fake", servers, Security.NONE, Client.LIBRARY, List.of()), row);
  }

  @AfterEach
  void stop() {
    cluster.close();
    timer.shutdownNow();
  }

  private Measured measure(Row row) throws IOException, InterruptedException {
    return load.measure(step(row));
  }

  @ParameterizedTest
  @EnumSource(
      value = Row.class,
      mode = EnumSource.Mode.MATCH_NONE,
      names = "(FIRST|LIGHT|KUBE|TLS|GC|LOCK|EMBEDDED)_.*")
  void everyRowHasAResult(Row row) throws Exception {
    load.warmUp(List.of(step(Row.PUT_64)));
    Measured measured = measure(row);
    assertThat(measured.value()).as("%s", measured).isNotNegative();
    assertThat(measured.errors()).as("%s", measured).isZero();
    if (row.stage() == Row.Stage.LOAD && row != Row.MEMORY) {
      assertThat(measured.value()).isPositive();
      assertThat(measured.perSecond()).isPositive();
      assertThat(measured.latency().p99Micros())
          .isPositive()
          .isGreaterThanOrEqualTo(measured.latency().p50Micros());
    }
  }

  @Test
  void warmUpWritesTheKeysOfEachProtocolOnce() throws Exception {
    Servers servers = new Servers.Missing("fake", "");

    load.warmUp(
        Stream.of(Client.LIBRARY, Client.GRPC, Client.ETCD)
            .map(client -> new Contender("fake", servers, Security.NONE, client, List.of()))
            .map(contender -> new Plan.Step(contender, Row.GET_64))
            .toList());

    assertThat(cluster.puts).hasValue(2 * Operations.KEYS);
  }

  @Test
  void exhaustedPoolIsRefilledUntilTimeIsUp() throws Exception {
    cluster.poolItems = 40;
    Measured measured = measure(Row.CLAIMS);
    int fills = cluster.fills.get();
    assertThat(fills).isGreaterThan(1);
    assertThat(measured.operations()).isBetween((fills - 1) * 40L, fills * 40L);
    assertThat(measured.seconds()).isGreaterThanOrEqualTo(0.099);
    assertThat(cluster.released).hasSize(fills * Row.CLAIMS.clients).doesNotHaveDuplicates();
    assertThat(cluster.among).containsExactly(1);
  }

  @Test
  void timeWithoutClaimsCountsTowardTheDuration() throws Exception {
    cluster.poolItems = 40;
    cluster.quickFills = 1;
    LoadClock clock =
        new SteppedClock(timer, cluster.answers) {
          @Override
          public boolean await(CountDownLatch sooner, long nanos) throws InterruptedException {
            boolean open = super.await(sooner, nanos);
            if (!open) {
              cluster.slowClaim.complete(Optional.empty());
            }
            return open;
          }
        };
    load = load(clock);
    Measured measured = measure(Row.CLAIMS);
    assertThat(measured.operations()).isEqualTo(40);
    assertThat(measured.seconds()).isGreaterThanOrEqualTo(0.099);
  }

  @Test
  void spreadClaimsRowPicksAmongAHundredItems() throws Exception {
    Measured measured = measure(Row.CLAIMS_SPREAD);
    assertThat(measured.operations()).isPositive();
    assertThat(cluster.among).containsExactly(100);
  }

  @Test
  void itemClaimedTwiceIsAnError() throws Exception {
    cluster.twice = true;
    Measured measured = measure(Row.CLAIMS);
    assertThat(measured.errors()).isPositive();
    assertThat(measured.note()).endsWith("items were claimed twice");
  }

  @Test
  void emptyPoolGivesNoResult() {
    cluster.poolItems = 0;
    assertThatThrownBy(() -> measure(Row.CLAIMS))
        .isInstanceOf(IOException.class)
        .hasMessage("the pool was empty from the beginning");
  }

  @Test
  void failoverKillsAndRestartsTheLeader() throws Exception {
    Measured measured = measure(Row.FAILOVER);
    assertThat(cluster.faults).containsExactly("kill 1", "start 1");
    assertThat(measured.value()).isPositive();
  }

  @Test
  void followerRowsGetAClientOfTheirOwn() throws Exception {
    for (Row row : List.of(Row.PUT_1, Row.FOLLOWER_PUT_1, Row.FOLLOWER_PUT_64, Row.PUT_64)) {
      measure(row);
    }
    assertThat(cluster.followers).containsExactly(false, true);
  }

  @Test
  void watchDelayIsMeasuredForTheLongerTime() throws Exception {
    assertThat(measure(Row.WATCH_DELAY).seconds()).isBetween(0.3, 0.31);
  }

  @Test
  void aFollowerIsRestartedOnAllItsKeys() throws Exception {
    Measured measured = measure(Row.RESTART);
    assertThat(cluster.faults).containsExactly("kill 2", "start 2");
    assertThat(cluster.puts).hasValue(SHORT.restartKeys());
    assertThat(measured.value()).isNotNegative();
  }

  @Test
  void aLargeStoreIsFilledToItsSize() throws Exception {
    Measured measured = measure(Row.LARGE_MEMORY);
    assertThat(cluster.puts.get() * Operations.LARGE_VALUE_BYTES).isEqualTo(3_000_000);
    assertThat(measured.value()).isPositive();
  }

  @Test
  void storeThatRejectsEverythingGivesAReasonAndNoResult() {
    cluster.refusing = true;
    assertThatThrownBy(() -> measure(Row.PUT_64))
        .isInstanceOf(IOException.class)
        .hasMessageContaining("no operation succeeded")
        .hasMessageContaining("IllegalStateException: refused");
  }

  @Test
  void theWarmUpWritesAllKeysThatReadsNeed() throws Exception {
    load.warmUp(List.of(step(Row.GET_64)));
    assertThat(cluster.puts).hasValue(Operations.KEYS);
  }

  @Test
  void theLongestPauseExcludesTheWarmUpAndConcurrentPhases() throws Exception {
    cluster.log = "[1.0s][info][gc] GC(0) Pause Full (System.gc()) 30M->9M(240M) 500.000ms";
    load.warmUp(List.of(step(Row.PUT_1)));
    assertThatThrownBy(() -> measure(Row.GC_PAUSE)).hasMessageContaining("no GC pause");
    cluster.log =
        """
        [2.0s][info][gc] GC(1) Pause Young (Allocation Failure) 96M->12M(240M) 8.125ms
        [3.0s][info][gc] GC(2) Concurrent Mark Cycle 300.000ms
        [4.0s][info][gc] GC(3) Pause Full (Ergonomics) 130M->40M(240M) 54,500ms
        """;
    assertThat(measure(Row.GC_PAUSE).value()).isEqualTo(54.5);
    cluster.log = "gc 7 @2.1s 1%: 0.051+19+1.5 ms clock, 0.10+0.2/4/0+3.0 ms cpu, 9->9->5 MB";
    assertThat(measure(Row.GC_PAUSE).value()).isEqualTo(1.5);
  }

  @Test
  void kubernetesReadsCreateTheirObjectsOnce() throws Exception {
    assertThat(measure(Row.KUBE_LIST).operations()).isEqualTo(50_000);
    assertThat(measure(Row.KUBE_CACHE).operations()).isEqualTo(50_000);
    assertThat(cluster.puts).hasValue(11_000);
  }

  @Test
  void failedCreatesAndShortListsHaveNoResult() {
    cluster.refusing = true;
    assertThatThrownBy(() -> measure(Row.KUBE_CREATE)).hasMessageContaining("refused");
    assertThatThrownBy(() -> measure(Row.KUBE_LIST)).hasMessageContaining("0 of 10000");
  }

  @Test
  void memoryAtLightLoadNeedsThatLoad() {
    assertThatThrownBy(() -> measure(Row.FIRST_PUTS)).hasMessage("no other process can use it");
    assertThatThrownBy(() -> measure(Row.LIGHT_MEMORY)).hasMessage("the new client failed");
  }

  @Test
  void interruptionEndsTheClaimsRow() {
    LoadClock interrupted =
        new SteppedClock() {
          @Override
          public boolean await(CountDownLatch sooner, long nanos) throws InterruptedException {
            cluster.refusing = true;
            throw new InterruptedException();
          }
        };
    load = load(interrupted);
    assertThatThrownBy(() -> measure(Row.CLAIMS)).isInstanceOf(InterruptedException.class);
  }
}
