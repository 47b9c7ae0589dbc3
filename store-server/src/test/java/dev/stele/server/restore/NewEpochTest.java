// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.restore;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.stele.server.core.model.Epochs;
import dev.stele.server.core.model.FeatureLevels;
import dev.stele.server.restore.SnapshotRestore.NewEpoch;
import dev.stele.server.restore.SnapshotRestore.RestoreException;
import dev.stele.snapshot.SnapshotHeader;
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
    long last = (1L << 40) - Epochs.UNSEEN_REVISIONS - 1;
    assertThat(after(0, last, OptionalLong.empty())).isEqualTo(1);
    assertThat(after(0, last + 1, OptionalLong.empty())).isEqualTo(2);
    assertThatThrownBy(() -> after(0, last + 1, OptionalLong.of(1)))
        .isInstanceOf(RestoreException.class);
  }

  @Test
  void timedSnapshotIsFollowedByTheNextSecondWhateverAnOlderRunbookPasses()
      throws RestoreException {
    long second = 1_800_000_000;
    long revision = Epochs.firstRevision(second) + 12;
    // A file of 'stele etcd import' has epoch 0.
    for (long epoch : List.of(second, 0L)) {
      SnapshotHeader header =
          Snapshots.header(epoch, revision, FeatureLevels.TIMED_EPOCHS, List.of());
      assertThat(NewEpoch.after(header, OptionalLong.empty())).isEqualTo(second + 1);
      assertThat(NewEpoch.after(header, OptionalLong.of(3))).isEqualTo(second + 1);
    }
  }

  @Test
  void olderBackupCanFollowATimedEpoch() throws RestoreException {
    long second = 1_800_000_000;
    long revision = Epochs.firstRevision(after(0, 12, OptionalLong.of(second)));
    assertThat(revision).isEqualTo(second << 20);
    assertThat(Epochs.firstRevision(after(second, revision, OptionalLong.empty())))
        .isGreaterThan(revision + Epochs.UNSEEN_REVISIONS);
  }

  @Test
  void revisionsOfLastEpochAreExactInJson() throws RestoreException {
    assertThat(after(0, 1, OptionalLong.of(8191))).isEqualTo(8191);
    assertThat(Epochs.firstRevision(8191) + (1L << 40) - 1).isEqualTo((1L << 53) - 1);
    assertThatThrownBy(() -> after(8191, 8191L << 40, OptionalLong.empty()))
        .isInstanceOf(RestoreException.class)
        .hasMessageContaining("must be at most 8191");
    assertThatThrownBy(() -> after(0, 1, OptionalLong.of(8192)))
        .isInstanceOf(RestoreException.class);
  }
}
