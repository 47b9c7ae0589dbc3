// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.compare;

import dev.stele.bench.load.Meter;
import dev.stele.bench.load.Spread;
import dev.stele.bench.system.Cluster;
import java.io.IOException;
import java.time.Duration;

/**
 * The result of one measurement.
 *
 * @param value in the row's unit
 * @param latency of successes; all 0 if the row has none
 * @param operations successes
 * @param errors failures
 * @param seconds measured time
 * @param cpu used in the measured time
 * @param note a remark; may be empty
 */
public record Measured(
    double value,
    Spread latency,
    long operations,
    long errors,
    double seconds,
    Cpu cpu,
    String note) {
  /** A result without rates or latencies. */
  public static Measured of(double value, String note) {
    return new Measured(value, Spread.NONE, 0, 0, 0, Cpu.NONE, note);
  }

  /** A result whose value is the throughput or a percentile, as the row's unit says. */
  static Measured of(
      Row row, Spread latency, long operations, long errors, double seconds, Cpu cpu, String note) {
    double value =
        switch (row.unit) {
          case P50_MILLIS -> latency.p50Millis();
          case P99_MILLIS -> latency.p99Millis();
          case ROUND_TRIPS -> latency.p50Millis() / Row.ROUND_TRIP.toMillis();
          default -> operations / seconds;
        };
    return new Measured(value, latency, operations, errors, seconds, cpu, note);
  }

  /** The meter's failures by reason, as a note. */
  static String errors(Meter meter) {
    return meter.failures() == 0 ? "" : meter.errors().toString();
  }

  /** Returns this result, unless no operation succeeded. */
  Measured requireOperations() throws IOException {
    if (operations == 0) {
      throw new IOException(("no operation succeeded " + note).strip());
    }
    return this;
  }

  double perSecond() {
    return seconds == 0 ? 0 : operations / seconds;
  }

  /** The CPU time of the nodes and the load generator per operation; 0 without operations. */
  double cpuMicros() {
    return operations == 0 ? 0 : (cpu.serverSeconds() + cpu.loadSeconds()) * 1e6 / operations;
  }

  /** CPU time of all nodes, and of this process. */
  public record Cpu(double serverSeconds, double loadSeconds) {
    public static final Cpu NONE = new Cpu(0, 0);

    /** The time that the running processes have used so far. */
    static Cpu used(Cluster cluster) {
      return new Cpu(
          cluster.pids().stream().mapToDouble(Cpu::seconds).sum(),
          seconds(ProcessHandle.current().pid()));
    }

    private static double seconds(long pid) {
      return pid == 0
          ? 0
          : ProcessHandle.of(pid)
                  .flatMap(process -> process.info().totalCpuDuration())
                  .orElse(Duration.ZERO)
                  .toNanos()
              / 1e9;
    }

    Cpu plus(Cpu other) {
      return new Cpu(serverSeconds + other.serverSeconds, loadSeconds + other.loadSeconds);
    }

    Cpu since(Cpu before) {
      return new Cpu(
          Math.max(0, serverSeconds - before.serverSeconds), loadSeconds - before.loadSeconds);
    }
  }
}
