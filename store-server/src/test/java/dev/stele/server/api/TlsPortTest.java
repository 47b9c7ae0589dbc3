// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api;

import static dev.stele.server.api.RawCall.headers;
import static dev.stele.server.api.Requests.put;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.stele.proto.peer.v1.PeerGrpc;
import dev.stele.proto.v1.ClusterGrpc;
import dev.stele.proto.v1.ClusterGrpc.ClusterBlockingStub;
import dev.stele.proto.v1.FactsGrpc;
import dev.stele.proto.v1.RemoveNodeRequest;
import dev.stele.server.TestTls;
import dev.stele.server.api.RawCall.End;
import dev.stele.server.common.NodeTls;
import dev.stele.server.common.NodeTls.Mode;
import dev.stele.server.core.command.ClusterCommands.RaiseFeatureLevel;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.Key;
import dev.stele.server.net.PeerChannels;
import dev.stele.server.port.Membership;
import dev.stele.server.port.PeerIdentity;
import dev.stele.tls.TlsContext;
import dev.stele.tls.TlsFiles;
import io.grpc.Grpc;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.Status;
import io.grpc.TlsChannelCredentials;
import io.grpc.health.v1.HealthCheckRequest;
import io.grpc.health.v1.HealthGrpc;
import io.micrometer.core.instrument.Counter;
import io.micrometer.core.instrument.Gauge;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** One port for callers with TLS and without. */
@Tag("integration")
@Execution(ExecutionMode.CONCURRENT)
final class TlsPortTest {
  @TempDir private Path folder;
  private TestTls authority;
  private final List<TestNode> nodes = new ArrayList<>();
  private final List<ManagedChannel> channels = new ArrayList<>();

  @BeforeEach
  void make() throws Exception {
    authority = new TestTls(folder, "test");
  }

  @AfterEach
  void stop() {
    channels.forEach(ManagedChannel::shutdownNow);
    nodes.forEach(TestNode::close);
  }

  private TestNode node(String id, Mode mode) throws Exception {
    TestNode node = TestNode.secured(id, TestNode.LIMITS, authority.node(id, mode));
    nodes.add(node);
    return node;
  }

  private ManagedChannel channel(TestNode node, TlsFiles files) throws Exception {
    TlsContext own = TlsContext.ofClient(files);
    ManagedChannel channel =
        Grpc.newChannelBuilder(
                node.address().api(),
                TlsChannelCredentials.newBuilder()
                    .keyManager(own.keys())
                    .trustManager(own.servers())
                    .build())
            .build();
    channels.add(channel);
    return channel;
  }

  @Test
  void allowModeServesTlsAndPlaintext() throws Exception {
    TestNode node = node("n1", Mode.ALLOW);
    node.facts().put(put("desired/plain").build());
    FactsGrpc.newBlockingStub(channel(node, authority.client("alice")))
        .put(put("desired/secret").build());
    TlsFiles anonymous =
        new TlsFiles(
            folder.resolve("ca.crt"), Optional.empty(), Optional.empty(), Optional.empty());
    FactsGrpc.newBlockingStub(channel(node, anonymous)).put(put("desired/more").build());
    assertThat(node.revision()).isEqualTo(3);
    assertThat(node.meters.get("stele.api.connections").gauge().value()).isEqualTo(3);
    assertThat(node.meters.get("stele.api.plaintext.connections").gauge().value()).isEqualTo(1);
  }

  /** A silent connection must not block others. */
  @Test
  void silentConnectionsGetAQuarterOfConnectionLimit() throws Exception {
    TestNode node =
        TestNode.secured(
            "n1", TestNode.LIMITS.withConnections(8), authority.node("n1", Mode.REQUIRE));
    nodes.add(node);
    String api = node.address().api();
    int port = Integer.parseInt(api.substring(api.lastIndexOf(':') + 1));
    List<Socket> silent = new ArrayList<>();
    try {
      for (int i = 0; i < 3; i++) {
        silent.add(new Socket(InetAddress.getLoopbackAddress(), port));
      }
      await()
          .atMost(Duration.ofSeconds(20))
          .until(() ->
              node.meters.get("stele.rejected").tag("reason", "TLS_HANDSHAKE").counter().count()
                  == 1);
      await().until(() -> node.meters.get("stele.api.connections").gauge().value() == 2);
    } finally {
      for (Socket socket : silent) {
        socket.close();
      }
    }
  }

  @Test
  void requireModeServesOnlyHealthOverPlaintext() throws Exception {
    TestNode node = node("n1", Mode.REQUIRE);
    Refused refused = Refused.by(() -> node.facts().put(put("desired/a").build()));
    assertThat(refused.status().getCode()).isEqualTo(Status.Code.UNAUTHENTICATED);
    assertThat(refused.status().getDescription()).contains("accepts TLS only", "--ca");
    HealthGrpc.newBlockingStub(node.channel()).check(HealthCheckRequest.getDefaultInstance());
    assertThat(node.revision()).isZero();
  }

  @Test
  void aNodeNeedsItsOwnCertificateAndTheSecret() throws Exception {
    TestNode node = node("n1", Mode.REQUIRE);
    ManagedChannel n2 = channel(node, authority.node("n2"));
    assertThat(belonging(n2, proof("n2")).reason()).isNotEqualTo("UNAUTHENTICATED");
    assertThat(belonging(n2, new Metadata()).reason()).isEqualTo("UNAUTHENTICATED");
    End posing = belonging(n2, proof("n3"));
    assertThat(posing.status().getDescription())
        .isEqualTo(
            "the certificate is for spiffe://test/node/n2, but the caller claims to be node n3");
    assertThat(belonging(channel(node, authority.client("eve")), proof("n2")).reason())
        .isEqualTo("UNAUTHENTICATED");
  }

  @Test
  void aRemovedNodeOnlyLearnsThatItWasRemoved() throws Exception {
    TestNode node = node("n1", Mode.REQUIRE);
    node.decide(new RaiseFeatureLevel(2));
    node.decide(new RaiseFeatureLevel(3));
    ManagedChannel n2 = channel(node, authority.node("n2"));
    ManagedChannel n3 = channel(node, authority.node("n3"));
    Key denial = Key.of("stele-auth/deny/node-n2");
    RemoveNodeRequest remove = RemoveNodeRequest.newBuilder().setId("n2").build();
    ClusterBlockingStub alice =
        ClusterGrpc.newBlockingStub(channel(node, authority.client("alice")));
    node.membership.outcome = new Membership.Waiting("n2 leads", 0);
    assertThat(alice.removeNode(remove).getDone()).isFalse();
    assertThat(node.store.latest().fact(denial)).isEmpty();
    assertThat(hash(n2, "n2").reason()).isNotEqualTo("FORBIDDEN");

    node.membership.outcome = new Membership.Done();
    for (int call = 0; call < 2; call++) {
      assertThat(alice.removeNode(remove).getDone()).isTrue();
      assertThat(node.store.latest().fact(denial).orElseThrow().body())
          .isEqualTo(Bytes.utf8("spiffe://test/node/n2"));
      assertThat(node.revision()).isEqualTo(1);
    }
    // A timer closes the connection, possibly under this call. Then the failure has no reason.
    End onOldConnection = hash(n2, "n2");
    assertThat(onOldConnection.status().isOk()).isFalse();
    assertThat(onOldConnection.reason()).isIn("FORBIDDEN", "");
    node.server().revocations.sweep();
    assertThat(hash(n2, "n2").reason()).isEqualTo("FORBIDDEN");
    assertThat(hash(n3, "n3").reason()).isNotEqualTo("FORBIDDEN");
    assertThat(belonging(n2, proof("n2")).reason()).isNotEqualTo("FORBIDDEN");
  }

  private static End hash(ManagedChannel channel, String caller) {
    return RawCall.call(channel, PeerGrpc.getStateHashMethod(), proof(caller), new byte[0]);
  }

  private static End belonging(ManagedChannel channel, Metadata headers) {
    return RawCall.call(channel, PeerGrpc.getBelongingMethod(), headers, new byte[0]);
  }

  private static Metadata proof(String caller) {
    PeerIdentity identity = new PeerIdentity(caller, TestNode.SECRET);

    Map<String, String> shown = identity.shownTo("n1");
    return headers(
        PeerIdentity.MEMBER_HEADER,
        caller,
        PeerIdentity.PROOF_HEADER,
        shown.get(PeerIdentity.PROOF_HEADER));
  }

  @Test
  void connectionClosesWhenClientCertificateExpires() throws Exception {
    TestNode node = node("n1", Mode.REQUIRE);
    TlsFiles soonOver = authority.client("alice", Duration.ofSeconds(10));
    FactsGrpc.newBlockingStub(channel(node, soonOver)).put(put("desired/a").build());
    assertThat(node.meters.get("stele.api.connections").gauge().value()).isEqualTo(1);
    await()
        .atMost(Duration.ofSeconds(30))
        .until(() -> node.meters.get("stele.api.connections").gauge().value() == 0);
  }

  /** Only one side reloads its files, so the other would keep the connection and its stream. */
  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void eitherSideEndsTheStreamsOfARemovedCa(boolean atCaller) throws Exception {
    NodeTls old = authority.node(atCaller ? "n1" : "n2", Mode.REQUIRE);
    authority.renewAuthority();
    old.context().orElseThrow().refresh();
    NodeTls renewed = authority.nodeWithFastClock(atCaller ? "n2" : "n1");
    TestNode node = TestNode.secured("n1", TestNode.LIMITS, atCaller ? old : renewed);
    nodes.add(node);
    try (PeerChannels peers = new PeerChannels("test-peer")) {
      ManagedChannel channel =
          peers.to(node.address(), (atCaller ? renewed : old).context()).build();
      channels.add(channel);
      Iterator<?> stream =
          HealthGrpc.newBlockingStub(channel)
              .withDeadlineAfter(Duration.ofSeconds(60))
              .watch(HealthCheckRequest.getDefaultInstance());
      stream.next();

      authority.dropOldAuthority();
      renewed.context().orElseThrow().refresh();
      renewed.context().orElseThrow().refresh();

      assertThatThrownBy(() -> stream.forEachRemaining(status -> {}))
          .hasMessageStartingWith("UNAVAILABLE");
      channel.shutdownNow();
    }
  }

  /** Operators wait for this gauge to reach 0 before they require TLS. */
  @Test
  void aPeerClosesItsPlaintextConnectionOnceItUsesTls() throws Exception {
    TestNode leader = node("n1", Mode.ALLOW);
    NodeTls own = authority.node("n2", Mode.ALLOW);
    TestNode follower = TestNode.secured("n2", TestNode.LIMITS, own, leader.address());
    nodes.add(follower);
    follower.standing = TestNode.following(Optional.of("n1"));
    Gauge plaintext = leader.meters.get("stele.api.plaintext.connections").gauge();
    follower.facts().put(put("desired/a").build());
    assertThat(plaintext.value()).isEqualTo(1);

    own.learn(leader.address().api(), true);

    await().atMost(Duration.ofSeconds(30)).until(() -> plaintext.value() == 0);
  }

  @Test
  void peerConnectsWhileClientsHoldAllHandshakeThreadsAndPlaces() throws Exception {
    TestNode leader =
        TestNode.secured(
            "n1", TestNode.LIMITS.withConnections(8), authority.node("n1", Mode.REQUIRE));
    nodes.add(leader);
    NodeTls own = authority.node("n2", Mode.REQUIRE);
    TestNode follower = TestNode.secured("n2", TestNode.LIMITS, own, leader.address());
    nodes.add(follower);
    TlsFiles alice = authority.client("alice");
    CompletableFuture<Boolean> finished = new CompletableFuture<>();
    try {
      for (int i = 0; i < 3; i++) {
        leader.server().connections.cryptography().execute(finished::join);
      }
      for (int i = 0; i < 3; i++) {
        channel(leader, alice).getState(true);
      }
      Counter refused =
          leader.meters.get("stele.rejected").tag("reason", "TLS_HANDSHAKE").counter();
      await().atMost(Duration.ofSeconds(30)).until(() -> refused.count() > 0);

      follower.standing = TestNode.following(Optional.of("n1"));
      FactsGrpc.newBlockingStub(channel(follower, alice))
          .withDeadlineAfter(Duration.ofSeconds(30))
          .put(put("desired/a").build());
      assertThat(leader.revision()).isEqualTo(1);
    } finally {
      finished.complete(true);
    }
  }

  @Test
  void callsAreForwardedWithTls() throws Exception {
    TestNode leader = node("n1", Mode.REQUIRE);
    NodeTls own = authority.node("n2", Mode.REQUIRE);
    TestNode follower = TestNode.secured("n2", TestNode.LIMITS, own, leader.address());
    nodes.add(follower);
    follower.standing = TestNode.following(Optional.of("n1"));
    FactsGrpc.newBlockingStub(channel(follower, authority.client("alice")))
        .put(put("desired/a").build());
    assertThat(leader.revision()).isEqualTo(1);
    assertThat(leader.meters.get("stele.api.plaintext.connections").gauge().value()).isZero();
  }
}
