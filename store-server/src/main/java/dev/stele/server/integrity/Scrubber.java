// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.integrity;

import dev.stele.server.port.DiskCheck;
import dev.stele.server.port.StoreFault;
import dev.stele.server.port.Ticker;
import io.micrometer.core.instrument.Counter;
import io.micrometer.core.instrument.MeterRegistry;
import java.time.Duration;
import java.util.EnumMap;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Rereads all files of this node once per interval, slowly enough not to affect clients. Corruption
 * in rows that are never read could otherwise stay hidden for years, until the last good copy is
 * lost. Used by one thread.
 */
public final class Scrubber {
  /**
   * The delay before the first pass. It is short, because a node may be restarted before a whole
   * interval has passed.
   */
  static final Duration FIRST = Duration.ofMinutes(5);

  private static final Logger LOG = LoggerFactory.getLogger(Scrubber.class);

  private final DiskCheck data;
  private final ScrubSettings settings;
  private final CorruptionAlarm corruptionAlarm;
  private final Ticker ticker;
  private final Rest rest;
  private final ScrubMeters meters;
  private long beganNanos;
  private long readBytes;
  private boolean stopped;

  /** Pauses the thread. */
  @FunctionalInterface
  interface Rest {
    /** Returns true after {@code nanos}, or false as soon as the thread must stop. */
    boolean take(long nanos);
  }

  Scrubber(
      DiskCheck data,
      ScrubSettings settings,
      CorruptionAlarm corruptionAlarm,
      Ticker ticker,
      Rest rest,
      ScrubMeters meters) {
    this.data = data;
    this.settings = settings;
    this.corruptionAlarm = corruptionAlarm;
    this.ticker = ticker;
    this.rest = rest;
    this.meters = meters;
  }

  /**
   * Runs until the thread must stop or corruption is found. After that, another pass would not
   * help.
   */
  void run() throws InterruptedException {
    Duration interval = settings.interval();
    Duration pause = interval.compareTo(FIRST) < 0 ? interval : FIRST;
    while (!interval.isZero() && !corruptionAlarm.isCorrupt() && rest.take(pause.toNanos())) {
      pass();
      pause = interval;
    }
  }

  /** Runs one pass, unless the thread must stop. */
  void pass() throws InterruptedException {
    beganNanos = ticker.nanos();
    readBytes = 0;
    stopped = false;
    Optional<String> damage;
    try {
      damage = data.damage(this::pace);
    } catch (StoreFault e) {
      meters.ended(ScrubMeters.Outcome.FAILED);
      LOG.atError().setCause(e).log("the disk scrub cannot read the store's files; will retry");
      return;
    }
    if (stopped) {
      return;
    }
    meters.ended(damage.isPresent() ? ScrubMeters.Outcome.DAMAGED : ScrubMeters.Outcome.SOUND);
    if (damage.isPresent()) {
      corruptionAlarm.corrupt(damage.get());
    } else {
      LOG.atInfo()
          .addKeyValue("bytes", readBytes)
          .addKeyValue("millis", Duration.ofNanos(ticker.nanos() - beganNanos).toMillis())
          .log("the disk scrub found no corruption");
    }
  }

  private boolean pace(long bytes) {
    readBytes += bytes;
    meters.read(bytes);
    long dueNanos =
        beganNanos + (long) (1e9 * readBytes / settings.bytesPerSecond()) - ticker.nanos();
    stopped = !rest.take(Math.max(0, dueNanos));
    return !stopped;
  }

  /**
   * How often and how fast a node reads its files again.
   *
   * @param interval from the end of one pass to the next; zero for no passes
   * @param bytesPerSecond on average
   */
  public record ScrubSettings(Duration interval, long bytesPerSecond) {
    /** The longest interval. */
    public static final Duration INTERVAL_MAX = Duration.ofDays(366);

    public ScrubSettings {
      if (interval.isNegative() || interval.compareTo(INTERVAL_MAX) > 0) {
        throw new IllegalArgumentException(
            "interval must be between 0 and " + INTERVAL_MAX + ", but is " + interval);
      }
      if (bytesPerSecond < 1) {
        throw new IllegalArgumentException(
            "bytesPerSecond: " + bytesPerSecond + " is not positive");
      }
    }

    /** Once a day, 16 MiB a second. */
    public static ScrubSettings standard() {
      return new ScrubSettings(Duration.ofDays(1), 16L << 20);
    }
  }

  /** Metrics of the scrub passes. Thread-safe. */
  static final class ScrubMeters {
    private final Counter bytes;
    private final Map<Outcome, Counter> passes = new EnumMap<>(Outcome.class);

    /** How a pass ended. */
    enum Outcome {
      SOUND,
      DAMAGED,
      /** The disk could not be read. The data may still be fine. */
      FAILED
    }

    ScrubMeters(MeterRegistry registry) {
      bytes =
          Counter.builder("stele.scrub.bytes")
              .description("Bytes scrubbed; one pass reads about twice the store size")
              .register(registry);
      for (Outcome outcome : Outcome.values()) {
        passes.put(
            outcome,
            Counter.builder("stele.scrub.passes")
                .description("Completed disk scrubs")
                .tag("outcome", outcome.name().toLowerCase(Locale.ROOT))
                .register(registry));
      }
    }

    void read(long more) {
      bytes.increment((double) more);
    }

    void ended(Outcome outcome) {
      passes.get(outcome).increment();
    }
  }
}
