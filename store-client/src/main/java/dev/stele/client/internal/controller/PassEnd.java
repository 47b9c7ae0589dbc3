// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.controller;

import dev.stele.client.error.AlreadyExistsException;
import dev.stele.client.error.CompareFailedException;
import dev.stele.client.error.FencedException;
import dev.stele.client.error.LimitExceededException;
import dev.stele.client.error.SteleException;
import dev.stele.client.error.UnavailableException;
import dev.stele.client.error.WrongEpochException;
import java.time.Duration;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** What the end of a pass means for its key. */
enum PassEnd {
  /** The reconciler returned normally. */
  DONE,
  /** Another writer changed a fact that the reconciler had read. */
  CONFLICT,
  /** The store temporarily rejected the request, which had no effect. */
  REFUSED,
  /** A write may have taken effect. */
  UNKNOWN,
  /** A lease is not held any more, this controller's or another one that the pass used. */
  FENCED,
  /** The store was restored. */
  RESTORED,
  /** Anything else. */
  FAILED;

  static PassEnd of(@Nullable Throwable thrown, boolean unknown) {
    if (thrown instanceof WrongEpochException) {
      return RESTORED;
    }
    if (unknown || (thrown instanceof SteleException stele && stele.mayHaveHappened())) {
      return UNKNOWN;
    }
    if (thrown instanceof CompareFailedException || thrown instanceof AlreadyExistsException) {
      return CONFLICT;
    }
    if (thrown instanceof UnavailableException || thrown instanceof LimitExceededException) {
      return REFUSED;
    }
    if (thrown instanceof FencedException) {
      return FENCED;
    }
    return thrown == null ? DONE : FAILED;
  }

  /** The revision that a conflict names; 0 when it names none. */
  static long conflictRevision(@Nullable Throwable conflict) {
    if (conflict instanceof CompareFailedException failed) {
      return failed.revision();
    }
    return conflict instanceof AlreadyExistsException exists ? exists.revision() : 0;
  }

  /** The retry delay that the store requested. */
  static Optional<Duration> retryAfter(@Nullable Throwable refusal) {
    return refusal instanceof LimitExceededException limit ? limit.retryAfter() : Optional.empty();
  }
}
