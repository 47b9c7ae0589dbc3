// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api;

import static dev.stele.server.api.Requests.put;
import static dev.stele.server.testing.PeerAnswers.answered;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnknownFieldSet;
import dev.stele.proto.peer.v1.NodeRequest;
import dev.stele.proto.peer.v1.NodeResponse;
import dev.stele.proto.peer.v1.PeerGrpc;
import dev.stele.proto.v1.ClusterGrpc;
import dev.stele.proto.v1.FactsGrpc;
import dev.stele.proto.v1.HashRequest;
import dev.stele.proto.v1.HashResponse;
import dev.stele.proto.v1.NodeHash;
import dev.stele.proto.v1.NodeStatus;
import dev.stele.proto.v1.PutRequest;
import dev.stele.proto.v1.PutResponse;
import dev.stele.proto.v1.RaiseLevelRequest;
import dev.stele.proto.v1.RaiseLevelResponse;
import dev.stele.proto.v1.StatusRequest;
import dev.stele.proto.v1.StatusResponse;
import dev.stele.server.core.model.Reason;
import dev.stele.server.port.NodeAddress;
import io.grpc.BindableService;
import io.grpc.Metadata;
import io.grpc.Server;
import io.grpc.ServerCall;
import io.grpc.ServerCallHandler;
import io.grpc.ServerInterceptor;
import io.grpc.netty.NettyServerBuilder;
import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Beside nodes of the release before, which lack methods and fields of this one, and after it,
 * which have more of them.
 */
@Tag("integration")
final class OlderPeerTest {
  private static final UnknownFieldSet NEWS =
      UnknownFieldSet.newBuilder()
          .addField(
              900,
              UnknownFieldSet.Field.newBuilder()
                  .addLengthDelimited(ByteString.copyFromUtf8("news"))
                  .build())
          .build();

  private final Queue<String> heard = new ConcurrentLinkedQueue<>();
  private Server older;
  private TestNode asked;

  private void startBeside(BindableService... services) throws IOException {
    NettyServerBuilder builder =
        NettyServerBuilder.forAddress(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0));
    for (BindableService service : services) {
      builder.addService(service);
    }
    older = builder.intercept(new Listening()).build().start();
    asked =
        TestNode.formed("n2", new NodeAddress("n1", "127.0.0.1:" + older.getPort(), "127.0.0.1:9"));
  }

  @AfterEach
  void stop() {
    asked.close();
    older.shutdownNow();
    // Whatever a node asked another one, or passed on to it.
    assertThat(heard).noneMatch(headers -> headers.contains(TestNode.SECRET));
  }

  private final class Listening implements ServerInterceptor {
    @Override
    public <Q, R> ServerCall.Listener<Q> interceptCall(
        ServerCall<Q, R> call, Metadata headers, ServerCallHandler<Q, R> next) {
      heard.add(headers.toString());
      return next.startCall(call, headers);
    }
  }

  /** Knows nothing but how it stands, and says that with a field that nobody here knows. */
  private static final class OldPeer extends PeerGrpc.PeerImplBase {
    @Override
    public void node(NodeRequest request, StreamObserver<NodeResponse> observer) {
      NodeStatus status =
          NodeStatus.newBuilder()
              .setId("n1")
              .setHealthy(true)
              .setApplied(7)
              .setUnknownFields(NEWS)
              .build();
      observer.onNext(NodeResponse.newBuilder().setStatus(status).setUnknownFields(NEWS).build());
      observer.onCompleted();
    }
  }

  @Test
  void statusShowsNodeOfAnotherRelease() throws IOException {
    startBeside(new OldPeer());
    StatusResponse status =
        answered(() ->
            ClusterGrpc.newBlockingStub(asked.channel())
                .status(StatusRequest.getDefaultInstance()));
    NodeStatus node = status.getNodes(0);
    assertThat(node.getId()).isEqualTo("n1");
    assertThat(node.getHealthy()).isTrue();
    assertThat(node.getApplied()).isEqualTo(7);
    assertThat(node.getMaxFeatureLevel()).isZero();
  }

  @Test
  void peerWithoutHashIsNotAMismatch() throws IOException {
    startBeside(new OldPeer());
    HashResponse hash =
        answered(() ->
            ClusterGrpc.newBlockingStub(asked.channel()).hash(HashRequest.getDefaultInstance()));
    assertThat(hash.getEqual()).isFalse();
    NodeHash silent = hash.getNodes(0);
    assertThat(silent.hasHash()).isFalse();
    assertThat(silent.getDetail())
        .isEqualTo("runs an older release, which does not support this query");
    assertThat(hash.getNodes(1).hasHash()).isTrue();
  }

  @Test
  void peerWithoutFeatureLevelsBlocksLevelRaise() throws IOException {
    startBeside(new OldPeer());
    Refused refused =
        answered(() -> Refused.by(() -> raise(asked.store.meta().featureLevel() + 1)));
    assertThat(refused.reason()).isEqualTo(Reason.COMPARE_FAILED);
    assertThat(refused.status().getDescription()).contains("node n1 supports levels up to 0");
  }

  @Test
  void methodUnknownToLeaderFailsDefinitely() throws IOException {
    startBeside(new OldPeer());
    asked.standing = TestNode.following(Optional.of("n1"));
    Refused refused = Refused.by(() -> raise(2));
    assertThat(refused.reason()).isEqualTo(Reason.NO_QUORUM);
    assertThat(refused.metadata("mayHaveHappened")).isEqualTo("false");
    assertThat(refused.status().getDescription()).contains("the leader runs an older release");
  }

  /** What a newer client says is passed on as it is, and what a newer leader answers too. */
  @Test
  void forwardingPreservesUnknownFields() throws IOException {
    AtomicReference<PutRequest> arrived = new AtomicReference<>();
    startBeside(
        new FactsGrpc.FactsImplBase() {
          @Override
          public void put(PutRequest request, StreamObserver<PutResponse> observer) {
            arrived.set(request);
            observer.onNext(PutResponse.newBuilder().setRevision(9).setUnknownFields(NEWS).build());
            observer.onCompleted();
          }
        });
    asked.standing = TestNode.following(Optional.of("n1"));
    PutResponse response = asked.facts().put(put("desired/a").setUnknownFields(NEWS).build());
    assertThat(response.getRevision()).isEqualTo(9);
    assertThat(response.getUnknownFields()).isEqualTo(NEWS);
    assertThat(arrived.get().getUnknownFields()).isEqualTo(NEWS);
  }

  private RaiseLevelResponse raise(int to) {
    return ClusterGrpc.newBlockingStub(asked.channel())
        .raiseLevel(RaiseLevelRequest.newBuilder().setTo(to).build());
  }
}
