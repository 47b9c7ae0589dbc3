// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.compare;

import dev.stele.bench.compare.Results.Measured;
import dev.stele.bench.compare.system.NewClient;
import dev.stele.bench.load.Spread;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Measures the first seconds of a cluster as seen by a newly started client: neither is warmed up.
 * One run of {@link NewClient} gives the results for all new-node rows. Used by one thread.
 */
final class FirstSeconds {
  /** Results are also reported for each interval of this length. */
  private static final long PART_MICROS = TimeUnit.SECONDS.toMicros(10);

  private static final Observed NOTHING = new Observed(List.of(), 0, 0);

  private final Duration duration;
  private @Nullable Cluster measured;
  private Observed observed = NOTHING;

  FirstSeconds(Duration duration) {
    this.duration = duration;
  }

  Measured measure(Cluster cluster, Row row) throws IOException, InterruptedException {
    runOnce(cluster);
    return observed.of(row, duration);
  }

  /** Runs the light load, unless it has already run on this cluster. */
  void runOnce(Cluster cluster) throws IOException, InterruptedException {
    if (cluster != measured) {
      measured = cluster;
      // If the client fails, the following rows must not report the previous cluster's results.
      observed = NOTHING;
      observed = observe(cluster, duration);
    }
    if (observed.lines().isEmpty()) {
      throw new IOException("the new client failed");
    }
  }

  /** Kills the leader, and starts a new client as soon as another node is leader. */
  static Measured atNewLeader(Cluster cluster, Duration duration)
      throws IOException, InterruptedException {
    int former = cluster.leader();
    cluster.kill(former);
    Cleanup restart = () -> cluster.startAgain(former);
    try (restart) {
      return observe(cluster, duration).of(Row.FIRST_TERM, duration);
    }
  }

  private static Observed observe(Cluster cluster, Duration duration)
      throws IOException, InterruptedException {
    List<String> command =
        new ArrayList<>(
            List.of(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "-Xmx256m",
                "-cp",
                System.getProperty("java.class.path"),
                NewClient.class.getName()));
    command.addAll(cluster.newClient());
    command.add(Long.toString(duration.toSeconds()));
    CpuWindow cpu = new CpuWindow(cluster);
    Process client =
        new ProcessBuilder(command).redirectError(ProcessBuilder.Redirect.INHERIT).start();
    try {
      String said = new String(client.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
      if (client.waitFor() != 0) {
        throw new IOException("the new client exited with code " + client.exitValue());
      }
      cpu.end();
      return new Observed(Line.all(said), cpu.serverSeconds(), cpu.loadSeconds());
    } finally {
      client.destroyForcibly();
    }
  }

  /**
   * What a client did.
   *
   * @param dueMicros since its start
   */
  record Line(String what, long dueMicros, long tookMicros) {
    static List<Line> all(String said) {
      return said.lines()
          .map(line -> line.split(" ", -1))
          .map(line -> new Line(line[0], Long.parseLong(line[1]), Long.parseLong(line[2])))
          .toList();
    }
  }

  /** All that a client did. */
  record Observed(List<Line> lines, double serverSeconds, double loadSeconds) {
    Measured of(Row row, Duration duration) throws IOException {
      String what =
          switch (row) {
            case FIRST_CALL -> "call";
            case FIRST_PUTS, FIRST_TERM -> "put";
            case FIRST_EVENTS -> "watch";
            case FIRST_RENEWALS -> "renewal";
            default -> throw new IllegalArgumentException(row + " begins later");
          };
      long[] took = took(what, 0, Long.MAX_VALUE);
      if (took.length == 0) {
        throw new IOException("the new client had no " + what);
      }
      Spread all = spread(took);
      double seconds = duration.toNanos() / 1e9;
      return new Measured(
          all.p50Micros() / 1e3,
          took.length / seconds,
          all,
          took.length,
          took("error", 0, Long.MAX_VALUE).length,
          seconds,
          serverSeconds,
          loadSeconds,
          took.length == 1 ? "" : parts(what, duration));
    }

    private String parts(String what, Duration duration) {
      List<String> parts = new ArrayList<>();
      for (long from = 0; from < duration.toNanos() / 1_000; from += PART_MICROS) {
        long[] took = took(what, from, from + PART_MICROS);
        if (took.length > 0) {
          Spread part = spread(took);
          parts.add(
              String.format(
                  Locale.ROOT, "%.1f; %.1f", part.p50Micros() / 1e3, part.p99Micros() / 1e3));
        }
      }
      return "p50; p99 of each 10 s: " + String.join(" / ", parts);
    }

    private long[] took(String what, long from, long to) {
      return lines.stream()
          .filter(line -> line.what().equals(what) && line.dueMicros() >= from)
          .filter(line -> line.dueMicros() < to)
          .mapToLong(Line::tookMicros)
          .sorted()
          .toArray();
    }

    private static Spread spread(long[] sorted) {
      return new Spread(
          sorted[sorted.length / 2],
          sorted[sorted.length * 99 / 100],
          Arrays.stream(sorted).max().orElseThrow());
    }
  }
}
