// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.membership;

import java.util.List;

/**
 * A call from a peer.
 *
 * @param groupId the caller's Raft group
 * @param raftId the caller's; empty if the caller has not sent it
 * @param questions at least one, in the order in which they take effect. Either all or none are
 *     {@link Question.Rejoin} questions
 */
public record Request(String groupId, String raftId, List<Question> questions) {
  public boolean needsSameGroup() {
    return !(questions.getFirst() instanceof Question.Rejoin);
  }
}
