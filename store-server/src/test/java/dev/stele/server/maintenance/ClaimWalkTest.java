// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.maintenance;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.common.Claims;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.Row;
import dev.stele.server.maintenance.DrainTimeouts.ClaimWalk;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

final class ClaimWalkTest {
  private static final int BODY_BYTES = 64 << 10;

  private final Claims claims = new Claims();

  @AfterEach
  void close() {
    claims.store.close();
  }

  @Test
  void stepOverLargeClaimsStopsAtByteLimit() {
    int count = 50;
    for (int i = 0; i < count; i++) {
      claims.put(Claims.key(i), Bytes.wrap(new byte[BODY_BYTES]));
    }
    ClaimWalk walk = new ClaimWalk(claims.store);
    List<Key> seen = new ArrayList<>();
    while (!walk.isThrough()) {
      List<Row> rows = walk.step().rows();
      assertThat((long) rows.size() * BODY_BYTES).isLessThanOrEqualTo(ClaimWalk.STEP_BYTES);
      rows.forEach(row -> seen.add(row.key()));
    }
    assertThat(seen).isEqualTo(IntStream.range(0, count).mapToObj(Claims::key).toList());
  }
}
