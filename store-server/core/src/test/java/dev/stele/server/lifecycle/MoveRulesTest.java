// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.lifecycle;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.lifecycle.MembershipPlan.Situation;
import dev.stele.server.lifecycle.MoveRules.Instance;
import dev.stele.server.port.Membership;
import dev.stele.server.port.NodeAddress;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Test;

final class MoveRulesTest {
  private static final NodeAddress LEADER = new NodeAddress("n0", "a:1", "a:2");
  private static final NodeAddress OLD = new NodeAddress("n1", "b:1", "b:2");
  private static final NodeAddress NEW = new NodeAddress("n1", "c:1", "c:2");

  private static Situation cluster(int level, String... alive) {
    return new Situation(
        "n0",
        new Membership.Members(1, true, List.of(LEADER, OLD), List.of(), List.of()),
        Set.of(alive),
        Set.of(alive),
        Map.of(),
        Set.of("n2"),
        Set.of("n0", "n1"),
        Map.of(),
        level);
  }

  @Test
  void theLeaderRecordsOnlyTheSoleCompleteInstance() {
    Instance mover = new Instance("n1", NEW, 5);
    Optional<Instance> none = Optional.empty();
    assertThat(MoveRules.objection(mover, none, 5, cluster(8))).isEmpty();
    assertThat(MoveRules.objection(mover, Optional.of(mover), 5, cluster(8, "n1"))).isEmpty();
    assertThat(
            List.of(
                MoveRules.objection(mover, none, 5, cluster(7)),
                MoveRules.objection(mover, none, 6, cluster(8)),
                MoveRules.objection(mover, none, 5, cluster(8, "n1")),
                MoveRules.objection(mover, Optional.of(new Instance("n1", OLD, 5)), 5, cluster(8)),
                MoveRules.objection(new Instance("n1~2", NEW, 5), none, 5, cluster(8)),
                MoveRules.objection(
                    new Instance("n1", new NodeAddress("n1", "c:1", "a:2"), 5),
                    none,
                    5,
                    cluster(8))))
        .allMatch(Optional::isPresent);
  }

  @Test
  void aRemovedIdReturnsFromLevel8() {
    Membership.Add add = new Membership.Add(new NodeAddress("n2", "d:1", "d:2"), false);
    assertThat(MembershipPlan.next(add, cluster(7)).toString())
        .contains("what holds the level back");
    assertThat(
            ((MembershipPlan.Configure) MembershipPlan.next(add, cluster(8))).removed(cluster(8)))
        .isEmpty();
  }
}
