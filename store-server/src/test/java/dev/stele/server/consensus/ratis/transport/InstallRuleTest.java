// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis.transport;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.consensus.ratis.transport.SnapshotNotifier.InstallRule;
import org.junit.jupiter.api.Test;

final class InstallRuleTest {
  private static final long NOTHING_INSTALLED = -1;

  /** Ratis tells it again and again: each time it answers that it has installed entry 99. */
  @Test
  void followerJustBeforeLogStartIsNotifiedOnce() {
    InstallRule rule = new InstallRule(100, 200);

    assertThat(rule.isNeeded(100, NOTHING_INSTALLED, false)).isTrue();
    assertThat(rule.isNeeded(100, 99, false)).isFalse();
  }

  @Test
  void followerNeedingPurgedEntriesIsNotified() {
    InstallRule rule = new InstallRule(100, 200);

    assertThat(rule.isNeeded(99, NOTHING_INSTALLED, false)).isTrue();
    assertThat(rule.isNeeded(0, NOTHING_INSTALLED, false)).isTrue();
  }

  @Test
  void followerWithRetainedEntriesIsNotNotified() {
    InstallRule rule = new InstallRule(100, 200);

    assertThat(rule.isNeeded(101, NOTHING_INSTALLED, true)).isFalse();
    assertThat(rule.isNeeded(100, NOTHING_INSTALLED, true)).isFalse();
    assertThat(rule.isNeeded(200, NOTHING_INSTALLED, true)).isFalse();
  }

  @Test
  void newNodeIsNotNotifiedWhileLogIsUnpurged() {
    assertThat(new InstallRule(0, 200).isNeeded(0, NOTHING_INSTALLED, false)).isFalse();
  }

  @Test
  void emptyLogRequiresSnapshotForLaggingFollower() {
    InstallRule rule = new InstallRule(-1, 200);

    assertThat(rule.isNeeded(150, NOTHING_INSTALLED, false)).isTrue();
    assertThat(rule.isNeeded(200, 199, false)).isFalse();
  }
}
