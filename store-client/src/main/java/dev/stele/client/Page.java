// SPDX-License-Identifier: Apache-2.0
package dev.stele.client;

import java.util.List;
import java.util.Optional;

/**
 * A page of facts, in key order.
 *
 * @param revision the revision of all pages
 * @param facts at most 1,000, and about 1 MiB
 * @param next token of the next page; empty on the last page
 * @param info the node that responded
 * @param <T> the type of the bodies
 */
public record Page<T>(
    long revision, List<Fact<T>> facts, Optional<PageToken> next, ResponseInfo info) {
  public Page {
    facts = List.copyOf(facts);
  }
}
