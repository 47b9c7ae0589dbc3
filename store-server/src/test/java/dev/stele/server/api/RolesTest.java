// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api;

import static dev.stele.server.api.RawCall.headers;
import static dev.stele.server.api.RawCall.peerHeaders;
import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.port.PeerIdentity;
import dev.stele.server.transport.call.Role;
import dev.stele.server.transport.call.Rpc;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Walks every method that is served: each has a role, and strangers don't get at the peers' ones.
 */
@Tag("integration")
final class RolesTest {
  private static final byte[] NOTHING = new byte[0];

  /** Even nodes may not call these. */
  private static final List<String> RELAYS_ONLY =
      List.of("stele.peer.v1.Peer/Entries", "stele.peer.v1.Peer/RegisterRelay");

  private static TestNode node;

  @BeforeAll
  static void start() throws IOException {
    node = TestNode.formed("n1");
  }

  @AfterAll
  static void stop() {
    node.close();
  }

  static Stream<MethodDescriptor<?, ?>> served() {
    return node.server().rpcs().stream().map(Rpc::method);
  }

  private static Role role(MethodDescriptor<?, ?> method) {
    return node.server().rpcs().stream()
        .filter(rpc -> rpc.method().equals(method))
        .findAny()
        .orElseThrow()
        .role();
  }

  /** What a stranger might try. */
  private static List<Metadata> strangers() {
    return List.of(
        peerHeaders("n2", "guessed"),
        headers(PeerIdentity.MEMBER_HEADER, "n2", PeerIdentity.SECRET_HEADER, TestNode.SECRET),
        peerHeaders("n2", TestNode.SECRET + "x"),
        headers(PeerIdentity.MEMBER_HEADER, "n2"),
        headers(PeerIdentity.SECRET_HEADER, TestNode.SECRET),
        proof("n2", "n3"),
        headers(PeerIdentity.MEMBER_HEADER, "n3", PeerIdentity.PROOF_HEADER, ofN2("n1")),
        headers(
            PeerIdentity.MEMBER_HEADER,
            "n2",
            PeerIdentity.PROOF_HEADER,
            "",
            PeerIdentity.SECRET_HEADER,
            TestNode.SECRET),
        headers("stele-forwarded", "n2"),
        headers("stele-caller", "CLIENT spiffe%3A%2F%2Fprod%2Fclient%2Fadmin "));
  }

  /** What the node {@code caller} shows to {@code called}. */
  private static Metadata proof(String caller, String called) {
    Map<String, String> shown = new PeerIdentity(caller, TestNode.SECRET).shownTo(called);
    return headers(
        shown.entrySet().stream()
            .flatMap(header -> Stream.of(header.getKey(), header.getValue()))
            .toArray(String[]::new));
  }

  private static String ofN2(String called) {
    return new PeerIdentity("n2", TestNode.SECRET).shownTo(called).get(PeerIdentity.PROOF_HEADER);
  }

  @Test
  void allServicesAreWalked() {
    assertThat(served().map(MethodDescriptor::getServiceName).distinct())
        .containsExactlyInAnyOrder(
            "stele.v1.Facts",
            "stele.v1.Pipeline",
            "stele.v1.Cluster",
            "stele.v1.Watch",
            "stele.v1.Leases",
            "stele.v1.Members",
            "stele.v1.Claims",
            "stele.v1.Tenants",
            "stele.v1.Maintenance",
            "stele.v1.Diagnostics",
            "stele.peer.v1.Peer",
            "stele.peer.v1.EtcdPeer",
            "stele.peer.v1.EtcdRoster",
            "grpc.health.v1.Health",
            "grpc.reflection.v1.ServerReflection",
            "grpc.reflection.v1alpha.ServerReflection");
  }

  @ParameterizedTest
  @MethodSource("served")
  void methodRejectsCallersWithoutItsRole(MethodDescriptor<?, ?> method) {
    Role role = role(method);
    for (Metadata stranger : strangers()) {
      refusesUnauthenticated(method, stranger);
    }
    if (role == Role.PEER) {
      refusesUnauthenticated(method, new Metadata());
    } else {
      assertThat(RawCall.call(node.channel(), method, new Metadata(), NOTHING).status().getCode())
          .isNotIn(Status.Code.UNAUTHENTICATED, Status.Code.PERMISSION_DENIED);
    }
    if (RELAYS_ONLY.contains(method.getFullMethodName())) {
      return;
    }
    for (Metadata peer : List.of(peerHeaders("n2", TestNode.SECRET), proof("n2", "n1"))) {
      assertThat(RawCall.call(node.channel(), method, peer, NOTHING).status().getCode())
          .isNotIn(Status.Code.UNAUTHENTICATED, Status.Code.PERMISSION_DENIED);
    }
  }

  private static void refusesUnauthenticated(MethodDescriptor<?, ?> method, Metadata headers) {
    RawCall.End end = RawCall.call(node.channel(), method, headers, NOTHING);
    assertThat(end.status().getCode())
        .as("%s with %s", method.getFullMethodName(), headers)
        .isEqualTo(Status.Code.UNAUTHENTICATED);
    assertThat(end.reason()).isEqualTo("UNAUTHENTICATED");
  }

  @Test
  void onlyThePeersServiceNeedsAPeer() {
    assertThat(
            served()
                .filter(method -> role(method) == Role.PEER)
                .map(MethodDescriptor::getServiceName)
                .distinct())
        .containsExactlyInAnyOrder("stele.peer.v1.Peer", "stele.peer.v1.EtcdPeer");
  }
}
