// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.compare;

import java.awt.Color;
import java.awt.Font;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import org.knowm.xchart.CategoryChart;
import org.knowm.xchart.CategoryChartBuilder;
import org.knowm.xchart.ChartEncoder;
import org.knowm.xchart.style.Styler.LegendPosition;

/**
 * The chart of a comparison: Stele's throughput as a multiple of its peers'.
 *
 * @param title of the chart
 * @param caption how it was measured, in one line; may be empty
 * @param series the series that have a bar
 * @param groups in table order
 */
record BarChart(String title, String caption, List<Series> series, List<Group> groups) {
  /** Longer bars are truncated, so that the others stay comparable. Their labels show the value. */
  private static final double LONGEST_BAR = 6;

  /** The colours are distinguishable for colour-blind people too. */
  private static final List<Series> SERIES =
      List.of(
          new Series("Java client / etcd", Names.STELE, Names.ETCD, "#2563a8"),
          new Series("one RPC per call / etcd", Names.STELE_RAW, Names.ETCD, "#8ec5ea"),
          new Series("etcd protocol / etcd", Names.STELE_ETCD, Names.ETCD, "#e08a1e"),
          new Series("Java client / ZooKeeper", Names.STELE, Names.ZOOKEEPER, "#7b8794"));

  /** The bars of one of Stele's clients against one peer. */
  record Series(String label, String subject, String peer, String colour) {
    Optional<Ratio> ratio(Summary summary, Row row) {
      return summary.ratio(row, subject, peer);
    }
  }

  /**
   * The bars of one row.
   *
   * @param label lines of text
   * @param ratios one for each series; empty if there is none
   */
  record Group(List<String> label, List<Optional<Ratio>> ratios) {
    /** Whether it has no bar. */
    boolean isEmpty() {
      return ratios.stream().allMatch(Optional::isEmpty);
    }
  }

  static BarChart of(Summary summary) {
    List<Row> rows = summary.rows().stream().filter(row -> row.figure().moreIsBetter()).toList();
    List<Series> series =
        SERIES.stream()
            .filter(each -> rows.stream().anyMatch(row -> each.ratio(summary, row).isPresent()))
            .toList();
    List<Group> groups = new ArrayList<>();
    for (Row row : rows) {
      groups.add(
          new Group(label(row), series.stream().map(each -> each.ratio(summary, row)).toList()));
    }
    groups.removeIf(Group::isEmpty);
    String peers = summary.peers().equals(List.of(Names.ETCD)) ? "etcd's" : "its peers'";
    long warmup = summary.results().plan().times().warmup().toSeconds();
    return new BarChart(
        "Stele's throughput, as a multiple of " + peers,
        "Higher is better. Each cluster warmed up for " + warmup + " s.",
        series,
        List.copyOf(groups));
  }

  private static List<String> label(Row row) {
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
    private static final int BAR_WIDTH = 26;
    private static final int LEFT = 70;
    private static final int RIGHT = 24;
    private static final int TOP = 96;
    private static final int PLOT_HEIGHT = 300;
    private static final int BOTTOM = 112;
    private static final int CAPTION_FROM_BOTTOM = 16;
    private static final int MIN_WIDTH = 920;
    private static final int LEGEND_WIDTH = 210;
    private static final int LINE_HEIGHT = 19;
    private static final int MAX_LINES = 8;

    private static final String INK = "#1f2933";
    private static final String FAINT = "#d5dbe1";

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
      String cut = bars.highest() > top ? " Bars are cut at " + Texts.plain(top) + "×." : "";
      add(
          "<text x=\"%d\" y=\"%d\" font-size=\"14\">%s</text>",
          LEFT, height - CAPTION_FROM_BOTTOM, escaped(bars.caption() + cut));
      // Drawn above the bars: the line of equal speed.
      line(1, INK, 2);
      return svg.append("</svg>\n").toString();
    }

    private void legend() {
      int x = LEFT;
      for (Series series : bars.series()) {
        add("<rect x=\"%d\" y=\"55\" width=\"14\" height=\"14\" fill=\"%s\"/>", x, series.colour());
        add("<text x=\"%d\" y=\"68\">%s</text>", x + 20, escaped(series.label()));
        x += LEGEND_WIDTH;
      }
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
      int count = (int) group.ratios().stream().filter(Optional::isPresent).count();
      int x = left + (GROUP_WIDTH - count * BAR_WIDTH) / 2;
      for (int i = 0; i < group.ratios().size(); i++) {
        Optional<Ratio> ratio = group.ratios().get(i);
        if (ratio.isPresent()) {
          bar(ratio.get(), x, bars.series().get(i).colour());
          x += BAR_WIDTH;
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
      style.setSeriesColors(
          bars.series().stream().map(each -> Color.decode(each.colour())).toArray(Color[]::new));
      List<String> labels = bars.groups().stream().map(PngChart::label).toList();
      for (int i = 0; i < bars.series().size(); i++) {
        int which = i;
        List<@Nullable Double> values =
            bars.groups().stream().map(group -> value(group.ratios().get(which))).toList();
        chart.addSeries(bars.series().get(i).label(), labels, values);
      }
      return chart;
    }

    /** A truncated bar loses its number, so the label includes it. */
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
