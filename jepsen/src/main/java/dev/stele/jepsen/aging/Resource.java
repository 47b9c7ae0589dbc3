// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.aging;

import java.util.Locale;

/**
 * What the aging run measures. Each tolerance exceeds the noise and half of what a bounded buffer
 * can add while it fills, so that only unbounded growth exceeds it twice in a row.
 */
public enum Resource {
  FILES("files", Unit.COUNT, 30),
  STORE("RocksDB data files", Unit.BYTES, 640 << 10),
  MANIFEST("RocksDB MANIFEST", Unit.BYTES, 160 << 10),
  INFO_LOGS("RocksDB info logs", Unit.BYTES, 7 << 20),
  OTHER_DISK("Raft log and other files", Unit.BYTES, 2 << 20),
  DESCRIPTORS("open descriptors", Unit.COUNT, 30),
  HEAP("heap after GC", Unit.BYTES, 3 << 20),
  NATIVE("native memory", Unit.BYTES, 12 << 20),
  THREADS("threads", Unit.COUNT, 6),
  SERIES("metric series", Unit.COUNT, 20),
  SESSIONS("client sessions", Unit.COUNT, 12),
  LEASES("leases", Unit.COUNT, 6),
  RESTART("restart CPU time", Unit.MILLIS, 3_000);

  private final String label;
  private final Unit unit;
  private final long tolerance;

  Resource(String label, Unit unit, long tolerance) {
    this.label = label;
    this.unit = unit;
    this.tolerance = tolerance;
  }

  /** Its name in reports. */
  public String label() {
    return label;
  }

  /** The increase from one third of the run to the next that does not count as growth. */
  public long tolerance() {
    return tolerance;
  }

  /** A value with its unit. */
  public String format(long value) {
    return switch (unit) {
      case COUNT -> Long.toString(value);
      case BYTES -> String.format(Locale.ROOT, "%.2f MiB", value / (double) (1 << 20));
      case MILLIS -> String.format(Locale.ROOT, "%.1f s", value / 1_000.0);
    };
  }

  private enum Unit {
    COUNT,
    BYTES,
    MILLIS
  }
}
