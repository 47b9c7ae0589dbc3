// SPDX-License-Identifier: Apache-2.0
package dev.stele.spring;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.time.OffsetDateTime;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** The runs of a job of the embedding example, from the logs of instances that share a clock. */
final class JobRuns {
  record Event(Instant time, int instance, boolean started, long token) {}

  private final Pattern lines;
  private final List<Path> logs;
  private final List<Event> kills = new ArrayList<>();

  JobRuns(String job, List<Path> logs) {
    lines =
        Pattern.compile(
            "(?m)^(\\S+) +INFO .*: " + job + " (started|ended)(?: with token (\\d+))?\n");
    this.logs = logs;
  }

  /** A killed process cannot log the end of its run. */
  void killed(int instance) {
    kills.add(new Event(Instant.now(), instance, false, 0));
  }

  /** The instance of each run that started after this time. */
  List<Integer> startedAfter(Instant time) throws IOException {
    return events().stream()
        .filter(event -> event.started() && event.time().isAfter(time))
        .map(Event::instance)
        .toList();
  }

  /** The fencing token of each run, in the order of their starts. */
  List<Long> tokens() throws IOException {
    return events().stream().filter(Event::started).map(Event::token).toList();
  }

  void assertNoOverlap() throws IOException {
    // The logs are read one after another, so later events may be incomplete.
    Instant now = Instant.now();
    List<Event> running = new ArrayList<>();
    for (Event event : events()) {
      if (!event.started()) {
        running.removeIf(run -> run.instance() == event.instance());
      } else if (event.time().isBefore(now)) {
        assertThat(running).as("runs that overlap %s", event).isEmpty();
        running.add(event);
      }
    }
  }

  private List<Event> events() throws IOException {
    List<Event> events = new ArrayList<>(kills);
    for (int instance = 0; instance < logs.size(); instance++) {
      Matcher line = lines.matcher(new String(Files.readAllBytes(logs.get(instance)), UTF_8));
      while (line.find()) {
        Instant time = OffsetDateTime.parse(line.group(1)).toInstant();
        long token = line.group(3) == null ? 0 : Long.parseLong(line.group(3));
        events.add(new Event(time, instance, line.group(2).equals("started"), token));
      }
    }
    events.sort(Comparator.comparing(Event::time));
    return events;
  }
}
