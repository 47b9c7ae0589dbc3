// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api;

import static dev.stele.server.api.Requests.put;
import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.proto.peer.v1.PeerGrpc;
import dev.stele.proto.peer.v1.StateHashRequest;
import dev.stele.proto.peer.v1.StateHashResponse;
import dev.stele.proto.v1.ClusterGrpc;
import dev.stele.proto.v1.HelloRequest;
import dev.stele.proto.v1.NodeStatus;
import dev.stele.proto.v1.StatusRequest;
import dev.stele.server.core.model.Reason;
import dev.stele.server.port.Alarm;
import io.grpc.Metadata;
import io.grpc.stub.MetadataUtils;
import java.io.IOException;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** What a node still answers once its state is found to be corrupt. */
@Tag("integration")
final class CorruptNodeTest {
  private TestNode node;

  @BeforeEach
  void start() throws IOException {
    node = TestNode.formed("n1");
  }

  @AfterEach
  void stop() {
    node.close();
  }

  @Test
  void rejectsAllClientAndForwardedCalls() {
    node.facts().put(put("desired/a").build());
    node.alarms.raise(Alarm.CORRUPT, "a test says so");
    Refused refused = Refused.by(() -> node.facts().put(put("desired/a").build()));
    assertThat(refused.reason()).isEqualTo(Reason.CORRUPT);
    ClusterGrpc.ClusterBlockingStub cluster = ClusterGrpc.newBlockingStub(node.channel());
    assertThat(Refused.by(() -> cluster.hello(HelloRequest.getDefaultInstance())).reason())
        .isEqualTo(Reason.CORRUPT);
    Metadata passedOn = RawCall.peerHeaders("n2", TestNode.SECRET);
    assertThat(
            Refused.by(() ->
                    node.facts()
                        .withInterceptors(MetadataUtils.newAttachHeadersInterceptor(passedOn))
                        .put(put("desired/a").build()))
                .reason())
        .isEqualTo(Reason.CORRUPT);
    assertThat(node.revision()).isEqualTo(1);
  }

  @Test
  void openStreamsAreClosed() {
    try (WatchCall watch = WatchCall.open(node.channel());
        KeepAliveCall renewals = KeepAliveCall.open(node.channel());
        ExchangeCall calls = ExchangeCall.open(node.channel())) {
      watch.send(WatchCall.create(1, "config/"));
      assertThat(watch.next().hasCreated()).isTrue();
      node.alarms.raise(Alarm.CORRUPT, "a test says so");
      assertThat(watch.end()).isNotNull();
      assertThat(renewals.end()).isNotNull();
      assertThat(calls.end()).isNotNull();
    }
  }

  @Test
  void statusAndHashStillRespondAndReportCorruption() {
    node.alarms.raise(Alarm.CORRUPT, "a test says so");
    NodeStatus status =
        ClusterGrpc.newBlockingStub(node.channel())
            .status(StatusRequest.getDefaultInstance())
            .getNodes(0);
    assertThat(status.getHealthy()).isFalse();
    assertThat(status.getAlarms(0).getName()).isEqualTo("CORRUPT");
    assertThat(status.getAlarms(0).getDetail()).isEqualTo("a test says so");
    assertThat(hash("cluster-1", 3).getCorrupt()).isTrue();
    assertThat(hash("cluster-1", 3).hasHash()).isTrue();
  }

  @Test
  void aStateOfAnotherClusterOrEpochIsNotCompared() {
    assertThat(hash("cluster-1", 3).hasHash()).isTrue();
    assertThat(hash("cluster-1", 3).getCorrupt()).isFalse();
    assertThat(hash("cluster-1", 2).hasHash()).isFalse();
    assertThat(hash("cluster-2", 3).hasHash()).isFalse();
    assertThat(hash("", 0).getDetail()).contains("another cluster or epoch");
  }

  private StateHashResponse hash(String clusterId, long epoch) {
    return PeerGrpc.newBlockingStub(node.channel())
        .withInterceptors(
            MetadataUtils.newAttachHeadersInterceptor(RawCall.peerHeaders("n2", TestNode.SECRET)))
        .stateHash(
            StateHashRequest.newBuilder()
                .setGroupId(TestNode.GROUP)
                .setIndex(node.store.applied().index())
                .setClusterId(clusterId)
                .setEpoch(epoch)
                .build());
  }
}
