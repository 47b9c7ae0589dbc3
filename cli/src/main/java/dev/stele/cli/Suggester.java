// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli;

import java.util.Optional;

/** Finds a command that does what a failed one meant. */
@FunctionalInterface
public interface Suggester {
  /**
   * A corrected command.
   *
   * @param line to paste into a shell
   * @param note sentences on how it differs; may be empty
   */
  record Suggestion(String line, String note) {}

  /** For a command that failed with this reason and message. */
  Optional<Suggestion> after(String reason, String message);
}
