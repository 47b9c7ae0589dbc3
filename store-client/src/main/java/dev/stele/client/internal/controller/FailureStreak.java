// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.controller;

import dev.stele.client.controller.Problem;
import dev.stele.client.internal.concurrent.Scheduler;
import java.util.Optional;
import java.util.concurrent.TimeUnit;

/** The items that have failed or were given up since the last job succeeded. Thread-safe. */
final class FailureStreak {
  /** This many items that are given up in a row are a problem of the workers. */
  private static final int REPORTED = 3;

  private static final long REPORT_NANOS = TimeUnit.MINUTES.toNanos(1);

  /** If this many items fail in a row while other processes finish theirs, this one is suspect. */
  private static final int SUSPECT = 5;

  private final Scheduler time;
  private int failed;
  private boolean othersFinished;
  private long othersFinishedNanos;
  private int givenUp;
  private long givenUpNanos;
  private String cause = "";

  FailureStreak(Scheduler time) {
    this.time = time;
  }

  synchronized void succeeded() {
    givenUp = 0;
    failed = 0;
    othersFinished = false;
  }

  /** The first attempt of an item has failed. */
  synchronized void failed(String reason) {
    failed = Math.min(failed, Integer.MAX_VALUE - 1) + 1;
    cause = reason;
  }

  /** Another process has retired an item. */
  synchronized void anotherFinished() {
    othersFinished = failed >= SUSPECT;
    othersFinishedNanos = time.nanoTime();
  }

  /** Whether the fault seems to be in this process, and not in the jobs or in what they call. */
  synchronized boolean isSuspect() {
    return othersFinished && time.nanoTime() - othersFinishedNanos < REPORT_NANOS;
  }

  synchronized void gaveUp(String reason) {
    givenUp = Math.min(givenUp, Integer.MAX_VALUE - 1) + 1;
    givenUpNanos = time.nanoTime();
    cause = reason;
  }

  /** With few attempts, no item fails for long enough to show in the status. */
  synchronized Optional<Problem> problem() {
    if (isSuspect()) {
      return Optional.of(new Problem("finish any item", failed, cause));
    }
    return givenUp >= REPORTED && time.nanoTime() - givenUpNanos < REPORT_NANOS
        ? Optional.of(new Problem("finish any item", givenUp, cause))
        : Optional.empty();
  }
}
