// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen;

import dev.stele.jepsen.Report.Html;
import dev.stele.jepsen.program.Timeline.Event;
import dev.stele.jepsen.program.Timeline.EventType;
import dev.stele.jepsen.run.ProgramRun.Result;
import java.io.IOException;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/** The HTML report of a user's program under faults: a chart and a table of its timeline. */
final class ProgramReport {
  private static final int WIDTH = 920;
  private static final int LEFT = 80;
  private static final int RIGHT = 20;
  private static final int LANE = 22;

  private final StringBuilder html = new StringBuilder();
  private final List<Event> events;
  private final double seconds;

  private ProgramReport(List<Event> events) {
    this.events = events;
    this.seconds = events.stream().mapToDouble(Event::to).reduce(1, Math::max);
  }

  /** {@code about} is what is needed to repeat the run, in display order. */
  static String of(Result result, Map<String, String> about) throws IOException {
    ProgramReport report = new ProgramReport(result.timeline());
    report.html.append(Html.head("Your program under faults"));
    report.add(
        "<h1>Your program under faults: <span class='%s'>%s</span></h1><pre>%s</pre>",
        style(result.verdict()), outcome(result), Html.text(result.summary()));
    about.forEach((name, value) ->
        report.add("<p><span class='soft'>%s:</span> <code>%s</code></p>", name, Html.text(value)));
    report.chart();
    report.table();
    return report.html.append(Html.END).toString();
  }

  static String outcome(Result result) {
    return switch (result.verdict()) {
      case VALID -> "passed";
      case ANOMALIES -> "failed";
      case UNKNOWN, INVALID -> "inconclusive";
    };
  }

  private static String style(Enum<?> value) {
    return value.name().toLowerCase(Locale.ROOT);
  }

  private void add(String format, Object... values) {
    html.append(String.format(Locale.ROOT, format, values)).append('\n');
  }

  private double x(double time) {
    return LEFT + (WIDTH - LEFT - RIGHT) * time / seconds;
  }

  /** One lane per process. Faults span all lanes, and are drawn first. */
  private void chart() {
    List<Event> marks =
        events.stream()
            .filter(it -> it.type() != EventType.OUTPUT && !it.source().isEmpty())
            .toList();
    List<String> lanes = marks.stream().map(Event::source).distinct().sorted().toList();
    int height = lanes.size() * LANE;
    add(
        "<h2>Timeline</h2><p><span class='fault'>faults</span>, <span class='lease'>leases</span>,"
            + " <span class='fenced'>fenced requests</span>, <span class='process'>starts, exits"
            + " and elections</span></p><svg viewBox='0 0 %d %d' role='img' aria-label='timeline'>",
        WIDTH, height + LANE);
    events.stream().filter(it -> it.type() == EventType.FAULT).forEach(it -> bar(it, 0, height));
    for (int lane = 0; lane < lanes.size(); lane++) {
      add("<text y='%d'>%s</text>", lane * LANE + 15, Html.text(lanes.get(lane)));
    }
    marks.forEach(it -> bar(it, lanes.indexOf(it.source()) * LANE + 5, LANE - 10));
    double step = Report.Chart.ceiling(Math.max(1, seconds / 10));
    for (double at = 0; at <= seconds; at += step) {
      add("<text x='%.1f' y='%d' text-anchor='middle'>%.0f s</text>", x(at), height + 16, at);
    }
    add("</svg>");
  }

  private void bar(Event event, int top, int height) {
    add(
        "<rect class='%s' x='%.1f' y='%d' width='%.1f' height='%d'><title>%s</title></rect>",
        style(event.type()),
        x(event.from()),
        top,
        Math.max(2, x(event.to()) - x(event.from())),
        height,
        Html.text(event.text()));
  }

  private void table() {
    add("<table class='events'><tr><th>seconds</th><th>process</th><th>event</th></tr>");
    for (Event event : events) {
      add(
          "<tr class='%s'><td>%.2f%s</td><td>%s</td><td>%s</td></tr>",
          style(event.type()),
          event.from(),
          event.to() > event.from() ? String.format(Locale.ROOT, " to %.2f", event.to()) : "",
          Html.text(event.source()),
          Html.text(event.text()));
    }
    add("</table>");
  }
}
