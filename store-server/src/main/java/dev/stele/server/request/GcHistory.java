// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.request;

import java.lang.management.GarbageCollectorMXBean;
import java.lang.management.ManagementFactory;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;

/** Samples the JVM's garbage collection time, so that a call need not read it. Thread-safe. */
final class GcHistory {
  /** At one sample a second, this covers the longest deadline. */
  static final int SAMPLES = 64;

  private static final long INTERVAL_NANOS = TimeUnit.SECONDS.toNanos(1);

  private final LongSupplier totalMillis;
  private final Deque<Sample> samples = new ArrayDeque<>();

  private record Sample(long nanos, long totalMillis) {}

  GcHistory(LongSupplier totalMillis) {
    this.totalMillis = totalMillis;
  }

  /** Leaves out the concurrent cycles of ZGC and Shenandoah, which pause nothing. */
  static GcHistory ofJvm() {
    List<GarbageCollectorMXBean> pausing =
        ManagementFactory.getGarbageCollectorMXBeans().stream()
            .filter(collector -> !collector.getName().endsWith("Cycles"))
            .toList();
    return new GcHistory(
        () -> pausing.stream().mapToLong(it -> Math.max(0, it.getCollectionTime())).sum());
  }

  synchronized void sampleIfDue(long nowNanos) {
    if (samples.isEmpty() || nowNanos - samples.getFirst().nanos() >= INTERVAL_NANOS) {
      sample(nowNanos);
    }
  }

  synchronized void sample(long nowNanos) {
    if (samples.size() == SAMPLES) {
      samples.removeLast();
    }
    samples.addFirst(new Sample(nowNanos, totalMillis.getAsLong()));
  }

  /** The collection time since the last sample before {@code nanos}, or since the oldest one. */
  synchronized long microsSince(long nanos) {
    long now = totalMillis.getAsLong();
    long before = now;
    for (Sample sample : samples) {
      before = sample.totalMillis();
      if (sample.nanos() - nanos <= 0) {
        break;
      }
    }
    return (now - before) * 1_000;
  }
}
