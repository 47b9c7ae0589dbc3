// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.testing;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * A stand-in for a system outside the store, such as a cloud API. It records what clients do, and
 * reports overlapping owners, falling fencing tokens and repeated effects. Each call passes through
 * the caller's {@link ClientLink}, and so can fail or arrive late. Thread-safe.
 *
 * <p><b>Overlapping owners:</b> a write without a token arrives after another client's write of
 * that key, which was accepted while it was in flight. Or two clients use the same token for a key.
 *
 * <p><b>Falling token:</b> {@link #unfenced} accepts a token below the key's highest. {@link
 * #fenced} rejects it instead, which is no violation. Tokens are compared per key, as sharded
 * controllers require.
 *
 * <p><b>Repeated effect:</b> an effect of the same name happens again, with another idempotency key
 * or none.
 */
public final class ExternalSystem {
  /** The token of a call that has none. */
  public static final long NO_TOKEN = 0;

  private static final int MAX_VIOLATIONS = 100;

  private final boolean fenced;
  private final Map<String, Write> lastWrites = new HashMap<>();
  private final Map<String, Write> highestTokens = new HashMap<>();
  private final Map<String, String> effects = new HashMap<>();
  private final Set<String> idempotencyKeys = new HashSet<>();
  private final List<String> violations = new ArrayList<>();
  private long writes;
  private int rejected;

  /** An accepted write, and how many there had been up to it. */
  private record Write(String client, Object value, long token, long number) {}

  private ExternalSystem(boolean fenced) {
    this.fenced = fenced;
  }

  /** A system that rejects a token below the highest that it has seen for the same key. */
  public static ExternalSystem fenced() {
    return new ExternalSystem(true);
  }

  /** A system that accepts every write. Tokens are only recorded. */
  public static ExternalSystem unfenced() {
    return new ExternalSystem(false);
  }

  /**
   * Sets the value of a key.
   *
   * @param token the caller's fencing token, or {@link #NO_TOKEN}, which is never rejected
   * @throws IllegalStateException if this system is fenced and has seen a higher token for the key
   * @throws java.io.UncheckedIOException if the link drops the request or the response
   */
  public void write(ClientLink client, String key, Object value, long token) {
    long before = writes();
    if (!client.call(() -> accept(client.name(), key, value, token, before))) {
      throw new IllegalStateException("the fencing token " + token + " is too old for " + key);
    }
  }

  private synchronized long writes() {
    return writes;
  }

  private synchronized boolean accept(
      String client, String key, Object value, long token, long writesWhenSent) {
    Write last = lastWrites.get(key);
    Write highest = token == NO_TOKEN ? null : highestTokens.get(key);
    if (highest != null && token < highest.token()) {
      if (fenced) {
        rejected++;
        return false;
      }
      violate(
          "falling token: %s wrote %s with token %s after %s", client, key, token, highest.token());
    } else if (highest != null && token == highest.token() && !client.equals(highest.client())) {
      violate(
          "overlapping owners: %s and %s wrote %s with token %s",
          highest.client(), client, key, token);
    } else if (token == NO_TOKEN
        && last != null
        && last.number() > writesWhenSent
        && !client.equals(last.client())) {
      violate(
          "overlapping owners: a late write of %s set %s to %s after %s had set it to %s",
          client, key, value, last.client(), last.value());
    }
    Write write = new Write(client, value, token, ++writes);
    lastWrites.put(key, write);
    highestTokens.merge(key, write, (old, next) -> next.token() > old.token() ? next : old);
    return true;
  }

  /**
   * Performs an effect that must happen only once, such as a payment.
   *
   * @param name identifies the effect for the test
   * @param idempotencyKey a call with a key that this system has seen does nothing; null for none
   * @throws java.io.UncheckedIOException if the link drops the request or the response
   */
  public void effect(ClientLink client, String name, @Nullable String idempotencyKey) {
    client.call(() -> perform(client.name(), name, idempotencyKey));
  }

  private synchronized boolean perform(String client, String name, @Nullable String key) {
    if (key != null && !idempotencyKeys.add(key)) {
      return false;
    }
    String first = effects.putIfAbsent(name, client);
    if (first != null) {
      violate("repeated effect: %s performed %s, which %s had already done", client, name, first);
    }
    return true;
  }

  @SuppressWarnings("AnnotateFormatMethod") // the server does not depend on that annotation
  private void violate(String format, Object... arguments) {
    if (violations.size() < MAX_VIOLATIONS) {
      violations.add(String.format(Locale.ROOT, format, arguments));
    }
  }

  /** The value of a key; empty if it was never written. */
  public synchronized Optional<Object> value(String key) {
    return Optional.ofNullable(lastWrites.get(key)).map(Write::value);
  }

  /** The names of the effects that have happened. */
  public synchronized Set<String> effects() {
    return Set.copyOf(effects.keySet());
  }

  /** How many writes were rejected for their token. These are no violations: fencing worked. */
  public synchronized int rejected() {
    return rejected;
  }

  /** The first 100 violations, in order. */
  public synchronized List<String> violations() {
    return List.copyOf(violations);
  }

  /** Throws an {@link AssertionError} that lists the violations, if there are any. */
  public synchronized void assertNoViolations() {
    if (!violations.isEmpty()) {
      throw new AssertionError(String.join("\n", violations));
    }
  }
}
