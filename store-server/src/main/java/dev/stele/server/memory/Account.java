// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.memory;

import java.time.Duration;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The memory of one connection or call. Closing the account ends all its reservations, so a failed
 * call cannot leak any. Thread-safe.
 */
public final class Account implements AutoCloseable {
  /** Grants everything and records nothing. For work that no client causes. */
  public static final Account UNTRACKED = new Account(null, "");

  private final @Nullable MemoryBudget budget;

  volatile String caller;
  volatile Priority priority = Priority.CLIENT;

  // The following fields are guarded by the budget's lock.
  int holders = 1;
  @Nullable Reservation first;

  /** Which pools an account may use. */
  public enum Priority {
    /** The clients' pool. */
    CLIENT,
    /** The clients' pool, and the protected one when that is full. */
    PROTECTED,
    /** Another node's own call, which is never delayed or rejected. */
    PEER
  }

  Account(@Nullable MemoryBudget budget, String caller) {
    this.budget = budget;
    this.caller = caller;
  }

  /** Charges later reservations to {@code name}, once authentication has identified the caller. */
  public void assign(String name, Priority granted) {
    caller = name;
    priority = granted;
  }

  /** An authenticated identity, or else the connection. */
  public String caller() {
    return caller;
  }

  public Priority priority() {
    return priority;
  }

  /** Reserves {@code bytes}. Returns null if the pool or the caller's share of it is full. */
  public @Nullable Reservation tryReserve(Purpose purpose, long bytes) {
    return budget == null ? Reservation.NONE : budget.reserve(this, purpose, bytes, false);
  }

  /** Whether {@link #tryReserve} would succeed now. */
  public boolean fits(Purpose purpose, long bytes) {
    return budget == null || budget.fits(this, purpose, bytes);
  }

  /**
   * Waits for {@code bytes}. Waiting callers take turns.
   *
   * @param next runs on {@code executor} with the reservation, or with null after {@code timeout}
   *     or once the account is closed
   */
  public void reserve(
      Purpose purpose,
      long bytes,
      Duration timeout,
      Executor executor,
      Consumer<@Nullable Reservation> next) {
    if (budget == null) {
      executor.execute(() -> next.accept(Reservation.NONE));
    } else {
      budget.await(this, purpose, bytes, timeout, executor, next);
    }
  }

  /**
   * Records memory that already exists, even beyond the pool's limit. Something else must bound it:
   * usually a reservation that was made before it was produced.
   */
  public Reservation record(Purpose purpose, long bytes) {
    Reservation recorded = budget == null ? null : budget.reserve(this, purpose, bytes, true);
    return recorded == null ? Reservation.NONE : recorded;
  }

  /** Counts a rejection for lack of memory, and returns the delay before the client may retry. */
  public Duration rejected() {
    return budget == null ? Duration.ZERO : budget.rejected(priority);
  }

  /** Whether the clients' pool is nearly full, or others wait for it. */
  public boolean isContended() {
    return budget != null && priority != Priority.PEER && budget.isContended();
  }

  /** Whether {@link #record}ed memory has taken the clients' pool well beyond its limit. */
  public boolean isOverdrawn() {
    return budget != null && priority != Priority.PEER && budget.isOverdrawn();
  }

  /** Keeps the account open for work that may outlive its call, until one more {@link #close}. */
  public void retain() {
    if (budget != null) {
      budget.retain(this);
    }
  }

  @Override
  public void close() {
    if (budget != null) {
      budget.close(this);
    }
  }

  boolean resize(Reservation reservation, long bytes, boolean force) {
    return budget == null || budget.resize(reservation, bytes, force);
  }

  byte[] share(Reservation reservation, byte[] part) {
    return budget == null ? part : budget.share(reservation, part);
  }

  void release(Reservation reservation) {
    if (budget != null) {
      budget.release(this, reservation);
    }
  }
}
