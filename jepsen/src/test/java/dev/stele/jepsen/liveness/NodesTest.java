// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.liveness;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.jepsen.liveness.Node.Membership;
import java.util.ArrayList;
import java.util.List;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.constraints.Size;

final class NodesTest {
  /** Otherwise a run would demand progress from a minority, or spare more nodes than it must. */
  @Property(seed = "61")
  void aQuorumIsAMajorityHoweverTheUnfinishedChangesEnd(
      @ForAll @Size(max = 4) List<Membership> kept,
      @ForAll @Size(max = 4) List<Membership> failed) {
    List<Membership> all = new ArrayList<>(kept);
    all.addAll(failed);
    boolean always = true;
    for (int outcome = 0; outcome < 1 << all.size(); outcome++) {
      int voters = 0;
      int working = 0;
      for (int i = 0; i < all.size(); i++) {
        boolean becameVoter = all.get(i) == Membership.UNCERTAIN && (outcome >> i & 1) == 1;
        if (all.get(i) == Membership.VOTER || becameVoter) {
          voters++;
          working += i < kept.size() ? 1 : 0;
        }
      }
      always &= 2 * working > voters;
    }

    assertThat(Nodes.isQuorum(kept, failed)).isEqualTo(always);
  }
}
