// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.compare;

import dev.stele.bench.load.Latencies;
import dev.stele.bench.system.Client;
import dev.stele.bench.system.Cluster;
import dev.stele.bench.system.NewClient;
import java.io.IOException;
import java.lang.ProcessBuilder.Redirect;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * Measures the first seconds of a cluster or a leader as seen by a newly started client: neither is
 * warmed up. One run of {@link NewClient} gives the results for all rows on new nodes.
 */
final class FirstSeconds {
  private final Cluster cluster;
  private final Duration duration;
  private @Nullable Output output;
  private boolean started;

  FirstSeconds(Cluster cluster, Duration duration) {
    this.cluster = cluster;
    this.duration = duration;
  }

  Measured onNewCluster(Client client, Row row) throws IOException, InterruptedException {
    // A second attempt would not see a new cluster.
    if (!started) {
      started = true;
      output = run(client, duration);
    }
    if (output == null) {
      throw new IOException("the new client failed");
    }
    return row == Row.LIGHT_MEMORY ? Machine.residentMemory(cluster) : output.of(row);
  }

  /** Kills the leader, and starts a new client as soon as another node is leader. */
  Measured atNewLeader(Client client, Duration measured) throws IOException, InterruptedException {
    int former = cluster.leader();
    cluster.kill(former);
    Measured result = run(client, measured).of(Row.FIRST_TERM);
    cluster.restart(former);
    return result;
  }

  private Output run(Client client, Duration measured) throws IOException, InterruptedException {
    ProcessBuilder builder = new ProcessBuilder(NewClient.command(cluster, client, measured));
    Measured.Cpu before = Measured.Cpu.used(cluster);
    Process process = builder.redirectError(Redirect.INHERIT).start();
    try {
      String text = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
      if (process.waitFor() != 0) {
        throw new IOException("the new client exited with code " + process.exitValue());
      }
      return new Output(text, measured, Measured.Cpu.used(cluster).since(before));
    } finally {
      process.destroyForcibly();
    }
  }

  /** What a {@link NewClient} printed. */
  record Output(String text, Duration duration, Measured.Cpu cpu) {
    Measured of(Row row) throws IOException {
      Latencies latencies =
          latencies(
              switch (row) {
                case FIRST_CALL -> "call";
                case FIRST_EVENTS -> "watch";
                case FIRST_RENEWALS -> "renewal";
                default -> "put";
              });
      double seconds = duration.toNanos() / 1e9;
      return Measured.of(
              row,
              latencies.spread(),
              latencies.count(),
              latencies("error").count(),
              seconds,
              cpu,
              "")
          .requireOperations();
    }

    private Latencies latencies(String operation) {
      Latencies latencies = new Latencies();
      text.lines()
          .map(line -> line.split(" ", -1))
          .filter(line -> line[0].equals(operation))
          .forEach(line -> latencies.record(Long.parseLong(line[1])));
      return latencies;
    }
  }
}
