// SPDX-License-Identifier: Apache-2.0
package dev.stele.tls;

import java.nio.charset.StandardCharsets;
import java.util.Optional;
import java.util.regex.Pattern;

/**
 * A secret text by which the nodes recognise a caller that has no certificate: a token that an
 * operator made, or a JWT. It goes along with each call in the header {@link #HEADER}.
 *
 * <p>Whoever has the text is the caller, so it is never printed or logged.
 */
public final class AccessToken {
  /** The header of a call that has the token, behind {@code Bearer} and a space (RFC 6750). */
  public static final String HEADER = "authorization";

  /** The longest token. Nodes take 16 KiB of headers. */
  public static final int MAX_CHARS = 8 << 10;

  private static final Pattern ALLOWED = Pattern.compile("[A-Za-z0-9._~+/-]+=*");
  private static final String SCHEME = "Bearer ";

  private final String text;

  private AccessToken(String text) {
    this.text = text;
  }

  /** The token {@code text}; empty if no token looks like this. */
  public static Optional<AccessToken> of(String text) {
    return text.length() <= MAX_CHARS && ALLOWED.matcher(text).matches()
        ? Optional.of(new AccessToken(text))
        : Optional.empty();
  }

  /** The token in {@code value} of the header; empty if it has none. */
  public static Optional<AccessToken> ofHeader(String value) {
    boolean isBearer = value.regionMatches(true, 0, SCHEME, 0, SCHEME.length());
    return isBearer ? of(value.substring(SCHEME.length()).strip()) : Optional.empty();
  }

  /** The value of the header {@link #HEADER}. */
  public String headerValue() {
    return SCHEME + text;
  }

  /** The secret itself. */
  public String text() {
    return text;
  }

  /** Whether this is a JWT, which has three parts. */
  public boolean isJwt() {
    return text.chars().filter(letter -> letter == '.').count() == 2;
  }

  /** SHA-256 of the text in hexadecimal, by which the nodes know the token. */
  public String sha256() {
    return CertificateName.sha256(text.getBytes(StandardCharsets.UTF_8));
  }

  @Override
  public boolean equals(Object other) {
    return other instanceof AccessToken token && token.text.equals(text);
  }

  @Override
  public int hashCode() {
    return text.hashCode();
  }

  /** Not the text, which is a secret. */
  @Override
  public String toString() {
    return "token";
  }
}
