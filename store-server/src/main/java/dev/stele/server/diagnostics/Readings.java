// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.diagnostics;

import dev.stele.proto.v1.InspectResponse;
import dev.stele.server.port.Leadership;
import dev.stele.server.port.Ticker;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.Meter;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Timer;
import io.micrometer.core.instrument.distribution.CountAtBucket;
import io.micrometer.core.instrument.distribution.HistogramSnapshot;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeUnit;

/**
 * Derives readings from a node's metrics. It remembers a few earlier values of the counters, so one
 * inspection shows the last minute. Thread-safe.
 */
final class Readings {
  /** Like the next constant, both an alert threshold and a histogram bucket bound. */
  static final Duration SLOW_FSYNC = Duration.ofMillis(100);

  static final Duration SLOW_COMMIT = Duration.ofMillis(500);

  /** One is taken every ten seconds. */
  private static final int SAMPLES = 6;

  private static final long ELECTIONS_NANOS = Duration.ofMinutes(10).toNanos();
  private static final long SCRUBS_NANOS = Duration.ofDays(1).toNanos();

  private final MeterRegistry meters;
  private final Ticker ticker;
  private final Deque<Sample> samples = new ArrayDeque<>();
  private final Deque<Long> electionNanos = new ArrayDeque<>();
  private long ledTerm;
  private long failedScrubs;
  private long failedScrubNanos;

  private record Series(Measure measure, String label) {}

  private record Sample(long nanos, Map<Series, Long> counts) {}

  Readings(MeterRegistry meters, Ticker ticker) {
    this.meters = meters;
    this.ticker = ticker;
    samples.add(new Sample(ticker.nanos(), Map.of()));
  }

  /** Counts only terms that had a leader: a starting cluster can go through several without one. */
  synchronized void observe(Leadership.Standing standing) {
    long now = ticker.nanos();
    if (standing.leader().isPresent() && standing.term() > ledTerm) {
      if (ledTerm > 0) {
        electionNanos.add(now);
      }
      ledTerm = standing.term();
    }
    while (!electionNanos.isEmpty() && now - electionNanos.getFirst() > ELECTIONS_NANOS) {
      electionNanos.remove();
    }
  }

  /** Advances the window. Does not block. */
  synchronized void sample() {
    samples.add(new Sample(ticker.nanos(), counts()));
    if (samples.size() > SAMPLES) {
      samples.remove();
    }
    long failed = count("stele.scrub.passes", "outcome", "failed");
    if (failed > failedScrubs) {
      failedScrubs = failed;
      failedScrubNanos = ticker.nanos();
    }
  }

  private Map<Series, Long> counts() {
    Map<Series, Long> counts = new LinkedHashMap<>();
    latencies(counts, "stele.fsync", SLOW_FSYNC, Measure.FSYNCS, Measure.SLOW_FSYNCS);
    latencies(counts, "stele.commit", SLOW_COMMIT, Measure.COMMITS, Measure.SLOW_COMMITS);
    for (Meter rejected : meters.find("stele.rejected").meters()) {
      counts.put(new Series(Measure.REJECTED, tag(rejected, "reason")), value(rejected));
    }
    counts.put(
        new Series(Measure.MEMORY_REJECTIONS, ""),
        count("stele.memory.rejections", "pool", "clients"));
    for (Meter backstops : meters.find("stele.memory.backstop").meters()) {
      counts.put(new Series(Measure.MEMORY_BACKSTOPS, ""), value(backstops));
    }
    counts.put(
        new Series(Measure.LEASES_EXPIRED, ""), count("stele.leases.lost", "reason", "EXPIRED"));
    counts.put(
        new Series(Measure.RENEWALS_NOT_CONFIRMED, ""),
        count("stele.renewals", "outcome", "not_confirmed"));
    return counts;
  }

  private void latencies(
      Map<Series, Long> counts, String name, Duration threshold, Measure all, Measure slow) {
    Timer timer = meters.find(name).timer();
    if (timer == null) {
      return;
    }
    HistogramSnapshot snapshot = timer.takeSnapshot();
    counts.put(new Series(all, ""), snapshot.count());
    for (CountAtBucket bucket : snapshot.histogramCounts()) {
      if ((long) bucket.bucket() == threshold.toNanos()) {
        counts.put(new Series(slow, ""), Math.max(0, snapshot.count() - (long) bucket.count()));
      }
    }
  }

  private long count(String name, String tag, String label) {
    Meter counter = meters.find(name).tag(tag, label).meter();
    return counter == null ? 0 : value(counter);
  }

  /** Adds all readings. Some gauges read the store, so this may block. */
  void addTo(InspectResponse.Builder response) {
    addCounts(response);
    gauges(response, Measure.PEER_LAG, "stele.raft.lag", "peer");
    gauges(response, Measure.VOTER_UP, "stele.voter.up", "peer");
    gauges(response, Measure.FACTS, "stele.facts", "kind");
    gauges(response, Measure.FACTS_LIMIT, "stele.facts.limit", "kind");
    gauges(response, Measure.QUEUED_WRITES, "stele.proposer.queue", "");
    gauges(response, Measure.STORE_BYTES, "stele.store.used.bytes", "");
    gauges(response, Measure.STORE_LIMIT_BYTES, "stele.store.limit.bytes", "");
    gauges(response, Measure.LEASES, "stele.leases", "");
    gauges(response, Measure.BACKUP_AGE_SECONDS, "stele.backup.age.seconds", "");
    gauges(response, Measure.TRACE_EXPORT_FAILING, "stele.trace.export.failing", "");
    gauges(response, Measure.MEMORY_LIMIT_BYTES, "stele.memory.limit.bytes", "pool");
    // The old generation after a collection. Garbage that is yet to be collected is no problem.
    gauges(response, Measure.LIVE_HEAP_BYTES, "jvm.gc.live.data.size", "");
    gauges(response, Measure.MAX_HEAP_BYTES, "jvm.gc.max.data.size", "");
    for (Timer fsync : meters.find("stele.fsync").timers()) {
      response.addReadings(Measure.FSYNC_MAX_MILLIS.of((long) fsync.max(TimeUnit.MILLISECONDS)));
    }
  }

  private synchronized void addCounts(InspectResponse.Builder response) {
    long now = ticker.nanos();
    Sample oldest = samples.getFirst();
    counts()
        .forEach((series, count) -> {
          long since = Math.max(0, count - oldest.counts().getOrDefault(series, 0L));
          response.addReadings(series.measure().of(series.label(), since));
        });
    boolean scrubFailed = failedScrubs > 0 && now - failedScrubNanos < SCRUBS_NANOS;
    response
        .setWindowMillis(TimeUnit.NANOSECONDS.toMillis(now - oldest.nanos()))
        .addReadings(Measure.ELECTIONS_IN_TEN_MINUTES.of(electionNanos.size()))
        .addReadings(Measure.SCRUB_FAILED_IN_A_DAY.of(scrubFailed ? 1 : 0));
  }

  private void gauges(InspectResponse.Builder response, Measure measure, String name, String tag) {
    for (Gauge gauge : meters.find(name).gauges()) {
      double value = gauge.value();
      // NaN and negative values mean that it is unknown.
      if (value >= 0) {
        response.addReadings(measure.of(tag(gauge, tag), (long) value));
      }
    }
  }

  private static String tag(Meter meter, String key) {
    return Objects.requireNonNullElse(meter.getId().getTag(key), "");
  }

  private static long value(Meter counter) {
    return (long) counter.measure().iterator().next().getValue();
  }
}
