// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.restore;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.stele.server.restore.SnapshotRestore.NewEpoch;
import dev.stele.server.restore.SnapshotRestore.RestoreException;
import java.util.List;
import java.util.OptionalLong;
import org.junit.jupiter.api.Test;

final class NewEpochTest {
  private static long after(long epoch, long revision, OptionalLong wanted)
      throws RestoreException {
    return NewEpoch.after(Snapshots.header(epoch, revision, 1, List.of()), wanted);
  }

  @Test
  void usesNextEpochOrRequestedLaterOne() throws RestoreException {
    assertThat(after(0, 12, OptionalLong.empty())).isEqualTo(1);
    assertThat(after(4, (4L << 40) + 12, OptionalLong.empty())).isEqualTo(5);
    assertThat(after(0, 12, OptionalLong.of(9))).isEqualTo(9);
    assertThatThrownBy(() -> after(4, 4L << 40, OptionalLong.of(4)))
        .isInstanceOf(RestoreException.class)
        .hasMessageContaining("must be at least 5");
  }

  @Test
  void skipsEpochThatLostClusterMayHaveReached() throws RestoreException {
    long last = (1L << 40) - NewEpoch.UNSEEN_REVISIONS - 1;
    assertThat(after(0, last, OptionalLong.empty())).isEqualTo(1);
    assertThat(after(0, last + 1, OptionalLong.empty())).isEqualTo(2);
    assertThatThrownBy(() -> after(0, last + 1, OptionalLong.of(1)))
        .isInstanceOf(RestoreException.class);
  }

  @Test
  void revisionsOfLastEpochAreExactInJson() throws RestoreException {
    assertThat(after(0, 1, OptionalLong.of(8191))).isEqualTo(8191);
    assertThat(NewEpoch.revision(8191) + (1L << 40) - 1).isEqualTo((1L << 53) - 1);
    assertThatThrownBy(() -> after(8191, 8191L << 40, OptionalLong.empty()))
        .isInstanceOf(RestoreException.class)
        .hasMessageContaining("must be at most 8191");
    assertThatThrownBy(() -> after(0, 1, OptionalLong.of(8192)))
        .isInstanceOf(RestoreException.class);
  }
}
