// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.boot.config;

import java.util.List;

/**
 * One problem in a configuration.
 *
 * @param keys the keys involved, the most relevant first
 * @param message the problem and the valid values; never contains a secret
 */
public record ConfigProblem(List<String> keys, String message) {
  public ConfigProblem {
    keys = List.copyOf(keys);
  }

  /** A one-line, human-readable description. */
  @Override
  public String toString() {
    return keys.get(0) + ": " + message;
  }
}
