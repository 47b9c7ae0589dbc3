// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.common;

import com.google.common.net.HostAndPort;
import dev.stele.server.port.Membership;
import dev.stele.server.port.NodeAddress;
import java.util.List;
import java.util.function.Function;
import java.util.stream.Stream;

/** The hosts of each member by its id, for certificates that name only hosts. Any thread. */
public final class MemberHosts implements Function<String, List<String>> {
  private final List<NodeAddress> configured;
  private volatile Membership.Nodes members = List::of;

  /** The settings count too, because a node that replays the log passes through old addresses. */
  public MemberHosts(List<NodeAddress> configured) {
    this.configured = configured;
  }

  public void follow(Membership.Nodes current) {
    members = current;
  }

  boolean isMember(String id) {
    return has(members.nodes(), id) || has(configured, id);
  }

  private static boolean has(List<NodeAddress> nodes, String id) {
    for (NodeAddress node : nodes) {
      if (node.id().equals(id)) {
        return true;
      }
    }
    return false;
  }

  @Override
  public List<String> apply(String id) {
    return Stream.concat(configured.stream(), members.nodes().stream())
        .filter(node -> node.id().equals(id))
        .map(node -> HostAndPort.fromString(node.raft()).getHost())
        .toList();
  }
}
