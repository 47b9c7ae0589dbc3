// SPDX-License-Identifier: Apache-2.0
package dev.stele.client;

import java.util.concurrent.CompletableFuture;

/**
 * The requests of operators: status, nodes, compaction, upgrades. Thread-safe; no method blocks.
 */
public interface Cluster {
  /** Reads the status of the cluster as one of its nodes sees it. Works without a majority too. */
  CompletableFuture<ClusterStatus> status();

  /** Asks who this client is to the cluster: the name that roles are granted to. */
  CompletableFuture<CallerName> whoAmI();

  /**
   * Tells the nodes that a full backup has just been stored, which resets the metric {@code
   * stele_backup_age_seconds}. {@code stele snapshot save} and {@code publish} do this themselves.
   * Needs the role {@code backup} or {@code admin}. Nodes of earlier releases refuse it with {@link
   * dev.stele.client.error.InvalidRequestException}.
   */
  default CompletableFuture<Void> reportBackup() {
    return CompletableFuture.failedFuture(new UnsupportedOperationException("reportBackup"));
  }

  /** Compares the states of all nodes at one index of the Raft log. They must be equal. */
  CompletableFuture<StateComparison> compareStates();

  /**
   * Adds a node that was started with {@code cluster.join} and waits to be added. It starts as a
   * learner, which gets all facts but does not vote. It becomes a voter once it has caught up,
   * unless {@code node} says that it stays a learner.
   *
   * <p>This and the next three methods do as much as they can within the time of a request. If the
   * answer is not {@link NodeChange#done}, call the same method again: the change continues where
   * it is, whoever leads, and an extra call does no harm. Only one change runs at a time; another
   * one is refused meanwhile.
   */
  CompletableFuture<NodeChange> addNode(ClusterNode node);

  /** Makes a learner a voter, once it has caught up. */
  CompletableFuture<NodeChange> promoteNode(String id);

  /**
   * Removes a node, whether it runs or not. One that runs then stops by itself. Fails with {@link
   * dev.stele.client.error.UnsafeChangeException} if too few of the other voters answer.
   */
  CompletableFuture<NodeChange> removeNode(String id);

  /** Makes this voter the leader. */
  CompletableFuture<NodeChange> transferLeadership(String id);

  /**
   * Discards old history: {@code revision} becomes the oldest revision that can be read, which is
   * called the floor. Reads of earlier revisions, and watches from there, are refused from then on.
   * The nodes free the space in the background. The floor never goes back: if it is higher already,
   * nothing changes, so an extra call does no harm.
   *
   * @param revision from 1 to the store's own revision; a higher one fails with {@link
   *     dev.stele.client.error.InvalidRequestException}
   * @return the floor after the call
   * @throws IllegalArgumentException if {@code revision} is not positive
   */
  CompletableFuture<Long> compact(long revision);

  /**
   * Switches the cluster to the rules of the next feature level. There is no way back: nodes of an
   * older release refuse to serve from then on. An extra call does no harm.
   *
   * <p>Fails with {@link dev.stele.client.error.CompareFailedException} unless every node answers
   * and knows the level, and with {@link dev.stele.client.error.InvalidRequestException} for any
   * other level than the current or the next one.
   *
   * @param to the next level: one more than {@link ClusterStatus#featureLevel}
   * @return the level after the call
   * @throws IllegalArgumentException if {@code to} is not positive
   */
  CompletableFuture<Integer> raiseFeatureLevel(int to);

  /**
   * Waits until enough named watchers have applied a revision. Also completes when so many refused
   * it that there will not be enough, or when the query's time is over. The report tells how far
   * each watcher is. After a refusal, those that lag have not had their time: to judge them, ask
   * again without the ones that refused.
   */
  CompletableFuture<AppliedReport> awaitApplied(AppliedQuery query);
}
