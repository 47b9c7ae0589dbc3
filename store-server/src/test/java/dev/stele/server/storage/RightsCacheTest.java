// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.storage;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.core.auth.Principal;
import dev.stele.server.core.auth.Rights;
import dev.stele.server.core.command.EntryEffects;
import dev.stele.server.port.LogPosition;
import java.nio.file.Path;
import java.util.Collections;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class RightsCacheTest {
  private static final StorageSettings SETTINGS =
      new StorageSettings(
          6 << 20, 1 << 20, 2_000, StorageSettings.Compression.LZ4, 2, 1_000, 1 << 20, 1_000);

  private static Principal caller(int jwt) {
    List<String> groups = Collections.nCopies(40, "g".repeat(100));
    return new Principal("jwt:corp/alice", Principal.Kind.CLIENT, "hash" + jwt, groups, 1);
  }

  @Test
  void isLimitedByBytesAndAccounted(@TempDir Path directory) {
    try (RocksStateStore store = RocksStateStore.open(directory, SETTINGS)) {
      Rights first = store.latest().granted(caller(0));
      Rights inUse = store.latest().granted(caller(1));
      for (int jwt = 2; jwt < 2_000; jwt++) {
        assertThat(store.latest().granted(caller(jwt)).isAdmin()).isFalse();
        assertThat(store.latest().granted(caller(1))).isSameAs(inUse);
      }
      assertThat(store.latest().granted(caller(0))).isNotSameAs(first);

      store.commit(new LogPosition(1, 1), EntryEffects.none(store.meta()));
      assertThat(store.callerCacheBytes())
          .isBetween(LatestView.RIGHTS_BYTES / 2, LatestView.RIGHTS_BYTES);
    }
  }
}
