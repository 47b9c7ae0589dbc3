// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.call;

import com.google.common.cache.Cache;
import com.google.common.cache.CacheBuilder;
import dev.stele.server.request.JwtVerifier.Valid;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Recently used JWTs whose signatures have been verified, by their SHA-256. It keeps only those of
 * one revision of the permissions, so that it retains no replaced issuer. Thread-safe.
 */
final class JwtCache {
  /** Holds about 10,000 JWTs without groups. */
  static final long API_BYTES = 8L << 20;

  /** A diagnostic page has few callers. */
  static final long PAGE_BYTES = 128L << 10;

  private static final int ENTRY_BYTES = 256;

  private final long maxBytes;
  private volatile @Nullable Generation latest;

  private record Generation(long authRevision, Cache<String, Valid> jwts) {}

  JwtCache(long maxBytes) {
    this.maxBytes = maxBytes;
  }

  /** Empty unless the JWT was verified at this revision, and has not expired. */
  Optional<Valid> get(String sha256, long authRevision, long nowMillis) {
    Generation known = latest;
    if (known == null || known.authRevision() != authRevision) {
      return Optional.empty();
    }
    Valid valid = known.jwts().getIfPresent(sha256);
    return valid != null && nowMillis < valid.expiresAtMillis()
        ? Optional.of(valid)
        : Optional.empty();
  }

  synchronized void put(String sha256, long authRevision, Valid valid) {
    Generation known = latest;
    if (known == null || known.authRevision() != authRevision) {
      known =
          new Generation(
              authRevision,
              CacheBuilder.newBuilder().maximumWeight(maxBytes).weigher(JwtCache::weight).build());
      latest = known;
    }
    known.jwts().put(sha256, valid);
  }

  private static int weight(String sha256, Valid valid) {
    int strings = sha256.length() + Character.BYTES * valid.iss().length();
    return ENTRY_BYTES + strings + valid.caller().principal().heapBytes();
  }
}
