// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.kind;

import java.util.Objects;

/**
 * A controller's decision that one member takes over a claim from another.
 *
 * @param claim the claim's key
 * @param from the old owner
 * @param to the new owner
 * @param epoch the claim epoch at the time of the decision
 * @param reason human-readable
 * @param decidedBy the controller
 * @param token the controller's fencing token
 * @param evidenceRevision the revision that the decision is based on
 * @param state the progress of the takeover
 */
public record Failover(
    String claim,
    String from,
    String to,
    long epoch,
    String reason,
    String decidedBy,
    long token,
    long evidenceRevision,
    State state) {
  public Failover {
    Objects.requireNonNull(claim, "claim");
    Objects.requireNonNull(from, "from");
    Objects.requireNonNull(to, "to");
    Objects.requireNonNull(reason, "reason");
    Objects.requireNonNull(decidedBy, "decidedBy");
    Objects.requireNonNull(state, "state");
  }

  /** Returns a copy with this state and reason. */
  public Failover withState(State other, String why) {
    return new Failover(claim, from, to, epoch, why, decidedBy, token, evidenceRevision, other);
  }

  /** The progress of a takeover. */
  public enum State {
    DECIDED,
    DONE,
    /** Other events made the decision obsolete. */
    ABANDONED,
    /** A value that only a newer release knows. It cannot be written. */
    UNRECOGNIZED
  }
}
