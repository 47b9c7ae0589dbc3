// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.features;

/**
 * One use of a feature.
 *
 * @param usual the usual size of its input
 */
record Job(String name, int usual, Body body) {
  /** Prepares the input, and then times the baseline and the job. */
  interface Body {
    void run(Trial trial) throws Exception;
  }

  int small() {
    return Math.max(1, usual / 5);
  }

  int large() {
    return usual * 10;
  }
}
