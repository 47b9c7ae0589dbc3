// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.google.protobuf.ByteString;
import dev.stele.client.FactKey;
import dev.stele.client.Keys;
import dev.stele.client.StoreClient;
import dev.stele.client.error.CompareFailedException;
import dev.stele.client.error.OutcomeUnknownException;
import dev.stele.client.error.Reason;
import dev.stele.client.error.SteleException;
import dev.stele.client.error.UnavailableException;
import dev.stele.proto.v1.Fact;
import dev.stele.proto.v1.GetRequest;
import dev.stele.proto.v1.GetResponse;
import dev.stele.proto.v1.PutRequest;
import io.grpc.Server;
import io.grpc.Status;
import io.grpc.netty.shaded.io.grpc.netty.NettyServerBuilder;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Tests requests with a connection each: they end as those of other clients do. */
final class ShortLivedRequestTest {
  private static final FactKey<byte[]> LOGO = Keys.raw("blobs/logo");

  /** An attempt has a third of it, on a busy machine too. */
  private static final Duration ENOUGH = Duration.ofSeconds(30);

  private static final Duration SOON = Duration.ofMillis(600);

  private final FakeNode node = new FakeNode(FakeCluster.header("n", "n", 1, 10));
  private Server server;

  @BeforeEach
  void serve() throws IOException {
    NettyServerBuilder builder =
        NettyServerBuilder.forAddress(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0));
    node.services().forEach(builder::addService);
    server = builder.directExecutor().build().start();
  }

  @AfterEach
  void stop() throws InterruptedException {
    server.shutdownNow().awaitTermination();
  }

  @Test
  void largeBodiesArriveWhole() {
    byte[] body = new byte[3 << 20];
    new Random(1).nextBytes(body);
    node.answers(
        GetResponse.newBuilder()
            .setHeader(node.header)
            .setFact(
                Fact.newBuilder()
                    .setKey(ByteString.copyFromUtf8(LOGO.text()))
                    .setBody(ByteString.copyFrom(body)))
            .build());
    try (StoreClient client = client()) {
      assertThat(client.facts().get(LOGO).join().fact().orElseThrow().body()).isEqualTo(body);
      client.facts().put(LOGO, body).join();
    }
    assertThat(node.received(0, GetRequest.class).getKey().toStringUtf8()).isEqualTo(LOGO.text());
    PutRequest put = node.received(1, PutRequest.class);
    assertThat(put.getBody().toByteArray()).isEqualTo(body);
    assertThat(put.getHeader().hasSession()).isTrue();
  }

  @Test
  void aRefusalComesWithItsDetails() {
    Map<String, String> details = Map.of("revision", "7", "more", "long ".repeat(200));
    node.fails(Errors.of(Status.Code.FAILED_PRECONDITION, Reason.COMPARE_FAILED, details));
    try (StoreClient client = client()) {
      CompareFailedException refused =
          Failures.of(client.facts().put(LOGO, new byte[1]), CompareFailedException.class);
      assertThat(refused.getMessage()).contains("because of COMPARE_FAILED");
    }
  }

  @Test
  void whatIsNotReachedSaysSoInTheSameWords() throws IOException {
    int nobody;
    try (ServerSocket free = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      nobody = free.getLocalPort();
    }
    assertThat(failure(nobody, true)).isEqualTo(failure(nobody, false)).contains("refused");
  }

  private static String failure(int port, boolean shortLived) {
    try (StoreClient client = client(port, shortLived, SOON)) {
      SteleException failure =
          Failures.of(client.facts().put(LOGO, new byte[1]), UnavailableException.class);
      assertThat(failure.mayHaveHappened()).isFalse();
      return String.valueOf(failure.getMessage());
    }
  }

  @Test
  void aWriteWithoutAnAnswerIsUnknownOnceItIsSent() {
    try (StoreClient client = client(server.getPort(), true, SOON)) {
      await()
          .ignoreExceptionsInstanceOf(CompletionException.class)
          .until(() -> client.facts().get(LOGO).join().info().revision() > 0);
      node.isSilent();
      OutcomeUnknownException unknown =
          Failures.of(client.facts().put(LOGO, new byte[1]), OutcomeUnknownException.class);
      assertThat(unknown.getMessage()).contains("timed out waiting for a response");
    }
  }

  @Test
  void closingTheClientEndsWhatIsUnderWay() {
    CompletableFuture<?> read;
    try (StoreClient client = client()) {
      node.isSilent();
      read = client.facts().get(LOGO);
      await().until(() -> node.calls() > 0);
    }
    Failures.of(read, UnavailableException.class);
  }

  @Test
  void whatSpeaksNoHttp2IsUnavailable() throws IOException {
    try (ServerSocket other = new ServerSocket(0, 9, InetAddress.getLoopbackAddress());
        StoreClient client = client(other.getLocalPort(), true, SOON)) {
      CompletableFuture<?> read = client.facts().get(LOGO);
      try (Socket asked = other.accept()) {
        asked
            .getOutputStream()
            .write("HTTP/1.1 400 Bad Request\r\n\r\n".getBytes(StandardCharsets.US_ASCII));
        other.close();
        Failures.of(read, UnavailableException.class);
      }
    }
  }

  private StoreClient client() {
    return client(server.getPort(), true, ENOUGH);
  }

  private static StoreClient client(int port, boolean shortLived, Duration timeout) {
    return StoreClient.builder()
        .endpoints("127.0.0.1:" + port)
        .requestTimeout(timeout)
        .shortLived(shortLived)
        .sessions(timeout.equals(ENOUGH))
        .build();
  }
}
