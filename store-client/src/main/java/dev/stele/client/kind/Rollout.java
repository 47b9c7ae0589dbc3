// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.kind;

import java.util.Objects;

/**
 * The progress of a rollout.
 *
 * @param target key of the fact that is rolled out, for example {@code desired/prod/web}
 * @param fromRevision the revision that is replaced; unsigned 64 bits
 * @param toRevision the revision that replaces it; unsigned 64 bits
 * @param phase the rollout's phase
 * @param percent 0 to 100
 * @param reason why it is in this phase, human-readable; may be empty
 */
public record Rollout(
    String target, long fromRevision, long toRevision, Phase phase, long percent, String reason) {
  public Rollout {
    Objects.requireNonNull(target, "target");
    Objects.requireNonNull(phase, "phase");
    Unsigned.check32("percent", percent);
    Objects.requireNonNull(reason, "reason");
  }

  /** The phase of a rollout. */
  public enum Phase {
    PENDING,
    PROGRESSING,
    PAUSED,
    SUCCEEDED,
    FAILED,
    ROLLED_BACK,
    /** A value that only a newer release knows. It cannot be written. */
    UNRECOGNIZED
  }
}
