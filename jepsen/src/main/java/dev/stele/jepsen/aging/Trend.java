// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.aging;

import java.util.List;

/**
 * The median of a resource in each third of a run. Medians smooth the sawtooth of whatever is
 * cleaned up periodically.
 */
public record Trend(Resource resource, long start, long middle, long end) {
  /**
   * @param samples in order of time, at least three
   */
  static Trend of(Resource resource, List<Long> samples) {
    int size = samples.size();
    if (size < 3) {
      throw new IllegalArgumentException(
          resource.label() + " needs at least 3 samples, but has " + size);
    }
    return new Trend(
        resource,
        median(samples.subList(0, size / 3)),
        median(samples.subList(size / 3, size - size / 3)),
        median(samples.subList(size - size / 3, size)));
  }

  private static long median(List<Long> values) {
    return values.stream().sorted().toList().get((values.size() - 1) / 2);
  }

  /** Whether it grew in both steps. A cache that fills and then stays full grows in only one. */
  public boolean keepsGrowing() {
    return middle - start > resource.tolerance() && end - middle > resource.tolerance();
  }
}
