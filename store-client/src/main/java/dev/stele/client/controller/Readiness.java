// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.controller;

import dev.stele.client.controller.Controller.ControllerStatus;
import dev.stele.client.controller.Elector.ElectorState;
import dev.stele.client.error.Reason;
import dev.stele.client.error.UnavailableException;
import dev.stele.client.internal.background.ApplicationCode;
import dev.stele.client.internal.concurrent.Scheduler;
import dev.stele.client.internal.concurrent.SystemScheduler;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;

/** Waits for a controller by polling its status, so that it works for any implementation. */
final class Readiness {
  private static final long POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(10);

  private Readiness() {}

  /** See {@link Controller#awaitReady}. */
  static void await(Controller controller, Duration atMost) {
    // Only its clock is used, so it starts no thread.
    try (Scheduler clock = new SystemScheduler("stele-client-readiness")) {
      long deadline = clock.nanoTime() + ApplicationCode.nanos(atMost);
      for (ControllerStatus now = controller.status(); !now.ready(); now = controller.status()) {
        long left = deadline - clock.nanoTime();
        ElectorState state = now.election().state();
        if (left <= 0 || state == ElectorState.CLOSED || Thread.currentThread().isInterrupted()) {
          String why = now.election().trouble().map(text -> ": " + text).orElse("");
          throw new UnavailableException(
              Reason.NO_QUORUM, "the controller is not ready: it is " + state + why, null, null);
        }
        LockSupport.parkNanos(Math.min(left, POLL_NANOS));
      }
    }
  }
}
