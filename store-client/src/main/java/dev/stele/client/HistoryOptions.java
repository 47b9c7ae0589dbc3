// SPDX-License-Identifier: Apache-2.0
package dev.stele.client;

import java.util.Objects;
import java.util.Optional;

/**
 * Options for reading a key's history. Immutable.
 *
 * @param mode the consistency of the first page
 * @param limit the maximum number of changes per page; 0: a full page
 * @param from the previous page's token; empty for the first page
 */
public record HistoryOptions(ReadMode mode, int limit, Optional<PageToken> from) {
  private static final HistoryOptions DEFAULTS =
      new HistoryOptions(ReadMode.linearizable(), 0, Optional.empty());

  public HistoryOptions {
    Objects.requireNonNull(mode, "mode");
    Objects.requireNonNull(from, "from");
  }

  /** The defaults: linearizable, full pages, starting at the newest change. */
  public static HistoryOptions defaults() {
    return DEFAULTS;
  }

  /** Returns a copy with this read consistency. */
  public HistoryOptions mode(ReadMode freshness) {
    return new HistoryOptions(freshness, limit, from);
  }

  /** Returns a copy with at most this many changes per page. */
  public HistoryOptions limit(int changesPerPage) {
    return new HistoryOptions(mode, changesPerPage, from);
  }

  /** Returns a copy that continues at {@code token}. */
  public HistoryOptions from(PageToken token) {
    return new HistoryOptions(mode, limit, Optional.of(token));
  }
}
