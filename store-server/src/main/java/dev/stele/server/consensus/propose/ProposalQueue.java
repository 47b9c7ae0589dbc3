// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.propose;

import dev.stele.server.consensus.entry.EntryCodec;
import dev.stele.server.core.model.Limits;
import dev.stele.server.core.view.Weight;
import dev.stele.server.port.CommandLog.Origin;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.TreeSet;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Predicate;

/**
 * The commands waiting to be proposed. The order is fair across origins by bytes, using
 * self-clocked fair queueing (S. J. Golestani, "A Self-Clocked Fair Queueing Scheme for Broadband
 * Applications", INFOCOM 1994). Each command gets a turn: the queue's current turn, or that of its
 * origin's last command if that is later, plus the command's bytes. So the commands of one origin
 * stay in order, and a small command does not wait behind a flood of large ones. When the queue is
 * full, the commands with the latest turns are rejected, so a flooding origin is rejected before a
 * light one.
 *
 * <p>Any thread adds commands, one thread gathers them into entries, and the deadline sweeper
 * removes expired ones. The lock is held only briefly.
 */
final class ProposalQueue {
  /** The maximum number of queued commands. The memory budget bounds their bytes. */
  static final int MAX_COMMANDS = 8_192;

  /**
   * With fewer commands, an entry grows beyond {@link Weight#SAFE} instead of ending there. One
   * full entry then carries more than a full pipeline of short ones.
   */
  static final int MIN_BATCH = Limits.ENTRY_MAX_COMMANDS / Proposer.MAX_IN_FLIGHT;

  private final Object lock = new Object();
  private final NavigableSet<PendingCommand> line = new TreeSet<>(PendingCommand.BY_TURN);

  /** Only origins that have waiting commands. Others begin at the queue's present turn. */
  private final Map<Origin, Flow> flows = new HashMap<>();

  private long standing;
  private long arrivals;

  /** Changed under the lock, read without. */
  private final AtomicInteger commands = new AtomicInteger();

  private final AtomicLong bytes = new AtomicLong();

  /** The waiting commands of one origin. */
  private static final class Flow {
    int waiting;
    long lastTurn;
  }

  int commands() {
    return commands.get();
  }

  long bytes() {
    return bytes.get();
  }

  boolean isEmpty() {
    return commands.get() == 0;
  }

  /** How full it is, 0 to 1. */
  double fill() {
    return (double) commands() / MAX_COMMANDS;
  }

  /** Adds {@code pending}. If the queue overflows, removes and returns the last command in line. */
  List<PendingCommand> offer(PendingCommand pending) {
    synchronized (lock) {
      Flow flow = flows.get(pending.origin());
      long from = flow == null ? standing : Math.max(standing, flow.lastTurn);
      pending.line(from + cost(pending), arrivals++);
      add(pending);
      if (commands() <= MAX_COMMANDS) {
        return List.of();
      }
      PendingCommand last = line.last();
      remove(last);
      return List.of(last);
    }
  }

  private void add(PendingCommand pending) {
    Flow flow = flows.computeIfAbsent(pending.origin(), unused -> new Flow());
    flow.waiting++;
    flow.lastTurn = Math.max(flow.lastTurn, pending.turn());
    line.add(pending);
    commands.incrementAndGet();
    bytes.addAndGet(pending.bytes());
  }

  /**
   * Returns deferred commands to their old places, which may overfill the queue by one entry. Then
   * all commands of {@code spender}, which used up the entry's budget, move to the back, so that it
   * cannot starve the others. The commands of each origin stay in order.
   */
  void restore(List<PendingCommand> deferred, Origin spender) {
    synchronized (lock) {
      deferred.forEach(this::add);
      long turn = line.last().turn();
      for (PendingCommand pending : takeOut(waiting -> waiting.origin().equals(spender))) {
        turn += cost(pending);
        pending.line(turn, arrivals++);
        add(pending);
      }
    }
  }

  /** Commands of the store itself cost nothing, so that they are always next. */
  private static long cost(PendingCommand pending) {
    return pending.origin().equals(Origin.STORE) ? 0 : pending.bytes();
  }

  /**
   * Takes as many commands as fit into the next entry. Their responses must fit too, because all
   * responses of an entry are in memory at the same time. Expired and cancelled commands go into
   * {@code dropped} instead.
   *
   * <p>An entry ends where its next command might be deferred, because only then can other entries
   * be pipelined behind it. That would give each heavy command its own entry, so a short entry
   * continues past that point.
   *
   * @param maxBytes the entry's size limit; a first command that is larger goes alone
   * @param maxWeight the entry ends with the command that reaches this weight
   */
  List<PendingCommand> gather(
      long nowNanos, int maxBytes, long maxWeight, List<PendingCommand> dropped) {
    synchronized (lock) {
      List<PendingCommand> gathered =
          new ArrayList<>(Math.min(commands(), Limits.ENTRY_MAX_COMMANDS));
      int room = maxBytes - EntryCodec.overheadBytes();
      long answerRoom = Limits.ENTRY_MAX_ANSWER_BYTES;
      long weight = 0;
      long weightRoom = maxWeight;
      while (!line.isEmpty()
          && gathered.size() < Limits.ENTRY_MAX_COMMANDS
          && weight < weightRoom) {
        PendingCommand head = line.first();
        long answerBytes = head.command().maxAnswerBytes();
        if ((head.bytes() > room || answerBytes > answerRoom) && !gathered.isEmpty()) {
          break;
        }
        remove(head);
        standing = Math.max(standing, head.turn());
        if (head.isDone() || head.isLate(nowNanos)) {
          dropped.add(head);
        } else {
          gathered.add(head);
          room -= head.bytes();
          answerRoom -= answerBytes;
          if (gathered.size() >= MIN_BATCH && weight <= Weight.SAFE) {
            weightRoom = Weight.SAFE + 1L;
          }
          weight += head.command().weight();
        }
      }
      return gathered;
    }
  }

  /** Removes and returns all commands that {@code wanted} selects. */
  List<PendingCommand> takeOut(Predicate<PendingCommand> wanted) {
    synchronized (lock) {
      List<PendingCommand> out = new ArrayList<>(0);
      Iterator<PendingCommand> all = line.iterator();
      while (all.hasNext()) {
        PendingCommand pending = all.next();
        if (wanted.test(pending)) {
          all.remove();
          release(pending);
          out.add(pending);
        }
      }
      return out;
    }
  }

  private void remove(PendingCommand pending) {
    line.remove(pending);
    release(pending);
  }

  private void release(PendingCommand pending) {
    commands.decrementAndGet();
    bytes.addAndGet(-pending.bytes());
    Flow flow = flows.get(pending.origin());
    flow.waiting--;
    if (flow.waiting == 0) {
      flows.remove(pending.origin());
    } else if (flow.lastTurn == pending.turn()) {
      // It was never proposed, so its origin gets the turn back.
      flow.lastTurn -= cost(pending);
    }
  }
}
