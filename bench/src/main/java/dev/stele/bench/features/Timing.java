// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.features;

/** The times of a job and its baseline at one size. */
record Timing(int size, long jobNanos, long plainNanos, String baseline) {
  double ratio() {
    return (double) jobNanos / plainNanos;
  }

  /** Noise only adds time, so the job and the baseline each keep their fastest run. */
  Timing fastest(Timing other) {
    return new Timing(
        size, Math.min(jobNanos, other.jobNanos), Math.min(plainNanos, other.plainNanos), baseline);
  }
}
