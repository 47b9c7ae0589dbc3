// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.port;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.core.model.FeatureLevels;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

/** The headers that nodes send to each other, and when the secret itself is accepted. */
final class PeerIdentityTest {
  private static final String SECRET = "sixteen-characters-or-more";

  private final PeerIdentity caller = new PeerIdentity("n1", SECRET);
  private final PeerIdentity called = new PeerIdentity("n2", SECRET);

  private static Optional<String> caller(PeerIdentity at, Map<String, String> shown) {
    return at.caller(
        shown.get(PeerIdentity.MEMBER_HEADER),
        shown.get(PeerIdentity.PROOF_HEADER),
        shown.get(PeerIdentity.SECRET_HEADER));
  }

  @Test
  void proofIsAcceptedByItsTargetNode() {
    Map<String, String> shown = caller.shownTo("n2");
    assertThat(shown.values()).noneMatch(value -> value.contains(SECRET));
    assertThat(caller(called, shown)).contains("n1");
    assertThat(caller(called, shown)).contains("n1");
    assertThat(caller(new PeerIdentity("n3", SECRET), shown)).isEmpty();
    assertThat(caller(new PeerIdentity("n2", SECRET + "x"), shown)).isEmpty();
  }

  /** Every two that can meet while an operator goes from node to node. */
  @Test
  void nodesAuthenticateAtEveryStepOfSecretRotation() {
    String next = SECRET + "-new";
    List<List<String>> steps =
        List.of(List.of(SECRET), List.of(SECRET, next), List.of(next, SECRET), List.of(next));
    for (int step = 0; step < steps.size(); step++) {
      assertThat(caller.renew(steps.get(step))).isEqualTo(step > 0);
      for (int other = Math.max(0, step - 1); other < Math.min(steps.size(), step + 2); other++) {
        called.renew(steps.get(other));
        assertThat(caller(called, caller.shownTo("n2"))).contains("n1");
        assertThat(caller(caller, called.shownTo("n1"))).contains("n2");
      }
    }
    called.renew(steps.get(0));
    assertThat(caller(caller, called.shownTo("n1"))).as("with the old secret alone").isEmpty();
  }

  @Test
  void secretIsNeverSent() {
    caller.useFeatureLevel(() -> 1);
    assertThat(caller.caller("n2", null, SECRET)).contains("n2");
    assertThat(caller.shownTo("n2"))
        .containsOnlyKeys(PeerIdentity.MEMBER_HEADER, PeerIdentity.PROOF_HEADER);
  }

  @Test
  void secretIsRefusedOnceANewClusterHasItsLevel() {
    AtomicInteger level = new AtomicInteger();
    called.useFeatureLevel(level::get);
    assertThat(called.caller("n1", null, SECRET)).contains("n1");
    level.set(FeatureLevels.SECRET_STAYS_HERE);
    assertThat(called.caller("n1", null, SECRET)).isEmpty();
  }

  @Test
  void secretIsAcceptedThroughoutAnUpgradeFromALowLevel() {
    AtomicInteger level = new AtomicInteger(FeatureLevels.SECRET_STAYS_HERE - 1);
    called.useFeatureLevel(level::get);
    level.incrementAndGet();
    assertThat(called.caller("n1", null, SECRET)).contains("n1");
    assertThat(called.caller("n1", null, "a guess")).isEmpty();
    assertThat(called.caller("n1", null, null)).isEmpty();
  }

  /** Every release must compute the same proof. */
  @Test
  void proofHasGoldenBytes() {
    assertThat(caller.shownTo("n2"))
        .containsEntry(
            PeerIdentity.PROOF_HEADER,
            "d563abdf3b494fe1c2dbb98d8621cdbafdea6ed511df76029415c45a70d0d4e3");
  }

  @Test
  void introductionIsBoundToOneChallengeAndNode() {
    String challenge = Introduction.challenge();
    NodeAddress node = new NodeAddress("n3", "h:1", "h:2");
    Introduction said = Introduction.of(node, SECRET, challenge);
    assertThat(Introduction.read(said.text())).contains(said);
    assertThat(said.isProved(SECRET, challenge)).isTrue();
    assertThat(said.isProved(SECRET, Introduction.challenge())).isFalse();
    assertThat(said.isProved("another secret", challenge)).isFalse();
    Introduction elsewhere = new Introduction(new NodeAddress("n3", "x:1", "h:2"), said.proof());
    assertThat(elsewhere.isProved(SECRET, challenge)).isFalse();
    assertThat(Introduction.read("who are you")).isEmpty();
  }
}
