// SPDX-License-Identifier: Apache-2.0
package dev.stele.client;

import java.util.Objects;
import java.util.Optional;

/**
 * Options for listing facts. Immutable.
 *
 * @param mode the consistency of the first page; later pages have the same revision
 * @param limit the maximum number of facts per page, up to 1,000; 0: a full page
 * @param keysOnly omits the bodies; only for raw lists
 * @param from the previous page's token; empty for the first page
 */
public record ListOptions(ReadMode mode, int limit, boolean keysOnly, Optional<PageToken> from) {
  private static final ListOptions DEFAULTS =
      new ListOptions(ReadMode.linearizable(), 0, false, Optional.empty());

  public ListOptions {
    Objects.requireNonNull(mode, "mode");
    Objects.requireNonNull(from, "from");
  }

  /** The defaults: linearizable, with bodies, full pages, starting at the first fact. */
  public static ListOptions defaults() {
    return DEFAULTS;
  }

  /** Returns a copy with this read consistency. */
  public ListOptions mode(ReadMode freshness) {
    return new ListOptions(freshness, limit, keysOnly, from);
  }

  /** Returns a copy with at most this many facts per page. */
  public ListOptions limit(int factsPerPage) {
    return new ListOptions(mode, factsPerPage, keysOnly, from);
  }

  /** Returns a copy that omits the bodies. */
  public ListOptions withoutBodies() {
    return new ListOptions(mode, limit, true, from);
  }

  /** Returns a copy that continues at {@code token}. */
  public ListOptions from(PageToken token) {
    return new ListOptions(mode, limit, keysOnly, Optional.of(token));
  }
}
