// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.kind;

import java.util.Objects;

/**
 * What should run. The specification itself is stored elsewhere; the fact holds its digest and its
 * location, so that the two change atomically.
 *
 * @param replicas 0 to 2^32 - 1
 * @param paused whether controllers must not act on it
 * @param specDigest for example {@code sha256:9f86d0…}; may be empty
 * @param specLocation where the specification is stored, for example a URL; may be empty
 */
public record DesiredState(long replicas, boolean paused, String specDigest, String specLocation) {
  public DesiredState {
    Unsigned.check32("replicas", replicas);
    Objects.requireNonNull(specDigest, "specDigest");
    Objects.requireNonNull(specLocation, "specLocation");
  }

  /** This many replicas, not paused, without a specification. */
  public static DesiredState replicas(long replicas) {
    return new DesiredState(replicas, false, "", "");
  }

  /** Returns a copy with this number of replicas. */
  public DesiredState withReplicas(long count) {
    return new DesiredState(count, paused, specDigest, specLocation);
  }

  /** Returns a copy that is paused or not. */
  public DesiredState withPaused(boolean pause) {
    return new DesiredState(replicas, pause, specDigest, specLocation);
  }

  /** Returns a copy with this specification. */
  public DesiredState withSpec(String digest, String location) {
    return new DesiredState(replicas, paused, digest, location);
  }
}
