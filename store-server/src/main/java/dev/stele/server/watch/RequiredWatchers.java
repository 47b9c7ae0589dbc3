// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.watch;

/** How many watchers must have applied a revision. */
public sealed interface RequiredWatchers {
  /** All expected watchers, or all known ones if none is expected. */
  record All() implements RequiredWatchers {}

  /**
   * @param watchers at least 1
   */
  record Count(int watchers) implements RequiredWatchers {}

  /**
   * A share of the expected watchers, or of all known ones if none is expected.
   *
   * @param percent 1 to 100
   */
  record Percent(int percent) implements RequiredWatchers {}
}
