// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.lifecycle.model;

/**
 * One atomic step of a {@link CopyWorld}.
 *
 * @param peers a bit for each member that the step's messages reach
 * @param choice selects among the step's variants, such as the machine's earlier disks
 */
record CopyStep(Kind kind, int machine, int peers, int choice) {
  enum Kind {
    START(6),
    ASK(12),
    ELECT(10),
    WRITE(6),
    HEARTBEAT(3),
    REPLICATE(12),
    GIVE_WAY(2),
    /** The leader takes the next step toward having all members as voters. */
    GROW(6),
    /** The same between questions and appends that reach everyone, so that walks get far. */
    PROGRESS(8),
    /** The machine answers no more questions, not even in the recovery, but stays in Raft. */
    WITHHOLD(0),
    /** The leader is told of a clone's addresses, as if its member had moved. */
    ANNOUNCE(2),

    /** The node's commit index may fall back, as to its last flush. */
    CRASH(3),
    /** The member's address no longer leads to any machine, but its process can still call. */
    LOSE_ADDRESS(1),
    /** This machine's settings get the address of a member's clone. */
    LIST_CLONE(1),

    REVERT(4),
    /** An earlier disk starts on the member's spare machine. */
    CLONE(2),
    /** The same, and the member's address now leads to the clone. */
    CLONE_WITH_ADDRESS(1),

    /** Messages are no longer lost, and the machines in {@code choice} start. The others stop. */
    RECOVER(0);

    /** How often a walk tries this kind. */
    final int weight;

    Kind(int weight) {
      this.weight = weight;
    }

    boolean copies() {
      return this == REVERT || this == CLONE || this == CLONE_WITH_ADDRESS;
    }
  }

  boolean reaches(int member) {
    return (peers >> member & 1) != 0;
  }
}
