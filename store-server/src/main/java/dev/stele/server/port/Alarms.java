// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.port;

import dev.stele.server.core.command.Command;
import dev.stele.server.core.model.Reason;
import dev.stele.server.port.CommandLog.Origin;
import dev.stele.server.port.CommandLog.Proposal;
import java.time.Duration;
import java.util.Collections;
import java.util.EnumMap;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

/**
 * The alarms that are raised at this node, each with its reason. Every alarm has one component that
 * raises and clears it. Any thread; no method blocks.
 */
public final class Alarms {
  private final Listener listener;
  private volatile Map<Alarm, String> raised = Map.of();

  /**
   * @param listener told of each change, in order
   */
  public Alarms(Listener listener) {
    this.listener = listener;
  }

  /** Learns of alarms. Must not block. */
  public interface Listener {
    /** Ignores everything. */
    Listener NONE =
        new Listener() {
          @Override
          public void raised(Alarm alarm, String why) {}

          @Override
          public void cleared(Alarm alarm) {}
        };

    /** {@code alarm} was raised, and had not been before. */
    void raised(Alarm alarm, String why);

    /** {@code alarm} was cleared. */
    void cleared(Alarm alarm);
  }

  /**
   * Raises {@code alarm}. If it is already raised, it gets the new reason and the listener is not
   * called.
   */
  public synchronized void raise(Alarm alarm, String why) {
    Map<Alarm, String> next = new EnumMap<>(Alarm.class);
    next.putAll(raised);
    boolean isNew = next.put(alarm, why) == null;
    raised = Collections.unmodifiableMap(next);
    if (isNew) {
      listener.raised(alarm, why);
    }
  }

  /** Clears {@code alarm}, if it is raised. */
  public synchronized void clear(Alarm alarm) {
    if (!raised.containsKey(alarm)) {
      return;
    }
    Map<Alarm, String> next = new EnumMap<>(Alarm.class);
    next.putAll(raised);
    next.remove(alarm);
    raised = Collections.unmodifiableMap(next);
    listener.cleared(alarm);
  }

  /** The alarms that are raised now, with their reasons for people. */
  public Map<Alarm, String> raised() {
    return raised;
  }

  public boolean isRaised(Alarm alarm) {
    return raised.containsKey(alarm);
  }

  /**
   * A condition of one node that an operator has to look at. {@code docs/operations/monitor.md}
   * says what to do.
   */
  public enum Alarm {
    /**
     * The state of this node differs from what the cluster agreed on, or its files are damaged. The
     * node serves nothing.
     */
    CORRUPT,
    /** The states of the nodes differ and no majority agrees. Nothing is written. */
    DISPUTED,
    /**
     * The disk has less free space than the configured reserve. Puts are refused; deletes and
     * leases still work.
     */
    DISK_LOW,
    /**
     * A certificate expires soon, or new ones can't be used. The node goes on with those that it
     * has.
     */
    CERTIFICATE,
    /** The file of the cluster's secrets can't be used. The node goes on with those that it has. */
    SECRET
  }

  /**
   * Protects everything that relies on the cluster's state while an alarm is raised. Writes are
   * refused, because they would be decided on a state that the cluster has not agreed on. Reads
   * that promise the cluster's state are refused too. Reads with consistency {@code local} promise
   * less and don't pass here. Any thread. Without an alarm this costs a look at one field.
   */
  public static final class StateGuard {
    private final Alarms alarms;

    public StateGuard(Alarms alarms) {
      this.alarms = alarms;
    }

    /** Why this node's state must not be used. Empty if it is fine. */
    private Optional<String> doubt() {
      Map<Alarm, String> raised = alarms.raised();
      if (raised.containsKey(Alarm.CORRUPT)) {
        return Optional.of(
            "this node's state is corrupt, and it serves no more: replace it"
                + " (docs/operations/corruption.md)");
      }
      if (raised.containsKey(Alarm.DISPUTED)) {
        return Optional.of(
            "the nodes' states differ and no majority agrees, so nothing is written until it does:"
                + " start the nodes that are down, or choose (docs/operations/corruption.md)");
      }
      return Optional.empty();
    }

    /** Protects proposals to {@code log}. */
    public CommandLog log(CommandLog log) {
      return new CommandLog() {
        @Override
        public CompletableFuture<Proposal> propose(Command command, long deadlineNanos) {
          return unlessInDoubt(() -> log.propose(command, deadlineNanos));
        }

        @Override
        public CompletableFuture<Proposal> propose(
            Command command, long deadlineNanos, Origin origin) {
          return unlessInDoubt(() -> log.propose(command, deadlineNanos, origin));
        }
      };
    }

    private CompletableFuture<Proposal> unlessInDoubt(
        Supplier<CompletableFuture<Proposal>> propose) {
      return doubt()
          .map(why -> refused(new Proposal.NotProposed(Reason.CORRUPT, why, Duration.ZERO)))
          .orElseGet(propose);
    }

    private static CompletableFuture<Proposal> refused(Proposal refusal) {
      return CompletableFuture.completedFuture(refusal);
    }

    /** Protects reads that {@code gate} admits. */
    public ReadIndex reads(ReadIndex gate) {
      return new ReadIndex() {
        @Override
        public CompletableFuture<Admission> linearizable(long deadlineNanos) {
          return doubt().map(StateGuard::denied).orElseGet(() -> gate.linearizable(deadlineNanos));
        }

        @Override
        public CompletableFuture<Admission> atLeast(long revision, long deadlineNanos) {
          return doubt()
              .map(StateGuard::denied)
              .orElseGet(() -> gate.atLeast(revision, deadlineNanos));
        }
      };
    }

    private static CompletableFuture<ReadIndex.Admission> denied(String why) {
      return CompletableFuture.completedFuture(new ReadIndex.Denied(Reason.CORRUPT, why));
    }
  }
}
