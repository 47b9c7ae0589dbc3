// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.membership;

import dev.stele.server.port.LogPosition;
import dev.stele.server.port.Witness;
import java.util.Optional;

/**
 * The response to a {@link Request}.
 *
 * @param admitsFounder for {@link Question.FirstStart}: no other data directory has asked under the
 *     caller's id
 * @param objection for {@link Question.SetAside} and {@link Question.Claim}, from the leader only:
 *     why it refuses, or an empty string if it agrees
 * @param callBack for {@link Question.Inquire}; empty if the node does not list the caller
 */
public record Answer(
    PeerStatus status,
    boolean admitsFounder,
    Optional<String> objection,
    Optional<CallBack> callBack) {

  /**
   * What a node found at the address that it has for the caller.
   *
   * @param responded whether a process responded as that member
   * @param last the end of that process's log
   */
  public record CallBack(boolean responded, long process, LogPosition last) {
    public static final CallBack NOBODY = new CallBack(false, 0, new LogPosition(0, 0));

    public static CallBack of(Optional<Witness.Participant> found) {
      return found.map(it -> new CallBack(true, it.id(), it.last())).orElse(NOBODY);
    }
  }

  public static Answer of(PeerStatus status) {
    return new Answer(status, false, Optional.empty(), Optional.empty());
  }

  public Answer withAdmitsFounder(boolean admits) {
    return new Answer(status, admits, objection, callBack);
  }

  public Answer withObjection(String why) {
    return new Answer(status, admitsFounder, Optional.of(why), callBack);
  }

  public Answer withCallBack(CallBack found) {
    return new Answer(status, admitsFounder, objection, Optional.of(found));
  }
}
