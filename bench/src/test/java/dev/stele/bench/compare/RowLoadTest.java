// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.compare;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.stele.bench.compare.FakeContender.FakeCluster;
import dev.stele.bench.compare.Results.Measured;
import dev.stele.bench.compare.Runner.Bench.Load;
import dev.stele.bench.compare.Runner.Bench.Session;
import dev.stele.bench.load.LoadClock;
import dev.stele.bench.load.NothingYetException;
import dev.stele.bench.load.SteppedClock;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

final class RowLoadTest {
  private static final Times SHORT =
      new Times(
          Duration.ofMillis(50),
          Duration.ofMillis(100),
          Duration.ofMillis(20),
          Duration.ofSeconds(1),
          2,
          500);

  private final ScheduledExecutorService timer = Executors.newSingleThreadScheduledExecutor();
  private final FakeContender contender = new FakeContender("fake");
  private FakeCluster cluster;
  private Session session;
  private RowLoad bench;

  @BeforeEach
  void start() throws IOException {
    cluster = (FakeCluster) contender.start(Path.of("unused"), 24_000);
    session = new Session(cluster, cluster);
    bench = new RowLoad(SHORT, timer, new SteppedClock(timer, cluster.answers));
  }

  @AfterEach
  void stop() {
    cluster.close();
    timer.shutdownNow();
  }

  private Measured measure(Row row) throws IOException, InterruptedException {
    return bench.measure(session, row);
  }

  @ParameterizedTest
  @EnumSource(
      value = Row.class,
      mode = EnumSource.Mode.MATCH_NONE,
      names = "(FIRST|LIGHT|KUBE|GC)_.*")
  void everyRowHasAResult(Row row) throws Exception {
    bench.warmUp(List.of(new Load(session, List.of(Row.PUT_64))), Duration.ofMillis(100));
    Measured measured = measure(row);
    assertThat(measured.value()).as("%s", measured).isNotNegative();
    assertThat(measured.errors()).as("%s", measured).isZero();
    if (!row.isFault() && row != Row.MEMORY) {
      assertThat(measured.value()).isPositive();
      assertThat(measured.perSecond()).isPositive();
      assertThat(measured.latency().p99Micros())
          .isPositive()
          .isGreaterThanOrEqualTo(measured.latency().p50Micros());
    }
  }

  @Test
  void exhaustedPoolIsRefilledUntilTimeIsUp() throws Exception {
    cluster.poolItems = 40;
    Measured measured = measure(Row.CLAIMS);
    int fills = cluster.fills.get();
    assertThat(fills).isGreaterThan(1);
    assertThat(measured.operations()).isBetween((fills - 1) * 40L, fills * 40L);
    assertThat(measured.seconds()).isGreaterThanOrEqualTo(0.099);
    assertThat(cluster.released).hasSize(fills * Row.CLAIMS.clients()).doesNotHaveDuplicates();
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
    bench = new RowLoad(SHORT, timer, clock);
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
    assertThatThrownBy(() -> bench.measure(session, Row.CLAIMS))
        .isInstanceOf(IOException.class)
        .hasMessage("the pool was empty from the beginning");
    assertThat(cluster.released).hasSize(Row.CLAIMS.clients());
  }

  @Test
  void theLeaderIsKilledAndStartedAgainEachTime() throws Exception {
    Measured measured = measure(Row.FAILOVER);
    assertThat(cluster.faults).containsExactly("kill 1", "start 1", "kill 1", "start 1");
    assertThat(measured.operations()).isEqualTo(2);
  }

  @Test
  void theFormerLeaderIsStartedAgainAlsoWhenNoNewClientCanRun() {
    assertThatThrownBy(() -> measure(Row.FIRST_TERM)).hasMessage("no other process can use it");
    assertThat(cluster.faults).containsExactly("kill 1", "start 1");
  }

  @Test
  void aFollowerIsRestartedOnAllItsKeys() throws Exception {
    Measured measured = measure(Row.RESTART);
    assertThat(cluster.faults).containsExactly("kill 2", "start 2");
    assertThat(cluster.puts).hasValue(SHORT.restartKeys());
    assertThat(measured.value()).isNotNegative();
  }

  @Test
  void storeThatRejectsEverythingGivesAReasonAndNoResult() {
    cluster.refusing = true;
    assertThatThrownBy(() -> bench.measure(session, Row.PUT_64))
        .isInstanceOf(IOException.class)
        .hasMessageContaining("no operation succeeded")
        .hasMessageContaining("IllegalStateException: refused");
  }

  @Test
  void theWarmUpWritesAllKeysThatReadsNeed() throws Exception {
    bench.warmUp(List.of(new Load(session, List.of(Row.GET_64))), Duration.ofMillis(200));
    assertThat(cluster.puts).hasValue(Operations.KEYS);
  }

  @Test
  void eachLoadIsWarmedUpAlsoWhenAnotherOneDoesNothing() throws Exception {
    FakeCluster refusing = (FakeCluster) contender.start(Path.of("unused"), 24_000);
    refusing.refusing = true;
    bench = new RowLoad(SHORT, timer, new SteppedClock(timer, cluster.answers, refusing.answers));
    Load failing = new Load(new Session(cluster, refusing), List.of(Row.PUT_64));
    Load working = new Load(session, List.of(Row.PUT_1));
    try {
      assertThatThrownBy(() -> bench.warmUp(List.of(working, failing), Duration.ofMillis(400)))
          .isInstanceOf(IOException.class)
          .hasMessageStartingWith("put, 64 clients: no operation succeeded");
      assertThat(refusing.puts).hasPositiveValue();
      assertThat(cluster.puts).hasValueGreaterThan(Operations.KEYS);
    } finally {
      refusing.close();
    }
  }

  @Test
  void loadTooSlowForItsWarmUpShareDoesNotFail() throws Exception {
    Load load = new Load(session, List.of(Row.GET_64));
    bench.warmUp(List.of(load), Duration.ofMillis(50));
    cluster.readMillis = 1_000;
    LoadClock hasty =
        new SteppedClock() {
          @Override
          public void sleep(long nanos) {}
        };
    bench = new RowLoad(SHORT, timer, hasty);
    assertThatThrownBy(() -> bench.measure(session, Row.GET_64))
        .isInstanceOf(NothingYetException.class);
    assertThatCode(() -> bench.warmUp(List.of(load), Duration.ofMillis(50)))
        .doesNotThrowAnyException();
  }

  @Test
  void aWarmUpThatHangsTimesOut() {
    AtomicLong nanos = new AtomicLong();
    // Every look at this clock takes a second.
    RowLoad slow = new RowLoad(SHORT, timer, () -> nanos.addAndGet(TimeUnit.SECONDS.toNanos(1)));
    Load load = new Load(session, List.of(Row.PUT_64, Row.PUT_1));
    assertThatThrownBy(() -> slow.warmUp(List.of(load), Duration.ofMillis(50)))
        .isInstanceOf(IOException.class)
        .hasMessageContaining("timed out");
    assertThat(cluster.puts).hasValue(Operations.KEYS);
  }

  @Test
  void theLongestPauseExcludesTheWarmUpAndConcurrentPhases() throws Exception {
    cluster.log = "[1.0s][info][gc] GC(0) Pause Full (System.gc()) 30M->9M(240M) 500.000ms";
    bench.warmUp(List.of(new Load(session, List.of(Row.PUT_1))), Duration.ofMillis(50));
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
    assertThat(measure(Row.KUBE_LIST).operations()).isEqualTo(30_000);
    assertThat(measure(Row.KUBE_CACHE).operations()).isEqualTo(30_000);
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
  void aFailedCleanupDoesNotHideAnInterruption() {
    LoadClock interrupted =
        new SteppedClock() {
          @Override
          public boolean await(CountDownLatch sooner, long nanos) throws InterruptedException {
            cluster.refusing = true;
            throw new InterruptedException();
          }
        };
    bench = new RowLoad(SHORT, timer, interrupted);
    assertThatThrownBy(() -> measure(Row.CLAIMS)).isInstanceOf(InterruptedException.class);
  }
}
