// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.compare;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.bench.load.Spread;
import dev.stele.bench.system.Cluster;
import dev.stele.bench.system.Ports;
import dev.stele.bench.system.Security;
import dev.stele.bench.system.Servers;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("integration")
final class ComparisonTest {
  static final Machine MACHINE =
      new Machine("a cpu", 2, 4_096, "Linux", "Java", "ext4", new Spread(180, 900, 900));

  @TempDir private Path folder;
  private final FakeServers stele = new FakeServers("stele");
  private final FakeServers etcd = new FakeServers("etcd");
  private final List<Contender> all = Contender.all(stele, etcd, new FakeServers("baseline"));
  private final List<String> steps = new ArrayList<>();
  private final List<Results> partial = new ArrayList<>();
  private Fault fault = (cluster, step) -> {};

  private interface Fault {
    void at(FakeCluster cluster, String step) throws IOException, InterruptedException;
  }

  private static final class FakeServers implements Servers {
    final List<FakeCluster> started = new ArrayList<>();
    final String name;
    final List<Duration> roundTrips = new ArrayList<>();
    boolean failsToStart;

    FakeServers(String name) {
      this.name = name;
    }

    @Override
    public String name() {
      return name;
    }

    @Override
    public Optional<String> missing() {
      return Optional.empty();
    }

    @Override
    public Description describe() {
      return new Description("1.0", List.of(), List.of());
    }

    @Override
    public Cluster start(Path directory, int basePort, int nodes, Security security)
        throws IOException {
      if (failsToStart) {
        throw new IOException("the port is taken");
      }
      Files.createDirectories(directory);
      started.add(new FakeCluster());
      return started.get(started.size() - 1);
    }

    @Override
    public Cluster startApart(Path directory, int basePort, int nodes, Duration roundTrip)
        throws IOException {
      roundTrips.add(roundTrip);
      return start(directory, basePort, nodes, Security.NONE);
    }
  }

  private Comparison.Load load(Cluster cluster) {
    return new Comparison.Load() {
      @Override
      public void warmUp(List<Plan.Step> all) throws IOException, InterruptedException {
        steps.add("warm-up");
        fault.at((FakeCluster) cluster, "warm-up");
      }

      @Override
      public Measured measure(Plan.Step step) throws IOException, InterruptedException {
        steps.add(step.contender().id() + " " + step.row().id());
        fault.at((FakeCluster) cluster, step.row().id());
        return Measured.of(1, "");
      }

      @Override
      public void close() {}
    };
  }

  private Plan plan(int rounds, List<Row> rows, boolean abridged, List<String> ids) {
    List<Contender> contenders = all.stream().filter(each -> ids.contains(each.id())).toList();
    return new Plan(Times.QUICK, rounds, rows, contenders, folder.resolve("data"), abridged);
  }

  private Results run(int rounds, List<Row> rows, String... ids) {
    return new Comparison(
            plan(rounds, rows, false, List.of(ids)), this::load, new Ports(24_000), line -> {})
        .run(MACHINE, partial::add);
  }

  @Test
  void systemsAlternateOnNewClustersThatAreRemoved() {
    Results results = run(2, List.of(Row.PUT_1), "stele", "etcd");

    assertThat(steps)
        .filteredOn(step -> step.endsWith("put-1"))
        .containsExactly("stele put-1", "etcd put-1", "etcd put-1", "stele put-1");
    assertThat(stele.started).hasSize(2).allMatch(cluster -> cluster.closed.get() == 1);
    assertThat(folder.resolve("data")).doesNotExist();
    assertThat(results.partial()).isFalse();
    assertThat(partial)
        .allMatch(Results::partial)
        .extracting(each -> each.samples().size())
        .containsExactly(1, 2, 3);
  }

  @Test
  void rowsWithADelayHaveClustersOfTheirOwnAndTheSameClient() {
    run(1, List.of(Row.GET_1, Row.DELAY_GET_16), "stele", "stele-etcd-protocol", "etcd");

    assertThat(steps)
        .endsWith("warm-up", "stele-etcd-protocol delay-get-16", "warm-up", "etcd delay-get-16");
    assertThat(stele.started).hasSize(2);
    assertThat(stele.roundTrips).containsExactly(Duration.ofMillis(60));
  }

  @Test
  void baselineRunsOnlyTheRegressionRowsUnlessRowsAreNamed() {
    List<Row> rows = List.of(Row.FIRST_PUTS, Row.PUT_512, Row.WATCH_DELAY, Row.FAILOVER);
    Plan abridged = plan(1, rows, true, List.of("baseline"));
    Contender baseline = abridged.contenders().get(0);

    assertThat(abridged.rows(baseline)).containsExactly(Row.FIRST_PUTS, Row.PUT_512, Row.FAILOVER);
    assertThat(plan(1, rows, false, List.of("baseline")).rows(baseline)).isEqualTo(rows);
  }

  @Test
  void clientsShareAClusterAndItsOwnRowsRunOnce() {
    run(
        1,
        List.of(Row.FAILOVER, Row.GC_PAUSE, Row.GET_1, Row.FIRST_PUTS),
        "stele",
        "stele-etcd-protocol");

    assertThat(steps)
        .containsExactly(
            "stele first-puts",
            "warm-up",
            "stele get-1",
            "stele-etcd-protocol get-1",
            "stele gc-pause",
            "stele failover");
    assertThat(stele.started).hasSize(1);
  }

  @Test
  void tlsRowsRunOnSecuredClusters() {
    Plan plan = plan(1, List.of(Row.KUBE_LIST, Row.TLS_KUBE_LIST), false, Contender.DEFAULT);

    assertThat(plan.turns())
        .extracting(
            turn -> turn.name() + " " + turn.steps().stream().map(step -> step.row().id()).toList())
        .containsExactly(
            "stele [kube-list]",
            "etcd [kube-list]",
            "stele-tls [tls-kube-list]",
            "etcd-tls [tls-kube-list]");
  }

  @Test
  void memoryRowRunsThePutRowsFirst() {
    assertThat(plan(1, List.of(Row.MEMORY), false, Contender.DEFAULT).rows())
        .containsExactly(Row.PUT_1, Row.PUT_64, Row.PUT_512, Row.PUT_1000, Row.MEMORY);
  }

  @Test
  void defaultRunMeasuresEveryRowOnSteleAndOnePeer() {
    List<Plan.Turn> turns = plan(1, List.of(Row.values()), true, Contender.DEFAULT).turns();

    for (boolean isStele : List.of(true, false)) {
      assertThat(
              turns.stream()
                  .filter(turn -> turn.servers().equals(stele) == isStele)
                  .flatMap(turn -> turn.steps().stream()))
          .extracting(Plan.Step::row)
          .containsOnly(Row.values());
    }
  }

  @Test
  void startFailureFailsOnlyThatTurn() {
    stele.failsToStart = true;

    assertThat(run(1, List.of(Row.PUT_1, Row.GET_1), "stele", "etcd").samples())
        .extracting(Results.Sample::problem)
        .containsExactly("the port is taken", "the port is taken", "", "");
  }

  @Test
  void nodeCrashFailsTheRestOfItsTurnAndKeepsTheLogs() {
    fault =
        (cluster, step) -> cluster.dead = step.equals("put-64") && stele.started.contains(cluster);

    assertThat(run(1, List.of(Row.PUT_1, Row.PUT_64, Row.GET_1), "stele", "etcd").samples())
        .extracting(Results.Sample::problem)
        .containsExactly("", "node 2 died in put-64", "node 2 died in put-64", "", "", "");
    assertThat(folder.resolve("data/stele-1")).isDirectory();
  }

  @Test
  void failedRowIsReportedAndTheNextRuns() {
    fault =
        (cluster, step) -> {
          if (step.equals("put-1")) {
            throw new IOException("no operation succeeded");
          }
        };

    assertThat(run(1, List.of(Row.PUT_1, Row.GET_1), "stele").samples())
        .extracting(Results.Sample::problem)
        .containsExactly("no operation succeeded", "");
  }

  @Test
  void interruptionKeepsResultsAndIgnoresTheFailureThatItCauses() {
    fault =
        (cluster, step) -> {
          if (step.equals("get-1")) {
            Thread.currentThread().interrupt();
            throw new IOException("the connection is gone");
          }
        };

    Results results = run(3, List.of(Row.PUT_1, Row.GET_1), "stele", "etcd");

    assertThat(results.partial()).isTrue();
    assertThat(results.samples()).hasSize(1);
    assertThat(stele.started).singleElement().matches(cluster -> cluster.closed.get() == 1);
    assertThat(etcd.started).isEmpty();
  }
}
