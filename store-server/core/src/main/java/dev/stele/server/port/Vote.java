// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.port;

import java.util.Optional;

/**
 * A node's term, sent with a request to the leader. It stands in for that node's response to a
 * quorum check, but only for the reads and renewals that had arrived when the term was read.
 *
 * @param voter the node's id in Raft, which includes its incarnation
 * @param history names the Raft group, cluster and epoch. Terms of different histories are not
 *     comparable
 */
public record Vote(String voter, long term, String history) {
  /** Call metadata that carries the {@link #text}. Nodes up to release 1.1.0 ignore it. */
  public static final String HEADER = "stele-vote";

  public String text() {
    return voter + ' ' + term + ' ' + history;
  }

  /** Empty if {@code text} is malformed, which only costs a quorum check. */
  public static Optional<Vote> read(String text) {
    String[] parts = text.split(" ", 3);
    try {
      return parts.length < 3
          ? Optional.empty()
          : Optional.of(new Vote(parts[0], Long.parseLong(parts[1]), parts[2]));
    } catch (NumberFormatException e) {
      return Optional.empty();
    }
  }
}
