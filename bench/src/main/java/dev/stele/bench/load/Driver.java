// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.load;

import java.util.List;
import java.util.Locale;
import java.util.NoSuchElementException;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/**
 * A client of the system under test. Thread-safe; futures complete on any thread. It survives
 * failovers: an operation fails if it was rejected or its outcome is unknown, and the next one
 * finds the new leader. Unsupported operations fail.
 */
public interface Driver extends AutoCloseable {
  /**
   * Writes {@code value}, whether or not there is such a key.
   *
   * @return the revision that wrote it
   */
  CompletableFuture<Long> put(String key, byte[] value);

  /** Reads; fails with a {@link NoSuchElementException} when there is no such key. */
  default CompletableFuture<Found> get(String key, boolean linearizable) {
    return unsupported();
  }

  /**
   * Visits every put of {@code key}, newest first, starting at the latest acknowledged state;
   * {@code visitor} is called by one thread at a time. Fails if earlier changes are known to be
   * compacted.
   */
  default CompletableFuture<Void> history(String key, Consumer<Found> visitor) {
    return unsupported();
  }

  /** Deletes the value that {@code revision} wrote; fails when another one is there. */
  default CompletableFuture<?> delete(String key, long revision) {
    return unsupported();
  }

  /** Writes both keys if {@code guard} exists. */
  default CompletableFuture<Void> transact(
      String guard, String first, String second, byte[] value) {
    return unsupported();
  }

  /**
   * Watches everything below {@code prefix}, which ends in a slash.
   *
   * @param changes receives each value that is put there, in order
   * @return once the watch is established; closing it cancels the watch
   */
  default Cancellable watch(String prefix, Consumer<byte[]> changes) {
    throw new UnsupportedOperationException("this system has no watches");
  }

  /** A running watch. */
  interface Cancellable extends AutoCloseable {
    @Override
    void close();
  }

  /** Grants a lease of {@code ttlMillis}; the result names it for {@link #renew}. */
  default CompletableFuture<String> grant(String name, long ttlMillis) {
    return unsupported();
  }

  /** Renews leases; completes when all are renewed. */
  default CompletableFuture<Void> renew(List<String> leases) {
    return unsupported();
  }

  /** Ends a lease, and with it whatever was claimed under it. */
  default CompletableFuture<?> release(String lease) {
    return unsupported();
  }

  /** Fills a pool with {@code items} items, none of which is claimed. */
  default CompletableFuture<Void> fillPool(String pool, int items) {
    return unsupported();
  }

  /**
   * Takes an idle item of a pool for the owner of a lease.
   *
   * @param lease as {@link #grant} named it
   * @param among if the client picks the item: from how many of the first idle ones; 1: always the
   *     first
   * @return the item; empty when none is idle
   */
  default CompletableFuture<Optional<String>> claim(String pool, String lease, int among) {
    return unsupported();
  }

  /** Reads the first page of the keys that begin with {@code prefix}. */
  default CompletableFuture<?> page(String prefix) {
    return unsupported();
  }

  /** Creates a key as kube-apiserver creates an object; fails if it exists. */
  default CompletableFuture<?> create(String key, byte[] value) {
    return unsupported();
  }

  /**
   * Reads everything below {@code prefix} in pages, at one revision, as kube-apiserver does.
   *
   * @param thenWatch whether to also establish a watch from that revision, as a watch cache does
   * @return the number of keys received
   */
  default CompletableFuture<Integer> list(String prefix, int pageSize, boolean thenWatch) {
    return unsupported();
  }

  /** Why an operation failed, and whether it may have taken effect. */
  default Failure classify(Throwable failure) {
    return Failure.of(failure);
  }

  /** The key with this number. Keys sort like their numbers, up to a million. */
  static String key(String prefix, int number) {
    return prefix + String.format(Locale.ROOT, "%06d", number);
  }

  /** Throws a {@link NoSuchElementException} unless the key was found. */
  static void requireFound(boolean found) {
    if (!found) {
      throw new NoSuchElementException("no such key");
    }
  }

  private static <T> CompletableFuture<T> unsupported() {
    return CompletableFuture.failedFuture(
        new UnsupportedOperationException("this system has no such operation"));
  }

  @Override
  void close();
}
