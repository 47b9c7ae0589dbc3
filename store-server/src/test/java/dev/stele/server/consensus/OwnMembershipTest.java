// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.proto.peer.v1.BelongingResponse;
import dev.stele.server.port.Membership.Members;
import java.util.List;
import org.junit.jupiter.api.Test;

final class OwnMembershipTest {
  @Test
  void aPeerConfirmsARemovalThatThisNodeHoldsUncommitted() {
    assertThat(confirms(7, 7, "n1", "n2")).isTrue();
  }

  @Test
  void aLaterConfigurationWithoutThisNodeConfirmsItsRemoval() {
    assertThat(confirms(7, 8, "n1", "n2")).isTrue();
    assertThat(confirms(7, 8, "n1", "n2", "n3")).isFalse();
  }

  @Test
  void aPeerWithAnOlderConfigurationOrNoneConfirmsNothing() {
    assertThat(confirms(7, 6, "n1", "n2")).isFalse();
    assertThat(confirms(0, 0)).isFalse();
    assertThat(confirms(-1, 0)).isFalse();
  }

  private static boolean confirms(long ownIndex, long peerIndex, String... peerNodes) {
    return OwnMembership.confirmsRemoval(
        "n3",
        new Members(ownIndex, false, List.of(), List.of(), List.of()),
        BelongingResponse.newBuilder()
            .setConfigurationIndex(peerIndex)
            .addAllNodes(List.of(peerNodes))
            .build());
  }
}
