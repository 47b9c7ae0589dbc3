// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.auth;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.client.Fact;
import dev.stele.client.FactKey;
import dev.stele.server.core.model.Limits;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;

final class GrantsTest {
  private static final String ALICE = "spiffe://prod/client/alice";
  private static final String BOB = "spiffe://prod/client/bob";

  private static AuthFacts facts(Map<String, List<String>> lines) {
    List<Fact<List<String>>> all = new ArrayList<>();
    lines.forEach((name, body) ->
        all.add(new Fact<>(FactKey.of(AuthFacts.KIND, name), body, 1, 7, 1, Optional.empty())));
    return new AuthFacts(all, 4);
  }

  @Test
  void theCallersOfARoleAreInItsGrant() {
    AuthFacts facts = facts(Map.of());
    Grants grants = new Grants(facts);
    assertThat(grants.give("deploy", ALICE)).isTrue();
    assertThat(grants.give("deploy", BOB)).isTrue();
    assertThat(grants.give("deploy", ALICE)).isFalse();
    assertThat(facts.below(AuthFacts.GRANT))
        .isEqualTo(Map.of("deploy", List.of("role deploy", "name " + ALICE, "name " + BOB)));
    assertThat(grants.take("deploy", ALICE)).isTrue();
    assertThat(grants.take("deploy", ALICE)).isFalse();
    assertThat(grants.take("deploy", BOB)).isTrue();
    assertThat(facts.below(AuthFacts.GRANT)).isEmpty();
  }

  @Test
  void aFullGrantIsFollowedByAnotherWithTheSameLimits() {
    List<String> full = new ArrayList<>(List.of("role deploy", "limit writes 5"));
    while (full.size() < Limits.GRANT_MAX_LINES) {
      full.add("name token:" + full.size());
    }
    AuthFacts facts = facts(Map.of("grant/deploy", full));
    Grants grants = new Grants(facts);
    assertThat(grants.give("deploy", ALICE)).isTrue();
    assertThat(grants.give("deploy", BOB)).isTrue();
    assertThat(facts.lines("grant/deploy")).isEqualTo(full);
    assertThat(facts.lines("grant/deploy.2"))
        .containsExactly("role deploy", "limit writes 5", "name " + ALICE, "name " + BOB);
  }

  @Test
  void revokingFromHandWrittenGrantsRemovesOnlyThatRoleAndName() {
    AuthFacts facts =
        facts(
            Map.of(
                "grant/team", List.of("name " + ALICE, "name " + BOB, "role read", "role deploy"),
                "grant/deploy", List.of("name " + ALICE, "role deploy", "role admin")));
    Grants grants = new Grants(facts);
    assertThat(grants.take("deploy", ALICE)).isTrue();
    assertThat(grants.byName())
        .isEqualTo(
            Map.of(
                ALICE, new TreeSet<>(List.of("admin", "read")),
                BOB, new TreeSet<>(List.of("deploy", "read"))));
  }

  @Test
  void revokingARoleNeverChangesALimit() {
    Map<String, List<String>> stored =
        Map.of(
            "grant/robots",
            List.of("name " + ALICE, "name " + BOB, "role read", "role deploy", "limit writes 100"),
            "grant/read",
            List.of("role read", "name token:big", "limit writes 9000"),
            "grant/solo",
            List.of("role deploy", "name token:solo", "limit watches 3"));
    for (List<String> roles : List.of(List.of("read", "deploy"), List.of("deploy", "read"))) {
      Grants grants = new Grants(facts(stored));
      var limits = grants.limits();
      for (String role : roles) {
        for (String name : List.of(ALICE, "token:solo", BOB)) {
          grants.take(role, name);
          assertThat(grants.byName().get(name)).doesNotContain(role);
          assertThat(grants.limits()).isEqualTo(limits);
        }
      }
      grants.dropRole("read");
      assertThat(grants.isGiven("read")).isFalse();
      assertThat(grants.limits()).isEqualTo(limits);
      grants.dropName("token:solo");
      assertThat(grants.byName()).doesNotContainKey("token:solo");
    }
  }

  @Test
  void highestOfSeveralLimitsApplies() {
    Grants grants =
        new Grants(
            facts(
                Map.of(
                    "grant/a", List.of("name " + ALICE, "limit writes 5", "limit watches 7"),
                    "grant/b", List.of("name " + ALICE, "name " + BOB, "limit writes 20"))));
    assertThat(grants.limits())
        .isEqualTo(Map.of(ALICE, Map.of("watches", 7, "writes", 20), BOB, Map.of("writes", 20)));
    assertThat(grants.byName()).containsOnlyKeys(ALICE, BOB);
  }

  @Test
  void roleGrantedByWildcardIsNotRevoked() {
    Grants grants =
        new Grants(
            facts(Map.of("grant/read", List.of("role read", "name spiffe://prod/*", "name *"))));
    assertThat(grants.take("read", ALICE)).isFalse();
    assertThat(grants.wider("read", ALICE)).containsExactly("*", "spiffe://prod/*");
    assertThat(grants.wider("read", "anonymous")).isEmpty();
    assertThat(grants.wider("admin", ALICE)).isEmpty();
  }
}
