// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.admission;

import static dev.stele.server.admission.DiskSpaceGuard.QuorumSpace.Disk.FINE;
import static dev.stele.server.admission.DiskSpaceGuard.QuorumSpace.Disk.LOW;
import static dev.stele.server.admission.DiskSpaceGuard.QuorumSpace.Disk.SILENT;
import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.admission.DiskSpaceGuard.QuorumSpace;
import dev.stele.server.admission.DiskSpaceGuard.QuorumSpace.Disk;
import dev.stele.server.admission.DiskSpaceGuard.QuorumSpace.Voter;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** When a cluster has no room for more data. */
final class QuorumSpaceTest {
  private static List<Voter> voters(Disk... disks) {
    List<Voter> voters = new ArrayList<>();
    for (Disk disk : disks) {
      voters.add(new Voter("n" + (voters.size() + 1), disk));
    }
    return voters;
  }

  private static Optional<String> obstacle(Disk leader, Disk... others) {
    return QuorumSpace.obstacle(new Voter("n0", leader), voters(others));
  }

  @Test
  void oneLowDiskFollowerDoesNotBlockWrites() {
    assertThat(obstacle(FINE, LOW, FINE)).isEmpty();
    assertThat(obstacle(FINE, LOW, LOW, FINE, FINE)).isEmpty();
  }

  @Test
  void writesAreBlockedUnlessQuorumHasFreeSpace() {
    assertThat(obstacle(FINE, LOW, LOW))
        .hasValue("the disk of n1 and of n2 is low on space, and only 1 of 3 nodes have enough");
    assertThat(obstacle(FINE, LOW, LOW, LOW, FINE)).isPresent();
    assertThat(obstacle(FINE, LOW)).as("two nodes need both").isPresent();
  }

  @Test
  void aLowLeaderDoes() {
    assertThat(obstacle(LOW, FINE, FINE)).hasValue("the disk of n0 (the leader) is low on space");
    assertThat(obstacle(LOW)).isPresent();
  }

  @Test
  void unreachableNodeDoesNotCountAsHavingSpace() {
    assertThat(obstacle(FINE, LOW, SILENT)).isPresent();
    assertThat(obstacle(FINE, SILENT, SILENT)).as("that is for the quorum to say").isEmpty();
    assertThat(obstacle(FINE, SILENT, FINE)).isEmpty();
  }
}
