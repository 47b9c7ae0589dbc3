// SPDX-License-Identifier: Apache-2.0
package dev.stele.client;

import java.util.List;

/**
 * The status of one node. If the node did not answer, only its id and addresses are known, and
 * {@code detail} says why.
 *
 * @param id of the node
 * @param client {@code host:port} where clients reach it
 * @param peer {@code host:port} of its Raft listener
 * @param role in the cluster
 * @param healthy whether it answered and serves requests
 * @param applied Raft index of the last applied entry
 * @param revision of its state
 * @param lagEntries how many entries it is behind the leader's commit index
 * @param storeBytes size of its store on disk
 * @param version of its software
 * @param term of Raft that it is in
 * @param durable Raft index after which a restart would replay the log
 * @param hash of its state at {@code applied}
 * @param maxFeatureLevel the highest feature level whose rules it knows
 * @param detail why it is not healthy, for people; empty if it is
 * @param alarms problems that an operator has to look at; unmodifiable
 * @param observedCalls how many calls it has served since its start though no permission allows
 *     them, because the store does not enforce permissions
 */
public record NodeStatus(
    String id,
    String client,
    String peer,
    Role role,
    boolean healthy,
    long applied,
    long revision,
    long lagEntries,
    long storeBytes,
    String version,
    long term,
    long durable,
    long hash,
    int maxFeatureLevel,
    String detail,
    List<Alarm> alarms,
    long observedCalls) {
  public NodeStatus {
    alarms = List.copyOf(alarms);
  }

  /** A node that has served no call without a permission. */
  public NodeStatus(
      String id,
      String client,
      String peer,
      Role role,
      boolean healthy,
      long applied,
      long revision,
      long lagEntries,
      long storeBytes,
      String version,
      long term,
      long durable,
      long hash,
      int maxFeatureLevel,
      String detail,
      List<Alarm> alarms) {
    this(
        id,
        client,
        peer,
        role,
        healthy,
        applied,
        revision,
        lagEntries,
        storeBytes,
        version,
        term,
        durable,
        hash,
        maxFeatureLevel,
        detail,
        alarms,
        0);
  }

  /**
   * A problem that the node cannot solve by itself; {@code docs/operations/monitor.md} says what to
   * do.
   *
   * @param name {@code CORRUPT}, {@code DISPUTED} or {@code DISK_LOW}; newer nodes may know more
   * @param detail why, for people
   */
  public record Alarm(String name, String detail) {}

  /** The role of a node in the cluster. */
  public enum Role {
    UNKNOWN,
    LEADER,
    FOLLOWER,
    CANDIDATE,
    LEARNER
  }
}
