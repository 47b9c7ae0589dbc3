// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.faults;

import dev.stele.client.ClusterNode;
import dev.stele.client.ClusterStatus;
import dev.stele.client.Keys;
import dev.stele.client.NodeStatus;
import dev.stele.client.PutOptions;
import dev.stele.client.Written;
import dev.stele.client.error.SteleException;
import dev.stele.jepsen.faults.Fault.FaultContext;
import dev.stele.jepsen.sandbox.ServerNode;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Collectors;

/** What operators do while clients work. */
final class OperatorFaults {
  private OperatorFaults() {}

  /** A node joins, leads at times, and is removed again. */
  static final class NewNode implements Fault {
    @Override
    public Injection inject(FaultContext context, SplittableRandom random) throws IOException {
      ServerNode fresh = context.cluster().newcomer();
      fresh.start();
      fresh.awaitListening();
      ClusterNode node = new ClusterNode(fresh.id(), fresh.endpoint(), fresh.peerAddress(), false);
      context.change(cluster -> cluster.addNode(node));
      boolean leads = random.nextBoolean();
      if (leads) {
        context.change(cluster -> cluster.transferLeadership(fresh.id()));
      }
      return new Injection() {
        @Override
        public String says() {
          return fresh + " has joined" + (leads ? ", and leads" : "");
        }

        @Override
        public Evidence evidence() throws IOException {
          NodeStatus.Role role = role(context, fresh);
          boolean votes = role == NodeStatus.Role.LEADER || role == NodeStatus.Role.FOLLOWER;
          return new Evidence(votes, "the cluster counts it as " + role);
        }

        @Override
        public void heal() throws IOException {
          context.change(cluster -> cluster.removeNode(fresh.id()));
          fresh.kill();
        }
      };
    }

    private static NodeStatus.Role role(FaultContext context, ServerNode node) throws IOException {
      return FaultContext.answered(context.operator().cluster().status()).nodes().stream()
          .filter(each -> each.id().equals(node.id()))
          .map(NodeStatus::role)
          .findFirst()
          .orElse(NodeStatus.Role.UNKNOWN);
    }
  }

  /**
   * A follower is down until the other nodes have purged the log entries that it lacks. It must
   * then install a snapshot from a peer.
   */
  static final class LaggingNode implements Fault {
    private static final String COPIED = "installed a snapshot from a peer";
    private static final int FILLER_BYTES = 16 << 10;

    /** Concurrent writes; all rounds together fill several log files. */
    private static final int FILLERS = 64;

    private static final int ROUNDS = 8;

    private static final String PURGED = "purging the Raft log";
    private static final long POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

    /** For a minute after a snapshot transfer, nodes keep what may still be needed after it. */
    private static final long LONGEST_PURGE_NANOS = TimeUnit.SECONDS.toNanos(90);

    @Override
    public Injection inject(FaultContext context, SplittableRandom random) throws IOException {
      ServerNode leader = context.leader();
      List<ServerNode> followers = context.others(leader);
      ServerNode victim = followers.get(random.nextInt(followers.size()));
      long said = victim.logLength();
      victim.kill();
      for (int round = 0; round < ROUNDS; round++) {
        writeMore(context);
      }
      awaitPurge(leader, leader.logLength());
      return new Injection() {
        @Override
        public String says() {
          return victim + " was down while the others wrote more than their logs keep";
        }

        @Override
        public Evidence evidence() throws IOException {
          victim.start();
          context.cluster().awaitReady();
          return victim.hasLogged(COPIED, said)
              ? new Evidence(true, "it installed a snapshot from a peer")
              : new Evidence(false, "the log was enough to catch up");
        }

        @Override
        public void heal() throws IOException {
          victim.start();
        }
      };
    }

    /** Until then, the log is enough for the node that is down. */
    private static void awaitPurge(ServerNode leader, long since) throws IOException {
      long until = System.nanoTime() + LONGEST_PURGE_NANOS;
      while (!leader.hasLogged(PURGED, since) && System.nanoTime() - until < 0) {
        LockSupport.parkNanos(POLL_NANOS);
      }
    }

    private static void writeMore(FaultContext context) throws IOException {
      List<CompletableFuture<Written>> writes = new ArrayList<>();
      for (int filler = 0; filler < FILLERS; filler++) {
        writes.add(
            context
                .operator()
                .facts()
                .raw()
                .put(
                    Keys.bytes("jepsen/filler/" + filler),
                    new byte[FILLER_BYTES],
                    PutOptions.none()));
      }
      for (CompletableFuture<Written> write : writes) {
        try {
          write.join();
        } catch (CompletionException e) {
          if (e.getCause() instanceof SteleException failure) {
            throw new IOException("the others take no writes", failure);
          }
          throw e;
        }
      }
    }
  }

  /**
   * Compacts the history from before the test run while it runs. Later history must be kept,
   * because the watch workload reads it at the end.
   */
  static final class Compaction implements Fault {
    @Override
    public Injection inject(FaultContext context, SplittableRandom random) throws IOException {
      long floor;
      try {
        floor = context.operator().cluster().compact(context.begunAt()).join();
      } catch (CompletionException e) {
        if (e.getCause() instanceof SteleException failure) {
          throw new IOException("cannot compact the history: " + failure.getMessage(), failure);
        }
        throw e;
      }
      return new Injection() {
        @Override
        public String says() {
          return "compacted the history before revision " + context.begunAt();
        }

        @Override
        public Evidence evidence() {
          return new Evidence(floor == context.begunAt(), "the compaction revision is " + floor);
        }

        @Override
        public void heal() {
          // Nothing to heal: compaction causes no damage.
        }
      };
    }
  }

  /**
   * A rolling upgrade, one step at each injection. First each node is stopped and restarted as a
   * newer release, in any order. Then the cluster must raise its feature level. After that nodes
   * are just restarted. It begins on a cluster that was {@linkplain
   * dev.stele.jepsen.sandbox.SandboxCluster.Plan#older founded by an older release}.
   */
  static final class Upgrade implements Fault {
    @Override
    public Injection inject(FaultContext context, SplittableRandom random) throws IOException {
      List<ServerNode> older =
          context.cluster().nodes().stream().filter(ServerNode::isOlder).toList();
      List<ServerNode> candidates = older.isEmpty() ? context.cluster().nodes() : older;
      ServerNode next = candidates.get(random.nextInt(candidates.size()));
      next.restart();
      context.cluster().awaitReady();
      return new Step(
          next + (older.isEmpty() ? " was restarted" : " is of the newer release now"),
          () -> knownLevels(context, next));
    }

    private static ClusterStatus status(FaultContext context) throws IOException {
      return FaultContext.answered(context.operator().cluster().status());
    }

    private static Evidence knownLevels(FaultContext context, ServerNode restarted)
        throws IOException {
      ClusterStatus status = status(context);
      List<NodeStatus> nodes = status.nodes();
      int newest = nodes.stream().mapToInt(NodeStatus::maxFeatureLevel).max().orElse(0);
      boolean isNewer =
          nodes.stream()
              .anyMatch(
                  node -> node.id().equals(restarted.id()) && node.maxFeatureLevel() == newest);
      String levels =
          nodes.stream()
              .map(node -> node.id() + " " + node.maxFeatureLevel())
              .collect(Collectors.joining(", "));
      boolean isHeldBack = context.cluster().nodes().stream().anyMatch(ServerNode::isOlder);
      return new Evidence(
          isNewer && (isHeldBack || status.featureLevel() == newest),
          "feature level " + status.featureLevel() + "; highest supported levels: " + levels);
    }

    /** A step of the upgrade, which needs no healing. */
    private record Step(String says, Seen seen) implements Injection {
      private interface Seen {
        Evidence evidence() throws IOException;
      }

      @Override
      public Evidence evidence() throws IOException {
        return seen.evidence();
      }

      @Override
      public void heal() {
        // Every node already served again when the step was done.
      }
    }
  }
}
