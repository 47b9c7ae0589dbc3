// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.controller;

import dev.stele.client.controller.Problem;
import dev.stele.client.internal.concurrent.Scheduler;
import java.util.Optional;
import java.util.concurrent.TimeUnit;

/** The items that were given up since the last job succeeded. Thread-safe. */
final class FailureStreak {
  /** This many items that are given up in a row are a problem of the workers. */
  private static final int REPORTED = 3;

  private static final long REPORT_NANOS = TimeUnit.MINUTES.toNanos(1);

  private final Scheduler time;
  private int givenUp;
  private long givenUpNanos;
  private String cause = "";

  FailureStreak(Scheduler time) {
    this.time = time;
  }

  synchronized void succeeded() {
    givenUp = 0;
  }

  synchronized void gaveUp(String reason) {
    givenUp = Math.min(givenUp, Integer.MAX_VALUE - 1) + 1;
    givenUpNanos = time.nanoTime();
    cause = reason;
  }

  /** With few attempts, no item fails for long enough to show in the status. */
  synchronized Optional<Problem> problem() {
    return givenUp >= REPORTED && time.nanoTime() - givenUpNanos < REPORT_NANOS
        ? Optional.of(new Problem("finish any item", givenUp, cause))
        : Optional.empty();
  }
}
