// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.liveness;

import dev.stele.client.Cluster;
import dev.stele.client.ClusterNode;
import dev.stele.client.NodeChange;
import dev.stele.client.error.NotFoundException;
import dev.stele.jepsen.liveness.Node.Membership;
import dev.stele.jepsen.sandbox.Network;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * One change that an operator requests until it is done. A request stays in flight between calls of
 * {@link #advance}, so faults can be injected in the middle of it.
 */
final class Change {
  private static final long RETRY_MILLIS = 500;

  private final String description;
  private final Node subject;
  private final Membership during;
  private final Membership after;
  private final Supplier<CompletableFuture<NodeChange>> request;
  private @Nullable CompletableFuture<NodeChange> inFlight;
  private String obstacle = "no response";
  private boolean done;

  private Change(
      String description,
      Node subject,
      Membership during,
      Membership after,
      Supplier<CompletableFuture<NodeChange>> request) {
    this.description = description;
    this.subject = subject;
    this.during = during;
    this.after = after;
    this.request = request;
  }

  static Change add(Cluster cluster, Node node, boolean learner) {
    ClusterNode added =
        new ClusterNode(node.id(), node.server.endpoint(), node.server.peerAddress(), learner);
    return new Change(
        "add " + node + (learner ? " as a learner" : ""),
        node,
        learner ? Membership.OUTSIDE : Membership.UNCERTAIN,
        learner ? Membership.LEARNER : Membership.VOTER,
        () -> cluster.addNode(added));
  }

  /** Adds a node that advertises its HTTP port as its Raft port, so it can never catch up. */
  static Change addMistyped(Cluster cluster, Node node) {
    String raft =
        node.server.peerAddress().replace(":" + Network.RAFT_PORT, ":" + Network.HTTP_PORT);
    ClusterNode added = new ClusterNode(node.id(), node.server.endpoint(), raft, false);
    return new Change(
        "add " + node + " with a mistyped Raft address",
        node,
        Membership.OUTSIDE,
        Membership.OUTSIDE,
        () -> cluster.addNode(added));
  }

  static Change remove(Cluster cluster, Node node) {
    boolean mayVote =
        node.membership == Membership.VOTER || node.membership == Membership.UNCERTAIN;
    return new Change(
        "remove " + node,
        node,
        mayVote ? Membership.UNCERTAIN : Membership.OUTSIDE,
        Membership.OUTSIDE,
        () -> cluster.removeNode(node.id()));
  }

  static Change transfer(Cluster cluster, Node node) {
    return new Change(
        "transfer leadership to " + node,
        node,
        node.membership,
        node.membership,
        () -> cluster.transferLeadership(node.id()));
  }

  /** Repeats the request until it is done or the time is up, and returns whether it is done. */
  boolean advance(Duration time) throws InterruptedException {
    long until = System.nanoTime() + time.toNanos();
    while (!done && System.nanoTime() - until < 0) {
      if (inFlight == null) {
        subject.membership = during;
        inFlight = request.get();
      }
      try {
        NodeChange change = inFlight.get(until - System.nanoTime(), TimeUnit.NANOSECONDS);
        done = change.done();
        obstacle = change.waitingFor();
      } catch (TimeoutException stillInFlight) {
        return false;
      } catch (ExecutionException failed) {
        // There is nothing to remove if the node's addition never took effect.
        done = failed.getCause() instanceof NotFoundException && after == Membership.OUTSIDE;
        obstacle = String.valueOf(failed.getCause());
        TimeUnit.MILLISECONDS.sleep(RETRY_MILLIS);
      }
      inFlight = null;
    }
    if (done) {
      subject.membership = after;
    }
    return done;
  }

  Node subject() {
    return subject;
  }

  /** The cluster's latest reason why the change is not done. */
  String obstacle() {
    return obstacle;
  }

  @Override
  public String toString() {
    return description;
  }
}
