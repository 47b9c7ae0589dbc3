// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.lifecycle;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.core.model.FeatureLevels;
import dev.stele.server.core.model.Reason;
import dev.stele.server.lifecycle.MembershipPlan.Configure;
import dev.stele.server.lifecycle.MembershipPlan.Finished;
import dev.stele.server.lifecycle.MembershipPlan.HandOver;
import dev.stele.server.lifecycle.MembershipPlan.Refuse;
import dev.stele.server.lifecycle.MembershipPlan.Situation;
import dev.stele.server.lifecycle.MembershipPlan.Step;
import dev.stele.server.lifecycle.MembershipPlan.Wait;
import dev.stele.server.lifecycle.MoveRules.Instance;
import dev.stele.server.port.Membership.Add;
import dev.stele.server.port.Membership.Change;
import dev.stele.server.port.Membership.Members;
import dev.stele.server.port.Membership.Promote;
import dev.stele.server.port.Membership.Remove;
import dev.stele.server.port.Membership.Repair;
import dev.stele.server.port.Membership.Transfer;
import dev.stele.server.port.NodeAddress;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** The leader is n0 everywhere. */
final class MembershipPlanTest {
  /** {@link MoveRulesTest} has the next one. */
  private static final int LEVEL = FeatureLevels.MEMBER_UPDATES - 1;

  private List<NodeAddress> voters = nodes(0, 1, 2);
  private List<NodeAddress> learners = List.of();
  private final Set<String> alive = new HashSet<>(Set.of("n0", "n1", "n2", "n3", "n4"));
  private final Map<String, Long> behind =
      new HashMap<>(Map.of("n1", 5L, "n2", 0L, "n3", 0L, "n4", 0L));
  private final Set<String> withData = new HashSet<>(alive);
  private final Set<String> gone = new HashSet<>();

  @Test
  void aNewNodeBecomesALearnerThenAVoter() {
    Add add = new Add(node(3), false);
    assertThat(next(add)).isInstanceOf(Configure.class);
    Configure first = (Configure) next(add);
    assertThat(first.voters()).isEqualTo(voters);
    assertThat(first.learners()).isEqualTo(nodes(3));
    assertThat(first.newcomer()).contains(node(3));

    learners = nodes(3);
    behind.put("n3", MembershipPlan.CAUGHT_UP_ENTRIES + 1);
    assertThat(next(add)).isInstanceOf(Wait.class);
    behind.put("n3", MembershipPlan.CAUGHT_UP_ENTRIES);
    Configure second = (Configure) next(add);
    assertThat(second.voters()).isEqualTo(nodes(0, 1, 2, 3));
    assertThat(second.learners()).isEmpty();

    voters = nodes(0, 1, 2, 3);
    learners = List.of();
    assertThat(next(add)).isInstanceOf(Finished.class);
  }

  @Test
  void permanentLearnerIsNotPromoted() {
    learners = nodes(3);
    assertThat(next(new Add(node(3), true))).isInstanceOf(Finished.class);
    assertThat(next(new Promote("n3"))).isInstanceOf(Configure.class);
    alive.remove("n3");
    assertThat(next(new Promote("n3"))).isInstanceOf(Wait.class);
  }

  @Test
  void anIdOrAnAddressOfAnotherNodeIsRefused() {
    assertRefused(
        new Add(new NodeAddress("n1", "h:91", "h:92"), false), Reason.ALREADY_EXISTS, "id");
    assertRefused(
        new Add(new NodeAddress("n3", node(1).api(), "h:92"), false), Reason.ALREADY_EXISTS, "api");
    assertRefused(
        new Add(new NodeAddress("n3", "h:91", node(1).raft()), false),
        Reason.ALREADY_EXISTS,
        "raft");
    gone.add("n3");
    assertRefused(new Add(node(3), false), Reason.ALREADY_EXISTS, "id");
  }

  @Test
  void nodeCountIsLimited() {
    voters =
        IntStream.range(0, MembershipPlan.MAX_NODES - 1)
            .mapToObj(MembershipPlanTest::node)
            .toList();
    assertThat(next(new Add(node(20), false))).isInstanceOf(Configure.class);
    learners = nodes(19);
    assertRefused(new Add(node(20), false), Reason.LIMIT_REACHED, "id");
  }

  @Test
  void unknownNodeIsNotFoundAndRemovalIsIdempotent() {
    for (Change change : List.of(new Remove("n9"), new Promote("n9"), new Transfer("n9"))) {
      assertRefused(change, Reason.NOT_FOUND, "id");
    }
    gone.add("n9");
    assertThat(next(new Remove("n9"))).isInstanceOf(Finished.class);
  }

  @Test
  void lastVoterCannotBeRemoved() {
    voters = nodes(0);
    learners = nodes(3);
    assertRefused(new Remove("n0"), Reason.UNSAFE_CHANGE, "id");
    assertThat(next(new Remove("n3"))).isInstanceOf(Configure.class);
  }

  @Test
  void changeMustKeepQuorumOfLiveVoters() {
    alive.remove("n1");
    // Only one of n0 and n1 would be left.
    assertRefused(new Remove("n2"), Reason.UNSAFE_CHANGE, "id");
    assertThat(((Configure) next(new Remove("n1"))).voters()).isEqualTo(nodes(0, 2));
  }

  @Test
  void removedLeaderFirstTransfersToMostCurrentVoter() {
    assertThat(next(new Remove("n0"))).isEqualTo(new HandOver(List.of("n2", "n1")));
    assertThat(next(new Transfer("n1"))).isEqualTo(new HandOver(List.of("n1")));
    assertThat(next(new Transfer("n0"))).isInstanceOf(Finished.class);
    learners = nodes(3);
    assertRefused(new Transfer("n3"), Reason.UNSAFE_CHANGE, "id");
  }

  @Test
  void eachConfigurationDiffersByOneVoterAtMost() {
    learners = nodes(3, 4);
    for (Change change :
        List.of(
            new Add(node(5), false),
            new Add(node(3), false),
            new Promote("n4"),
            new Remove("n1"),
            new Remove("n3"))) {
      List<NodeAddress> then = ((Configure) next(change)).voters();
      Set<NodeAddress> difference = new HashSet<>(then);
      difference.removeAll(voters);
      voters.stream().filter(node -> !then.contains(node)).forEach(difference::add);
      assertThat(difference).as("%s", change).hasSizeLessThanOrEqualTo(1);
    }
  }

  @Test
  void aNodeThatIsBeingAddedAsAVoterCannotBeAddedAsALearner() {
    Members members = new Members(7, true, nodes(0, 1, 2), nodes(3), List.of());
    Map<String, MembershipPlan.Intent> intents = Map.of("n3", MembershipPlan.Intent.PROMOTING);

    Step step =
        MembershipPlan.next(
            new Add(node(3), true),
            new Situation("n0", members, alive, alive, behind, gone, Set.of(), intents, LEVEL));

    assertThat(step).isInstanceOf(Refuse.class);
  }

  @Test
  void aRepairIsRefusedWhileTheOtherVotersWithDataAreNoQuorum() {
    alive.remove("n1");
    withData.remove("n2");
    Repair repair = new Repair("n1", "second");

    assertRefusedForNow(repair, "Wait for n2 to catch up. Do not restart the leader");
    withData.add("n2");
    assertThat(next(repair)).isInstanceOf(Configure.class);
  }

  @Test
  void aRepairElsewhereTakesOnlyTheSilentMembersPlaceAndNoOthersAddress() {
    Members members = new Members(7, true, nodes(0, 1, 2), List.of(), List.of());
    Set<String> others = Set.of("n0", "n2");
    Situation now =
        new Situation(
            "n0",
            members,
            others,
            others,
            behind,
            gone,
            Set.of(),
            Map.of(),
            FeatureLevels.MEMBER_UPDATES);
    NodeAddress at = new NodeAddress("n1", "new:1", "new:2");
    Instance claimant = new Instance("n1~second", at, -1);

    assertThat(MembershipPlan.next(new Repair("n1", "second"), at, now))
        .isEqualTo(new Configure(nodes(0, 2), List.of(at), Optional.of(at)));
    assertThat(RepairRules.objectionElsewhere(claimant, Optional.of(claimant), now))
        .as("both addresses lead to it")
        .isEmpty();
    assertThat(
            RepairRules.objectionElsewhere(
                claimant, Optional.of(new Instance("n1", node(1), 5)), now))
        .hasValueSatisfying(why -> assertThat(why).contains("still runs", node(1).api()));
    Instance squatter =
        new Instance("n1~second", new NodeAddress("n1", node(2).api(), "new:2"), -1);
    assertThat(RepairRules.objectionElsewhere(squatter, Optional.empty(), now))
        .hasValueSatisfying(why -> assertThat(why).contains("is already the address of n2"));
  }

  @Test
  void aRefusedRemovalNamesEachVoterThatWouldAllowIt() {
    voters = nodes(0, 1, 2, 3, 4);
    withData.remove("n2");
    alive.remove("n3");

    assertRefusedForNow(new Remove("n4"), "Wait for n2 to catch up, or start n3");
    alive.add("n3");
    assertThat(next(new Remove("n4"))).isInstanceOf(Configure.class);
  }

  private void assertRefusedForNow(Change change, String advice) {
    assertThat(next(change))
        .isInstanceOfSatisfying(
            Refuse.class,
            refuse -> {
              assertThat(refuse.mayPass()).isTrue();
              assertThat(refuse.refusal().message()).contains(advice);
            });
  }

  private void assertRefused(Change change, Reason reason, String field) {
    assertThat(next(change)).isInstanceOf(Refuse.class);
    Refuse refuse = (Refuse) next(change);
    assertThat(refuse.refusal().reason()).isEqualTo(reason);
    assertThat(refuse.refusal().field()).isEqualTo(field);
  }

  private Step next(Change change) {
    Members members = new Members(7, true, voters, learners, List.of());
    return MembershipPlan.next(
        change,
        new Situation("n0", members, alive, withData, behind, gone, Set.of(), Map.of(), LEVEL));
  }

  private static List<NodeAddress> nodes(int... numbers) {
    return Arrays.stream(numbers).mapToObj(MembershipPlanTest::node).toList();
  }

  private static NodeAddress node(int number) {
    return new NodeAddress("n" + number, "h:" + (100 + number), "h:" + (200 + number));
  }
}
