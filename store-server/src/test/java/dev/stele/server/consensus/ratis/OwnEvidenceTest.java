// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.lifecycle.Evidence.Own;
import dev.stele.server.port.LogPosition;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class OwnEvidenceTest {
  @TempDir Path directory;
  private long last = 5;

  private OwnEvidence start() throws IOException {
    return new OwnEvidence(
        directory,
        () -> new Own("a", List.of("a", "b", "c"), 1, false, new LogPosition(2, last), _ -> 2),
        () -> 4);
  }

  @Test
  void aNodeIsRevertedFromTheLeadersReminderUntilItHasCaughtUpAlsoAcrossARestart()
      throws IOException {
    OwnEvidence evidence = start();
    evidence.update(known -> known.followed(false, 5));
    assertThat(evidence.isReverted()).isFalse();

    evidence.update(known -> known.followed(false, 6));
    assertThat(evidence.isReverted()).isTrue();

    assertThat(evidence.save()).isTrue();
    OwnEvidence restarted = start();
    assertThat(restarted.isReverted()).isTrue();
    last = 6;
    assertThat(restarted.isReverted()).isFalse();
  }
}
