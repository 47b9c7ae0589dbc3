// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.auth;

import dev.stele.tls.AccessToken;
import java.security.SecureRandom;
import java.util.Base64;
import java.util.Optional;

/** An access token, which identifies a caller to the store. The store keeps only its hash. */
record Token(String text) {
  private static final String START = "stele_";
  private static final int BYTES = 32;
  private static final SecureRandom RANDOM = new SecureRandom();

  /** Generates an unguessable token. */
  static Token draw() {
    byte[] bytes = new byte[BYTES];
    RANDOM.nextBytes(bytes);
    return new Token(START + Base64.getUrlEncoder().withoutPadding().encodeToString(bytes));
  }

  /** What the store keeps of it. */
  Stored stored(Optional<Long> untilMillis) {
    return new Stored(AccessToken.of(text).orElseThrow().sha256(), untilMillis);
  }

  @Override
  public String toString() {
    return START + "…";
  }

  /**
   * A line of the fact {@code token/NAME}.
   *
   * @param untilMillis the expiry, since 1970; empty if it never expires
   */
  record Stored(String sha256, Optional<Long> untilMillis) {
    private static final String SHA256 = "sha256 ";
    private static final String UNTIL = " until ";

    static Stored read(String line) {
      String[] parts = line.substring(SHA256.length()).split(UNTIL, 2);
      return new Stored(
          parts[0],
          // The store reads 0 as never.
          Optional.of(parts.length == 1 ? 0 : Long.parseLong(parts[1])).filter(until -> until > 0));
    }

    String line() {
      return SHA256 + sha256 + untilMillis.map(until -> UNTIL + until).orElse("");
    }

    /** The same, expiring at {@code millis} at the latest. */
    Stored endingBy(long millis) {
      return new Stored(
          sha256, Optional.of(untilMillis.map(until -> Math.min(until, millis)).orElse(millis)));
    }

    boolean isValidAt(long millis) {
      return untilMillis.isEmpty() || untilMillis.get() > millis;
    }
  }
}
