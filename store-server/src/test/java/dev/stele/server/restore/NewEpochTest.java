// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.restore;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.stele.server.core.model.ClusterIdentity;
import dev.stele.server.core.model.Epochs;
import dev.stele.server.core.model.FeatureLevels;
import dev.stele.server.core.model.RevisionScale;
import dev.stele.server.core.model.StoreMeta;
import dev.stele.server.core.model.Usage;
import dev.stele.server.restore.SnapshotRestore.RestoreException;
import dev.stele.snapshot.SnapshotHeader;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.UUID;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class NewEpochTest {
  private static long after(long epoch, long revision, OptionalLong wanted)
      throws RestoreException {
    return NewEpoch.after(Snapshots.header(epoch, revision, 1, List.of()), wanted, Optional.empty())
        .epoch();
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
    long revision = RevisionScale.LONG.firstRevision(second) + 12;
    // A file of 'stele etcd import' has epoch 0.
    for (long epoch : List.of(second, 0L)) {
      SnapshotHeader header =
          Snapshots.header(epoch, revision, FeatureLevels.TIMED_EPOCHS, List.of());
      assertThat(NewEpoch.after(header, OptionalLong.empty(), Optional.empty()).epoch())
          .isEqualTo(second + 1);
      assertThat(NewEpoch.after(header, OptionalLong.of(3), Optional.empty()).epoch())
          .isEqualTo(second + 1);
    }
  }

  @Test
  void olderBackupCanFollowATimedEpoch() throws RestoreException {
    long second = 1_800_000_000;
    long revision = RevisionScale.LONG.firstRevision(after(0, 12, OptionalLong.of(second)));
    assertThat(revision).isEqualTo(second << 20);
    assertThat(RevisionScale.LONG.firstRevision(after(second, revision, OptionalLong.empty())))
        .isGreaterThan(revision + Epochs.UNSEEN_REVISIONS);
  }

  @Test
  void revisionsOfLastEpochAreExactInJson() throws RestoreException {
    assertThat(after(0, 1, OptionalLong.of(8191))).isEqualTo(8191);
    assertThat(RevisionScale.LONG.firstRevision(8191) + (1L << 40) - 1).isEqualTo((1L << 53) - 1);
    assertThatThrownBy(() -> after(8191, 8191L << 40, OptionalLong.empty()))
        .isInstanceOf(RestoreException.class)
        .hasMessageContaining("must be at most 8191");
    assertThatThrownBy(() -> after(0, 1, OptionalLong.of(8192)))
        .isInstanceOf(RestoreException.class);
  }

  /** The first revision, if the first leader's clock shows {@code second}. */
  private static long begun(NewEpoch start, long second) {
    return StoreMeta.EMPTY
        .withFeatureLevel(start.featureLevel())
        .changed(start.revision(), Usage.NONE, 0, 0)
        .begun(new ClusterIdentity("c", second))
        .revision();
  }

  @ParameterizedTest
  @CsvSource(
      textBlock =
          """
          # level, epoch, revision, --epoch, --revisions, digits
          7, 0, 12, , , 14
          7, 0, 12, 3, , 14
          7, 0, 12, 1790000000, , 14
          7, 0, 12, 50, , 16
          7, 0, 12, , LONG, 16
          7, 7, 7696581394444, , , 14
          7, 20, 21990232555532, , , 16
          7, 1799999990, 14559686819852, , , 14
          7, 1799999990, 14559686819852, 50, , 14
          7, 1799999990, 14559686819852, , LONG, 16
          7, 0, 14559686819852, , , 14
          7, 0, 14559686819852, , LONG, 16
          7, 0, 100000000000000, , , 16
          7, 1799999990, 1887436789514252, , , 16
          7, 0, 1887436789514252, , , 16
          6, 0, 12, , , 16
          6, 0, 12, , SHORT, 14
          6, 1799999990, 1887436789514252, , , 16
          """)
  void everyRestoreBeginsAboveTheSnapshotAndEarlierRestores(
      int level,
      long epoch,
      long revision,
      @Nullable Long wanted,
      @Nullable RevisionScale asked,
      int digits)
      throws RestoreException {
    NewEpoch start =
        NewEpoch.after(
            header(level, level, epoch, revision),
            wanted == null ? OptionalLong.empty() : OptionalLong.of(wanted),
            Optional.ofNullable(asked));
    long now = 1_800_000_000;

    assertThat(start.epoch()).isGreaterThan(epoch).isLessThan(now);
    assertThat(start.revision()).isGreaterThan(revision).isLessThan(begun(start, now));
    assertThat(begun(start, now + 1)).isGreaterThan(begun(start, now) + 65_000);
    for (long second : List.of(now, Instant.parse("2068-01-01T00:00:00Z").getEpochSecond())) {
      assertThat(Long.toString(begun(start, second))).hasSize(digits);
    }
    if (digits == 16) {
      assertThat(begun(start, now)).as("the rule of 0.5.0").isEqualTo(now << 20);
    }
  }

  private static SnapshotHeader header(int firstLevel, int level, long epoch, long revision) {
    String id = RevisionScale.clusterId(new UUID(0x4000, 1), firstLevel);
    return new SnapshotHeader(id, epoch, revision, 0, level, Instant.EPOCH, List.of(), "test");
  }

  /** Four restores, each from any backup of the first cluster or of one that was restored since. */
  @ParameterizedTest
  @CsvSource({"6, 0", "6, 3", "6, 20", "7, 0"})
  void revisionsRiseByDefaultInEveryOrderOfRestores(int firstLevel, long epoch)
      throws RestoreException {
    long revision = (epoch << Epochs.COUNTED_BITS) + 12;
    List<SnapshotHeader> backups =
        List.of(
            header(firstLevel, firstLevel, epoch, revision),
            header(firstLevel, FeatureLevels.SHORT_REVISIONS, epoch, revision + 1));
    restoreEach(firstLevel, backups, revision + 1);
  }

  private static void restoreEach(int firstLevel, List<SnapshotHeader> backups, long issued)
      throws RestoreException {
    long second = 1_800_000_000L + 2L * backups.size();
    for (SnapshotHeader backup : backups) {
      long first = begun(NewEpoch.after(backup, OptionalLong.empty(), Optional.empty()), second);
      assertThat(first).as("%s of %s", backup, backups).isGreaterThan(issued);
      if (backups.size() < 5) {
        List<SnapshotHeader> more = new ArrayList<>(backups);
        more.add(header(firstLevel, FeatureLevels.SHORT_REVISIONS, second, first + 9));
        restoreEach(firstLevel, more, first + 9);
      }
    }
  }

  /** Epoch 0 with a large revision is a file in etcd's format that 0.4.0 saved. */
  @Test
  void noCountedEpochOfAnUpgradedClusterPassesForShortRevisions() throws RestoreException {
    long now = 1_800_000_000;
    for (long counted = 0; counted < 100; counted++) {
      for (long epoch : List.of(counted, 0L)) {
        for (OptionalLong wanted : List.of(OptionalLong.empty(), OptionalLong.of(now - 1))) {
          SnapshotHeader backup = header(5, 7, epoch, (counted << Epochs.COUNTED_BITS) + 12);

          assertThat(begun(NewEpoch.after(backup, wanted, Optional.empty()), now))
              .as("%s with %s", backup, wanted)
              .isEqualTo(RevisionScale.LONG.firstRevision(now));
        }
      }
    }
  }

  /** An older backup may have been restored since, with long revisions. */
  @Test
  void anUpgradedClusterGetsShortRevisionsOnlyOnRequest() throws RestoreException {
    long second = 1_800_000_000;
    long first =
        begun(
            NewEpoch.after(
                header(6, 7, 0, 12), OptionalLong.empty(), Optional.of(RevisionScale.SHORT)),
            second);
    SnapshotHeader backup = header(6, 7, second, first);
    NewEpoch asked = NewEpoch.after(backup, OptionalLong.empty(), Optional.of(RevisionScale.SHORT));
    NewEpoch byDefault = NewEpoch.after(backup, OptionalLong.empty(), Optional.empty());

    assertThat(begun(asked, second + 2)).isBetween(first + 1, RevisionScale.SHORT_LIMIT);
    assertThat(begun(byDefault, second + 2))
        .isEqualTo(RevisionScale.LONG.firstRevision(second + 2));
  }

  @ParameterizedTest
  @CsvSource({"5, 0, 12", "7, 20, 21990232555532", "7, 1799999990, 1887436789514252"})
  void refusesShortRevisionsThatCannotFollowTheSnapshot(int level, long epoch, long revision) {
    assertThatThrownBy(() ->
            NewEpoch.after(
                Snapshots.header(epoch, revision, level, List.of()),
                OptionalLong.empty(),
                Optional.of(RevisionScale.SHORT)))
        .isInstanceOf(RestoreException.class)
        .hasMessageContaining("--revisions");
  }
}
