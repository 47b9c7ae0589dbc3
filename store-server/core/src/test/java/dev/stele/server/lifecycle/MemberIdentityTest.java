// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.lifecycle;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.lifecycle.MemberIdentity.Added;
import dev.stele.server.lifecycle.MemberIdentity.Entry;
import dev.stele.server.lifecycle.MemberIdentity.Listed;
import dev.stele.server.lifecycle.MemberIdentity.Roster;
import dev.stele.server.lifecycle.MemberIdentity.Unlisted;
import dev.stele.server.port.NodeAddress;
import java.util.List;
import org.junit.jupiter.api.Test;

final class MemberIdentityTest {
  private static final NodeAddress OWN = new NodeAddress("own", "a:1", "a:2");
  private static final Entry PEER = new Entry(new NodeAddress("peer", "b:1", "b:2"), false, true);

  private static MemberIdentity told(boolean repairs, Entry... members) {
    return new MemberIdentity(OWN.raft(), List.of(new Roster(List.of(members), repairs)));
  }

  @Test
  void silenceDiffersFromAListWithoutTheNode() {
    assertThat(told(false).joining()).isEqualTo(Unlisted.NO_RESPONSE);
    assertThat(told(true, PEER).joining()).isEqualTo(Unlisted.NOT_ADDED);
    assertThat(told(false).founding(1)).isEqualTo(Unlisted.SOLE_FOUNDER);
    assertThat(told(false).founding(3)).isEqualTo(Unlisted.FOUNDER);
    assertThat(told(false).contradicts("guess")).isFalse();
  }

  @Test
  void aMemberThatHasRunKeepsItsIdWhateverItsFlagsSay() {
    Entry started = new Entry(OWN, false, true);
    MemberIdentity lost = told(true, PEER, started);
    assertThat(List.of(lost.joining(), lost.founding(1), lost.founding(3)))
        .containsOnly(new Listed("own", List.of(PEER.node(), OWN), true));
    assertThat(lost.contradicts("guess")).isTrue();
    assertThat(lost.contradicts("own")).isFalse();
    assertThat(told(false, PEER, started).joining()).isEqualTo(Unlisted.IRREPARABLE);
  }

  @Test
  void anAddedMemberTakesThePendingId() {
    assertThat(told(true, PEER, new Entry(OWN, true, false)).joining())
        .isEqualTo(new Added("own", List.of(PEER.node())));
  }
}
