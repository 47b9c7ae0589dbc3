// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api;

import dev.stele.server.core.command.Command;
import dev.stele.server.port.CommandLog;
import java.util.Objects;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;

/** A log whose commands stay queued until the test decides them. */
final class QueuedLog implements CommandLog {
  private final BlockingQueue<Queued> queue = new LinkedBlockingQueue<>();

  record Queued(Command command, Origin origin, CompletableFuture<Proposal> outcome) {
    /** Skips a cancelled command, as the proposer does. */
    void decideAt(TestNode node) {
      if (!outcome.isDone()) {
        outcome.complete(new Proposal.Decided(node.decide(command)));
      }
    }
  }

  @Override
  public CompletableFuture<Proposal> propose(Command command, long deadlineNanos) {
    return propose(command, deadlineNanos, Origin.STORE);
  }

  @Override
  public CompletableFuture<Proposal> propose(Command command, long deadlineNanos, Origin origin) {
    Queued queued = new Queued(command, origin, new CompletableFuture<>());
    queue.add(queued);
    return queued.outcome();
  }

  Queued next() throws InterruptedException {
    return Objects.requireNonNull(queue.poll(30, TimeUnit.SECONDS), "nothing was proposed");
  }
}
