// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.shapes;

import java.util.Map;

/**
 * One measurement of a shape.
 *
 * @param operations that succeeded
 * @param nanos from the start of the first operation to the end of the last
 * @param cpuNanos of the servers, for these operations
 * @param errors the number of failed calls, by reason
 */
record Sample(long operations, long nanos, long cpuNanos, Map<String, Long> errors) {
  long failures() {
    return errors.values().stream().mapToLong(Long::longValue).sum();
  }
}
