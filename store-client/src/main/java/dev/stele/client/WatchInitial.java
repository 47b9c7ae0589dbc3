// SPDX-License-Identifier: Apache-2.0
package dev.stele.client;

import java.util.List;

/**
 * A page of a watch's initial state, in key order across pages.
 *
 * @param revision the revision of all pages
 * @param facts the facts on this page; may be empty
 * @param first whether this is the first page. If a first page arrives again, discard the earlier
 *     pages
 * @param last whether this is the last page; changes follow from the next revision
 * @param node the id of the node that sent the page
 */
public record WatchInitial(
    long revision, List<Fact<byte[]>> facts, boolean first, boolean last, String node) {
  public WatchInitial {
    facts = List.copyOf(facts);
  }
}
