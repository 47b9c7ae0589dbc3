// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.consensus.ratis.RaftStatus.StateAge;
import org.apache.ratis.server.protocol.TermIndex;
import org.junit.jupiter.api.Test;

final class StateAgeTest {
  private TermIndex applied = TermIndex.valueOf(3, 40);
  private final StateAge age = new StateAge(() -> applied);

  @Test
  void ageIsTimeSinceLeaderContactWhenCaughtUp() {
    assertThat(age.millis(at(0))).isEqualTo(Long.MAX_VALUE);
    age.heard(3, 40, at(5));
    assertThat(age.millis(at(5))).isZero();
    assertThat(age.millis(at(105))).isEqualTo(100);
    age.heard(3, 40, at(200));
    assertThat(age.millis(at(205))).isEqualTo(5);
  }

  @Test
  void ageGrowsWhileApplyLagsBehindCommit() {
    age.heard(3, 40, at(0));
    for (int second = 1; second < 3_600; second++) {
      age.heard(3, 40 + second, at(1_000L * second));
    }
    assertThat(age.millis(at(3_600_000))).isEqualTo(3_600_000);
    applied = TermIndex.valueOf(3, 41);
    assertThat(age.millis(at(3_600_000))).as("it had 41 when that was all").isEqualTo(3_599_000);
    age.heard(3, 4_000, at(3_600_000));
    applied = TermIndex.valueOf(3, 4_000);
    assertThat(age.millis(at(3_600_010))).isEqualTo(10);
  }

  /** Other nodes may have elected it, and more may be committed than it knows. */
  @Test
  void ignoresLeaderWithoutCommitInItsTerm() {
    age.heard(3, 40, at(0));
    age.heard(4, 40, at(100));
    assertThat(age.millis(at(100))).isEqualTo(100);
    applied = TermIndex.valueOf(4, 43);
    assertThat(age.millis(at(100))).isZero();
  }

  @Test
  void ageRestartsWithLeadership() {
    age.heard(3, 50, at(0));
    assertThat(age.millis(at(10))).isEqualTo(Long.MAX_VALUE);
    age.leads(at(20));
    assertThat(age.millis(at(25))).isEqualTo(5);
  }

  private static long at(long millis) {
    return millis * 1_000_000;
  }
}
