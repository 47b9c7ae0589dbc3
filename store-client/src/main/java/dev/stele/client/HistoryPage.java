// SPDX-License-Identifier: Apache-2.0
package dev.stele.client;

import java.util.List;
import java.util.Optional;

/**
 * A page of a key's changes, newest first, back to the compaction revision.
 *
 * @param changes the changes on this page
 * @param next the token for the next page; empty on the last page
 * @param info the node that responded
 * @param <T> the type of the body
 */
public record HistoryPage<T>(
    List<FactChange<T>> changes, Optional<PageToken> next, ResponseInfo info) {
  public HistoryPage {
    changes = List.copyOf(changes);
  }
}
