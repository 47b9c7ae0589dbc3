// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.common.Marker;
import dev.stele.server.port.NodeAddress;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import org.apache.ratis.protocol.RaftPeer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class PeerAddressesTest {
  @TempDir Path directory;

  private PeerAddresses start(String configured, long index) throws IOException {
    PeerAddresses addresses =
        new PeerAddresses(List.of(new NodeAddress("n1", "api:1", configured)), directory);
    addresses.started(index);
    return addresses;
  }

  private static RaftPeer.Builder logged(String raft) {
    return RaftPeer.newBuilder().setId("n1~2").setAddress(raft).setClientAddress("api:1");
  }

  @Test
  void theLaterChangeWinsAcrossRestarts() throws IOException {
    assertThat(start("a:2", 5).of(logged("other:2").build()).raft()).isEqualTo("a:2");
    RaftPeer moved = PeerAddresses.supersede(logged("b:2"), 5).build();
    assertThat(start("a:2", 9).of(moved).raft()).isEqualTo("b:2");
    assertThat(start("a:2", 9).isEdited("n1")).isFalse();
    assertThat(start("c:2", 9).of(moved).raft()).isEqualTo("c:2");
    assertThat(start("c:2", 9).isEdited("n1")).isTrue();
    assertThat(start("a:2", 9).of(moved).raft()).isEqualTo("a:2");
  }

  @Test
  void aNodeWithoutDataFollowsEveryMoveUntilItsRecordIsLost() throws IOException {
    RaftPeer moved = PeerAddresses.supersede(logged("b:2"), 0).build();
    assertThat(start("a:2", -1).of(moved).raft()).isEqualTo("b:2");
    Marker.ADDRESSES.write(directory, "n1 damaged");
    assertThat(start("a:2", 9).of(moved).raft()).isEqualTo("a:2");
  }
}
