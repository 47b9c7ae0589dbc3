// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.memory;

import java.util.List;
import org.jspecify.annotations.Nullable;

/** Reserved bytes of an {@link Account}. It ends with its account at the latest. Thread-safe. */
public final class Reservation implements AutoCloseable {
  /** Reserves nothing. */
  public static final Reservation NONE = new Reservation(Account.UNTRACKED, Purpose.PEER, null);

  final Account account;
  final Purpose purpose;

  // The following fields are guarded by the budget's lock.

  /** Null once the reservation has ended. */
  Lane.@Nullable Share share;

  long bytes;

  /** Whether it was granted ahead of a waiter. */
  boolean overtook;

  List<SharedParts.Part> parts = List.of();

  /** The account's list of open reservations. */
  @Nullable Reservation previous;

  @Nullable Reservation next;

  Reservation(Account account, Purpose purpose, Lane.@Nullable Share share) {
    this.account = account;
    this.purpose = purpose;
    this.share = share;
  }

  /** Sets the size to what the memory has turned out to be, even beyond the pool's limit. */
  public void adjust(long actualBytes) {
    account.resize(this, actualBytes, true);
  }

  /** Changes the size. Returns false, and changes nothing, if the capacity does not allow it. */
  public boolean tryResize(long newBytes) {
    return account.resize(this, newBytes, false);
  }

  /**
   * Also records the existing array {@code part}, until this reservation ends. Arrays with equal
   * contents are charged once, however many reservations hold them.
   *
   * @return the equal array to keep instead of {@code part}. Neither may change
   */
  public byte[] share(byte[] part) {
    return account.share(this, part);
  }

  /** Frees the bytes. Later calls do nothing. */
  @Override
  public void close() {
    account.release(this);
  }
}
