// SPDX-License-Identifier: Apache-2.0
package dev.stele.snapshot.place;

import dev.stele.snapshot.SnapshotSummary;
import java.time.Duration;
import java.util.List;

/** An event in a publisher. */
public sealed interface PublisherEvent {
  /** Another publisher has the lock; this one waits. */
  record StandingBy() implements PublisherEvent {}

  /** This publisher has the lock now. */
  record TookOver() implements PublisherEvent {}

  /** A snapshot was published, and the pointer names it. */
  record Published(PublishedSnapshot snapshot, SnapshotSummary summary) implements PublisherEvent {}

  /** These old snapshots were deleted. */
  record Pruned(List<PublishedSnapshot> snapshots) implements PublisherEvent {}

  /**
   * A step failed. Published snapshots are unchanged.
   *
   * @param what the step, human-readable
   * @param cause the failure
   * @param again the delay until the next attempt
   */
  record Failed(String what, Exception cause, Duration again) implements PublisherEvent {}
}
