// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.lifecycle;

import dev.stele.server.port.LogPosition;
import java.util.Optional;

/**
 * A peer's answer to the question of what it knows about this node. A position has term 0 if only
 * its index is known.
 *
 * @param last of the peer's log. Empty unless the peer takes part in this node's cluster, as the
 *     incarnation that this node lists
 * @param committed the last entry that the peer knows to be committed. {@link LogPosition#NONE}
 *     unless it takes part and lists this node
 * @param acknowledged the last entry that it knows this node to have committed; likewise
 * @param voters in the peer's latest configuration; 0 during a change, or if it is unknown
 * @param configuration the index of that configuration; 0 unless the peer knows it to be committed
 * @param found what responded when it called this node's recorded address
 * @param twinLast the end of the other process's log, with {@link Found#TWIN}
 */
public record Testimony(
    Optional<LogPosition> last,
    LogPosition committed,
    LogPosition acknowledged,
    int voters,
    long configuration,
    Found found,
    LogPosition twinLast) {

  public enum Found {
    /** The process that asked. */
    SELF,
    /** Another process that takes part in Raft with the same id. */
    TWIN,
    /** No process of this member responded, and the address does not lead to the asker either. */
    NOBODY,
    /**
     * The call failed, but the asker has reached itself at the address, so the link is at fault.
     */
    DROPPED,
    /** The peer cannot check: it is restarting, or has missed this node's addition or move. */
    UNCHECKED,
    /** The peer responds on its Raft port, and so may vote, but did not answer the question. */
    WITHHELD,
    /** The peer did not respond at all, so no vote request would reach it either. */
    NO_ANSWER
  }

  public static final Testimony SILENCE = none(Found.NO_ANSWER);

  /** For example, the peer runs release 1.2.0, and its API port is blocked. */
  public static final Testimony WITHHELD = none(Found.WITHHELD);

  private static Testimony none(Found why) {
    return new Testimony(
        Optional.empty(), LogPosition.NONE, LogPosition.NONE, 0, 0, why, LogPosition.NONE);
  }
}
