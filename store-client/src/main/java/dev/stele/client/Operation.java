// SPDX-License-Identifier: Apache-2.0
package dev.stele.client;

import dev.stele.client.internal.codec.Bodies;
import java.util.Objects;
import java.util.Optional;

/**
 * One operation of a transaction. Operations run in order, and each sees the effects of earlier
 * ones.
 */
public sealed interface Operation {
  /** Writes a fact. From feature level 9, the transaction fails if the fact is bound to a lease. */
  static <T> Operation put(FactKey<T> key, T body) {
    return new Put(key, Bodies.encode(key.kind(), body), Optional.empty(), false);
  }

  /** Writes a fact and binds it to a lease, which must be held. */
  static <T> Operation put(FactKey<T> key, T body, LeaseRef lease) {
    return new Put(key, Bodies.encode(key.kind(), body), Optional.of(lease), false);
  }

  /** Writes a fact and unbinds it, if it is bound, so that it outlives its lease. */
  static <T> Operation putUnbound(FactKey<T> key, T body) {
    return new Put(key, Bodies.encode(key.kind(), body), Optional.empty(), true);
  }

  /** Deletes one fact, if it exists. */
  static Operation delete(FactKey<?> key) {
    return new Delete(key);
  }

  /** Deletes all selected facts. They must all be of one kind. */
  static Operation deleteAll(Selector selector) {
    return new DeleteAll(selector);
  }

  /** Reads one fact. */
  static Operation get(FactKey<?> key) {
    return new Get(key);
  }

  /**
   * Reads the selected facts.
   *
   * @param limit up to 1,000 facts; 0: all facts. A transaction fails with REPLY_TOO_LARGE if they
   *     exceed a page of 1,000 facts or 1 MiB. Below feature level 9, one that writes without a
   *     session commits first, and fails with {@link
   *     dev.stele.client.error.OutcomeUnknownException}
   * @param keysOnly omits the bodies
   */
  static Operation list(Selector selector, int limit, boolean keysOnly) {
    return new ListFacts(selector, limit, keysOnly);
  }

  /** See {@link Operation#put(FactKey, Object)}. */
  final class Put implements Operation {
    private final FactKey<?> key;
    private final byte[] body;
    private final Optional<LeaseRef> lease;
    private final boolean unbinds;

    private Put(FactKey<?> key, byte[] body, Optional<LeaseRef> lease, boolean unbinds) {
      this.key = Objects.requireNonNull(key, "key");
      this.body = body;
      this.lease = lease;
      this.unbinds = unbinds;
    }

    public FactKey<?> key() {
      return key;
    }

    /** The array itself, not a copy: do not change it. */
    public byte[] body() {
      return body;
    }

    public Optional<LeaseRef> lease() {
      return lease;
    }

    /** See {@link Operation#putUnbound}. */
    public boolean unbinds() {
      return unbinds;
    }
  }

  /** See {@link Operation#delete}. */
  record Delete(FactKey<?> key) implements Operation {}

  /** See {@link Operation#deleteAll}. */
  record DeleteAll(Selector selector) implements Operation {}

  /** See {@link Operation#get}. */
  record Get(FactKey<?> key) implements Operation {}

  /** See {@link Operation#list}. */
  record ListFacts(Selector selector, int limit, boolean keysOnly) implements Operation {}
}
