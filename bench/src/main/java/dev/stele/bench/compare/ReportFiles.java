// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.compare;

import static dev.stele.bench.compare.CsvText.quoted;

import dev.stele.bench.compare.BarChart.PngChart;
import dev.stele.bench.compare.BarChart.SvgChart;
import dev.stele.bench.compare.Goal.Mark;
import dev.stele.bench.compare.Results.Column;
import dev.stele.bench.compare.Results.Measured;
import dev.stele.bench.compare.Results.Sample;
import dev.stele.bench.compare.Row.Figure;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.stream.Stream;

/** Writes the report of a comparison to files. */
public final class ReportFiles {
  private ReportFiles() {}

  /**
   * Writes {@code results.csv} and {@code report.md}, and {@code chart.svg} and {@code chart.png}
   * if there are ratios to show.
   *
   * @param directory exists
   * @param command the command line that led to it
   * @return why a chart could not be drawn; the other files are complete
   */
  public static Optional<String> write(Summary summary, String command, Path directory)
      throws IOException {
    BarChart bars = BarChart.of(summary);
    boolean chart = !bars.groups().isEmpty();
    text(directory.resolve("results.csv"), Csv.of(summary.results()));
    text(directory.resolve("report.md"), Markdown.of(summary, command, chart));
    if (!chart) {
      return Optional.empty();
    }
    text(directory.resolve("chart.svg"), SvgChart.of(bars));
    try {
      PngChart.write(bars, directory.resolve("chart.png"));
      return Optional.empty();
    } catch (IOException unable) {
      return Optional.of(String.valueOf(unable.getMessage()));
    }
  }

  static void text(Path file, String text) throws IOException {
    Files.writeString(file, text, StandardCharsets.UTF_8);
  }

  /** The machine-readable results of every round. */
  static final class Csv {
    private static final String HEAD =
        "round,contender,row,unit,value,perSecond,p50Millis,p99Millis,maxMillis,operations,errors,"
            + "seconds,serverCpuSeconds,loadCpuSeconds,note,warmupSeconds,problem";

    private Csv() {}

    static String of(Results results) {
      StringBuilder text = new StringBuilder(HEAD).append('\n');
      for (Sample sample : results.samples()) {
        text.append(line(sample, warmupSeconds(results, sample))).append('\n');
      }
      return text.toString();
    }

    private static long warmupSeconds(Results results, Sample sample) {
      return results.columns().stream()
          .filter(column -> column.name().equals(sample.contender()))
          .mapToLong(column -> column.warmup().duration().toSeconds())
          .findFirst()
          .orElse(0);
    }

    private static String line(Sample sample, long warmupSeconds) {
      List<String> head =
          List.of(
              String.valueOf(sample.round()),
              quoted(sample.contender()),
              sample.row().id(),
              sample.row().figure().unit());
      String figures = sample.measured().map(Csv::figures).orElse(",,,,,,,,,,");
      return String.join(
          ",",
          String.join(",", head),
          figures,
          String.valueOf(warmupSeconds),
          quoted(sample.problem()));
    }

    private static String figures(Measured measured) {
      return String.join(
          ",",
          number(measured.value()),
          number(measured.perSecond()),
          number(measured.latency().p50Micros() / 1e3),
          number(measured.latency().p99Micros() / 1e3),
          number(measured.latency().maxMicros() / 1e3),
          String.valueOf(measured.operations()),
          String.valueOf(measured.errors()),
          number(measured.seconds()),
          number(measured.serverCpuSeconds()),
          number(measured.loadCpuSeconds()),
          quoted(measured.note()));
    }

    private static String number(double value) {
      return String.format(Locale.ROOT, "%.3f", value);
    }
  }

  /** The human-readable report. */
  static final class Markdown {
    private Markdown() {}

    /**
     * The whole report.
     *
     * @param command the command line that led to it
     * @param chart whether there is a chart in the same folder
     */
    static String of(Summary summary, String command, boolean chart) {
      Results results = summary.results();
      StringBuilder text = new StringBuilder("# Side by side\n\n");
      if (results.cut()) {
        text.append("**Incomplete: these are partial results.**\n\n");
      }
      summary.warnings().forEach(each -> text.append("**WARNING: ").append(each).append(".**\n\n"));
      text.append("`").append(command).append("`\n\n");
      text.append(how(results.plan())).append("\n\n");
      text.append("Machine: ").append(results.machine().text()).append(".\n\n");
      results.columns().stream()
          .filter(column -> column.missing().isEmpty())
          .findFirst()
          .ifPresent(column -> text.append("Measured: ").append(column.version()).append(".\n\n"));
      if (chart) {
        text.append("![Ratios of throughput](chart.svg)\n\n");
      }
      results(text, summary);
      text.append("## Spread\n\nMedians (minimum–maximum of the rounds).\n\n");
      text.append(Grid.figures(summary).markdown());
      text.append(
          "\n## Ratios\n\nStele's median divided by the peer's, and the same ratio for p99"
              + " latency, which must be at most 1×, or 1.5× on new nodes. A row's verdict is the"
              + " worst of its ratios.\n\n");
      text.append(Grid.ratios(summary).markdown());
      shortfalls(text, summary);
      text.append(
          "\n## CPU\n\nMicroseconds per operation, for the nodes and the load generator"
              + " together.\n\n");
      text.append(Grid.cpu(summary).markdown());
      contenders(text, results.columns());
      return text.toString();
    }

    /** The tables of the manual's performance page. */
    private static void results(StringBuilder text, Summary summary) {
      text.append("## Results\n\nMedians. Bold: Stele's result as a multiple of etcd's.\n\n");
      Predicate<Figure> latency = figure -> figure == Figure.P50_MILLIS;
      Predicate<Figure> rate = Figure::moreIsBetter;
      Stream.of(
              Grid.brief(summary, "latency in ms: p50 (p99)", latency),
              Grid.brief(summary, "throughput per second (p99 in ms)", rate),
              Grid.brief(summary, "time and memory", latency.or(rate).negate()))
          .filter(grid -> !grid.rows().isEmpty())
          .forEach(grid -> text.append(grid.markdown()).append('\n'));
    }

    private static String how(Plan plan) {
      Times times = plan.times();
      return String.format(
          Locale.ROOT,
          "Three nodes of each system on loopback, with the load generator on the same"
              + " machine. One system runs at a time (A B C A B C), for %d %s. Each turn starts"
              + " with empty data, warms up with the loads of all rows (see the settings), and"
              + " measures %d s per row. Values of 256 bytes, 10,000 keys, 4 connections. Restart"
              + " with %,d keys. The Kubernetes rows send kube-apiserver's requests with synthetic"
              + " objects of 2 to 6 KiB; no API server runs. The Java version in the next line is that"
              + " of the load generator, ZooKeeper and the baselines.",
          plan.rounds(),
          plan.rounds() == 1 ? "round" : "rounds",
          times.row().toSeconds(),
          times.restartKeys());
    }

    private static void shortfalls(StringBuilder text, Summary summary) {
      List<String> shortfalls = summary.shortfalls();
      text.append("\n## Below target\n\n");
      if (shortfalls.isEmpty()) {
        text.append("None of the measured results.\n");
      }
      shortfalls.forEach(each -> text.append("- ").append(each).append('\n'));
    }

    private static void contenders(StringBuilder text, List<Column> columns) {
      text.append("\n## Versions and settings\n");
      for (Column column : columns) {
        text.append("\n**").append(column.name()).append("**: ");
        text.append(column.missing().map(why -> "not run: " + why).orElse(column.version()));
        text.append('\n');
        List<String> settings =
            Stream.concat(Texts.warmup(column).stream(), column.settings().stream()).toList();
        if (!settings.isEmpty()) {
          text.append('\n');
          settings.forEach(each -> text.append("- ").append(each).append('\n'));
        }
      }
    }
  }

  /**
   * A table of texts.
   *
   * @param rows each as long as {@code heads}
   */
  public record Grid(List<String> heads, List<List<String>> rows) {
    /** Copies the lists. */
    public Grid {
      heads = List.copyOf(heads);
      rows = List.copyOf(rows);
    }

    /** A table with each contender's median in each row. */
    public static Grid figures(Summary summary) {
      List<String> heads = new ArrayList<>(List.of("row", "unit"));
      List<Column> columns = summary.results().columns();
      columns.forEach(column -> heads.add(column.name()));
      List<List<String>> rows = new ArrayList<>();
      for (Row row : summary.rows()) {
        List<String> cells = new ArrayList<>(List.of(summary.title(row), row.figure().unit()));
        for (Column column : columns) {
          boolean absent = column.missing().isPresent();
          cells.add(absent ? "missing" : Texts.cell(row, summary.cell(row, column)));
        }
        rows.add(cells);
      }
      return new Grid(heads, rows);
    }

    /** A compact table of the rows with the chosen kinds of result. */
    static Grid brief(Summary summary, String head, Predicate<Figure> chosen) {
      List<String> heads = new ArrayList<>(List.of(head));
      List<Column> columns =
          summary.results().columns().stream().filter(each -> each.missing().isEmpty()).toList();
      columns.forEach(
          column ->
              heads.add(column.name().replace("stele", "Stele").replace("zookeeper", "ZooKeeper")));
      List<List<String>> rows = new ArrayList<>();
      for (Row row : summary.rows()) {
        Figure figure = row.figure();
        if (chosen.test(figure)) {
          String unit =
              figure.moreIsBetter() || figure == Figure.P50_MILLIS ? "" : ", " + figure.unit();
          List<String> cells = new ArrayList<>(List.of(summary.title(row) + unit));
          columns.forEach(column -> cells.add(Texts.brief(summary, row, column)));
          rows.add(cells);
        }
      }
      return new Grid(heads, rows);
    }

    /** A table with the CPU time of an operation, nodes and load together. */
    public static Grid cpu(Summary summary) {
      List<String> heads = new ArrayList<>(List.of("row"));
      List<Column> columns = summary.results().columns();
      columns.forEach(column -> heads.add(column.name()));
      List<List<String>> rows = new ArrayList<>();
      for (Row row : summary.rows()) {
        if (row.isFault() || row.clients() == 0) {
          continue;
        }
        List<String> cells = new ArrayList<>(List.of(summary.title(row)));
        for (Column column : columns) {
          cells.add(
              summary
                  .figures(row, column.name())
                  .map(figures -> Texts.number(figures.cpuMicros()))
                  .orElse("–"));
        }
        rows.add(cells);
      }
      return new Grid(heads, rows);
    }

    /** A table with the ratios of Stele's medians and p99 to the peers', and the verdicts. */
    public static Grid ratios(Summary summary) {
      List<String> heads = new ArrayList<>(List.of("row", "of"));
      summary.peers().forEach(peer -> heads.addAll(List.of("/ " + peer, "p99 / " + peer)));
      heads.add("verdict");
      List<List<String>> rows = new ArrayList<>();
      for (Row row : summary.rows()) {
        for (String subject : Names.SUBJECTS) {
          if (summary.figures(row, subject).isPresent()) {
            addRatios(rows, summary, row, subject);
          }
        }
      }
      return new Grid(heads, rows);
    }

    private static void addRatios(
        List<List<String>> rows, Summary summary, Row row, String subject) {
      List<String> cells = new ArrayList<>(List.of(summary.title(row), subject));
      for (String peer : summary.peers()) {
        cells.add(Texts.ratio(summary.ratio(row, subject, peer)));
        cells.add(Texts.tail(summary.tail(row, subject, peer)));
      }
      cells.add(summary.verdict(row, subject).map(Mark::text).orElse("–"));
      rows.add(cells);
    }

    /** As Markdown. */
    String markdown() {
      StringBuilder text = new StringBuilder();
      line(text, heads);
      line(text, heads.stream().map(head -> "---").toList());
      rows.forEach(row -> line(text, row));
      return text.toString();
    }

    private static void line(StringBuilder text, List<String> cells) {
      text.append('|');
      for (String cell : cells) {
        text.append(' ').append(cell.replace("|", "\\|").replace("\n", " ")).append(" |");
      }
      text.append('\n');
    }
  }
}
