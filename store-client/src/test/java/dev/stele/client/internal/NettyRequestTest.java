// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.stele.client.FactKey;
import dev.stele.client.Keys;
import dev.stele.client.StoreClient;
import dev.stele.client.error.OutcomeUnknownException;
import dev.stele.client.error.Reason;
import dev.stele.client.error.UnavailableException;
import dev.stele.client.internal.concurrent.SystemScheduler;
import dev.stele.client.internal.transport.NettyChannels;
import dev.stele.client.kind.DesiredState;
import dev.stele.proto.v1.FactsGrpc;
import dev.stele.proto.v1.GetRequest;
import dev.stele.proto.v1.PutRequest;
import io.grpc.ConnectivityState;
import io.grpc.ManagedChannel;
import io.grpc.Server;
import io.grpc.Status;
import io.grpc.netty.NettyServerBuilder;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Proxy;
import java.net.ProxySelector;
import java.net.ServerSocket;
import java.net.SocketAddress;
import java.net.SocketTimeoutException;
import java.net.URI;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests requests over TCP in real time: what is sent, what is not, and what is left behind. */
@Tag("integration")
final class NettyRequestTest {
  private static final FactKey<DesiredState> WEB = Keys.desired("prod/web");
  private static final DesiredState THREE = DesiredState.replicas(3);

  /** An attempt has a third of it, which is to be enough on a busy machine, too. */
  private static final Duration A_THIRD_IS_ENOUGH = Duration.ofSeconds(12);

  private static final Duration MAX_WAIT = Duration.ofSeconds(60);

  /** Of other tests in this process, some of which gRPC ends a moment after them. */
  private final Set<Thread> others = Thread.getAllStackTraces().keySet();

  private final FakeNode node = new FakeNode(FakeCluster.header("n", "n", 1, 10));
  private final FakeNode other = new FakeNode(FakeCluster.header("o", "n", 1, 10));
  private final Server server = serve(node, 0);
  private final Server second = serve(other, 0);

  @BeforeEach
  void theOtherNodeKnowsTheLeader() {
    other.header = other.header.toBuilder().setLeaderEndpoint(address(server)).build();
  }

  @AfterEach
  void stop() throws InterruptedException {
    server.shutdownNow().awaitTermination();
    second.shutdownNow().awaitTermination();
  }

  @Test
  void theJvmsProxyCanBeIgnored() {
    AtomicInteger asked = new AtomicInteger();
    ProxySelector before = ProxySelector.getDefault();
    ProxySelector.setDefault(
        new ProxySelector() {
          @Override
          public List<Proxy> select(URI target) {
            asked.addAndGet(target.getPort() == server.getPort() ? 1 : 0);
            return List.of(Proxy.NO_PROXY);
          }

          @Override
          public void connectFailed(URI target, SocketAddress proxy, IOException failure) {}
        });
    try {
      for (boolean useProxy : List.of(false, true)) {
        try (StoreClient client =
            StoreClient.builder()
                .endpoints(address(server))
                .requestTimeout(MAX_WAIT)
                .useProxy(useProxy)
                .build()) {
          client.facts().get(WEB).join();
        }
        assertThat(asked.get() > 0).isEqualTo(useProxy);
      }
    } finally {
      ProxySelector.setDefault(before);
    }
  }

  @Test
  void failedProxyLookupIsNotRepeatedUntilACall() throws InterruptedException {
    Semaphore lookups = new Semaphore(0);
    ProxySelector before = ProxySelector.getDefault();
    ProxySelector.setDefault(
        new ProxySelector() {
          @Override
          public List<Proxy> select(URI target) {
            if (target.getPort() != server.getPort()) {
              return List.of(Proxy.NO_PROXY);
            }
            lookups.release();
            throw new IllegalStateException("the proxy is unknown");
          }

          @Override
          public void connectFailed(URI target, SocketAddress proxy, IOException failure) {}
        });
    try (NettyChannels channels =
        new NettyChannels(MAX_WAIT, "proxy", 1, Optional.empty(), Optional.empty())) {
      ManagedChannel channel = channels.open(address(server)).channel();
      assertThat(channel.getState(true)).isEqualTo(ConnectivityState.IDLE);
      assertThat(lookups.tryAcquire(MAX_WAIT.toSeconds(), TimeUnit.SECONDS)).isTrue();
      // gRPC would retry after about a second.
      assertThat(lookups.tryAcquire(2_500, TimeUnit.MILLISECONDS)).isFalse();
      channel.shutdownNow().awaitTermination(5, TimeUnit.SECONDS);
    } finally {
      ProxySelector.setDefault(before);
    }
  }

  @Test
  void brokenConnectionLeavesASessionlessWriteUnknown() throws InterruptedException {
    try (StoreClient client =
        StoreClient.builder().endpoints(both()).requestTimeout(MAX_WAIT).sessions(false).build()) {
      connect(client);
      int before = node.calls();
      int elsewhere = other.calls();
      node.isSilent();
      CompletableFuture<?> write = client.facts().put(WEB, THREE);
      await().until(() -> node.calls() > before);
      server.shutdownNow().awaitTermination();

      Failures.of(write, OutcomeUnknownException.class);
      assertThat(other.calls()).isEqualTo(elsewhere);
    }
  }

  @Test
  void brokenConnectionRetriesAWriteWithTheSameSequence() throws InterruptedException {
    try (StoreClient client = client(both(), MAX_WAIT)) {
      connect(client);
      int before = node.calls();
      node.isSilent();
      CompletableFuture<?> write = client.facts().put(WEB, THREE);
      await().until(() -> node.calls() > before);
      server.shutdownNow().awaitTermination();
      write.join();

      PutRequest first = node.received(before, PutRequest.class);
      assertThat(first.getHeader().hasSession()).isTrue();
      assertThat(other.received(other.calls() - 1, PutRequest.class)).isEqualTo(first);
    }
  }

  @Test
  void aReadWhoseConnectionBreaksIsAnsweredElsewhere() throws InterruptedException {
    try (StoreClient client = client(both(), MAX_WAIT)) {
      connect(client);
      int before = node.calls();
      node.isSilent();
      CompletableFuture<?> read = client.facts().get(WEB);
      await().until(() -> node.calls() > before);
      server.shutdownNow().awaitTermination();
      read.join();
    }
  }

  @Test
  void refusedConnectionIsADefiniteFailure() throws InterruptedException {
    String gone = address(server);
    String both = both();
    server.shutdownNow().awaitTermination();
    try (StoreClient client = client(gone, Duration.ofMillis(400))) {
      UnavailableException failure =
          Failures.of(client.facts().put(WEB, THREE), UnavailableException.class);
      assertThat(failure.mayHaveHappened()).isFalse();
    }
    try (StoreClient client = client(both, MAX_WAIT)) {
      connect(client, other);
      int before = other.calls();
      for (int i = 0; i < 10; i++) {
        client.facts().put(WEB, THREE).join();
      }
      assertThat(other.calls()).isEqualTo(before + 10);
    }
  }

  @Test
  void aWriteThatIsNotAnsweredInTimeIsUnknownAndAReadIsUnavailable() {
    try (StoreClient client = client(address(server), Duration.ofSeconds(2))) {
      // What is not even connected in time was certainly not sent.
      connect(client);
      silence(node);
      Failures.of(client.facts().put(WEB, THREE), OutcomeUnknownException.class);
      Failures.of(client.facts().get(WEB), UnavailableException.class);
    }
  }

  @Test
  void aSilentEndpointLeavesAReadTimeForAnother() {
    try (StoreClient client = client(both(), A_THIRD_IS_ENOUGH)) {
      connect(client);
      int elsewhere = other.calls();
      silence(node);
      client.facts().get(WEB).join();
      assertThat(other.calls()).isGreaterThan(elsewhere);
    }
  }

  @Test
  void aSilentEndpointLeavesAWriteTimeForAnother() {
    try (StoreClient client = client(both(), A_THIRD_IS_ENOUGH)) {
      connect(client);
      int elsewhere = other.calls();
      silence(node);
      client.facts().put(WEB, THREE).join();
      assertThat(other.calls()).isGreaterThan(elsewhere);
    }
  }

  @Test
  void anEndpointThatComesBackIsUsedAgain() throws InterruptedException {
    int port = server.getPort();
    try (StoreClient client = client(address(server), MAX_WAIT)) {
      connect(client);
      server.shutdownNow().awaitTermination();
      // A read: a write could still be sent into the dying connection, and would be unknown.
      CompletableFuture<?> read = client.facts().get(WEB);
      Server again = serve(node, port);
      try {
        read.join();
      } finally {
        again.shutdownNow().awaitTermination();
      }
    }
  }

  @Test
  void doesNotReconnectToADownNodeUntilACall() throws IOException, InterruptedException {
    int port = server.getPort();
    String away = address(server);
    server.shutdownNow().awaitTermination();
    try (NettyChannels channels =
        new NettyChannels(Duration.ofSeconds(5), "rests", 1, Optional.empty(), Optional.empty())) {
      ManagedChannel channel = channels.open(away).channel();
      FactsGrpc.FactsBlockingStub facts = FactsGrpc.newBlockingStub(channel);
      for (int i = 0; i < 2; i++) {
        assertThatThrownBy(() -> facts.get(GetRequest.getDefaultInstance()))
            .hasMessageContaining("UNAVAILABLE");
        await().until(() -> channel.getState(false) == ConnectivityState.IDLE);
      }
      try (ServerSocket restarted = new ServerSocket(port, 0, InetAddress.getLoopbackAddress())) {
        // gRPC would repeat each failed attempt after about a second, even on an idle channel.
        restarted.setSoTimeout(2_500);
        assertThatThrownBy(() -> restarted.accept().close())
            .isInstanceOf(SocketTimeoutException.class);
      }
      channel.shutdownNow().awaitTermination(5, TimeUnit.SECONDS);
    }
  }

  @Test
  void noThreadIsLeftBehind() throws InterruptedException {
    try (StoreClient client = client(both(), MAX_WAIT)) {
      connect(client);
      // Its timer has a thread once a call had to wait for its next attempt. The first may not have
      // to: when connecting to the other node takes long, this one is tried again at once.
      await()
          .atMost(MAX_WAIT)
          .ignoreExceptionsInstanceOf(CompletionException.class)
          .until(() -> {
            node.fails(Errors.of(Status.Code.UNAVAILABLE, Reason.NO_QUORUM));
            other.fails(Errors.of(Status.Code.UNAVAILABLE, Reason.NO_QUORUM));
            client.facts().put(WEB, THREE).join();
            return threads().contains(SystemScheduler.THREAD);
          });
      assertThat(threads()).anyMatch(name -> name.startsWith(DefaultStoreClient.CALL_THREAD));
    }
    await()
        .untilAsserted(() ->
            assertThat(threads()).filteredOn(name -> name.startsWith("stele-client")).isEmpty());
    stop();
    // gRPC ends the threads that clients share a moment after the last of them is closed.
    await()
        .atMost(Duration.ofSeconds(20))
        .untilAsserted(() -> assertThat(threads()).noneMatch(name -> name.startsWith("grpc-")));
  }

  /** Has a client know that {@link #node} leads, and be connected to it. */
  private void connect(StoreClient client) {
    connect(client, node);
  }

  /**
   * Calls until the client has loaded Netty. On a busy machine that may take longer than a request
   * has.
   */
  private static void connect(StoreClient client, FakeNode to) {
    await()
        .atMost(MAX_WAIT)
        .ignoreExceptionsInstanceOf(CompletionException.class)
        .until(() -> {
          client.facts().put(WEB, THREE).join();
          return to.pipeline.calls() > 0;
        });
  }

  /** Whatever it is asked from now on, it does not answer. */
  private static void silence(FakeNode node) {
    for (int i = 0; i < 100; i++) {
      node.isSilent();
    }
  }

  private String both() {
    return address(server) + "," + address(second);
  }

  private static StoreClient client(String endpoints, Duration timeout) {
    return StoreClient.builder().endpoints(endpoints).requestTimeout(timeout).build();
  }

  private List<String> threads() {
    return Thread.getAllStackTraces().keySet().stream()
        .filter(thread -> !others.contains(thread))
        .map(Thread::getName)
        .toList();
  }

  private static String address(Server server) {
    return "127.0.0.1:" + server.getPort();
  }

  private static Server serve(FakeNode node, int port) {
    NettyServerBuilder builder =
        NettyServerBuilder.forAddress(
            new InetSocketAddress(InetAddress.getLoopbackAddress(), port));
    node.services().forEach(builder::addService);
    try {
      return builder.directExecutor().build().start();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
