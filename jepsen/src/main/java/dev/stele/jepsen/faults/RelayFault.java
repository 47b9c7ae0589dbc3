// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.faults;

import dev.stele.jepsen.sandbox.Network;
import dev.stele.jepsen.sandbox.SandboxCluster;
import dev.stele.jepsen.sandbox.ServerNode;
import java.io.Closeable;
import java.io.IOException;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.WeakHashMap;

/**
 * Partitions, kills and pauses a relay, then the leader, in turn. Each kind is injected once per
 * round, so a short run has those of relays.
 */
final class RelayFault implements Fault {
  private static final List<Fault> OF_THE_LEADER =
      List.of(
          new ProcessFaults.Kill(false),
          new ProcessFaults.Pause(),
          new NetworkFaults.Partition(NetworkFaults.Partition.Way.values()));

  /** The injections of each test run so far. */
  private final Map<FaultContext, Integer> injected =
      Collections.synchronizedMap(new WeakHashMap<>());

  /** Finds the effect of an injection. */
  private interface Step<T> {
    T run() throws IOException;
  }

  @Override
  public Injection inject(FaultContext context, SplittableRandom random) throws IOException {
    int turn = (injected.merge(context, 1, Integer::sum) - 1) % (3 + OF_THE_LEADER.size());
    ServerNode relay = context.cluster().relays().get(random.nextInt(SandboxCluster.RELAYS));
    return switch (turn) {
      case 0 -> partition(context.cluster(), relay);
      case 1 -> {
        relay.kill();
        yield injection(
            relay + " is killed",
            () -> new Evidence(!relay.isAlive(), "its process has ended"),
            relay::start);
      }
      case 2 -> {
        relay.signal("STOP");
        yield injection(
            relay + " is paused",
            () -> new Evidence(relay.isStopped(), "its process is stopped"),
            () -> relay.signal("CONT"));
      }
      default -> OF_THE_LEADER.get(turn - 3).inject(context, random);
    };
  }

  private static Injection partition(SandboxCluster cluster, ServerNode relay) throws IOException {
    Network network = cluster.network();
    for (ServerNode node : cluster.nodes()) {
      network.cut(relay.number(), node.number());
      network.cut(node.number(), relay.number());
    }
    return injection(
        relay + " is partitioned from all nodes",
        () ->
            new Evidence(
                cluster.nodes().stream()
                    .noneMatch(node -> network.connects(relay.number(), node.number())),
                "it tried to connect to each node"),
        network::heal);
  }

  private static Injection injection(String says, Step<Evidence> evidence, Closeable heal) {
    return new Injection() {
      @Override
      public String says() {
        return says;
      }

      @Override
      public Evidence evidence() throws IOException {
        return evidence.run();
      }

      @Override
      public void heal() throws IOException {
        heal.close();
      }
    };
  }
}
