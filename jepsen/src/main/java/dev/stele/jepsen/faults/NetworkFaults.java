// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.faults;

import dev.stele.jepsen.faults.Fault.FaultContext;
import dev.stele.jepsen.faults.Fault.NewTerm;
import dev.stele.jepsen.faults.NetworkFaults.Partition.Way;
import dev.stele.jepsen.sandbox.NamespaceNetwork;
import dev.stele.jepsen.sandbox.NamespaceNetwork.BurstLoss;
import dev.stele.jepsen.sandbox.Network;
import dev.stele.jepsen.sandbox.ServerNode;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.SplittableRandom;

final class NetworkFaults {
  private NetworkFaults() {}

  /**
   * The leader is cut off from the other nodes, in both directions or in one, while clients reach
   * all nodes.
   */
  static final class Partition implements Fault {
    /** The directions that are cut. */
    enum Way {
      BOTH("is partitioned from the other nodes"),
      SILENT("receives from the other nodes, but cannot send to them"),
      DEAF("can send to the other nodes, but receives nothing from them");

      private final String says;

      Way(String says) {
        this.says = says;
      }
    }

    private final List<Way> ways;

    /** One of {@code ways}, at random. */
    Partition(Way... ways) {
      this.ways = List.of(ways);
    }

    @Override
    public Injection inject(FaultContext context, SplittableRandom random) throws IOException {
      long term = context.leaders().term();
      ServerNode leader = context.leader();
      Way way = ways.get(random.nextInt(ways.size()));
      Network network = context.cluster().network();
      for (ServerNode other : context.others(leader)) {
        if (way != Way.DEAF) {
          network.cut(leader.number(), other.number());
        }
        if (way != Way.SILENT) {
          network.cut(other.number(), leader.number());
        }
      }
      return new Injection() {
        @Override
        public String says() {
          return leader + ", the leader, " + way.says;
        }

        @Override
        public Evidence evidence() {
          boolean connects =
              context.others(leader).stream()
                  .anyMatch(other -> network.connects(leader.number(), other.number()));
          return connects
              ? new Evidence(false, "it can connect to another node")
              : NewTerm.since(term, context.leaders(), "it can connect to no other node");
        }

        @Override
        public void heal() throws IOException {
          network.heal();
        }
      };
    }
  }

  /**
   * A leader is partitioned in both directions, and is slow to notice. Another node is elected
   * while the old leader still responds to its clients.
   */
  static final class Isolation implements Fault {
    private final Partition cut = new Partition(Way.BOTH);

    @Override
    public Injection inject(FaultContext context, SplittableRandom random) throws IOException {
      ServerNode stubborn = context.cluster().stubborn();
      if (context.leader() != stubborn) {
        context.change(cluster -> cluster.transferLeadership(stubborn.id()));
      }
      return cut.inject(context, random);
    }
  }

  /** Some links between nodes are cut, by a pattern; clients reach all nodes. */
  static final class GroupPartition implements Fault {
    /** Which node reaches which. */
    enum Shape {
      /** Two groups, one of them without a majority. */
      HALVES("the nodes are partitioned into two groups"),
      /** Two groups, and one node that reaches both of them. */
      BRIDGE("two groups of nodes reach each other through one node only"),
      /** Each node receives from one node and sends to another, so no node can lead. */
      RING("each node receives from only one other node");

      private final String says;

      Shape(String says) {
        this.says = says;
      }

      /**
       * Whether the link from one of {@code size} nodes to another is cut; nodes are counted from
       * 0.
       */
      boolean cuts(int from, int to, int size) {
        int half = size / 2;
        return switch (this) {
          case HALVES -> (from < half) != (to < half);
          case BRIDGE -> (from < half && to > half) || (from > half && to < half);
          case RING -> to != from && to != (from + 1) % size;
        };
      }
    }

    private final Shape shape;

    GroupPartition(Shape shape) {
      this.shape = shape;
    }

    /** One direction between two nodes. */
    private record Link(ServerNode from, ServerNode to) {}

    @Override
    public Injection inject(FaultContext context, SplittableRandom random) throws IOException {
      List<ServerNode> nodes = new ArrayList<>(context.cluster().nodes());
      Collections.shuffle(nodes, new Random(random.nextLong()));
      List<Link> cut = links(nodes);
      Network network = context.cluster().network();
      for (Link link : cut) {
        network.cut(link.from().number(), link.to().number());
      }
      return new Injection() {
        @Override
        public String says() {
          return shape.says + ", in the order " + nodes;
        }

        @Override
        public Evidence evidence() {
          for (Link link : cut) {
            if (network.connects(link.from().number(), link.to().number())) {
              return new Evidence(false, link.from() + " can connect to " + link.to());
            }
          }
          return new Evidence(true, cut.size() + " links are cut");
        }

        @Override
        public void heal() throws IOException {
          network.heal();
        }
      };
    }

    private List<Link> links(List<ServerNode> nodes) {
      int size = nodes.size();
      List<Link> cut = new ArrayList<>();
      for (int from = 0; from < size; from++) {
        for (int to = 0; to < size; to++) {
          if (shape.cuts(from, to, size)) {
            cut.add(new Link(nodes.get(from), nodes.get(to)));
          }
        }
      }
      return cut;
    }
  }

  /** Requests reach the leader, but its responses are lost, so clients retry at other nodes. */
  static final class LostReplies implements Fault {
    @Override
    public Injection inject(FaultContext context, SplittableRandom random) throws IOException {
      ServerNode leader = context.leader();
      context.cluster().network().cut(leader.number(), Network.HARNESS);
      return new Injection() {
        @Override
        public String says() {
          return "responses from " + leader + ", the leader, to clients are dropped";
        }

        @Override
        public Evidence evidence() {
          boolean answers = leader.isReady();
          return new Evidence(!answers, answers ? "it answers" : "it runs, and does not answer");
        }

        @Override
        public void heal() throws IOException {
          context.cluster().network().heal();
        }
      };
    }
  }

  /** What the leader sends is delayed, and dropped when there is too much of it. */
  static final class SlowLink implements Fault {
    @Override
    public Injection inject(FaultContext context, SplittableRandom random) throws IOException {
      ServerNode leader = context.leader();
      NamespaceNetwork network = context.cluster().packets();
      network.narrow(leader.number());
      return new Injection() {
        @Override
        public String says() {
          return "outgoing packets of " + leader + ", the leader, are delayed";
        }

        @Override
        public Evidence evidence() throws IOException {
          long delayed = network.delayed(leader.number());
          return new Evidence(delayed > 0, delayed + " packets had to wait");
        }

        @Override
        public void heal() throws IOException {
          network.widen(leader.number());
        }
      };
    }
  }

  /** Links between nodes lose packets. */
  static final class PacketLoss implements Fault {
    private static final int LEAST_PERCENT = 10;
    private static final int MORE_PERCENT = 20;

    @Override
    public Injection inject(FaultContext context, SplittableRandom random) throws IOException {
      int percent = LEAST_PERCENT + random.nextInt(MORE_PERCENT);
      long before = resent(context);
      BurstLoss loss = context.cluster().packets().lose(percent, random.split());
      return new Injection() {
        @Override
        public String says() {
          return "links between nodes lose " + percent + " % of all packets";
        }

        @Override
        public Evidence evidence() throws IOException {
          long resent = resent(context) - before;
          return new Evidence(resent > 0, resent + " TCP segments were sent again");
        }

        @Override
        public void heal() throws IOException {
          loss.close();
        }
      };
    }

    private static long resent(FaultContext context) throws IOException {
      long sum = 0;
      for (ServerNode node : context.cluster().nodes()) {
        sum += node.resentSegments();
      }
      return sum;
    }
  }
}
