// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.load;

import dev.stele.cli.output.Json;
import tools.jackson.databind.node.ObjectNode;

/** Percentiles of durations in microseconds; all 0 if there were none. */
public record Spread(long p50Micros, long p99Micros, long maxMicros) {
  /** For a result without latencies. */
  public static final Spread NONE = new Spread(0, 0, 0);

  public double p50Millis() {
    return p50Micros / 1e3;
  }

  public double p99Millis() {
    return p99Micros / 1e3;
  }

  ObjectNode json() {
    return Json.object().put("p50", p50Micros).put("p99", p99Micros).put("max", maxMicros);
  }
}
