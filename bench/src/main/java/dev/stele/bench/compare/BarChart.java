// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.compare;

import dev.stele.bench.compare.Results.Column;
import dev.stele.bench.compare.Results.Warmup;
import java.awt.Color;
import java.awt.Font;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.knowm.xchart.CategoryChart;
import org.knowm.xchart.CategoryChartBuilder;
import org.knowm.xchart.ChartEncoder;
import org.knowm.xchart.style.Styler.LegendPosition;

/**
 * The chart of a comparison: Stele's throughput as a multiple of its peers'.
 *
 * @param title of the whole
 * @param caption how it was measured, in one line; may be empty
 * @param groups in the order of the table
 */
record BarChart(String title, String caption, List<Group> groups) {
  /** Longer bars are cut, so that the others can be compared. Their numbers tell the rest. */
  private static final double LONGEST_BAR = 6;

  /**
   * The bars of one row.
   *
   * @param label lines of text
   * @param ratios one for each of {@link Summary#PEERS}; empty if there is none
   */
  record Group(List<String> label, List<Optional<Ratio>> ratios) {
    /** Whether it has no bar. */
    boolean isEmpty() {
      return ratios.stream().allMatch(Optional::isEmpty);
    }
  }

  static BarChart of(Summary summary) {
    List<Group> groups = new ArrayList<>();
    for (Row row : summary.rows()) {
      if (row.figure().moreIsBetter()) {
        groups.add(group(summary, row, Names.STELE));
        if (Goal.of(row, Names.STELE_RAW, Names.ETCD).isPresent()) {
          groups.add(group(summary, row, Names.STELE_RAW));
        }
      }
    }
    groups.removeIf(Group::isEmpty);
    return new BarChart(
        "Stele's throughput, as a multiple of its peers'", caption(summary), List.copyOf(groups));
  }

  /** The warm-ups of the contenders in the chart; those that shared one are named together. */
  private static String caption(Summary summary) {
    Map<List<String>, Long> seconds = new LinkedHashMap<>();
    for (Column column : summary.results().columns()) {
      Warmup warmup = column.warmup();
      if (!warmup.duration().isZero() && !Names.isLimit(column.name())) {
        List<String> names =
            Stream.concat(Stream.of(column.name()), warmup.others().stream()).sorted().toList();
        seconds.put(names, warmup.duration().toSeconds());
      }
    }
    List<String> texts = new ArrayList<>();
    seconds.forEach((names, each) -> texts.add(String.join(" + ", names) + " " + each + " s"));
    return texts.isEmpty() ? "" : "warmed up in each turn: " + String.join(", ", texts);
  }

  private static Group group(Summary summary, Row row, String subject) {
    List<Optional<Ratio>> ratios =
        Summary.PEERS.stream().map(peer -> summary.ratio(row, subject, peer)).toList();
    return new Group(label(row, subject), ratios);
  }

  private static List<String> label(Row row, String subject) {
    List<String> lines = new ArrayList<>();
    lines.add(
        switch (row.kind()) {
          case PUT -> "put";
          case GET -> "get";
          case LOCAL_GET -> "local get";
          case MIX -> "mix 80/20";
          case TRANSACTION -> "transaction";
          case WATCH_RATE -> "watch";
          case LEASE -> "leases";
          case CLAIM -> row == Row.CLAIMS ? "claims" : "claims, spread";
          default -> throw new IllegalArgumentException(row + " is no throughput");
        });
    lines.add(
        switch (row.kind()) {
          case WATCH_RATE -> "events";
          case LEASE -> "renewals";
          case CLAIM -> String.format(Locale.ROOT, "%,d claimers", row.clients());
          default -> String.format(Locale.ROOT, "%,d clients", row.clients());
        });
    if (subject.equals(Names.STELE_RAW)) {
      lines.add("one RPC each");
    }
    return lines;
  }

  /** The highest ratio, at least 1. */
  double highest() {
    return groups.stream()
        .flatMap(group -> group.ratios().stream())
        .flatMap(Optional::stream)
        .mapToDouble(Ratio::value)
        .reduce(1, Math::max);
  }

  /**
   * Draws the bars as SVG. It has its own background, so that it is readable on light and dark
   * pages, and needs no fonts of this machine.
   */
  static final class SvgChart {
    private static final int GROUP_WIDTH = 112;
    private static final int BAR_WIDTH = 36;
    private static final int LEFT = 70;
    private static final int RIGHT = 24;
    private static final int TOP = 96;
    private static final int PLOT_HEIGHT = 300;
    private static final int BOTTOM = 112;
    private static final int CAPTION_FROM_BOTTOM = 16;
    private static final int MIN_WIDTH = 620;
    private static final int LEGEND_WIDTH = 190;
    private static final int LINE_HEIGHT = 19;
    private static final int MAX_LINES = 8;

    private static final String INK = "#1f2933";
    private static final String FAINT = "#d5dbe1";

    /** Distinguishable for colour-blind people too. */
    private static final List<String> COLOURS = List.of("#2563a8", "#e08a1e");

    private final BarChart bars;
    private final StringBuilder svg = new StringBuilder();
    private final int width;
    private final double step;
    private final double top;

    private SvgChart(BarChart bars) {
      this.bars = bars;
      this.width = Math.max(MIN_WIDTH, LEFT + RIGHT + GROUP_WIDTH * bars.groups().size());
      double highest = Math.min(bars.highest(), LONGEST_BAR);
      this.step = step(highest);
      this.top = Math.ceil(highest * 1.08 / step) * step;
    }

    static String of(BarChart bars) {
      return new SvgChart(bars).draw();
    }

    /** A round distance between grid lines that gives at most {@link #MAX_LINES}. */
    private static double step(double highest) {
      double step = 0.5;
      while (highest / step > MAX_LINES) {
        step *= 2;
      }
      return step;
    }

    private String draw() {
      int height = TOP + PLOT_HEIGHT + BOTTOM;
      add(
          "<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"0 0 %d %d\" width=\"%d\""
              + " height=\"%d\" font-family=\"system-ui, Segoe UI, Helvetica, Arial, sans-serif\""
              + " font-size=\"15\" fill=\"%s\" role=\"img\">",
          width, height, width, height, INK);
      add("<title>%s</title>", escaped(bars.title()));
      add(
          "<rect width=\"%d\" height=\"%d\" rx=\"8\" fill=\"#ffffff\" stroke=\"%s\"/>",
          width, height, FAINT);
      add(
          "<text x=\"%d\" y=\"36\" font-size=\"20\" font-weight=\"600\">%s</text>",
          LEFT, escaped(bars.title()));
      legend();
      grid();
      for (int i = 0; i < bars.groups().size(); i++) {
        group(bars.groups().get(i), LEFT + i * GROUP_WIDTH);
      }
      add(
          "<text x=\"%d\" y=\"%d\" font-size=\"14\">%s</text>",
          LEFT, height - CAPTION_FROM_BOTTOM, escaped(bars.caption()));
      // Drawn above the bars: the line of equal speed.
      line(1, INK, 2);
      return svg.append("</svg>\n").toString();
    }

    private void legend() {
      int x = LEFT;
      for (int peer = 0; peer < Summary.PEERS.size(); peer++) {
        add(
            "<rect x=\"%d\" y=\"55\" width=\"14\" height=\"14\" fill=\"%s\"/>",
            x, COLOURS.get(peer));
        add("<text x=\"%d\" y=\"68\">next to %s</text>", x + 20, escaped(Summary.PEERS.get(peer)));
        x += LEGEND_WIDTH;
      }
      add(
          "<path d=\"M%d 62h24\" stroke=\"%s\" stroke-width=\"3\" stroke-dasharray=\"5 3\"/>",
          x, INK);
      String cut = bars.highest() > top ? ", bars are cut at " + Texts.plain(top) + "×" : "";
      add("<text x=\"%d\" y=\"68\">must reach%s</text>", x + 32, cut);
    }

    private void grid() {
      for (double ratio = 0; ratio <= top + step / 2; ratio += step) {
        line(ratio, FAINT, 1);
        add(
            "<text x=\"%d\" y=\"%.1f\" text-anchor=\"end\">%s×</text>",
            LEFT - 8, y(ratio) + 5, Texts.plain(ratio));
      }
    }

    private void line(double ratio, String colour, int thick) {
      add(
          "<path d=\"M%d %.1fH%d\" stroke=\"%s\" stroke-width=\"%d\"/>",
          LEFT, y(ratio), width - RIGHT, colour, thick);
    }

    private void group(Group group, int left) {
      int inner = left + (GROUP_WIDTH - 2 * BAR_WIDTH) / 2;
      for (int peer = 0; peer < group.ratios().size(); peer++) {
        Optional<Ratio> ratio = group.ratios().get(peer);
        if (ratio.isPresent()) {
          bar(ratio.get(), inner + peer * BAR_WIDTH, COLOURS.get(peer));
        }
      }
      int middle = left + GROUP_WIDTH / 2;
      int y = TOP + PLOT_HEIGHT + LINE_HEIGHT + 3;
      for (String text : group.label()) {
        add("<text x=\"%d\" y=\"%d\" text-anchor=\"middle\">%s</text>", middle, y, escaped(text));
        y += LINE_HEIGHT;
      }
    }

    private void bar(Ratio ratio, int x, String colour) {
      double upper = y(ratio.value());
      add(
          "<rect x=\"%d\" y=\"%.1f\" width=\"%d\" height=\"%.1f\" fill=\"%s\"/>",
          x + 1, upper, BAR_WIDTH - 2, y(0) - upper, colour);
      if (ratio.goal().isPresent()) {
        add(
            "<path d=\"M%d %.1fh%d\" stroke=\"%s\" stroke-width=\"3\" stroke-dasharray=\"5 3\"/>",
            x + 1, y(ratio.goal().get().must()), BAR_WIDTH - 2, INK);
      }
      add(
          "<text x=\"%d\" y=\"%.1f\" text-anchor=\"middle\" font-size=\"14\" stroke=\"#ffffff\""
              + " stroke-width=\"4\" paint-order=\"stroke\">%.1f</text>",
          x + BAR_WIDTH / 2, upper - 6, ratio.value());
    }

    private double y(double ratio) {
      return TOP + PLOT_HEIGHT * (1 - Math.min(ratio, top) / top);
    }

    private void add(String format, Object... values) {
      svg.append(String.format(Locale.ROOT, format, values)).append('\n');
    }

    private static String escaped(String text) {
      return text.replace("&", "&amp;").replace("<", "&lt;").replace(">", "&gt;");
    }
  }

  /** Draws the bars as PNG, for programs that can't show SVG. Needs fonts. */
  static final class PngChart {
    private static final int WIDTH = 1_500;
    private static final int HEIGHT = 620;
    private static final int LABEL_ROTATION_DEGREES = 30;

    private PngChart() {}

    /**
     * Writes the file.
     *
     * @throws IOException when this machine can't draw it
     */
    static void write(BarChart bars, Path file) throws IOException {
      // Without a screen or fonts only this file is missing, not the rest of the report.
      System.setProperty("java.awt.headless", "true");
      try (OutputStream out = Files.newOutputStream(file)) {
        ChartEncoder.saveChart(chart(bars), out, "PNG");
      } catch (RuntimeException | LinkageError unable) {
        throw new IOException("no chart could be drawn as PNG: " + unable, unable);
      }
    }

    static CategoryChart chart(BarChart bars) {
      CategoryChart chart =
          new CategoryChartBuilder()
              .width(WIDTH)
              .height(HEIGHT)
              .title(bars.title())
              .xAxisTitle(bars.caption())
              .yAxisTitle("times the peer's")
              .build();
      var style = chart.getStyler();
      style.setLegendPosition(LegendPosition.OutsideE);
      style.setChartBackgroundColor(Color.WHITE);
      style.setChartTitleFont(new Font(Font.SANS_SERIF, Font.BOLD, 22));
      style.setLegendFont(new Font(Font.SANS_SERIF, Font.PLAIN, 16));
      style.setAxisTickLabelsFont(new Font(Font.SANS_SERIF, Font.PLAIN, 15));
      style.setAxisTitleFont(new Font(Font.SANS_SERIF, Font.PLAIN, 16));
      style.setXAxisLabelRotation(LABEL_ROTATION_DEGREES);
      style.setAvailableSpaceFill(0.7);
      style.setYAxisMin(0.0);
      if (bars.highest() > LONGEST_BAR) {
        style.setYAxisMax(LONGEST_BAR);
      }
      style.setLabelsVisible(true);
      style.setLabelsFont(new Font(Font.SANS_SERIF, Font.BOLD, 15));
      style.setLabelsPosition(0.93);
      style.setSeriesColors(new Color[] {new Color(0x2563a8), new Color(0xe08a1e)});
      List<String> labels = bars.groups().stream().map(PngChart::label).toList();
      for (int peer = 0; peer < Summary.PEERS.size(); peer++) {
        int which = peer;
        List<@Nullable Double> values =
            bars.groups().stream().map(group -> value(group.ratios().get(which))).toList();
        chart.addSeries("next to " + Summary.PEERS.get(peer), labels, values);
      }
      return chart;
    }

    /** A bar's number is cut off with its top, so the label has it. */
    private static String label(Group group) {
      StringBuilder label = new StringBuilder(String.join(" ", group.label()));
      group.ratios().stream()
          .flatMap(Optional::stream)
          .filter(ratio -> ratio.value() > LONGEST_BAR)
          .forEach(ratio -> label.append(String.format(Locale.ROOT, " (%.1f×)", ratio.value())));
      return label.toString();
    }

    /** Null leaves a gap; a zero would be drawn, with a label. */
    private static @Nullable Double value(Optional<Ratio> ratio) {
      return ratio.map(Ratio::value).map(value -> Math.round(value * 10) / 10.0).orElse(null);
    }
  }
}
