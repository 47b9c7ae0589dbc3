// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.lease;

import dev.stele.client.LeaseLoss;
import dev.stele.client.LeaseRef;
import dev.stele.client.LeaseState;
import dev.stele.client.LeaseStatus;
import dev.stele.client.internal.concurrent.Scheduler;
import dev.stele.client.internal.transport.Backoff;
import dev.stele.client.internal.transport.Endpoints;
import dev.stele.client.internal.transport.EpochTracker;
import dev.stele.proto.v1.Renewal;
import io.grpc.SynchronizationContext;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.Iterator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongFunction;
import org.slf4j.LoggerFactory;

/**
 * Renews all leases of a client over one stream, and reports when one is in doubt or lost.
 *
 * <p>Runs entirely in one context: one task at a time, in order. Nothing in it blocks or runs user
 * code. Only {@link #execute} and {@link #hold} may be called from any thread.
 *
 * <p>Each lease has one entry in the {@link LeaseRenewer.TimerQueue}, for its next renewal or state
 * change. Renewals that are due within {@link #TOGETHER_NANOS} are batched.
 */
final class LeaseRenewer {
  /** How many renewals fit into one message. Fixed by the protocol. */
  static final int MAX_BATCH = 1_000;

  /** Renewals that are due within this time are batched with those that are due now. */
  static final long TOGETHER_NANOS = TimeUnit.MILLISECONDS.toNanos(50);

  /** A stream without leases ends after this time. */
  static final long IDLE_NANOS = TimeUnit.SECONDS.toNanos(10);

  /** How many renewals there are in one TTL. Each comes up to a tenth earlier, at random. */
  static final int RENEWALS_A_TTL = 3;

  private static final double JITTER = 0.1;

  private final int maxLeases;
  private final Scheduler scheduler;
  private final SynchronizationContext context = new SynchronizationContext(this::fault);
  private final Map<LeaseRef, DefaultLeaseHandle> leases = new HashMap<>();
  private final TimerQueue timers;
  private final Set<DefaultLeaseHandle> due = new LinkedHashSet<>();
  private final KeepAliveConnection connection;
  private final AtomicLong numbers = new AtomicLong();
  private final AtomicInteger kept = new AtomicInteger();
  private final TreeSet<DefaultLeaseHandle> byTtl =
      new TreeSet<>(
          Comparator.comparingLong(DefaultLeaseHandle::grantedTtlNanos)
              .thenComparingLong(DefaultLeaseHandle::number));
  private long usedNanos;
  private long timerNanos;
  private boolean timerSet;
  private boolean closed;

  /**
   * Creates a renewer without leases.
   *
   * @param maxLeases the maximum number of leases
   */
  LeaseRenewer(Endpoints endpoints, EpochTracker epochs, Scheduler scheduler, int maxLeases) {
    this.maxLeases = maxLeases;
    this.scheduler = scheduler;
    this.usedNanos = scheduler.nanoTime();
    this.timers = new TimerQueue(scheduler.nanoTime());
    this.connection = new KeepAliveConnection(this, endpoints, epochs, scheduler);
  }

  /**
   * Runs {@code task} in the context: immediately, or after the tasks already there. Callable from
   * any thread.
   */
  void execute(Runnable task) {
    context.execute(task);
  }

  /**
   * Starts to renew a lease. Any thread.
   *
   * @param make makes the handle, which gets a number of its own
   */
  DefaultLeaseHandle hold(LongFunction<DefaultLeaseHandle> make) {
    DefaultLeaseHandle held = make.apply(numbers.incrementAndGet());
    execute(() -> begin(held));
    return held;
  }

  /** Opens the stream for a lease that is about to be requested. */
  void prepare() {
    usedNanos = scheduler.nanoTime();
    connection.openIfNone();
    schedule();
  }

  private void begin(DefaultLeaseHandle held) {
    if (closed) {
      held.deadline().lose(LeaseLoss.CLIENT_CLOSED, "");
    } else {
      DefaultLeaseHandle before = leases.put(held.ref(), held);
      if (before == null) {
        kept.incrementAndGet();
      } else {
        // The same lease was adopted twice. One renewal serves both; the newer handle keeps it.
        timers.remove(before);
        byTtl.remove(before);
        due.remove(before);
        before.deadline().lose(LeaseLoss.HANDED_OVER, "this client adopted it again");
        before.announce(before.status());
      }
      long now = scheduler.nanoTime();
      long left = held.remaining().toNanos();
      // Part of the TTL has elapsed while the grant was in flight.
      long passed = Math.max(0, LeaseDeadline.safeNanos(held.ttl().toMillis()) - left);
      held.renewAt(now + Math.max(0, intervalNanos(held) - passed));
      held.beginsIn(connection.epochs().known().last());
      byTtl.add(held);
      connection.granted(passed);
      // Open the stream long before the first renewal is due, so that a broken stream reveals a
      // store outage.
      connection.openIfNone();
    }
    poll(held);
    schedule();
  }

  /**
   * Whether there is capacity for one more lease. Callable from any thread. Concurrent callers may
   * slightly exceed the limit.
   */
  boolean hasRoom() {
    return kept.get() < maxLeases;
  }

  /** Whether there are leases, and so a stream that renews them. Any thread. */
  boolean isRenewing() {
    return kept.get() > 0;
  }

  /** The shortest TTL of the leases that are held now. */
  long shortestTtlNanos() {
    return byTtl.isEmpty() ? Long.MAX_VALUE : byTtl.first().grantedTtlNanos();
  }

  private long intervalNanos(DefaultLeaseHandle held) {
    double part = 1 - JITTER * scheduler.random();
    return (long) (held.deadline().ttlNanos() * part / RENEWALS_A_TTL);
  }

  /** Publishes the state of a lease and schedules its next check. */
  void poll(DefaultLeaseHandle held) {
    LeaseStatus status = held.status();
    if (status.state() == LeaseState.LOST) {
      drop(held);
      held.announce(status);
      return;
    }
    held.announce(status);
    if (leases.get(held.ref()) != held) {
      return;
    }
    long next = held.deadline().nextChangeNanos();
    boolean renewsFirst = !due.contains(held) && held.renewNanos() - next < 0;
    timers.put(held, renewsFirst ? held.renewNanos() : next);
  }

  private void drop(DefaultLeaseHandle held) {
    timers.remove(held);
    due.remove(held);
    if (leases.remove(held.ref(), held)) {
      kept.decrementAndGet();
      byTtl.remove(held);
    }
  }

  /** Handles the leases that are due, and sets the timer for the next ones. */
  private void work() {
    long now = scheduler.nanoTime();
    for (DefaultLeaseHandle held : timers.upTo(now + TOGETHER_NANOS)) {
      if (held.renewNanos() - (now + TOGETHER_NANOS) <= 0) {
        due.add(held);
      }
      poll(held);
    }
    renewDue();
    connection.check(now);
    endIdle(now);
    schedule();
  }

  /** Sends the renewals that are due, as long as the stream takes them. */
  void renewDue() {
    while (!due.isEmpty() && connection.isReady()) {
      List<DefaultLeaseHandle> batch = new ArrayList<>(Math.min(due.size(), MAX_BATCH));
      Iterator<DefaultLeaseHandle> first = due.iterator();
      while (first.hasNext() && batch.size() < MAX_BATCH) {
        batch.add(first.next());
        first.remove();
      }
      usedNanos = scheduler.nanoTime();
      connection.renew(batch);
      for (DefaultLeaseHandle held : batch) {
        held.sent();
        held.renewAt(usedNanos + intervalNanos(held));
        poll(held);
      }
    }
  }

  private void endIdle(long now) {
    if (leases.isEmpty() && now - usedNanos >= IDLE_NANOS) {
      connection.end();
    }
  }

  private void schedule() {
    if (closed) {
      return;
    }
    long now = scheduler.nanoTime();
    long next = connection.nextCheckNanos(now + IDLE_NANOS);
    if (!timers.isEmpty() && timers.firstNanos() - next < 0) {
      next = timers.firstNanos();
    }
    if (timers.isEmpty() && !connection.isOpen()) {
      return;
    }
    // An overdue timer may have been paused while the machine was suspended.
    if (timerSet && timerNanos - next <= 0 && now - timerNanos <= TOGETHER_NANOS) {
      return;
    }
    timerSet = true;
    timerNanos = next;
    long at = next;
    scheduler.schedule(Math.max(0, next - now), () -> execute(() -> timerFired(at)));
  }

  private void timerFired(long at) {
    if (timerSet && timerNanos == at) {
      timerSet = false;
    }
    if (!closed) {
      work();
    }
  }

  /** The stream has opened, takes more messages, or expects an answer. */
  void connectionChanged() {
    renewDue();
    schedule();
  }

  /** The stream broke. Renewals that it did not answer are sent over the next one. */
  void connectionBroke(String why) {
    for (DefaultLeaseHandle held : List.copyOf(leases.values())) {
      held.deadline().troubled(why);
      if (held.isUnanswered()) {
        due.add(held);
      }
    }
    // A lease with a long TTL is rarely renewed, and the store may be restored before then.
    // Renewing only the longest-lived lease detects that for all leases.
    leases.values().stream()
        .max(Comparator.comparing(DefaultLeaseHandle::remaining))
        .ifPresent(due::add);
    schedule();
  }

  List<DefaultLeaseHandle> held() {
    return List.copyOf(leases.values());
  }

  boolean hasLeases() {
    return !leases.isEmpty();
  }

  /**
   * A renewal was answered.
   *
   * @param sentNanos a moment before it was sent
   */
  void answered(Renewal renewal, long sentNanos) {
    LeaseRef ref = new LeaseRef(renewal.getLease().getName(), renewal.getLease().getToken());
    DefaultLeaseHandle held = leases.get(ref);
    if (held == null) {
      return;
    }
    switch (renewal.getOutcomeCase()) {
      case RENEWED_TTL_MILLIS -> {
        held.heard();
        if (held.deadline().renewed(sentNanos, renewal.getRenewedTtlMillis())) {
          held.announceRenewed(scheduler.nanoTime() - sentNanos);
        }
      }
      case LOST -> held.deadline().lose(LeaseLoss.FENCED, renewal.getLost());
      case NOT_CONFIRMED -> {
        held.deadline().troubled(renewal.getNotConfirmed());
        long delay = Backoff.delayNanos(held.notConfirmed(), scheduler.random());
        long soon = scheduler.nanoTime() + delay;
        if (soon - held.renewNanos() < 0) {
          held.renewAt(soon);
        }
      }
      case OUTCOME_NOT_SET -> held.deadline().troubled("the renewal response has an unknown type");
    }
    poll(held);
  }

  /** Ends the leases of an epoch that is over. Those of its successor stay. */
  void loseEpoch(EpochTracker.Known epoch, String why) {
    for (DefaultLeaseHandle held : List.copyOf(leases.values())) {
      if (held.isOf(epoch)) {
        held.deadline().lose(LeaseLoss.FENCED, why);
        poll(held);
      }
    }
  }

  /** Ends all leases locally, with the same reason. */
  void loseAll(LeaseLoss reason, String why) {
    for (DefaultLeaseHandle held : List.copyOf(leases.values())) {
      held.deadline().lose(reason, why);
      poll(held);
    }
  }

  /** Ends all leases and closes the stream. Any thread. */
  void close() {
    execute(() -> {
      closed = true;
      loseAll(LeaseLoss.CLIENT_CLOSED, "");
      connection.close();
    });
    connection.closeEndpoints();
  }

  /**
   * Handles a bug in this client: it is safer to mark leases as lost than to silently stop renewing
   * them.
   */
  private void fault(Thread thread, Throwable failure) {
    LoggerFactory.getLogger(LeaseRenewer.class)
        .atError()
        .setCause(failure)
        .log("leases are lost because of a bug in this client");
    loseAll(LeaseLoss.CLIENT_CLOSED, "a bug in this client: " + failure);
  }

  /**
   * Orders leases by the time at which something has to be done for them. Each has one entry, so
   * that ten thousand leases need only one timer. Not thread-safe.
   */
  static final class TimerQueue {
    private final long originNanos;
    private final TreeSet<DefaultLeaseHandle> byTime =
        new TreeSet<>(
            Comparator.comparingLong(DefaultLeaseHandle::wakeNanos)
                .thenComparingLong(DefaultLeaseHandle::number));

    /**
     * An empty queue.
     *
     * @param originNanos times are kept as distances from this one, because a monotonic clock may
     *     overflow
     */
    TimerQueue(long originNanos) {
      this.originNanos = originNanos;
    }

    /** Sets the time of {@code lease}, which replaces its earlier one. */
    void put(DefaultLeaseHandle lease, long atNanos) {
      byTime.remove(lease);
      lease.wakeAt(atNanos - originNanos);
      byTime.add(lease);
    }

    void remove(DefaultLeaseHandle lease) {
      byTime.remove(lease);
    }

    boolean isEmpty() {
      return byTime.isEmpty();
    }

    /** The time of the first entry. The queue must not be empty. */
    long firstNanos() {
      return byTime.first().wakeNanos() + originNanos;
    }

    /**
     * All leases whose time is at or before {@code untilNanos}, in order. They stay in the queue.
     */
    List<DefaultLeaseHandle> upTo(long untilNanos) {
      List<DefaultLeaseHandle> found = new ArrayList<>();
      long until = untilNanos - originNanos;
      for (DefaultLeaseHandle lease : byTime) {
        if (lease.wakeNanos() - until > 0) {
          break;
        }
        found.add(lease);
      }
      return found;
    }
  }
}
