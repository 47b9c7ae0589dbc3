// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.replica;

import java.time.Duration;
import java.util.List;
import java.util.Optional;

/**
 * The status of a replica.
 *
 * @param state the current state; empty until one is loaded
 * @param refused the newest state, if the validator refused it
 * @param trouble why the replica is not updating, human-readable; empty while it follows the store
 * @param passedOver the files that were skipped as unusable when the replica last needed one, each
 *     with the cause; the last {@link #MAX_PASSED_OVER}
 */
public record ReplicaStatus(
    Optional<State> state,
    Optional<Refused> refused,
    Optional<String> trouble,
    List<String> passedOver) {
  /** The maximum number of skipped files that are listed. */
  public static final int MAX_PASSED_OVER = 32;

  public ReplicaStatus {
    passedOver = List.copyOf(passedOver);
  }

  /**
   * The current state.
   *
   * @param clusterId the cluster that the facts are from
   * @param epoch the cluster epoch
   * @param revision the revision of all facts
   * @param facts the number of facts
   * @param age see {@link ReplicaView#age}
   * @param source the source of the latest update
   */
  public record State(
      String clusterId, long epoch, long revision, int facts, Duration age, ReplicaSource source) {}

  /**
   * A state that the validator refused.
   *
   * @param revision the state's revision
   * @param reason the validator's reason
   */
  public record Refused(long revision, String reason) {}
}
