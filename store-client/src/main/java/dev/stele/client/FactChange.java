// SPDX-License-Identifier: Apache-2.0
package dev.stele.client;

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
 * @param <T> the type of the body
 */
public record FactChange<T>(
    long revision, Optional<Fact<T>> fact, long previousRevision, String by) {
  /** A change whose author is that of {@code fact}. */
  public FactChange(long revision, Optional<Fact<T>> fact, long previousRevision) {
    this(revision, fact, previousRevision, fact.map(Fact::by).orElse(""));
  }
}
