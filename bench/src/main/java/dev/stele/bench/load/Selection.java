// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.load;

/**
 * The keys of a watch.
 *
 * @param from the first key
 * @param whole whether {@code from} is a prefix rather than a single key
 */
public record Selection(String from, boolean whole) {
  static Selection key(String key) {
    return new Selection(key, false);
  }

  static Selection prefix(String prefix) {
    return new Selection(prefix, true);
  }
}
