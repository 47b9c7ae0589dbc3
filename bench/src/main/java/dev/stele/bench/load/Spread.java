// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.load;

/** Percentiles of durations in microseconds; all 0 if there were none. */
public record Spread(long p50Micros, long p99Micros, long maxMicros) {}
