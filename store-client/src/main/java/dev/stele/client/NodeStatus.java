// SPDX-License-Identifier: Apache-2.0
package dev.stele.client;

import java.util.List;

/**
 * The status of one node. If the node did not respond, only its id and addresses are known, and
 * {@code detail} has the cause.
 *
 * @param id the node's id
 * @param client its API address, {@code host:port}
 * @param peer its Raft address, {@code host:port}
 * @param role its role in the cluster
 * @param healthy whether it responded and serves requests
 * @param applied the Raft index of the last applied entry
 * @param revision the revision of its state
 * @param lagEntries its lag behind the leader's commit index, in log entries
 * @param storeBytes the size of its store on disk
 * @param version its software version
 * @param term its current Raft term
 * @param durable the Raft index after which a restart would replay the log
 * @param hash the hash of its state at {@code applied}
 * @param maxFeatureLevel the highest feature level that it supports
 * @param detail why it is unhealthy, human-readable; empty if it is healthy
 * @param alarms active alarms; unmodifiable
 * @param observedCalls requests served since startup that no role allows, because permissions are
 *     not enforced
 * @param etcd the address of its etcd listener, {@code host:port}; empty if that is off
 * @param web the address of its JSON API and console, {@code host:port}; empty if those are off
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
    long observedCalls,
    String etcd,
    String web) {
  public NodeStatus {
    alarms = List.copyOf(alarms);
  }

  /**
   * A problem that needs an operator; see {@code docs/operations/monitor.md}.
   *
   * @param name such as {@code CORRUPT}, {@code DISPUTED} or {@code DISK_LOW}; newer nodes may
   *     report others
   * @param detail the cause, human-readable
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
