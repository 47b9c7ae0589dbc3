// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.boot;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.stele.server.admission.FreeSpace.Least;
import dev.stele.server.boot.DataDirectory.StartSpace;
import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;

/** A node that has copied another one's state starts, even if the copy has filled its disk. */
final class StartSpaceTest {
  private static final long WANTED = 100;

  private long free = WANTED - 1;

  private StartSpace room(boolean hasCopy) {
    return new StartSpace("n0", () -> new Least(Path.of("data"), free), WANTED, hasCopy);
  }

  @Test
  void lowSpaceWithoutSnapshotFailsBeforeOpeningStore() throws IOException {
    assertThatThrownBy(() -> room(false).before())
        .isInstanceOf(StartException.class)
        .hasMessageContaining("raft.min-free-space");
    free = WANTED;
    room(false).before();
  }

  @Test
  void completeSnapshotDefersSpaceCheckUntilStoreOpens() throws IOException {
    StartSpace room = room(true);
    room.before();
    free = WANTED;
    room.after(() -> free = 0);
    assertThat(free).isEqualTo(WANTED);
  }

  @Test
  void partialSnapshotIsDeletedToFreeSpaceForStartup() throws IOException {
    StartSpace room = room(true);
    room.before();
    room.after(() -> free = WANTED);
    assertThat(free).isEqualTo(WANTED);
    free = 0;
    assertThatThrownBy(() -> room.after(() -> free = WANTED - 1))
        .isInstanceOf(StartException.class);
  }
}
