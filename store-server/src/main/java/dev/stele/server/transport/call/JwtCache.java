// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.call;

import com.google.common.cache.Cache;
import com.google.common.cache.CacheBuilder;
import dev.stele.server.common.Lazy;
import dev.stele.server.core.auth.Permissions;
import dev.stele.server.core.auth.Permissions.JwtIssuer;
import dev.stele.server.request.JwtVerifier.Valid;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;

/**
 * Recently used JWTs whose signatures have been verified, by their SHA-256. An entry holds for as
 * long as its issuer is unchanged. Denials and roles are checked at each call. Thread-safe.
 */
final class JwtCache {
  /** Holds about 10,000 JWTs without groups. */
  static final long API_BYTES = 8L << 20;

  /** A diagnostic page has few callers. */
  static final long PAGE_BYTES = 128L << 10;

  private static final int ENTRY_BYTES = 256;

  private final Lazy<Cache<String, Valid>> jwts;

  /** By {@code iss}. The entries share these, because their weight does not include the keys. */
  private final Map<String, Optional<JwtIssuer>> issuers = new HashMap<>();

  JwtCache(long maxBytes) {
    jwts =
        new Lazy<>(() ->
            CacheBuilder.newBuilder().maximumWeight(maxBytes).weigher(JwtCache::weight).build());
  }

  /**
   * Empty unless the JWT was verified with an issuer of {@code permissions}, and has not expired.
   */
  Optional<Valid> get(String sha256, Permissions permissions, long nowMillis) {
    return Optional.ofNullable(jwts.get().getIfPresent(sha256))
        .filter(valid ->
            nowMillis < valid.expiresAtMillis()
                && valid.issuer().equals(permissions.issuer(valid.iss())));
  }

  /** Adds a JWT that was verified with {@code permissions}, and drops those of replaced issuers. */
  synchronized void put(String sha256, Permissions permissions, Valid valid) {
    if (issuers
        .entrySet()
        .removeIf(each -> !each.getValue().equals(permissions.issuer(each.getKey())))) {
      jwts.get().asMap().values().removeIf(old -> !issuers.containsKey(old.iss()));
    }
    Optional<JwtIssuer> shared = issuers.computeIfAbsent(valid.iss(), iss -> valid.issuer());
    jwts.get().put(sha256, new Valid(valid.caller(), valid.expiresAtMillis(), valid.iss(), shared));
  }

  private static int weight(String sha256, Valid valid) {
    int strings = sha256.length() + Character.BYTES * valid.iss().length();
    return ENTRY_BYTES + strings + valid.caller().principal().heapBytes();
  }
}
