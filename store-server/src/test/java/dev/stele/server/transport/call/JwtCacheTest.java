// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.call;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.port.Caller;
import dev.stele.server.request.JwtVerifier.Valid;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

final class JwtCacheTest {
  private static final long EXPIRY_MILLIS = 1_000;
  private static final int GROUP_BYTES = 100;

  private final JwtCache cache = new JwtCache(JwtCache.API_BYTES);

  private void put(int jwt, long authRevision, int groups) {
    List<String> names = Collections.nCopies(groups, "g".repeat(GROUP_BYTES));
    Caller caller = new Caller("jwt:corp/alice", Caller.Kind.CLIENT, hash(jwt), names, 1);
    Valid valid = new Valid(caller, EXPIRY_MILLIS, "https://id.example", Optional.empty());
    cache.put(hash(jwt), authRevision, valid);
  }

  private static String hash(int jwt) {
    return String.format(Locale.ROOT, "%064x", jwt);
  }

  private long cached(int jwts) {
    return IntStream.range(0, jwts).filter(jwt -> cache.get(hash(jwt), 1, 0).isPresent()).count();
  }

  @Test
  void jwtIsValidOnlyAtItsRevisionAndUntilItExpires() {
    put(0, 1, 0);
    assertThat(cache.get(hash(0), 1, EXPIRY_MILLIS - 1)).isPresent();
    assertThat(cache.get(hash(0), 1, EXPIRY_MILLIS)).isEmpty();
    assertThat(cache.get(hash(0), 2, 0)).isEmpty();

    put(1, 2, 0);
    assertThat(cache.get(hash(0), 2, 0)).isEmpty();
    put(2, 1, 0);
    assertThat(cache.get(hash(2), 2, 0)).as("verified under older permissions").isEmpty();
  }

  @Test
  void holdsTenThousandJwtsWithoutGroups() {
    IntStream.range(0, 10_000).forEach(jwt -> put(jwt, 1, 0));
    assertThat(cached(10_000)).isEqualTo(10_000);
  }

  @Test
  void evictsByBytesAndKeepsJwtInUse() {
    int groups = 40;
    for (int jwt = 0; jwt < 5_000; jwt++) {
      put(jwt, 1, groups);
      assertThat(cache.get(hash(0), 1, 0)).isPresent();
    }
    assertThat(cached(5_000) * groups * GROUP_BYTES).isLessThan(JwtCache.API_BYTES);
  }
}
