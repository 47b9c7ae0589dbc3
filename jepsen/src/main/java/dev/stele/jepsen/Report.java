// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen;

import dev.stele.jepsen.Report.Html;
import dev.stele.jepsen.mutants.MutantRun.MutantResult;
import dev.stele.jepsen.run.CellResult;
import dev.stele.jepsen.run.CellResult.Figures;
import dev.stele.jepsen.run.CellResult.InjectionResult;
import dev.stele.jepsen.run.CellResult.LeaderSeen;
import dev.stele.jepsen.run.CellResult.Verdict;
import dev.stele.jepsen.run.CellResult.WorkloadResult;
import dev.stele.jepsen.run.NodeJvm;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.TreeSet;

/** The HTML reports of runs and of mutants, each a self-contained file. */
public final class Report {
  private final StringBuilder html = new StringBuilder();

  private Report() {}

  /**
   * Renders the report.
   *
   * @param about what is needed to repeat the run, in display order
   */
  public static String of(List<CellResult> cells, Map<String, String> about) throws IOException {
    Report report = new Report();
    report.head(cells);
    report.verdicts(cells);
    about.forEach((name, value) ->
        report.add(
            "<p><span class='soft'>%s:</span> <code>%s</code></p>",
            Html.text(name), Html.text(value)));
    cells.stream().map(CellResult::jvm).filter(Objects::nonNull).distinct().forEach(report::jvm);
    report.add(
        "<p class='soft'>A seed reproduces which nodes faults hit and when, not how"
            + " operations interleave. Histories are in histories/; <code>stele jepsen"
            + " check</code> checks them again.</p>");
    for (int i = 0; i < cells.size(); i++) {
      report.cell(i, cells.get(i));
    }
    return report.html.append(Html.END).toString();
  }

  private void add(String format, Object... values) {
    html.append(String.format(Locale.ROOT, format, values)).append('\n');
  }

  private void jvm(NodeJvm jvm) {
    add(
        "<details><summary><span class='soft'>Nodes:</span> %s</summary><code>%s</code></details>",
        Html.text(jvm.summary()), Html.text(jvm.command()));
  }

  private void head(List<CellResult> cells) throws IOException {
    Verdict worst =
        cells.stream().map(CellResult::verdict).max(Verdict::compareTo).orElse(Verdict.INVALID);
    html.append(Html.head("Fault tests of Stele"));
    String says =
        switch (worst) {
          case VALID -> "all guarantees held";
          case ANOMALIES -> "a guarantee was violated";
          case UNKNOWN, INVALID ->
              "inconclusive: no violation was found, but not everything was checked";
        };
    add("<h1>Fault tests of Stele: <span class='%s'>%s</span></h1>", style(worst), says);
    long ok =
        cells.stream().flatMap(it -> it.workloads().stream()).mapToLong(WorkloadResult::ok).sum();
    long total =
        cells.stream()
            .flatMap(it -> it.workloads().stream())
            .mapToLong(WorkloadResult::total)
            .sum();
    long injections = cells.stream().mapToLong(it -> it.strikes().size()).sum();
    add("<p>%,d operations answered, %,d faults, %,d anomalies.</p>", ok, injections, total);
  }

  private static String style(Verdict verdict) {
    return verdict.name().toLowerCase(Locale.ROOT);
  }

  /** One row per fault, one column per workload. */
  private void verdicts(List<CellResult> cells) {
    TreeSet<String> workloads = new TreeSet<>();
    cells.forEach(cell -> cell.workloads().forEach(each -> workloads.add(each.workload())));
    html.append("<div class='table'><table><tr><th>fault</th><th>cell</th>");
    workloads.forEach(each -> add("<th>%s</th>", Html.text(each)));
    html.append("</tr>");
    for (int i = 0; i < cells.size(); i++) {
      CellResult cell = cells.get(i);
      add(
          "<tr><td><a href='#cell%d'>%s</a> <span class='soft'>%d nodes, seed %d</span></td>",
          i, Html.text(cell.fault()), cell.nodes(), cell.seed());
      add("<td class='%s'>%s</td>", style(cell.verdict()), style(cell.verdict()));
      for (String workload : workloads) {
        String text =
            cell.workloads().stream()
                .filter(each -> each.workload().equals(workload))
                .map(each ->
                    String.format(
                        Locale.ROOT,
                        "<span class='%s'>%s</span> <span class='soft'>%,d</span>",
                        style(each.verdict()),
                        style(each.verdict()),
                        each.ok()))
                .findFirst()
                .orElse("");
        html.append("<td>").append(text).append("</td>");
      }
      html.append("</tr>\n");
    }
    html.append("</table></div>\n");
  }

  private void cell(int number, CellResult cell) {
    add(
        "<h2 id='cell%d'>%s: <span class='%s'>%s</span></h2>",
        number, Html.text(cell.fault()), style(cell.verdict()), style(cell.verdict()));
    for (String problem : cell.problems()) {
      add("<p class='invalid'>%s</p>", Html.text(problem));
    }
    for (WorkloadResult workload : cell.workloads()) {
      for (String anomaly : workload.anomalies()) {
        add("<p class='anomalies'>%s</p>", Html.text(workload.workload()));
        add("<pre>%s</pre>", Html.text(anomaly));
      }
      if (workload.total() > workload.anomalies().size()) {
        add("<p>and %,d more</p>", workload.total() - workload.anomalies().size());
      }
    }
    if (!cell.figures().ok().isEmpty()) {
      html.append(Chart.of(cell)).append('\n');
    }
    html.append("<ul>");
    for (InjectionResult injection : cell.strikes()) {
      add(
          "<li>%.1f to %.1f s: %s. <span class='soft'>%s; %s</span></li>",
          injection.from(),
          injection.to(),
          Html.text(injection.says()),
          Html.text(injection.proof()),
          injection.recoveredAfter() < 0
              ? "no write was answered after it"
              : String.format(
                  Locale.ROOT, "a write was answered %.3f s after it", injection.recoveredAfter()));
    }
    html.append(
            "</ul><div class='table'><table><tr><th>history</th><th>verdict</th><th>answered</th>")
        .append("<th>failed</th><th>unknown outcome</th><th>checked by</th></tr>\n");
    for (WorkloadResult each : cell.workloads()) {
      add(
          "<tr><td><a href='%s'>%s</a></td><td class='%s'>%s</td><td>%,d</td><td>%,d</td>"
              + "<td>%,d</td><td>%s</td></tr>",
          Html.text(each.file()),
          Html.text(each.workload()),
          style(each.verdict()),
          style(each.verdict()),
          each.ok(),
          each.failed(),
          each.unknown(),
          Html.text(String.join(", ", each.checkers())));
    }
    html.append("</table></div>\n");
    for (WorkloadResult each : cell.workloads()) {
      for (String note : each.notes()) {
        add("<p class='soft'>%s: %s</p>", Html.text(each.workload()), Html.text(note));
      }
    }
  }

  /** Which mutants were detected, by what and how soon, as one HTML file. */
  public static final class MutantReport {
    private final StringBuilder html = new StringBuilder();

    private MutantReport() {}

    /**
     * Renders the report.
     *
     * @param unmutated the same test runs without a mutant
     * @param about what is needed to repeat the run, in display order
     */
    public static String of(
        List<MutantResult> results, List<CellResult> unmutated, Map<String, String> about)
        throws IOException {
      MutantReport report = new MutantReport();
      report.html.append(Html.head("Mutants"));
      long caught = results.stream().filter(MutantResult::isCaught).count();
      report.add(
          "<h1>Mutants: <span class='%s'>%d of %d found</span></h1>",
          caught == results.size() ? "valid" : "anomalies", caught, results.size());
      report.unmutated(unmutated);
      about.forEach((name, value) ->
          report.add(
              "<p><span class='soft'>%s:</span> <code>%s</code></p>",
              Html.text(name), Html.text(value)));
      report.add(
          "<div class='table'><table><tr><th>bug</th><th>found</th><th>workload, fault</th>"
              + "<th>after, by</th></tr>");
      results.forEach(report::result);
      return report.html.append("</table></div>\n").append(Html.END).toString();
    }

    private void add(String format, Object... values) {
      html.append(String.format(Locale.ROOT, format, values)).append('\n');
    }

    private void unmutated(List<CellResult> cells) {
      long clean = cells.stream().filter(cell -> cell.verdict() == Verdict.VALID).count();
      add(
          "<p class='%s'><a href='unmutated/report.html'>Without any bug</a> %d of %d cells are"
              + " valid.</p>",
          clean == cells.size() ? "valid" : "anomalies", clean, cells.size());
    }

    private void result(MutantResult result) {
      String id = result.mutant().id();
      CellResult first = result.cells().get(0);
      add(
          "<tr><td><a href='%s/report.html'>%s</a><br><span class='soft'>%s</span></td>"
              + "<td class='%s'>%s</td><td>%s, %s</td><td>",
          id,
          id,
          Html.text(result.mutant().about()),
          result.isCaught() ? "valid" : "anomalies",
          result.outcome(),
          String.join(
              "+", first.workloads().stream().map(CellResult.WorkloadResult::workload).toList()),
          first.fault());
      for (CellResult cell : result.cells()) {
        String evidence =
            MutantResult.evidence(cell)
                .map(it -> String.format(Locale.ROOT, "%.1f s: %s", it.seconds(), it.anomaly()))
                .orElse("not found");
        add("%s <span class='soft'>seed %d</span><br>", Html.text(evidence), cell.seed());
      }
      add("</td></tr>");
    }
  }

  /** Text within HTML. */
  static final class Html {
    static final String END = "</body></html>\n";

    private Html() {}

    /** All that comes before the first heading. */
    static String head(String title) throws IOException {
      try (InputStream css = Objects.requireNonNull(Html.class.getResourceAsStream("report.css"))) {
        return "<!doctype html><html lang='en'><head><meta charset='utf-8'>"
            + "<meta name='viewport' content='width=device-width'>"
            + "<title>%s</title><style>%s</style></head><body>\n"
                .formatted(text(title), new String(css.readAllBytes(), StandardCharsets.UTF_8));
      }
    }

    /** Escapes the HTML special characters in the text. */
    static String text(String text) {
      StringBuilder safe = new StringBuilder(text.length());
      for (int i = 0; i < text.length(); i++) {
        char each = text.charAt(i);
        switch (each) {
          case '<' -> safe.append("&lt;");
          case '>' -> safe.append("&gt;");
          case '&' -> safe.append("&amp;");
          case '"' -> safe.append("&quot;");
          case '\'' -> safe.append("&#39;");
          default -> safe.append(each);
        }
      }
      return safe.toString();
    }
  }

  /** An SVG chart of a test run over time: requests per second and latency. */
  static final class Chart {
    private static final int WIDTH = 920;
    private static final int LEFT = 56;
    private static final int RIGHT = 12;
    private static final int TOP = 26;
    private static final int HEIGHT = 150;
    private static final int GAP = 34;
    private static final int BOTTOM = 30;

    /** The bottom of the latency scale, which is in powers of ten. */
    private static final double LEAST_MILLIS = 0.1;

    private final CellResult cell;
    private final double seconds;
    private final StringBuilder svg = new StringBuilder();

    private Chart(CellResult cell) {
      this.cell = cell;
      this.seconds = Math.max(cell.seconds(), 1);
    }

    static String of(CellResult cell) {
      return new Chart(cell).draw();
    }

    private String draw() {
      Figures figures = cell.figures();
      int second = TOP + HEIGHT + GAP;
      int height = second + HEIGHT + BOTTOM;
      add(
          "<svg viewBox='0 0 %d %d' role='img' aria-label='%s over time'>",
          WIDTH, height, cell.fault());
      for (InjectionResult injection : cell.strikes()) {
        double from = x(injection.from());
        add(
            "<rect class='strike' x='%.1f' y='%d' width='%.1f' height='%d'><title>%s</title></rect>",
            from,
            TOP,
            Math.max(1, x(injection.to()) - from),
            second + HEIGHT - TOP,
            Html.text(injection.says()));
      }
      double most = ceiling(figures.ok().stream().mapToDouble(Double::doubleValue).max().orElse(1));
      for (int part = 0; part <= 2; part++) {
        grid(TOP + HEIGHT - HEIGHT * part / 2, count(most * part / 2));
      }
      title(
          TOP, "requests per second", List.of("ok", "not-ok"), List.of("answered", "not answered"));
      line("ok", figures.ok(), value -> TOP + HEIGHT - HEIGHT * value / most);
      line("not-ok", figures.notOk(), value -> TOP + HEIGHT - HEIGHT * Math.min(1, value / most));

      double slowest =
          figures.p99Millis().stream().mapToDouble(Double::doubleValue).max().orElse(1);
      int decades = Math.max(2, (int) Math.ceil(Math.log10(Math.max(1, slowest) / LEAST_MILLIS)));
      for (int decade = 0; decade <= decades; decade++) {
        double millis = LEAST_MILLIS * Math.pow(10, decade);
        String text = millis >= 1000 ? count(millis / 1000) + " s" : count(millis) + " ms";
        grid(second + HEIGHT - HEIGHT * decade / decades, text);
      }
      title(second, "latency", List.of("p50", "p99"), List.of("median", "99 of 100"));
      Scale log =
          value -> {
            double decade = Math.log10(Math.max(value, LEAST_MILLIS) / LEAST_MILLIS);
            return second + HEIGHT - HEIGHT * decade / decades;
          };
      line("p99", figures.p99Millis(), log);
      line("p50", figures.p50Millis(), log);
      leaders(second + HEIGHT);
      times(second + HEIGHT);
      return svg.append("</svg>").toString();
    }

    /** Where a value is drawn. */
    private interface Scale {
      double y(double value);
    }

    private void add(String format, Object... values) {
      svg.append(String.format(Locale.ROOT, format, values));
    }

    private double x(double at) {
      return LEFT + (WIDTH - LEFT - RIGHT) * Math.min(1, Math.max(0, at / seconds));
    }

    private void grid(int y, String label) {
      add("<path class='grid' d='M%d %dH%d'/>", LEFT, y, WIDTH - RIGHT);
      add("<text x='%d' y='%d' text-anchor='end'>%s</text>", LEFT - 6, y + 4, label);
    }

    private void title(int y, String what, List<String> styles, List<String> names) {
      add("<text class='title' x='%d' y='%d'>%s:", LEFT, y - 9, what);
      for (int i = 0; i < styles.size(); i++) {
        add(" <tspan class='%s-text'>%s</tspan>", styles.get(i), names.get(i));
      }
      svg.append("</text>");
    }

    /** Leaves a gap where nothing was answered. */
    private void line(String style, List<Double> values, Scale scale) {
      boolean latencies = style.startsWith("p");
      StringBuilder path = new StringBuilder();
      boolean pen = false;
      for (int i = 0; i < values.size(); i++) {
        if (latencies && values.get(i) == 0) {
          pen = false;
          continue;
        }
        double at = (i + 0.5) * cell.figures().stepSeconds();
        path.append(
            String.format(
                Locale.ROOT, "%s%.1f %.1f", pen ? "L" : "M", x(at), scale.y(values.get(i))));
        pen = true;
      }
      add("<path class='line %s' d='%s'/>", style, path);
    }

    private void leaders(int bottom) {
      double free = 0;
      for (LeaderSeen leader : cell.leaders()) {
        double at = x(leader.at());
        add("<path class='leader' d='M%.1f %dV%d'/>", at, TOP - 4, bottom);
        // Names that would overlap are in the tooltip only.
        String name = at >= free ? leader.node() + " leads" : "";
        add(
            "<text class='leader-text' x='%.1f' y='%d'>%s<title>%s since term %d</title></text>",
            at + 3, bottom - 5, name, leader.node(), leader.term());
        free = name.isEmpty() ? free : at + 60;
      }
    }

    private void times(int bottom) {
      double step = ceiling(seconds / 10);
      for (double at = 0; at <= seconds; at += step) {
        add(
            "<text x='%.1f' y='%d' text-anchor='middle'>%s s</text>",
            x(at), bottom + 18, count(at));
      }
    }

    /** The next of 1, 2, 5, 10, 20, 50 and so on. */
    static double ceiling(double value) {
      double decade = Math.pow(10, Math.floor(Math.log10(Math.max(value, 1e-3))));
      for (int factor : new int[] {1, 2, 5}) {
        if (value <= factor * decade) {
          return factor * decade;
        }
      }
      return 10 * decade;
    }

    private static String count(double value) {
      return value == Math.rint(value)
          ? String.format(Locale.ROOT, "%,.0f", value)
          : String.format(Locale.ROOT, "%.1f", value);
    }
  }
}
