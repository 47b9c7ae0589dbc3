// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.membership;

import java.util.OptionalLong;

/** What one node asks another. Every {@link Answer} also has the called node's status. */
public sealed interface Question {
  /**
   * A question from or to a node that has no data, or will have none. Such a node may be of another
   * Raft group, so the called node checks the cluster's name. All other questions need the caller's
   * Raft group.
   */
  sealed interface Rejoin extends Question {
    /** The caller's {@code cluster.name}. */
    String cluster();
  }

  /**
   * From a node without data: has it run before? See {@link Answer#admitsFounder}.
   *
   * @param dataId the random id of the caller's data directory
   */
  record FirstStart(String cluster, String dataId) implements Rejoin {}

  /**
   * From a damaged node: may it set its data aside? The leader answers with {@link
   * Answer#objection}.
   *
   * @param clusterId of that data; empty if it is unknown
   * @param requested whether an operator asks for it
   */
  record SetAside(String cluster, String clusterId, boolean requested) implements Rejoin {}

  /**
   * From the leader to a silent member: has the member lost its data?
   *
   * @param epoch tells two restores of one file apart
   * @param obstacle why the leader would not repair the member; empty if it would
   * @param listedIncarnation in the committed configuration; empty for the first incarnation
   * @param awaitsFounder see {@link CheckIn}
   */
  record Repair(
      String cluster,
      String clusterId,
      OptionalLong epoch,
      String obstacle,
      String listedIncarnation,
      boolean awaitsFounder)
      implements Rejoin {}

  /**
   * From a node without data, which claims its place at these addresses. The leader answers with
   * {@link Answer#objection}.
   */
  record Claim(String cluster, String api, String raft) implements Rejoin {}

  /** From the leader that checks a {@link Claim}: which process runs here? Has no effect. */
  record Identify(String cluster) implements Rejoin {}

  /**
   * From a member with data, which asks for the configuration. The call shows the called node that
   * a cluster lists it.
   *
   * @param clusterId of the caller's data; empty if it is unknown
   * @param awaitsFounder whether the called node is a founder that has never contacted the caller
   */
  record CheckIn(String clusterId, String raftId, boolean awaitsFounder) implements Question {
    public static final CheckIn ANONYMOUS = new CheckIn("", "", false);
  }

  /**
   * Accompanies the {@link CheckIn} of a member whose log has other addresses for it.
   *
   * @param edited whether the caller's own settings have changed
   */
  record Move(String api, String raft, boolean edited) implements Question {}

  /**
   * From a leader that is about to add the called node. If necessary, that node changes to the
   * leader's Raft group, and is unavailable meanwhile.
   *
   * @param cluster the caller's {@code cluster.name}
   * @param replaces whether the configuration has an earlier incarnation of the node
   * @param wasRemoved whether the node's id was removed, so that it must take a new incarnation
   */
  record Invite(String cluster, boolean replaces, boolean wasRemoved) implements Question {}

  /**
   * From a member that may be a copy: which process runs at its address? See {@link
   * Answer#callBack}.
   *
   * @param process the caller's process id, which is never 0
   * @param suspectAt where the caller runs if it suspects that it is a copy; otherwise empty
   */
  record Inquire(String raftId, long process, String suspectAt) implements Question {}

  /** The call back for an {@link Inquire}. Has no effect. */
  record Status() implements Question {}
}
