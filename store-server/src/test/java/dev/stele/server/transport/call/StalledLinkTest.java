// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.call;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.stele.proto.peer.v1.ConfirmTermRequest;
import dev.stele.proto.peer.v1.ConfirmTermResponse;
import dev.stele.proto.v1.FactsGrpc;
import dev.stele.proto.v1.PutResponse;
import dev.stele.server.common.NodeTls;
import dev.stele.server.core.model.Reason;
import dev.stele.server.port.Caller;
import dev.stele.server.port.CommandLog.Origin;
import dev.stele.server.port.NodeAddress;
import dev.stele.server.port.PeerIdentity;
import dev.stele.server.port.Ticker;
import dev.stele.server.request.Call;
import dev.stele.server.request.CallResult;
import dev.stele.server.request.Forwarded;
import dev.stele.server.request.LocalRequest;
import dev.stele.server.request.Source;
import dev.stele.server.transport.EventLoops;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.time.Duration;
import java.util.HexFormat;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A link that takes nothing more for a while: what was written to it arrives when it heals. */
@Tag("integration")
final class StalledLinkTest {
  /** HTTP/2: streams may have 2 GiB under way, and so may the connection. */
  private static final byte[] READY =
      HexFormat.of()
          .parseHex("000006040000000000" + "00047fffffff" + "000004080000000000" + "7ffe0000");

  /** More than the system keeps for a connection. */
  private static final int CALLS = 12;

  @Test
  void bufferedForwardHasUnknownOutcome() throws Exception {
    try (ServerSocket listener = new ServerSocket();
        EventLoops loops = new EventLoops("stele-api", 1);
        PeerClient peers =
            new PeerClient(loops, Ticker.SYSTEM, new PeerIdentity("n2", "secret"), NodeTls.OFF)) {
      listener.setReceiveBufferSize(4_096);
      listener.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0));
      CompletableFuture<Socket> leader = CompletableFuture.supplyAsync(() -> greet(listener));
      NodeAddress address = new NodeAddress("n1", "127.0.0.1:" + listener.getLocalPort(), "h:1");
      for (int i = 0; i < CALLS; i++) {
        assertThat(forward(peers, address, 1 << 20, Duration.ofMinutes(1))).isNotDone();
      }
      // Until the connection is made nothing is sent; what goes out with it is ahead of the bulk.
      await().until(() -> small(peers, address, 1) instanceof Forwarded.Answered);
      assertThat(small(peers, address, 4))
          .isInstanceOfSatisfying(Forwarded.Answered.class, StalledLinkTest::assertUnknown);
      leader.get(30, TimeUnit.SECONDS).close();
    }
  }

  @Test
  void aQueryThatTimesOutSaysWhyItHadNoConnection() throws Exception {
    try (Socket notListening = new Socket();
        EventLoops loops = new EventLoops("stele-api", 1);
        PeerClient peers =
            new PeerClient(loops, Ticker.SYSTEM, new PeerIdentity("n2", "secret"), NodeTls.OFF)) {
      notListening.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0));
      NodeAddress address =
          new NodeAddress("n1", "127.0.0.1:" + notListening.getLocalPort(), "h:1");

      PeerClient.PeerAnswer<ConfirmTermResponse> answer =
          peers
              .<ConfirmTermResponse>ask(
                  address,
                  Duration.ofSeconds(3),
                  (stub, observer) ->
                      stub.confirmTerm(ConfirmTermRequest.getDefaultInstance(), observer))
              .join();

      assertThat(answer.whyNot())
          .contains("did not answer within", "Connection refused")
          .hasLineCount(1);
    }
  }

  @Test
  void aCallersTimeGoesToASlowPeerButNotToADeadOne() throws Exception {
    try (ServerSocket slow = new ServerSocket(0, 1, InetAddress.getLoopbackAddress());
        Socket dead = new Socket();
        EventLoops loops = new EventLoops("stele-api", 1);
        PeerClient peers =
            new PeerClient(loops, Ticker.SYSTEM, new PeerIdentity("n2", "secret"), NodeTls.OFF)) {
      dead.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0));

      assertThat(whyNoAnswer(peers, slow.getLocalPort())).contains("within 4000 ms");
      assertThat(whyNoAnswer(peers, dead.getLocalPort())).contains("within 1000 ms");
    }
  }

  private static String whyNoAnswer(PeerClient peers, int port) {
    return peers
        .<ConfirmTermResponse>askBefore(
            new NodeAddress("n1", "127.0.0.1:" + port, "h:1"),
            Ticker.SYSTEM.nanos() + Duration.ofMinutes(1).toNanos(),
            (stub, observer) -> stub.confirmTerm(ConfirmTermRequest.getDefaultInstance(), observer))
        .join()
        .whyNot();
  }

  /** A call whose time is over before it reaches the connection is not sent. */
  private static Forwarded<PutResponse> small(PeerClient peers, NodeAddress leader, int seconds)
      throws Exception {
    // Just large enough to share the stalled connection.
    int bytes = Math.toIntExact(PeerClient.SMALL_BYTES + 1L);
    return forward(peers, leader, bytes, Duration.ofSeconds(seconds)).get(20, TimeUnit.SECONDS);
  }

  private static void assertUnknown(Forwarded.Answered<?> answered) {
    assertThat(answered.answer())
        .isInstanceOfSatisfying(
            CallResult.Failed.class,
            failed -> assertThat(failed.failure().reason()).isEqualTo(Reason.OUTCOME_UNKNOWN));
  }

  private static Socket greet(ServerSocket listener) {
    try {
      Socket socket = listener.accept();
      socket.getOutputStream().write(READY);
      return socket;
    } catch (IOException e) {
      throw new AssertionError(e);
    }
  }

  private static CompletableFuture<Forwarded<PutResponse>> forward(
      PeerClient peers, NodeAddress leader, int bytes, Duration timeout) {
    long deadline = Ticker.SYSTEM.nanos() + timeout.toNanos();
    Source source = new Source(Optional.empty(), false, Origin.STORE, Caller.ANONYMOUS);
    return peers.forward(
        new Call(source, new LocalRequest(bytes), deadline, Ticker.SYSTEM),
        FactsGrpc.getPutMethod(),
        new byte[bytes],
        leader,
        false);
  }
}
