// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.watch;

import java.util.Optional;

/**
 * A watcher whose reports are stored.
 *
 * @param incarnation at least 1; the watcher raises it for each stream that it opens, at any node
 */
public record WatcherName(String name, long incarnation) {
  /** The maximum number of characters in a name. */
  public static final int MAX_CHARS = 120;

  /** Why {@code name} is not valid, as text that follows the name of its field. */
  public static Optional<String> violation(String name) {
    if (name.isEmpty()) {
      return Optional.of("is empty");
    }
    if (name.length() > MAX_CHARS) {
      return Optional.of(
          "has " + name.length() + " characters, but at most " + MAX_CHARS + " are allowed");
    }
    return name.chars().allMatch(WatcherName::allowed)
        ? Optional.empty()
        : Optional.of("may contain only letters, digits and - _ . /");
  }

  private static boolean allowed(int c) {
    boolean letter = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
    return letter || (c >= '0' && c <= '9') || "-_./".indexOf(c) >= 0;
  }
}
