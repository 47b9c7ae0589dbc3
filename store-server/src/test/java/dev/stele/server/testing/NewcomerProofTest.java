// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.testing;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.stele.proto.peer.v1.BelongingRequest;
import dev.stele.proto.peer.v1.BelongingResponse;
import dev.stele.proto.peer.v1.PeerGrpc;
import dev.stele.server.port.Membership;
import dev.stele.server.port.Membership.Refused;
import dev.stele.server.port.NodeAddress;
import dev.stele.server.port.PeerIdentity;
import dev.stele.server.port.Ticker;
import io.grpc.Metadata;
import io.grpc.Server;
import io.grpc.ServerCall;
import io.grpc.ServerCallHandler;
import io.grpc.ServerInterceptor;
import io.grpc.Status;
import io.grpc.netty.NettyServerBuilder;
import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Anybody who may change the cluster can name any address. The leader must not trust it. */
@Tag("integration")
final class NewcomerProofTest {
  /** As in the middle of an upgrade, when nodes still send each other the secret. */
  private static final Map<String, String> SETTINGS = Map.of("node.max-feature-level", "2");

  private static LocalCluster cluster;

  @BeforeAll
  static void start() throws InterruptedException {
    cluster = LocalCluster.start(1, SETTINGS);
  }

  @AfterAll
  static void stop() {
    cluster.close();
  }

  private static Refused refused(NodeAddress node) {
    long deadline = Ticker.SYSTEM.nanos() + Duration.ofSeconds(3).toNanos();
    Membership.Outcome outcome =
        cluster.node(0).membership().change(new Membership.Add(node, false), deadline).join();
    assertThat(outcome).isInstanceOf(Refused.class);
    return (Refused) outcome;
  }

  /** On a slow machine the node may not answer in time. */
  private static Refused refusedAfterAnswer(NodeAddress node) {
    return await()
        .atMost(Duration.ofMinutes(1))
        .until(() -> refused(node), refused -> !refused.field().equals("api"));
  }

  @Test
  void strangerAtTheNamedAddressDoesNotLearnTheSecret() throws IOException {
    List<String> heard = new CopyOnWriteArrayList<>();
    Server stranger =
        NettyServerBuilder.forAddress(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0))
            .addService(new FirstRelease())
            .intercept(new Listening(heard))
            .build()
            .start();
    try {
      String api = "127.0.0.1:" + stranger.getPort();
      // Repeatedly, because the first questions may be late on a slow machine.
      await()
          .atMost(Duration.ofMinutes(1))
          .until(() -> {
            assertThat(refused(new NodeAddress("n7", api, api)).field()).isEqualTo("api");
            return heard.size() > 2;
          });
      assertThat(heard).noneMatch(headers -> headers.contains(PeerIdentity.SECRET_HEADER));
    } finally {
      stranger.shutdownNow();
    }
  }

  @Test
  void anAddressThatIsNotTheNodesOwnIsNotTaken() {
    NodeAddress right = cluster.address(cluster.startNewcomer());
    Refused raft = refusedAfterAnswer(new NodeAddress(right.id(), right.api(), "127.0.0.1:9"));
    assertThat(raft.field()).isEqualTo("raft");
    assertThat(raft.message()).contains(right.raft());
    assertThat(refusedAfterAnswer(new NodeAddress("n9", right.api(), right.raft())).field())
        .isEqualTo("id");
  }

  /** Refuses callers without the secret, and does not introduce itself. */
  private static final class FirstRelease extends PeerGrpc.PeerImplBase {
    @Override
    public void belonging(BelongingRequest request, StreamObserver<BelongingResponse> observer) {
      observer.onError(Status.UNAUTHENTICATED.asRuntimeException());
    }
  }

  private record Listening(List<String> heard) implements ServerInterceptor {
    @Override
    public <Q, R> ServerCall.Listener<Q> interceptCall(
        ServerCall<Q, R> call, Metadata headers, ServerCallHandler<Q, R> next) {
      heard.add(headers.toString());
      return next.startCall(call, headers);
    }
  }
}
