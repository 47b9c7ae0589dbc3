// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.compare;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.bench.load.Spread;
import dev.stele.bench.system.EtcdServers;
import dev.stele.bench.system.Servers;
import dev.stele.cli.output.Json;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import javax.imageio.ImageIO;
import javax.xml.parsers.DocumentBuilderFactory;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import tools.jackson.databind.JsonNode;

final class ReportTest {
  private static final Servers SERVERS = new EtcdServers(Path.of("/bin/true"));
  private static final List<Contender> CONTENDERS =
      Contender.all(SERVERS, new EtcdServers(Path.of("/bin/false")), SERVERS).stream()
          .filter(each -> List.of("stele", "etcd").contains(each.name()))
          .toList();

  @TempDir private Path folder;

  /** The values of the rounds are separated by blanks. */
  private Results results(Row row, String stele, String etcd) {
    List<Results.Sample> samples = new ArrayList<>();
    for (int i = 0; i < 2; i++) {
      int round = 0;
      for (String value : List.of(stele, etcd).get(i).split(" ", -1)) {
        Measured measured =
            new Measured(
                Double.parseDouble(value),
                new Spread(10_000, 30_000, 50_000),
                600,
                0,
                6,
                new Measured.Cpu(9, 3),
                "a, b");
        samples.add(
            new Results.Sample(
                ++round, new Plan.Step(CONTENDERS.get(i), row), Optional.of(measured), ""));
      }
    }
    return new Results(
        new Plan(Times.FULL, 3, List.of(row), CONTENDERS, folder, false),
        ComparisonTest.MACHINE,
        samples,
        false);
  }

  @ParameterizedTest
  @CsvSource({
    "PUT_64, 130 140 150, 90 100 110, 1.40× ahead",
    "PUT_1, 130 140 150, 90 100 110, 1.40× behind",
    "PUT_1, 40 50 60, 90 100 110, 0.50× ahead",
    "PUT_64, 40 50 60, 90 100 110, 0.50× behind",
    "PUT_64, 114 115 116, 99 100 101, 1.15× within noise",
    "PUT_64, 105 200 210, 90 100 110, 2.00× within noise",
    "PUT_64, 300 300, 100 100 100, 3.00× too few rounds"
  })
  void onlyDifferencesBeyondTheNoiseCount(Row row, String stele, String etcd, String ratio) {
    Results results = results(row, stele, etcd);

    assertThat(results.pairings())
        .singleElement()
        .extracting(pair -> pair.ratio().text())
        .isEqualTo(ratio);
    assertThat(Grid.brief(results).markdown()).doesNotContain("**", "ahead", "behind");
  }

  @Test
  void writesMediansCsvAndAWellFormedChart() throws Exception {
    new Report(results(Row.PUT_64, "150 130 140", "90 100 110"), "stele bench compare")
        .write(folder);

    assertThat(Files.readString(folder.resolve("report.md")))
        .contains("| put, 64 clients | ops/s | 140 (30.0) 1.40× | 100 (30.0) |")
        .contains("| 140 (130–150), p99 30.0 ms |");
    assertThat(Files.readAllLines(folder.resolve("results.csv")))
        .hasSize(7)
        .contains(
            "1,stele,put-64,ops/s,150.000,100.000,10.000,30.000,50.000,600,0,6.000,9.000,3.000,\"a, b\",12,");
    var chart =
        DocumentBuilderFactory.newInstance()
            .newDocumentBuilder()
            .parse(folder.resolve("chart.svg").toFile());
    assertThat(chart.getDocumentElement().getTextContent()).contains("put, 64 clients", "1.40×");
  }

  @Test
  void replacesOnlyTheGeneratedPartOfThePerformancePage() throws IOException {
    Path page =
        Files.copy(Path.of("../docs/internals/performance.md"), folder.resolve("performance.md"));
    String before = Files.readString(page);
    assertThat(Report.isPage(page)).isTrue();

    new Report(
            results(Row.PUT_64, "130 140 150", "90 100 110"),
            "stele bench compare --baseline /old --rounds 3")
        .updatePage(page);

    assertThat(Files.readString(page))
        .startsWith(before.substring(0, before.indexOf(Report.BEGIN)))
        .endsWith(before.substring(before.indexOf(Report.END)))
        .containsOnlyOnce("| put, 64 clients |")
        .contains(
            "`stele bench compare --rounds 3`",
            "(compare.svg)",
            " 1.40× |",
            "One run gives no verdict");
    assertThat(folder.resolve("compare.svg")).isNotEmptyFile();
  }

  @Test
  void reportsResultsAboveAnAbsoluteLimit() {
    assertThat(Goal.shortfalls(results(Row.GC_PAUSE, "40 50 60", "90 100 110")))
        .containsExactly("longest GC pause under load: 50.0 ms, must be at most 30");
  }

  @Test
  void drawsThePngChartOrReportsThatFontsAreMissing() throws IOException {
    Path file = folder.resolve("chart.png");
    try {
      BarChart.png(results(Row.PUT_64, "130 140 150", "90 100 110"), file);
    } catch (IOException failure) {
      assertThat(failure).hasMessageMatching("(?is).*(font|awt|freetype).*");
      assertThat(file).doesNotExist();
      return;
    }
    assertThat(ImageIO.read(file.toFile()).getWidth()).isEqualTo(1_500);
  }

  @Test
  void jsonHasStableFields() {
    JsonNode json =
        new Report(results(Row.PUT_512, "40 50 60", "90 100 110"), "").json(Path.of("/here"));

    assertThat(json.propertyNames())
        .containsExactly(
            "rounds",
            "cut",
            "directory",
            "machine",
            "contenders",
            "rows",
            "ratios",
            "shortfalls",
            "warnings");
    assertThat(Json.write(json.at("/rows/0/figures/0")))
        .isEqualTo(
            "{\"median\":50.0,\"min\":40.0,\"max\":60.0,\"rounds\":3,\"p50Millis\":10.0,\"p99Millis\":30.0,"
                + "\"errors\":0,\"serverCpuSeconds\":9.0,\"loadCpuSeconds\":3.0,\"note\":\"a, b\",\"contender\":\"stele\"}");
    assertThat(Json.write(json.at("/ratios/0")))
        .isEqualTo(
            "{\"row\":\"put-512\",\"of\":\"stele\",\"peer\":\"etcd\",\"ratio\":0.5,\"verdict\":\"behind\","
                + "\"must\":2.5,\"aim\":4.0,\"mark\":\"short\","
                + "\"p99Ratio\":1.0,\"p99Mark\":\"reached\",\"p99Verdict\":\"within noise\"}");
    assertThat(json.at("/shortfalls/0").asString())
        .isEqualTo("put, 512 clients, stele: 0.50× of etcd's, must be at least 2.5×");
  }
}
