// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.replica;

import dev.stele.client.internal.concurrent.Scheduler;
import java.util.HashSet;
import java.util.Set;

/**
 * Whether a client has waited for the store in vain, so that its next starts from a file need not
 * wait again. Thread-safe.
 */
final class Outage {
  private final Scheduler time;
  private final Set<Startup> unanswered = new HashSet<>();
  private long untilNanos;

  Outage(Scheduler time) {
    this.time = time;
    this.untilNanos = time.nanoTime();
  }

  synchronized boolean isOngoing() {
    return !unanswered.isEmpty() || time.nanoTime() - untilNanos < 0;
  }

  synchronized void observedBy(Startup startup) {
    unanswered.add(startup);
  }

  /** A closed replica cannot notice the recovery, so its observation soon expires. */
  synchronized void closed(Startup startup) {
    if (unanswered.remove(startup)) {
      untilNanos = time.nanoTime() + Startup.MAX_NANOS;
    }
  }

  synchronized void end() {
    unanswered.clear();
    untilNanos = time.nanoTime();
  }
}
