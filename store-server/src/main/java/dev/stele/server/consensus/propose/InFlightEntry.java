// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.propose;

import dev.stele.server.core.command.Command.Deferred;
import dev.stele.server.core.command.Result;
import dev.stele.server.core.model.Reason;
import dev.stele.server.core.view.Weight;
import dev.stele.server.port.CommandLog.Proposal;
import dev.stele.server.port.Stage;
import java.time.Duration;
import java.util.List;

/** An entry that was handed to the log, with the commands that wait for its outcome. */
final class InFlightEntry {
  private static final Proposal OVER_BUDGET =
      new Proposal.NotProposed(
          Reason.OVERLOADED, "earlier requests used up the entry's work budget", Duration.ZERO);

  /** The objects of a command in flight. */
  private static final long COMMAND_BYTES = 1 << 10;

  /** An element of a transaction has about 6 bytes of tags and lengths, and 100 of objects. */
  private static final long HEAP_PER_FRAMING_BYTE = 16;

  private final List<PendingCommand> commands;
  private final int bytes;
  private final long submittedNanos;
  private final boolean mayDefer;
  private long earliestDeadlineNanos;

  InFlightEntry(List<PendingCommand> commands, int bytes, long submittedNanos) {
    this.commands = commands;
    this.bytes = bytes;
    this.submittedNanos = submittedNanos;
    earliestDeadlineNanos = submittedNanos + Long.MAX_VALUE / 2;
    long weight = 0;
    long weightBeforeLast = 0;
    for (PendingCommand command : commands) {
      if (command.deadlineNanos() - earliestDeadlineNanos < 0) {
        earliestDeadlineNanos = command.deadlineNanos();
      }
      weightBeforeLast = weight;
      weight += command.command().weight();
    }
    mayDefer = weightBeforeLast > Weight.SAFE;
  }

  /** Whether the entry may run out of budget before its last command. */
  boolean mayDefer() {
    return mayDefer;
  }

  int size() {
    return commands.size();
  }

  int bytes() {
    return bytes;
  }

  /** An estimate of the memory of the encoded entry and its commands. Any thread. */
  long heapBytes() {
    long payload = commands.stream().mapToLong(it -> it.command().sizeBytes()).sum();
    long framing = Math.max(0, bytes - payload);
    return 2L * bytes + HEAP_PER_FRAMING_BYTE * framing + COMMAND_BYTES * size();
  }

  /** Until the entry is visible to the sweeper's thread, and then for that thread. */
  long earliestDeadlineNanos() {
    return earliestDeadlineNanos;
  }

  long submittedNanos() {
    return submittedNanos;
  }

  /**
   * Answers the commands whose deadlines have passed: their outcome is unknown. For the sweeper's
   * thread.
   */
  void expire(long nowNanos) {
    if (nowNanos - earliestDeadlineNanos < 0) {
      return;
    }
    long next = nowNanos + Long.MAX_VALUE / 2;
    Proposal unknown =
        new Proposal.Unknown("the write was proposed, but not committed before the deadline");
    for (PendingCommand command : commands) {
      if (command.isLate(nowNanos)) {
        command.complete(unknown);
      } else if (command.deadlineNanos() - next < 0) {
        next = command.deadlineNanos();
      }
    }
    earliestDeadlineNanos = next;
  }

  /** Records when the entry was applied. */
  void applied(long fromNanos, long toNanos) {
    for (PendingCommand command : commands) {
      command.stages().enter(Stage.APPLY, fromNanos);
      command.stages().enter(Stage.REPLY, toNanos);
    }
  }

  /** Puts the deferred commands, which are the last ones, into {@code queue} and counts them. */
  int restoreDeferred(List<Result> results, ProposalQueue queue) {
    int first = results.indexOf(new Deferred());
    if (first <= 0) {
      return 0;
    }
    List<PendingCommand> deferred = commands.subList(first, commands.size());
    deferred.forEach(command -> command.stages().enter(Stage.QUEUE));
    queue.restore(deferred, commands.get(first - 1).origin());
    return commands.size() - first;
  }

  /** Answers all commands of the entry that were not restored. */
  void finish(ProposedEntry.Outcome outcome) {
    switch (outcome) {
      case ProposedEntry.Decided(List<Result> results, _) -> {
        for (int i = 0; i < commands.size(); i++) {
          if (!(results.get(i) instanceof Deferred)) {
            commands.get(i).complete(new Proposal.Decided(results.get(i)));
          } else if (!mayDefer) {
            // A weight was too low. Later commands may be in the log, so a retry could swap them.
            commands.get(i).complete(OVER_BUDGET);
          }
        }
      }
      case ProposedEntry.NotAppended(String message) ->
          completeAll(new Proposal.NotProposed(Reason.NOT_LEADER, message, Duration.ZERO));
      case ProposedEntry.Lost(String message) -> completeAll(new Proposal.Unknown(message));
    }
  }

  void completeAll(Proposal proposal) {
    commands.forEach(command -> command.complete(proposal));
  }
}
