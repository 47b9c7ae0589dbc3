// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus;

import dev.stele.server.port.Membership.Change;
import dev.stele.server.port.Membership.Outcome;
import dev.stele.server.port.Membership.Refused;
import dev.stele.server.port.Membership.Waiting;
import dev.stele.server.port.NodeAddress;
import dev.stele.server.port.Ticker;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/** The calls that wait for a membership change, all for the same one. For the membership thread. */
final class ChangeCallers {
  /** A caller that repeats its request within this time is still waiting for the same change. */
  static final Duration REPEAT_GAP = Duration.ofSeconds(1);

  private final List<Waiter> waiters = new ArrayList<>();
  private final Ticker ticker;
  private long lastAnswerNanos;

  ChangeCallers(Ticker ticker) {
    this.ticker = ticker;
    this.lastAnswerNanos = ticker.nanos() - REPEAT_GAP.toNanos();
  }

  /** One call that waits for a change. */
  static final class Waiter {
    final Change change;

    /** Where the node of a repair runs, if the cluster has other addresses for it. */
    final Optional<NodeAddress> elsewhere;

    final long deadlineNanos;
    final CompletableFuture<Outcome> outcome = new CompletableFuture<>();
    long graceNanos;
    Waiting last = new Waiting("the membership change has not started", 0);

    Waiter(Change change, Optional<NodeAddress> elsewhere, long deadlineNanos, long graceNanos) {
      this.elsewhere = elsewhere;
      this.change = change;
      this.deadlineNanos = deadlineNanos;
      this.graceNanos = graceNanos;
    }
  }

  /** Keeps {@code waiter} until it has its outcome. */
  void add(Waiter waiter) {
    waiters.add(waiter);
    CompletableFuture<Outcome> unused =
        waiter.outcome.whenComplete((result, never) -> {
          waiters.remove(waiter);
          lastAnswerNanos = ticker.nanos();
        });
  }

  Optional<Change> awaited() {
    return waiters.stream().map(waiter -> waiter.change).findFirst();
  }

  boolean isBetweenRequests() {
    return waiters.isEmpty() && ticker.nanos() - lastAnswerNanos < REPEAT_GAP.toNanos();
  }

  void refuse(Change change, Refused why) {
    for (Waiter waiter : List.copyOf(waiters)) {
      if (waiter.change.equals(change)) {
        waiter.outcome.complete(why);
      }
    }
  }
}
