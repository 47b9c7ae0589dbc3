// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.common;

import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Instant;
import java.time.format.DateTimeParseException;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * When this node last heard of a successful full backup. It is not replicated, so that a backup
 * changes no revision. Thread-safe.
 */
public final class LastBackup {
  /** In the data directory. */
  public static final String FILE = "last-backup";

  private static final long NEVER = 0;
  private static final Logger log = LoggerFactory.getLogger(LastBackup.class);

  private final Optional<Path> file;
  private final Clock clock;
  private volatile long millis;

  /**
   * @param file keeps the time across restarts
   */
  public LastBackup(Optional<Path> file, Clock clock, MeterRegistry meters) {
    this.file = file;
    this.clock = clock;
    this.millis = file.map(LastBackup::read).orElse(NEVER);
    Gauge.builder("stele.backup.last.success.timestamp.seconds", () -> millis / 1e3)
        .description("Unix time of the last successful full backup; 0 if none was reported")
        .register(meters);
    Gauge.builder("stele.backup.age.seconds", this::ageSeconds)
        .description("Time since the last successful full backup; NaN if none was reported")
        .register(meters);
  }

  private double ageSeconds() {
    long last = millis;
    return last == NEVER ? Double.NaN : Math.max(0, clock.millis() - last) / 1e3;
  }

  private static long read(Path file) {
    try {
      return Instant.parse(Files.readString(file).strip()).toEpochMilli();
    } catch (NoSuchFileException none) {
      return NEVER;
    } catch (IOException | DateTimeParseException | ArithmeticException e) {
      log.warn("cannot read the time of the last backup from {}: {}", file, e.toString());
      return NEVER;
    }
  }

  /** Records that a backup has just been stored. Blocks on the disk. */
  public synchronized void record() {
    millis = clock.millis();
    if (file.isEmpty()) {
      return;
    }
    try {
      String line = Instant.ofEpochMilli(millis) + "\n";
      DurableFiles.REAL.replace(file.get(), line.getBytes(StandardCharsets.UTF_8));
    } catch (IOException e) {
      log.warn("cannot write the time of the last backup to {}: {}", file.get(), e.toString());
    }
  }
}
