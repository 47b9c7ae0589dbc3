// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.liveness;

import static dev.stele.jepsen.liveness.Firewall.Action.DROP;
import static dev.stele.jepsen.liveness.Firewall.Action.REJECT;
import static dev.stele.jepsen.liveness.Firewall.Direction.BOTH;
import static dev.stele.jepsen.liveness.Firewall.Direction.INBOUND;
import static dev.stele.jepsen.liveness.Firewall.Direction.OUTBOUND;

import dev.stele.jepsen.liveness.Firewall.Action;
import dev.stele.jepsen.liveness.Firewall.Direction;
import dev.stele.jepsen.liveness.Firewall.Ports;
import java.util.List;
import java.util.Locale;

/** A restart of some nodes behind a {@link Firewall}, whose targets are the restarted nodes. */
record PortCase(Ports ports, Direction direction, Action action, Restart restart, Stop stop) {
  /**
   * A covering set, because all 240 combinations would take an hour. Of these ports, peers call
   * only the API port, so each pair of direction and restart occurs with that port closed.
   */
  static final List<PortCase> CASES =
      List.of(
          new PortCase(Ports.ALL, BOTH, DROP, Restart.ALL, Stop.SIGKILL),
          new PortCase(Ports.API, INBOUND, REJECT, Restart.ALL, Stop.SIGTERM),
          new PortCase(Ports.ALL, OUTBOUND, REJECT, Restart.ALL, Stop.SIGKILL),
          new PortCase(Ports.API, BOTH, REJECT, Restart.MAJORITY, Stop.SIGKILL),
          new PortCase(Ports.ALL, INBOUND, DROP, Restart.MAJORITY, Stop.SIGKILL),
          new PortCase(Ports.API, OUTBOUND, DROP, Restart.MAJORITY, Stop.SIGTERM),
          new PortCase(Ports.ALL, BOTH, DROP, Restart.LEADER, Stop.SIGTERM),
          new PortCase(Ports.API, INBOUND, DROP, Restart.LEADER, Stop.SIGKILL),
          new PortCase(Ports.ALL, OUTBOUND, REJECT, Restart.LEADER, Stop.SIGTERM),
          new PortCase(Ports.API, BOTH, DROP, Restart.FOLLOWER, Stop.SIGKILL),
          new PortCase(Ports.ALL, INBOUND, REJECT, Restart.FOLLOWER, Stop.SIGTERM),
          new PortCase(Ports.API, OUTBOUND, REJECT, Restart.FOLLOWER, Stop.SIGKILL),
          new PortCase(Ports.HTTP, BOTH, DROP, Restart.ALL, Stop.SIGTERM),
          new PortCase(Ports.ETCD, INBOUND, DROP, Restart.ALL, Stop.SIGKILL),
          new PortCase(Ports.JSON, OUTBOUND, REJECT, Restart.ALL, Stop.SIGTERM));

  enum Restart {
    FOLLOWER("a follower"),
    LEADER("the leader"),
    MAJORITY("the leader and a follower"),
    ALL("all nodes");

    private final String description;

    Restart(String description) {
      this.description = description;
    }

    /** Chooses from the voters, of which the first is the leader. */
    <T> List<T> among(List<T> voters) {
      return switch (this) {
        case FOLLOWER -> List.of(voters.getLast());
        case LEADER -> List.of(voters.getFirst());
        case MAJORITY -> voters.subList(0, voters.size() / 2 + 1);
        case ALL -> voters;
      };
    }
  }

  enum Stop {
    SIGKILL,
    SIGTERM
  }

  @Override
  public String toString() {
    return "close %s (%s, %s), and restart %s with %s"
        .formatted(
            ports.description,
            direction.name().toLowerCase(Locale.ROOT),
            action.name().toLowerCase(Locale.ROOT),
            restart.description,
            stop);
  }
}
