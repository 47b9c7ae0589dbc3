// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.shapes;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.bench.BenchCommand;
import dev.stele.bench.shapes.Shape.Neighbors;
import dev.stele.bench.shapes.Shape.Operation;
import dev.stele.bench.shapes.Shape.Store;
import dev.stele.bench.system.Client;
import dev.stele.cli.CliRun;
import dev.stele.cli.CliRun.Result;
import dev.stele.cli.ExitCode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class BenchShapesCommandTest {
  private static final Shape SHAPE = Shape.simple(Operation.GET, 256, Store.SMALL);
  private static final Check CPU = new Check(Check.Kind.CPU, SHAPE, SHAPE);
  private static final Check RATE =
      new Check(Check.Kind.RATE, SHAPE, SHAPE.with(16, Neighbors.ALONE));

  @TempDir private Path folder;
  private final CliRun cli = new CliRun(BenchCommand::commands);

  private static Sample sample(long operations, long failures) {
    return new Sample(
        operations,
        1_000_000_000,
        1_000_000_000,
        failures == 0 ? Map.of() : Map.of("refused, \"busy\"", failures));
  }

  private static Finding finding(Check check, Sample sample, Sample reference) {
    return Finding.of(check, Client.ETCD, sample, reference);
  }

  @Test
  void aRatioBeyondItsLimitIsAMiss() {
    assertThat(finding(CPU, sample(100, 0), sample(299, 0)).isMiss()).isFalse();
    assertThat(finding(CPU, sample(100, 0), sample(301, 0)).isMiss()).isTrue();
    assertThat(finding(RATE, sample(71, 0), sample(100, 0)).isMiss()).isFalse();
    assertThat(finding(RATE, sample(69, 0), sample(100, 0)).isMiss()).isTrue();
  }

  @Test
  void aFailedCallIsAMissUnlessEtcdHasOneToo() {
    assertThat(finding(CPU, sample(100, 1), sample(100, 0)).isMiss()).isTrue();
    assertThat(finding(CPU, sample(100, 1), sample(100, 1)).isMiss()).isFalse();
    assertThat(finding(RATE, sample(100, 0), sample(100, 1)).isMiss()).isTrue();
  }

  @Test
  void mergesTwoRunsAndExitsWithTheVerdictOfTheLater() throws IOException {
    String bad = csv("bad", finding(CPU, sample(10, 7), sample(100, 0)));
    String good = csv("good", finding(CPU, sample(200, 0), sample(100, 0)));
    assertThat(run("--before", good, "--after", bad).code()).isEqualTo(1);
    assertThat(run("--before", bad, "--after", good).code()).isZero();
    assertThat(Files.readString(folder.resolve("shapes.md")).replaceAll(" +", " "))
        .contains("| " + SHAPE.name() + " | etcd | 5,000 | 10,000 | 0.50 | 0 | ok | 10.00 | 7 |");
  }

  @Test
  void badInputIsNamedAndStartsNothing() throws IOException {
    assertRejected(run("gets"), "'gets' is not one of get, ");
    assertRejected(run("paged-list", "tls"), "no shape matches 'paged-list tls'");
    assertRejected(run("--launcher", folder.toString()), "is not the script 'stele'");
    assertRejected(run("--after", folder.resolve("absent").toString()), "cannot read");
    assertRejected(run("--duration", "1ms"), "must be at least 10ms");
    assertThat(folder).isEmptyDirectory();
  }

  private static void assertRejected(Result result, String reason) {
    assertThat(result.code()).isEqualTo(ExitCode.USAGE);
    assertThat(result.err()).contains(reason);
  }

  private String csv(String name, Finding finding) throws IOException {
    return Files.writeString(folder.resolve(name), Finding.CSV_HEAD + finding.csv()).toString();
  }

  private Result run(String... arguments) {
    return cli.run(
        Stream.concat(
                Stream.of("bench", "shapes", "--out", folder.toString()), Stream.of(arguments))
            .toArray(String[]::new));
  }
}
