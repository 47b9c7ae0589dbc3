// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.lease;

import dev.stele.server.common.TimerQueue;
import dev.stele.server.core.model.LeaseRef;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;

/**
 * The held leases, by name and in the order of their next check.
 *
 * <p>A renewal extends the deadline of a lease without moving it in that order. The lease is
 * checked when its previous deadline has passed, and is only then rescheduled. So a renewal costs
 * nothing here, and each lease is checked at most once per TTL. Modified by one thread.
 */
final class GrantedLeases {
  private final Map<String, GrantedLease> byName = new ConcurrentHashMap<>();
  private final Map<String, Integer> byCaller = new ConcurrentHashMap<>();
  private final TimerQueue<GrantedLease> looks = new TimerQueue<>();

  /** The held lease named {@code name}. Any thread. */
  Optional<GrantedLease> named(String name) {
    return Optional.ofNullable(byName.get(name));
  }

  /** The held lease with the name and token of {@code lease}. Any thread. */
  Optional<GrantedLease> find(LeaseRef lease) {
    return named(lease.name()).filter(held -> held.lease().token() == lease.token());
  }

  /** Whether {@code held} is still the current tenure of its lease. */
  boolean contains(GrantedLease held) {
    return byName.get(held.lease().name()) == held;
  }

  boolean isHeld(String name) {
    return byName.containsKey(name);
  }

  /** Adds a held lease. An earlier one of the same name must have been removed. */
  void add(GrantedLease held, long lookAt) {
    byName.put(held.lease().name(), held);
    byCaller.merge(held.by(), 1, Integer::sum);
    look(held, lookAt);
  }

  void remove(GrantedLease held) {
    if (byName.remove(held.lease().name(), held)) {
      byCaller.computeIfPresent(held.by(), (caller, has) -> has == 1 ? null : has - 1);
    }
    looks.cancel(held);
  }

  /** Schedules the next check of {@code held}. */
  void look(GrantedLease held, long at) {
    looks.schedule(held, at);
  }

  /** Schedules the next check of {@code held} for {@code at}, if it is scheduled for later. */
  void lookBy(GrantedLease held, long at) {
    looks.hasten(held, at);
  }

  /** Removes and returns the next lease whose check is due. */
  Optional<GrantedLease> pollDue(long now) {
    return looks.pollDue(now);
  }

  /** All held leases. */
  List<GrantedLease> all() {
    return new ArrayList<>(byName.values());
  }

  /**
   * The number of leases that {@code caller} holds, excluding the lease {@code except}. Any thread.
   */
  int of(String caller, String except) {
    int all = byCaller.getOrDefault(caller, 0);
    return named(except).filter(held -> held.by().equals(caller)).isPresent() ? all - 1 : all;
  }

  /** The number of held leases. Any thread. */
  int size() {
    return byName.size();
  }

  /**
   * One tenure of a lease, with the deadline that the leader tracks for it. One thread writes;
   * other threads may read some fields.
   */
  static final class GrantedLease extends TimerQueue.Timer {
    private final LeaseRef lease;
    private final String by;
    private final long ttlMillis;
    private final RenewalList heldBack = new RenewalList();
    private volatile long deadline;
    private volatile boolean closing;
    private boolean endUnknown;
    private Checkpoint checkpoint = Checkpoint.NONE;
    private long checkpointAt;

    /**
     * @param by the caller whose quota it counts against; empty for none
     * @param deadline in the leader's {@link LeaseTime}
     */
    GrantedLease(LeaseRef lease, String by, long ttlMillis, long deadline) {
      this.lease = lease;
      this.by = by;
      this.ttlMillis = ttlMillis;
      this.deadline = deadline;
    }

    /** Whether the log contains a checkpoint of the remaining time. */
    enum Checkpoint {
      NONE,
      /** It does, or it may, since a checkpoint was proposed. */
      WRITTEN,
      /** It does, and a command that clears it was proposed. */
      CLEARING
    }

    LeaseRef lease() {
      return lease;
    }

    String by() {
      return by;
    }

    long ttlMillis() {
      return ttlMillis;
    }

    long ttlNanos() {
      return TimeUnit.MILLISECONDS.toNanos(ttlMillis);
    }

    /** When the lease expires without another renewal. Any thread. */
    long deadline() {
      return deadline;
    }

    boolean isDue(long now) {
      return deadline - now <= 0;
    }

    /** Extends the deadline to {@code renewed}, if that is later. */
    void extend(long renewed) {
      if (renewed - deadline > 0) {
        deadline = renewed;
      }
    }

    /** Whether its expiry was proposed and may still take effect. Any thread. */
    boolean isClosing() {
      return closing;
    }

    void close() {
      closing = true;
    }

    /** Called when no proposed expiry can take effect any more. */
    void reopen() {
      closing = false;
    }

    /** Whether the outcome of a proposed expiry is unknown. */
    boolean isEndUnknown() {
      return endUnknown;
    }

    void setEndUnknown() {
      endUnknown = true;
    }

    Checkpoint checkpoint() {
      return checkpoint;
    }

    void checkpoint(Checkpoint next) {
      checkpoint = next;
    }

    /** When the next checkpoint of the remaining time is due. Only for long leases. */
    long checkpointAt() {
      return checkpointAt;
    }

    void checkpointAt(long at) {
      checkpointAt = at;
    }

    /**
     * Confirmed renewals that are held back until the outcome of a proposed expiry or checkpoint
     * clear is known.
     */
    RenewalList heldBack() {
      return heldBack;
    }
  }

  /**
   * Renewals that wait for the same event. The list is scanned for timed-out renewals only if there
   * is one.
   */
  static final class RenewalList {
    private List<PendingRenewal> all = new ArrayList<>(0);
    private long earliestNanos;

    void add(PendingRenewal renewal) {
      if (all.isEmpty() || renewal.deadlineNanos() - earliestNanos < 0) {
        earliestNanos = renewal.deadlineNanos();
      }
      all.add(renewal);
    }

    boolean isEmpty() {
      return all.isEmpty();
    }

    /** Removes and returns all renewals, in arrival order. */
    List<PendingRenewal> takeAll() {
      List<PendingRenewal> taken = all;
      all = new ArrayList<>(0);
      return taken;
    }

    /** Removes and returns the renewals whose deadline has passed at {@code ticks}. */
    List<PendingRenewal> takeLate(long ticks) {
      if (all.isEmpty() || ticks - earliestNanos < 0) {
        return List.of();
      }
      List<PendingRenewal> late = new ArrayList<>();
      for (PendingRenewal renewal : takeAll()) {
        if (ticks - renewal.deadlineNanos() >= 0) {
          late.add(renewal);
        } else {
          add(renewal);
        }
      }
      return late;
    }
  }
}
