// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.propose;

import dev.stele.server.consensus.entry.EntryCodec;
import dev.stele.server.core.command.Command;
import dev.stele.server.core.command.Command.Deferred;
import dev.stele.server.core.command.Result;
import dev.stele.server.core.model.Limits;
import dev.stele.server.core.model.Reason;
import dev.stele.server.core.view.Weight;
import dev.stele.server.port.CommandLog.Origin;
import dev.stele.server.port.CommandLog.Proposal;
import dev.stele.server.port.Stage;
import dev.stele.server.port.StageClock;
import dev.stele.server.port.TraceContext;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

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
  private final NavigableSet<Pending> line = new TreeSet<>(Pending.BY_TURN);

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
  List<Pending> offer(Pending pending) {
    synchronized (lock) {
      Flow flow = flows.get(pending.origin());
      long from = flow == null ? standing : Math.max(standing, flow.lastTurn);
      pending.line(from + cost(pending), arrivals++);
      add(pending);
      if (commands() <= MAX_COMMANDS) {
        return List.of();
      }
      Pending last = line.last();
      remove(last);
      return List.of(last);
    }
  }

  private void add(Pending pending) {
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
  void restore(List<Pending> deferred, Origin spender) {
    synchronized (lock) {
      deferred.forEach(this::add);
      long turn = line.last().turn();
      for (Pending pending : takeOut(waiting -> waiting.origin().equals(spender))) {
        turn += cost(pending);
        pending.line(turn, arrivals++);
        add(pending);
      }
    }
  }

  /** Commands of the store itself cost nothing, so that they are always next. */
  private static long cost(Pending pending) {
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
  List<Pending> gather(long nowNanos, int maxBytes, long maxWeight, List<Pending> dropped) {
    synchronized (lock) {
      List<Pending> gathered = new ArrayList<>(Math.min(commands(), Limits.ENTRY_MAX_COMMANDS));
      int room = maxBytes - EntryCodec.overheadBytes();
      long answerRoom = Limits.ENTRY_MAX_ANSWER_BYTES;
      long weight = 0;
      long weightRoom = maxWeight;
      while (!line.isEmpty()
          && gathered.size() < Limits.ENTRY_MAX_COMMANDS
          && weight < weightRoom) {
        Pending head = line.first();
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
  List<Pending> takeOut(Predicate<Pending> wanted) {
    synchronized (lock) {
      List<Pending> out = new ArrayList<>(0);
      Iterator<Pending> all = line.iterator();
      while (all.hasNext()) {
        Pending pending = all.next();
        if (wanted.test(pending)) {
          all.remove();
          release(pending);
          out.add(pending);
        }
      }
      return out;
    }
  }

  private void remove(Pending pending) {
    line.remove(pending);
    release(pending);
  }

  private void release(Pending pending) {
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

  /** A queued command. It is also the future that its caller holds, which saves an allocation. */
  static final class Pending extends CompletableFuture<Proposal> {
    /** Orders commands by their turns. No two commands of a queue are equal. */
    static final Comparator<Pending> BY_TURN = Pending::byTurn;

    private final Command command;
    private final int bytes;
    private final long deadlineNanos;
    private final long decidedBefore;
    private final Origin origin;

    /**
     * Dropped when the caller stops waiting. It refers to the whole request, whose memory is no
     * longer reserved then, and an entry stays in flight for as long as the log is stuck.
     */
    private volatile StageClock stages;

    /** Goes into the log with the command. Set before it is queued. */
    @Nullable TraceContext trace;

    /** Set before it is queued, and dropped once it is in an entry. */
    EntryCodec.@Nullable Prepared prepared;

    /** Set by the queue before the command is visible to other threads there. */
    private long turn;

    private long arrival;

    /**
     * @param bytes an upper bound on the bytes that it adds to an entry
     * @param decidedBefore how many entries had been decided when it arrived
     */
    Pending(
        Command command,
        int bytes,
        long deadlineNanos,
        long decidedBefore,
        Origin origin,
        StageClock stages) {
      this.command = command;
      this.bytes = bytes;
      this.deadlineNanos = deadlineNanos;
      this.decidedBefore = decidedBefore;
      this.origin = origin;
      this.stages = stages;
    }

    /**
     * Written by hand, because the queue compares each command about ten times, and a composed
     * comparator makes ten calls per comparison.
     */
    private static int byTurn(Pending one, Pending other) {
      return one.turn != other.turn
          ? Long.compare(one.turn, other.turn)
          : Long.compare(one.arrival, other.arrival);
    }

    @Override
    public boolean complete(Proposal outcome) {
      stages = StageClock.NONE;
      return super.complete(outcome);
    }

    @Override
    public boolean cancel(boolean interrupt) {
      stages = StageClock.NONE;
      return super.cancel(interrupt);
    }

    Command command() {
      return command;
    }

    int bytes() {
      return bytes;
    }

    long deadlineNanos() {
      return deadlineNanos;
    }

    long decidedBefore() {
      return decidedBefore;
    }

    Origin origin() {
      return origin;
    }

    StageClock stages() {
      return stages;
    }

    boolean isLate(long nowNanos) {
      return nowNanos - deadlineNanos >= 0;
    }

    void line(long newTurn, long newArrival) {
      turn = newTurn;
      arrival = newArrival;
    }

    long turn() {
      return turn;
    }
  }

  /**
   * Limits the size of the next entry, so that large entries in flight don't delay other writes for
   * long. An entry that is slow, and also slower than usual on this machine, halves the limit. A
   * fast entry that fills more than half of the limit doubles it. Even the lowest limit fits
   * {@value Limits#ENTRY_MAX_COMMANDS} small commands, so only large bodies are affected.
   * Thread-safe.
   */
  static final class EntrySize {
    /** The lowest limit, in bytes. */
    static final int MIN_BYTES = 128 << 10;

    /** An entry that is decided within this time is quick enough. */
    static final long QUICK_NANOS = TimeUnit.MILLISECONDS.toNanos(20);

    /** One that is not decided within this time may be too large. */
    static final long SLOW_NANOS = TimeUnit.MILLISECONDS.toNanos(40);

    /**
     * An entry is slow only if it takes this many times longer than usual: smaller entries don't
     * make a slow disk or network any quicker.
     */
    private static final int TIMES_USUAL = 2;

    /**
     * The usual latency is that of the fastest recent entry. It grows by 1/N with each entry, where
     * N is this value, so that old samples age out.
     */
    private static final int FORGET_PART = 64;

    private int bytes = Limits.ENTRY_MAX_BYTES;
    private long usualNanos = Long.MAX_VALUE;

    /** Bytes that the next entry may have; a command that is larger goes alone. */
    synchronized int bytes() {
      return bytes;
    }

    /** An entry of {@code size} bytes was decided {@code nanos} after it was handed to the log. */
    synchronized void decided(int size, long nanos) {
      usualNanos = usualNanos == Long.MAX_VALUE ? nanos : usualNanos + usualNanos / FORGET_PART;
      usualNanos = Math.min(usualNanos, nanos);
      if (nanos > SLOW_NANOS && nanos / TIMES_USUAL > usualNanos) {
        bytes = Math.max(MIN_BYTES, bytes / 2);
      } else if (nanos <= QUICK_NANOS && size > bytes / 2) {
        bytes = Math.min(Limits.ENTRY_MAX_BYTES, bytes * 2);
      }
    }
  }

  /**
   * Delays an entry to batch more commands while many clients are writing. Clients that write in a
   * loop send again right after each response. An entry for all of them costs little more than one
   * for the first few, because most of its cost is the path through the threads of all nodes. With
   * few writers there is no delay. Thread-safe.
   */
  static final class Linger {
    /** With fewer commands queued or in flight, entries are not delayed. */
    static final int MANY = 16;

    /** The longest wait, counted from when the last entry was sent or decided. */
    static final long MAX_NANOS = TimeUnit.MILLISECONDS.toNanos(10);

    /**
     * The delay is also capped at this multiple of the commit latency, so it is short on fast
     * nodes.
     */
    private static final int TIMES_COMMIT = 2;

    /** Each entry has a weight of 1/N in the average commit latency, where N is this value. */
    private static final int AVERAGE_PART = 8;

    /** The usual number of commands decays by 1/N with each entry, where N is this value. */
    private static final int FORGET_PART = 16;

    private int usual;
    private long commitNanos;
    private long lastNanos;

    /** An entry was sent, and {@code inFlight} commands wait or are in flight now. */
    synchronized void sent(int inFlight, long nowNanos) {
      usual = Math.max(inFlight, usual - (usual + FORGET_PART - 1) / FORGET_PART);
      lastNanos = nowNanos;
    }

    /** An entry was decided, {@code nanos} after it was sent. */
    synchronized void decided(long nowNanos, long nanos) {
      commitNanos += (nanos - commitNanos) / AVERAGE_PART;
      lastNanos = nowNanos;
    }

    /** How long the next entry should wait for more than the {@code waiting} commands. */
    synchronized long nanosLeft(int waiting, long nowNanos) {
      if (usual < MANY || waiting >= Math.min(usual, Limits.ENTRY_MAX_COMMANDS)) {
        return 0;
      }
      long longest = Math.min(MAX_NANOS, TIMES_COMMIT * commitNanos);
      return Math.max(0, longest - (nowNanos - lastNanos));
    }
  }

  /** An entry that was handed to the log, with the commands that wait for its outcome. */
  static final class InFlight {
    private static final Proposal OVER_BUDGET =
        new Proposal.NotProposed(
            Reason.OVERLOADED, "earlier requests used up the entry's work budget", Duration.ZERO);

    private final List<Pending> commands;
    private final int bytes;
    private final long submittedNanos;
    private final boolean mayDefer;
    private long earliestDeadlineNanos;

    InFlight(List<Pending> commands, int bytes, long submittedNanos) {
      this.commands = commands;
      this.bytes = bytes;
      this.submittedNanos = submittedNanos;
      earliestDeadlineNanos = submittedNanos + Long.MAX_VALUE / 2;
      long weight = 0;
      long weightBeforeLast = 0;
      for (Pending command : commands) {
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
      for (Pending command : commands) {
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
      for (Pending command : commands) {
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
      List<Pending> deferred = commands.subList(first, commands.size());
      deferred.forEach(command -> command.stages().enter(Stage.QUEUE));
      queue.restore(deferred, commands.get(first - 1).origin());
      return commands.size() - first;
    }

    /** Answers all commands of the entry that were not restored. */
    void finish(ProposedEntry.Outcome outcome) {
      if (outcome instanceof ProposedEntry.Decided decided) {
        List<Result> results = decided.results();
        for (int i = 0; i < commands.size(); i++) {
          if (!(results.get(i) instanceof Deferred)) {
            commands.get(i).complete(new Proposal.Decided(results.get(i)));
          } else if (!mayDefer) {
            // A weight was too low. Later commands may be in the log, so a retry could swap them.
            commands.get(i).complete(OVER_BUDGET);
          }
        }
      } else if (outcome instanceof ProposedEntry.NotAppended notAppended) {
        completeAll(
            new Proposal.NotProposed(Reason.NOT_LEADER, notAppended.message(), Duration.ZERO));
      } else {
        completeAll(new Proposal.Unknown(((ProposedEntry.Lost) outcome).message()));
      }
    }

    void completeAll(Proposal proposal) {
      commands.forEach(command -> command.complete(proposal));
    }
  }
}
