// SPDX-License-Identifier: Apache-2.0
package dev.stele.client;

import java.time.Instant;
import java.util.Objects;
import java.util.Optional;

/**
 * One change of a key, from its history.
 *
 * @param revision the revision of the change
 * @param fact the fact after the change; empty if the change deleted it
 * @param previousRevision revision of the key's previous change; 0 if there is none, or if it was
 *     compacted
 * @param by the author of the change; {@code store} if it results from the end of a lease or a
 *     drain; empty if unknown
 * @param timeMillis the {@link #time} in milliseconds since 1970; 0 if unknown
 * @param <T> the type of the body
 */
public record FactChange<T>(
    long revision, Optional<Fact<T>> fact, long previousRevision, String by, long timeMillis) {
  /** The time of the change; empty if it is unknown, as before feature level 6. */
  public Optional<Instant> time() {
    return RevisionTime.of(timeMillis);
  }

  /** Ignores the time, which follows from the revision, and which a copy may not know. */
  @Override
  public boolean equals(Object other) {
    return other instanceof FactChange<?> that
        && revision == that.revision
        && Objects.equals(fact, that.fact)
        && previousRevision == that.previousRevision
        && Objects.equals(by, that.by);
  }

  @Override
  public int hashCode() {
    return Objects.hash(revision, fact, previousRevision, by);
  }
}
