// SPDX-License-Identifier: Apache-2.0
package dev.stele.client;

import java.util.List;
import java.util.concurrent.CompletableFuture;

/**
 * Cluster administration: status, membership, compaction and upgrades. Thread-safe; no method
 * blocks.
 */
public interface Cluster {
  /** Returns the cluster's status as one node sees it. Works without a quorum. */
  CompletableFuture<ClusterStatus> status();

  /** Like {@link #status}, but a relay answers too: with no nodes, and itself as the only relay. */
  CompletableFuture<ClusterStatus> localStatus();

  /** Returns this client's identity: the name that roles are granted to. */
  CompletableFuture<CallerName> whoAmI();

  /**
   * Records that a full backup has just been stored, which resets the metric {@code
   * stele_backup_age_seconds}. {@code stele snapshot save} and {@code publish} do this themselves.
   * Needs the role {@code backup} or {@code admin}.
   */
  CompletableFuture<Void> reportBackup();

  /**
   * Lists the tenants in name order: all of them if this client may read the cluster, and otherwise
   * those that its rules name.
   */
  CompletableFuture<List<TenantInfo>> tenants();

  /** Compares the states of all nodes at one index of the Raft log. They must be equal. */
  CompletableFuture<StateComparison> compareStates();

  /**
   * Adds a node that was started with {@code cluster.join}. It starts as a learner, which
   * replicates the log but does not vote. It becomes a voter once it has caught up, unless {@code
   * node} is marked as a learner.
   *
   * <p>This and the next three methods make as much progress as the request timeout allows. If the
   * result is not {@link NodeChange#done}, call the same method again. The calls are idempotent,
   * and the change resumes even after a leader change. Only one change runs at a time; others are
   * rejected meanwhile.
   */
  CompletableFuture<NodeChange> addNode(ClusterNode node);

  /** Promotes a learner to a voter, once it has caught up. */
  CompletableFuture<NodeChange> promoteNode(String id);

  /**
   * Removes a live or dead node. A live node then exits. Fails with {@link
   * dev.stele.client.error.UnsafeChangeException} if too few of the other voters are reachable.
   */
  CompletableFuture<NodeChange> removeNode(String id);

  /** Transfers leadership to this voter. */
  CompletableFuture<NodeChange> transferLeadership(String id);

  /**
   * Discards old history: {@code revision} becomes the compaction revision (floor), the oldest one
   * that can be read. Reads of earlier revisions, and watches that start there, are then rejected.
   * The nodes free the space in the background. The compaction revision never decreases, so the
   * call is idempotent.
   *
   * @param revision from 1 to the current revision; a higher one fails with {@link
   *     dev.stele.client.error.InvalidRequestException}
   * @return the resulting compaction revision
   * @throws IllegalArgumentException if {@code revision} is not positive
   */
  CompletableFuture<Long> compact(long revision);

  /**
   * Permanently enables the next feature level. The leader does that by itself once every node
   * supports the level, so this call is needed only to learn what prevents it. Idempotent, also for
   * a level that the cluster has passed.
   *
   * <p>Fails with {@link dev.stele.client.error.CompareFailedException} unless every node responds
   * and supports the level, and with {@link dev.stele.client.error.InvalidRequestException} for a
   * level beyond the next one.
   *
   * @param to the next level: one more than {@link ClusterStatus#featureLevel}
   * @return the resulting level
   * @throws IllegalArgumentException if {@code to} is not positive
   */
  CompletableFuture<Integer> raiseFeatureLevel(int to);

  /**
   * Waits until enough named watchers have applied a revision. Also completes when so many have
   * refused it that the requirement cannot be met, or when the query times out. The report shows
   * each watcher's progress. A refusal ends the wait early; to wait for the lagging watchers, query
   * again without those that refused.
   */
  CompletableFuture<AppliedReport> awaitApplied(AppliedQuery query);
}
