// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.memory;

import dev.stele.server.common.RetryDelay;
import dev.stele.server.memory.Account.Priority;
import dev.stele.server.port.Ticker;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The memory that a node's connections, calls and watches may retain, on the heap and in network
 * buffers. Each of them has an {@link Account}. Thread-safe; the lock is held only for arithmetic.
 */
public final class MemoryBudget {
  /** How often {@link #sweep} must run. */
  public static final Duration SWEEP_INTERVAL = Duration.ofMillis(100);

  /** The largest small reservation: a call with its first flow-control window. */
  public static final int SMALL_BYTES = 20 << 10;

  private final HeapShares shares;
  private final Ticker ticker;
  private final Pool clients;
  private final Pool reserved;
  private final Pool peers = new Pool(Long.MAX_VALUE / 8, 0);

  /** The lanes in which reservations can wait. */
  private final List<Lane> queues;

  private final SharedParts sharedParts = new SharedParts();
  private final LongAdder served = new LongAdder();
  private final RetryDelay retryDelay = new RetryDelay(served);
  final LongAdder clientRejections = new LongAdder();
  final LongAdder protectedRejections = new LongAdder();
  private volatile boolean contended;
  private int waiting;

  public MemoryBudget(HeapShares shares, Ticker ticker) {
    this.shares = shares;
    this.ticker = ticker;
    clients = new Pool(shares.clients(), shares.moreConnections());
    reserved = new Pool(shares.protectedCalls(), 0);
    queues =
        Stream.of(clients, reserved)
            .flatMap(pool -> Stream.of(pool.small, pool.requests, pool.responses))
            .toList();
  }

  public HeapShares shares() {
    return shares;
  }

  /**
   * Opens an account.
   *
   * @param caller shares one fair part with all accounts of the same name
   */
  public Account open(String caller) {
    return new Account(this, caller);
  }

  /** An estimate above this counts as this, so that every valid request can get its turn. */
  public long largestReservation() {
    return clients.limit / 2;
  }

  synchronized @Nullable Reservation reserve(
      Account account, Purpose purpose, long bytes, boolean force) {
    Lane lane = force ? recording(account, purpose, bytes) : admitting(account, purpose, bytes);
    return lane == null
        ? null
        : grant(account, account.caller, lane, purpose, bytes, !force && lane.isOvertaking());
  }

  synchronized boolean fits(Account account, Purpose purpose, long bytes) {
    return admitting(account, purpose, bytes) != null;
  }

  private @Nullable Lane admitting(Account account, Purpose purpose, long bytes) {
    if (account.priority == Priority.PEER) {
      return peers.small;
    }
    Lane lane = clients.admitting(account.caller, purpose, bytes);
    return lane == null && account.priority == Priority.PROTECTED
        ? reserved.admitting(account.caller, purpose, bytes)
        : lane;
  }

  private Lane recording(Account account, Purpose purpose, long bytes) {
    Lane lane = account.priority == Priority.CLIENT ? null : admitting(account, purpose, bytes);
    // The overdraft must stop the requests that cause it, so it goes to their last resort.
    Pool overdrawn = account.priority == Priority.PROTECTED ? reserved : clients;
    return lane != null ? lane : overdrawn.lane(purpose, bytes);
  }

  private Reservation grant(
      Account account, String caller, Lane lane, Purpose purpose, long bytes, boolean overtakes) {
    if (account.holders == 0) {
      return Reservation.NONE;
    }
    Reservation granted =
        new Reservation(account, lane.pool == peers ? Purpose.PEER : purpose, lane.open(caller));
    granted.overtook = overtakes;
    granted.next = account.first;
    if (account.first != null) {
      account.first.previous = granted;
    }
    account.first = granted;
    lane.pool.of(granted.purpose).reservations++;
    add(granted, granted.share, bytes);
    contended |= lane == clients.small && lane.isNearlyFull();
    return granted;
  }

  private static void add(Reservation reservation, Lane.Share share, long bytes) {
    reservation.bytes += bytes;
    share.bytes += bytes;
    share.lane.used += bytes;
    if (reservation.overtook) {
      share.lane.addOvertaking(bytes);
    }
    share.lane.pool.used += bytes;
    share.lane.pool.of(reservation.purpose).bytes += bytes;
  }

  void await(
      Account account,
      Purpose purpose,
      long bytes,
      Duration timeout,
      Executor executor,
      Consumer<@Nullable Reservation> next) {
    long deadlineNanos = ticker.nanos() + timeout.toNanos();
    Waiter waiter =
        new Waiter(account, account.caller, purpose, bytes, deadlineNanos, executor, next);
    Reservation granted;
    synchronized (this) {
      granted = reserve(account, purpose, bytes, false);
      if (granted == null) {
        // The protected pool is too small for the largest requests.
        boolean isProtected = account.priority == Priority.PROTECTED && bytes <= reserved.limit / 8;
        (isProtected ? reserved : clients).lane(purpose, bytes).enqueue(waiter);
        waiting++;
        contended = true;
        return;
      }
    }
    waiter.complete(granted);
  }

  boolean resize(Reservation reservation, long bytes, boolean force) {
    List<Runnable> granted;
    synchronized (this) {
      Lane.Share share = reservation.share;
      long more = bytes - reservation.bytes;
      if (share == null) {
        return true;
      }
      if (!force && more > 0 && !share.lane.fits(share.caller, reservation.purpose, more)) {
        return false;
      }
      add(reservation, share, more);
      granted = grantWaiters();
    }
    notifyWaiters(granted);
    return true;
  }

  void release(Account account, Reservation reservation) {
    List<Runnable> granted;
    synchronized (this) {
      free(account, reservation);
      granted = grantWaiters();
    }
    notifyWaiters(granted);
  }

  /** See {@link Reservation#share}. */
  byte[] share(Reservation holder, byte[] bytes) {
    // Compared without the lock.
    SharedParts.Part equal = sharedParts.find(bytes);
    synchronized (this) {
      if (holder.share == null) {
        return bytes;
      }
      SharedParts.Part part = equal;
      if (part == null || !part.join()) {
        // The first holder's caller pays, even if its own call ends first.
        Account payer = open(holder.account.caller);
        payer.priority = holder.account.priority;
        part = sharedParts.add(bytes, payer.record(holder.purpose, bytes.length));
      }
      if (holder.parts.isEmpty()) {
        holder.parts = new ArrayList<>(1);
      }
      holder.parts.add(part);
      return part.bytes;
    }
  }

  synchronized void retain(Account account) {
    if (account.holders > 0) {
      account.holders++;
    }
  }

  void close(Account account) {
    List<Runnable> granted;
    synchronized (this) {
      if (account.holders == 0 || --account.holders > 0) {
        return;
      }
      while (account.first != null) {
        free(account, account.first);
      }
      granted = grantWaiters();
    }
    notifyWaiters(granted);
  }

  private void free(Account account, Reservation reservation) {
    Lane.Share share = reservation.share;
    if (share == null) {
      return;
    }
    add(reservation, share, -reservation.bytes);
    share.lane.close(share);
    share.lane.pool.of(reservation.purpose).reservations--;
    if (reservation.purpose == Purpose.CALL) {
      served.increment();
    }
    if (reservation.previous == null) {
      account.first = reservation.next;
    } else {
      reservation.previous.next = reservation.next;
    }
    if (reservation.next != null) {
      reservation.next.previous = reservation.previous;
    }
    for (int i = 0; i < reservation.parts.size(); i++) {
      SharedParts.Part part = reservation.parts.get(i);
      if (sharedParts.leave(part)) {
        free(part.charge.account, part.charge);
      }
    }
    reservation.parts = List.of();
    reservation.share = null;
    reservation.previous = null;
    reservation.next = null;
  }

  private static void notifyWaiters(List<Runnable> granted) {
    for (int i = 0; i < granted.size(); i++) {
      granted.get(i).run();
    }
  }

  /** Returns the notifications of the waiters, to be run without the lock. */
  private List<Runnable> grantWaiters() {
    if (waiting == 0) {
      return List.of();
    }
    List<Runnable> notifications = new ArrayList<>();
    for (Lane lane : queues) {
      while (true) {
        Waiter inTurn = lane.pollInTurn();
        Waiter waiter = inTurn != null ? inTurn : lane.pollOvertaking();
        if (waiter == null) {
          break;
        }
        Account account = waiter.account();
        boolean overtakes = inTurn == null && lane.isOvertaking();
        Reservation granted =
            account.holders == 0
                ? null
                : grant(
                    account, waiter.caller(), lane, waiter.purpose(), waiter.bytes(), overtakes);
        notifications.add(() -> waiter.complete(granted));
        waiting--;
      }
    }
    return notifications;
  }

  /** Ends the waits that have timed out, or whose accounts are closed. */
  public void sweep() {
    long now = ticker.nanos();
    List<Waiter> over = new ArrayList<>();
    List<Runnable> granted;
    synchronized (this) {
      if (waiting == 0 && !contended && !clients.small.isNearlyFull()) {
        return;
      }
      waiting = 0;
      for (Lane lane : queues) {
        waiting +=
            lane.expire(it -> it.account().holders == 0 || now - it.deadlineNanos() >= 0, over);
      }
      granted = grantWaiters();
      contended = clients.lanes.stream().anyMatch(Lane::hasWaiters) || clients.small.isNearlyFull();
    }
    over.forEach(waiter -> waiter.complete(null));
    notifyWaiters(granted);
  }

  Duration rejected(Priority priority) {
    (priority == Priority.CLIENT ? clientRejections : protectedRejections).increment();
    return nextRetryDelay();
  }

  /** How long a refused client should wait. Counts no rejection for lack of memory. */
  public Duration nextRetryDelay() {
    return retryDelay.refuse(ticker.nanos(), 1);
  }

  /** Whether the clients' pool is nearly full, or reservations wait for it. */
  public boolean isContended() {
    return contended;
  }

  synchronized boolean isOverdrawn() {
    return clients.isOverdrawn();
  }

  /** The current size of the clients' pool. */
  synchronized long clientsLimit() {
    return clients.limit + clients.extension();
  }

  /** While {@code on}, clients get only small calls, and connections that need no extension. */
  synchronized void shed(boolean on) {
    clients.shedding = on;
  }

  /** The bytes that the clients' pool holds for {@code purpose}. */
  public synchronized long clientBytes(Purpose purpose) {
    return clients.of(purpose).bytes;
  }

  /** The bytes that protected calls and other nodes hold for {@code purpose}. */
  public synchronized long protectedBytes(Purpose purpose) {
    return reserved.of(purpose).bytes + peers.of(purpose).bytes;
  }

  /** The open reservations for {@code purpose}, in all pools. */
  public synchronized int reservations(Purpose purpose) {
    return clients.of(purpose).reservations + reserved.of(purpose).reservations;
  }

  /** The bytes that all accounts hold. */
  public synchronized long usedBytes() {
    return clients.used + reserved.used + peers.used;
  }

  /** The reservations that wait for capacity. */
  public synchronized int waiting() {
    return waiting;
  }

  /** The bytes that each caller holds, by its identity or else by the name of its connection. */
  public synchronized Map<String, Long> usageByCaller() {
    Map<String, Long> usage = new HashMap<>();
    clients.lanes.forEach(lane -> lane.addUsage(usage));
    reserved.lanes.forEach(lane -> lane.addUsage(usage));
    return usage;
  }
}
