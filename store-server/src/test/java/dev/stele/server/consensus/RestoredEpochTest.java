// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.core.model.Epochs;
import org.junit.jupiter.api.Test;

final class RestoredEpochTest {
  private static final long NOW = 1_800_000_000;

  @Test
  void restoresThatFollowWithinOneSecondGetDifferentEpochs() {
    RestoredEpoch first = new RestoredEpoch();
    assertThat(first.choose(12, NOW)).isEmpty();
    assertThat(first.choose(12, NOW + 1)).hasValue(NOW + 1);

    RestoredEpoch second = new RestoredEpoch();
    assertThat(second.choose(12, NOW + 1)).isEmpty();
    assertThat(second.choose(12, NOW + 2)).hasValue(NOW + 2);
  }

  @Test
  void waitsForAClockThatIsSlightlyBehindTheState() {
    RestoredEpoch epoch = new RestoredEpoch();
    long revision = Epochs.firstRevision(NOW + 2);
    assertThat(epoch.choose(revision, NOW)).isEmpty();
    assertThat(epoch.choose(revision, NOW + 2)).isEmpty();
    assertThat(epoch.choose(revision, NOW + 3)).hasValue(NOW + 3);
  }

  @Test
  void doesNotWaitForAClockThatWasSetBack() {
    RestoredEpoch epoch = new RestoredEpoch();
    assertThat(epoch.choose(12, NOW + 3_600)).isEmpty();
    assertThat(epoch.choose(12, NOW)).isEmpty();
    assertThat(epoch.choose(12, NOW + 1)).hasValue(NOW + 1);
  }

  @Test
  void wrongClockStillSkipsTheRevisionsOfTheLostCluster() {
    long revision = Epochs.firstRevision(NOW);
    assertThat(Epochs.firstRevision(new RestoredEpoch().choose(revision, 60).orElseThrow()))
        .isGreaterThan(revision + Epochs.UNSEEN_REVISIONS);
  }
}
