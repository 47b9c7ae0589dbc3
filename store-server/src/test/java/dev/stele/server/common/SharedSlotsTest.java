// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.common;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.core.auth.Share;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

final class SharedSlotsTest {
  private static int fill(SharedSlots slots, Share share) {
    int taken = 0;
    while (slots.tryTake(share)) {
      taken++;
    }
    return taken;
  }

  @Test
  void eachOwnerLeavesRoomForTheNextAndAllLeaveTheReserve() {
    SharedSlots slots = new SharedSlots(10_000);
    assertThat(fill(slots, Share.ofTenant("a"))).isEqualTo(8_712);
    assertThat(fill(slots, Share.ofTenant("b"))).isEqualTo(968);
    IntStream.range(0, 100).forEach(i -> fill(slots, Share.ofTenant("t" + i)));
    assertThat(fill(slots, Share.EXEMPT)).isEqualTo(200);
  }

  @Test
  void slotThatIsGivenBackCanBeTakenAgain() {
    SharedSlots slots = new SharedSlots(64);
    Share share = Share.ofTenant("a");
    int taken = fill(slots, share);
    IntStream.range(0, taken).forEach(i -> slots.giveBack(share));
    assertThat(fill(slots, share)).isEqualTo(taken);
  }
}
