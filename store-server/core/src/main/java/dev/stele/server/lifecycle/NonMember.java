// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.lifecycle;

/** A node without data that the leader's committed configuration does not list. */
public final class NonMember {
  /** Why the node is not ready. */
  public static final String OBSTACLE =
      "this node is not a member, as the leader confirms. A new node needs `stele cluster add`, and"
          + " with etcd's flags a new peer URL needs `etcdctl member update`";

  private NonMember() {}
}
