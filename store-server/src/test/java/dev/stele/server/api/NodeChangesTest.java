// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.stele.proto.v1.AddNodeRequest;
import dev.stele.proto.v1.ChangeResponse;
import dev.stele.proto.v1.ClusterGrpc;
import dev.stele.proto.v1.RemoveNodeRequest;
import dev.stele.server.core.model.Reason;
import dev.stele.server.port.Membership;
import dev.stele.server.port.NodeAddress;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The calls that change the cluster, as a client sees them. */
@Tag("integration")
final class NodeChangesTest {
  private static final AddNodeRequest GOOD =
      AddNodeRequest.newBuilder().setId("n3").setApi("h:7430").setRaft("h:7431").build();

  private TestNode node;

  @BeforeEach
  void start() throws IOException {
    node = TestNode.formed("n1");
  }

  @AfterEach
  void stop() throws Exception {
    node.close();
  }

  @Test
  void requestedChangeIsPassedToLeader() {
    ChangeResponse response = stub().addNode(GOOD);
    assertThat(response.getDone()).isTrue();
    assertThat(response.getNodesList()).hasSize(1);
    assertThat(node.membership.asked)
        .containsExactly(new Membership.Add(new NodeAddress("n3", "h:7430", "h:7431"), false));
  }

  @Test
  void unfinishedChangeReportsProgress() {
    node.membership.outcome = new Membership.Waiting("n3 is catching up", 70);
    ChangeResponse response = stub().addNode(GOOD);
    assertThat(response.getDone()).isFalse();
    assertThat(response.getWaitingFor()).isEqualTo("n3 is catching up");
    assertThat(response.getLagEntries()).isEqualTo(70);
  }

  @Test
  void aRefusalNamesItsField() {
    node.membership.outcome =
        new Membership.Refused(Reason.UNSAFE_CHANGE, "id", "n1 is the last voter");
    assertThatThrownBy(() -> stub().removeNode(RemoveNodeRequest.newBuilder().setId("n1").build()))
        .isInstanceOf(StatusRuntimeException.class)
        .hasMessageContaining("FAILED_PRECONDITION")
        .hasMessageContaining("n1 is the last voter");
  }

  @Test
  void followerDoesNotRepeatAChangeWithAnUnknownOutcome() throws IOException {
    node.membership.silent = true;
    try (TestNode next = TestNode.formed("n2", node.address())) {
      next.standing = TestNode.following(Optional.of("n1"));
      next.membership.outcome = new Membership.Refused(Reason.UNSAFE_CHANGE, "id", "too few");
      CompletableFuture<Refused> refused =
          CompletableFuture.supplyAsync(() -> Refused.by(() -> stub(next).addNode(GOOD)));
      await().until(() -> !node.membership.asked.isEmpty());
      next.standing = TestNode.leading("n2");
      node.server().kill();
      assertThat(refused.join().reason()).isEqualTo(Reason.OUTCOME_UNKNOWN);
      assertThat(next.membership.asked).isEmpty();
    }
  }

  @Test
  void invalidNodeIsRejectedBeforeReachingCluster() {
    for (AddNodeRequest bad :
        new AddNodeRequest[] {
          GOOD.toBuilder().setId("N 3").build(),
          GOOD.toBuilder().clearApi().build(),
          GOOD.toBuilder().setRaft("h").build(),
          GOOD.toBuilder().setRaft(GOOD.getApi()).build()
        }) {
      assertThatThrownBy(() -> stub().addNode(bad))
          .as("%s", bad)
          .isInstanceOf(StatusRuntimeException.class)
          .hasMessageContaining("INVALID_ARGUMENT");
    }
    assertThat(node.membership.asked).isEmpty();
  }

  private ClusterGrpc.ClusterBlockingStub stub() {
    return stub(node);
  }

  private static ClusterGrpc.ClusterBlockingStub stub(TestNode asked) {
    return ClusterGrpc.newBlockingStub(asked.channel()).withDeadlineAfter(10, TimeUnit.SECONDS);
  }
}
