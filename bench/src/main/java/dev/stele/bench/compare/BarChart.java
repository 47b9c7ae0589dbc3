// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.compare;

import dev.stele.bench.system.Client;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import org.knowm.xchart.CategoryChart;
import org.knowm.xchart.CategoryChartBuilder;
import org.knowm.xchart.ChartEncoder;

/**
 * Draws Stele's throughput as a multiple of etcd's. The SVG has its own background, so that it is
 * readable on light and dark pages. It is written directly, because XChart's SVG needs an LGPL
 * library and draws text as outlines.
 */
final class BarChart {
  static final String TITLE = "Stele's throughput as a multiple of etcd's";

  /** Longer bars are truncated, so that the others stay comparable. Their labels show the value. */
  private static final double LONGEST_BAR = 3;

  /** Distinguishable for color-blind people too. */
  private static final Map<Client, String> COLORS =
      Map.of(Client.LIBRARY, "#2563a8", Client.GRPC, "#009e73", Client.ETCD, "#e08a1e");

  private static final int WIDTH = 920;
  private static final int MARGIN = 20;
  private static final int AXIS_X = 320;
  private static final int UNIT_WIDTH = 170;
  private static final int LEGEND_WIDTH = 220;
  private static final int TOP = 84;
  private static final int BAR_HEIGHT = 16;
  private static final int GAP = 10;

  private final StringBuilder shapes = new StringBuilder();

  private BarChart() {}

  /** Empty if no throughput was compared with etcd's. */
  static Optional<String> svg(Results results) {
    List<Results.Pairing> bars = bars(results);
    return bars.isEmpty() ? Optional.empty() : Optional.of(new BarChart().draw(bars));
  }

  private static List<Results.Pairing> bars(Results results) {
    return results.pairings().stream()
        .filter(pair -> pair.row().unit.isRate() && pair.isAgainstEtcd())
        .toList();
  }

  /**
   * Writes the same bars as a PNG file, if there are any.
   *
   * @throws IOException if this machine cannot draw, for instance without fonts
   */
  static void png(Results results, Path file) throws IOException {
    List<Results.Pairing> bars = bars(results);
    if (bars.isEmpty()) {
      return;
    }
    System.setProperty("java.awt.headless", "true");
    try {
      CategoryChart chart =
          new CategoryChartBuilder().width(1_500).height(620).title(TITLE).build();
      chart.getStyler().setXAxisLabelRotation(30).setYAxisMin(0.0).setYAxisMax(LONGEST_BAR);
      List<String> titles = bars.stream().map(pair -> pair.row().title).distinct().toList();
      for (Contender contender :
          bars.stream().map(Results.Pairing::contender).distinct().toList()) {
        double[] ratios = new double[titles.size()];
        bars.stream()
            .filter(pair -> pair.contender().equals(contender))
            .forEach(pair -> ratios[titles.indexOf(pair.row().title)] = pair.ratio().value());
        chart.addSeries(contender.name(), titles, Arrays.stream(ratios).boxed().toList());
      }
      ByteArrayOutputStream image = new ByteArrayOutputStream();
      ChartEncoder.saveChart(chart, image, "PNG");
      Files.write(file, image.toByteArray());
    } catch (RuntimeException | LinkageError | InternalError failure) {
      throw new IOException(failure.toString(), failure);
    }
  }

  private String draw(List<Results.Pairing> bars) {
    text(MARGIN, 34, "font-size='20' font-weight='600'", TITLE);
    int x = MARGIN;
    for (Contender contender : bars.stream().map(Results.Pairing::contender).distinct().toList()) {
      bar(x, 52, BAR_HEIGHT, contender);
      text(x + BAR_HEIGHT + 6, 65, "", contender.name());
      x += LEGEND_WIDTH;
    }
    int y = TOP;
    for (int i = 0; i < bars.size(); i++) {
      Results.Pairing pair = bars.get(i);
      if (i == 0 || bars.get(i - 1).row() != pair.row()) {
        y += GAP;
        text(AXIS_X - GAP, y + 12, "text-anchor='end'", pair.row().title);
      }
      int width = (int) (Math.min(pair.ratio().value(), LONGEST_BAR) * UNIT_WIDTH);
      bar(AXIS_X, y, width, pair.contender());
      text(
          AXIS_X + Math.max(width, UNIT_WIDTH) + 6, y + 12, "font-size='13'", pair.ratio().times());
      y += BAR_HEIGHT;
    }
    add(
        "<path d='M%d %dV%d' stroke='#1f2933' stroke-width='2'/>",
        AXIS_X + UNIT_WIDTH, TOP, y + GAP);
    text(
        MARGIN,
        y + 36,
        "",
        "Longer is better; the line is etcd. One run gives no verdict. Bars are cut at 3×.");
    return String.format(
        Locale.ROOT,
        "<svg xmlns='http://www.w3.org/2000/svg' viewBox='0 0 %1$d %2$d' width='%1$d' height='%2$d' role='img'"
            + " font-family='system-ui, Helvetica, Arial, sans-serif' font-size='14' fill='#1f2933'>\n"
            + "<title>%3$s</title>\n<rect width='%1$d' height='%2$d' rx='8' fill='#ffffff' stroke='#d5dbe1'/>\n%4$s</svg>\n",
        WIDTH,
        y + 54,
        TITLE,
        shapes);
  }

  private void bar(int x, int y, int width, Contender contender) {
    add(
        "<rect x='%d' y='%d' width='%d' height='%d' fill='%s'/>",
        x, y, width, BAR_HEIGHT - 2, COLORS.get(contender.client()));
  }

  private void text(int x, int y, String attributes, String text) {
    add("<text x='%d' y='%d' %s>%s</text>", x, y, attributes, text);
  }

  private void add(String format, Object... values) {
    shapes.append(String.format(Locale.ROOT, format, values)).append('\n');
  }
}
