// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.call;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.core.auth.Permissions;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.Fact;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.Position;
import dev.stele.server.port.Caller;
import dev.stele.server.request.JwtVerifier.Valid;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

final class JwtCacheTest {
  private static final long EXPIRY_MILLIS = 1_000;
  private static final int GROUP_BYTES = 100;
  private static final String ISS = "https://id.example";
  private static final String ISSUER = "iss " + ISS + "\naud stele\nkey 1";
  private static final Permissions FIRST = with(Permissions.NONE, "issuer/corp", ISSUER);

  private final JwtCache cache = new JwtCache(JwtCache.API_BYTES);

  private static Permissions with(Permissions others, String name, String body) {
    return others.after(
        new Fact(
            Key.of("stele-auth/" + name), Bytes.utf8(body), 1, Position.NONE, 1, Optional.empty()));
  }

  private void put(int jwt, Permissions permissions, int groups) {
    List<String> names = Collections.nCopies(groups, "g".repeat(GROUP_BYTES));
    Caller caller = new Caller("jwt:corp/alice", Caller.Kind.CLIENT, hash(jwt), names, 1);
    Valid valid = new Valid(caller, EXPIRY_MILLIS, ISS, permissions.issuer(ISS));
    cache.put(hash(jwt), permissions, valid);
  }

  private static String hash(int jwt) {
    return String.format(Locale.ROOT, "%064x", jwt);
  }

  private long cached(int jwts) {
    return IntStream.range(0, jwts)
        .filter(jwt -> cache.get(hash(jwt), FIRST, 0).isPresent())
        .count();
  }

  @Test
  void jwtIsValidOnlyWithItsIssuerAndUntilItExpires() {
    put(0, FIRST, 0);
    assertThat(cache.get(hash(0), FIRST, EXPIRY_MILLIS - 1)).isPresent();
    assertThat(cache.get(hash(0), FIRST, EXPIRY_MILLIS)).isEmpty();
    assertThat(cache.get(hash(0), Permissions.NONE, 0)).isEmpty();
    Permissions rotated = with(FIRST, "issuer/corp", ISSUER + "2");
    assertThat(cache.get(hash(0), rotated, 0)).isEmpty();
    put(1, rotated, 0);
    assertThat(cache.get(hash(0), FIRST, 0)).as("retained with a replaced issuer").isEmpty();
    put(2, FIRST, 0);
    assertThat(cache.get(hash(2), rotated, 0)).as("verified under older permissions").isEmpty();
  }

  @Test
  void otherPermissionsDoNotEvictAJwt() {
    put(0, FIRST, 0);
    Map.of(
            "role/r",
            "read /",
            "grant/g",
            "name *\nrole r",
            "deny/d",
            "cn:x",
            "mode",
            "enforce",
            "issuer/other",
            "iss x\naud y\nkey 2",
            "issuer/corp",
            ISSUER)
        .forEach((name, body) -> {
          Permissions changed = with(FIRST, name, body);
          put(1, changed, 0);
          assertThat(cache.get(hash(0), changed, 0)).as(name).isPresent();
        });
  }

  @Test
  void holdsTenThousandJwtsWithoutGroups() {
    IntStream.range(0, 10_000).forEach(jwt -> put(jwt, FIRST, 0));
    assertThat(cached(10_000)).isEqualTo(10_000);
  }

  @Test
  void evictsByBytesAndKeepsJwtInUse() {
    int groups = 40;
    for (int jwt = 0; jwt < 5_000; jwt++) {
      put(jwt, FIRST, groups);
      assertThat(cache.get(hash(0), FIRST, 0)).isPresent();
    }
    assertThat(cached(5_000) * groups * GROUP_BYTES).isLessThan(JwtCache.API_BYTES);
  }
}
