// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.controller;

import java.time.Duration;
import java.util.Objects;
import java.util.Optional;

/**
 * When to reconcile a key again. A change triggers a reconciliation, whatever this says.
 *
 * @param in requeue after this delay, less random jitter of up to 20%; empty: only after a change
 * @param stuck why no progress is possible until something changes, human-readable; shown in the
 *     controller's status
 */
public record Next(Optional<Duration> in, Optional<String> stuck) {
  private static final Next DONE = new Next(Optional.empty(), Optional.empty());

  public Next {
    Objects.requireNonNull(in, "in");
    Objects.requireNonNull(stuck, "stuck");
    if (in.isPresent() && in.get().isNegative()) {
      throw new IllegalArgumentException("the delay must not be negative, but is " + in.get());
    }
  }

  /** The key is reconciled. */
  public static Next done() {
    return DONE;
  }

  /** Requeues the key after a delay, for example to poll state outside the store. */
  public static Next after(Duration delay) {
    return new Next(Optional.of(delay), Optional.empty());
  }

  /** The same as {@link #after}. Kotlin reserves this name. */
  public static Next in(Duration delay) {
    return after(delay);
  }

  /** The same as {@link #in()}, whose name Kotlin reserves. */
  public Optional<Duration> delay() {
    return in;
  }

  /** No progress is possible until something changes. */
  public static Next stuck(String why) {
    return new Next(Optional.empty(), Optional.of(why));
  }
}
