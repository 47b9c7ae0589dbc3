// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.call;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.proto.v1.FactsGrpc;
import dev.stele.proto.v1.PutRequest;
import dev.stele.proto.v1.PutResponse;
import dev.stele.server.common.AccessGuard;
import dev.stele.server.common.NodeTls;
import dev.stele.server.memory.HeapShares;
import dev.stele.server.memory.MemoryBudget;
import dev.stele.server.port.Caller;
import dev.stele.server.port.Caller.Kind;
import dev.stele.server.port.CommandLog.Origin;
import dev.stele.server.port.PeerIdentity;
import dev.stele.server.port.ReadIndex;
import dev.stele.server.storage.MapStateStore;
import dev.stele.server.transport.Connection;
import dev.stele.server.transport.ConnectionLimiter;
import io.grpc.Attributes;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.ServerCall;
import io.grpc.Status;
import io.grpc.netty.shaded.io.netty.channel.embedded.EmbeddedChannel;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Who a call is said to be of. */
final class AuthInterceptorTest {
  private static final Caller ALICE = new Caller("spiffe://prod/client/alice", Kind.CLIENT, "a1");
  private static final Caller NODE = new Caller("spiffe://prod/node/n2", Kind.NODE, "b2");

  private static final Instant EXPIRES = Instant.parse("2100-01-01T00:00:00Z");

  private final ScheduledExecutorService timer = Executors.newSingleThreadScheduledExecutor();
  private final ConnectionLimiter limiter =
      new ConnectionLimiter(
          "n1",
          10,
          new MemoryBudget(HeapShares.ofThisProcess(), () -> 0),
          NodeTls.OFF,
          timer,
          new SimpleMeterRegistry());
  private final Connection connection =
      new Connection(new Origin("n1/1"), new EmbeddedChannel(), limiter);
  private final MapStateStore store = new MapStateStore();
  private final AccessGuard accesses =
      new AccessGuard(
          new SimpleMeterRegistry(),
          () -> 0,
          () -> {
            throw new IllegalStateException("nobody reads");
          },
          Duration.ZERO);
  private final TokenCallers tokens =
      new TokenCallers(store, new NoGate(), accesses, Clock.systemUTC(), Runnable::run);
  private final AuthInterceptor auth =
      new AuthInterceptor(
          Map.of(FactsGrpc.getPutMethod().getFullMethodName(), Role.BY_REQUEST),
          new PeerIdentity("n1", "secret"),
          Optional::empty,
          node -> true,
          store,
          new NoGate(),
          accesses,
          tokens,
          new Revocations(store, accesses, tokens, limiter, Clock.systemUTC()),
          () -> 0);

  @AfterEach
  void stop() {
    timer.shutdownNow();
    limiter.close();
    store.close();
  }

  @Test
  void clientIsIdentifiedByCertificate() {
    assertThat(callerOf(new Metadata())).isEqualTo(Caller.ANONYMOUS);
    connection.identified(ALICE, id -> false, EXPIRES);
    assertThat(callerOf(new Metadata())).isEqualTo(ALICE);
  }

  @Test
  void forwardedCallIsAttributedToClient() {
    Metadata forwarded = ofNode("n2");
    forwarded.put(Credentials.FORWARDED, "n2/7");
    assertThat(callerOf(forwarded)).isEqualTo(Caller.ANONYMOUS);
    forwarded.put(Credentials.CALLER, ALICE.text());
    assertThat(callerOf(forwarded)).isEqualTo(ALICE);
    connection.identified(NODE, "n2"::equals, EXPIRES);
    assertThat(callerOf(forwarded)).isEqualTo(ALICE);
  }

  @Test
  void nodesOwnCallIsAttributedToNode() {
    assertThat(callerOf(ofNode("n2"))).isEqualTo(Caller.nodeWithSecret("n2"));
    connection.identified(NODE, "n2"::equals, EXPIRES);
    assertThat(callerOf(ofNode("n2"))).isEqualTo(NODE);
  }

  @Test
  void forwardedIdentityRequiresPeerProof() {
    Metadata posing = new Metadata();
    posing.put(Credentials.CALLER, ALICE.text());
    assertThat(callerOf(posing)).isNull();
    connection.identified(ALICE, id -> false, EXPIRES);
    assertThat(callerOf(ofNode("n2"))).isNull();
  }

  /** A header that earlier releases did not read means nothing before there are permissions. */
  @Test
  void tokenIsIgnoredWithoutPermissions() {
    connection.identified(ALICE, id -> false, EXPIRES);
    Metadata headers = new Metadata();
    headers.put(Credentials.TOKEN, "Bearer stele_1");
    assertThat(callerOf(headers)).isEqualTo(ALICE);
  }

  /** Nobody has to wait for a majority here. */
  private static final class NoGate implements ReadIndex {
    @Override
    public CompletableFuture<Admission> linearizable(long deadlineNanos) {
      throw new IllegalStateException("nobody asks");
    }

    @Override
    public CompletableFuture<Admission> atLeast(long revision, long deadlineNanos) {
      throw new IllegalStateException("nobody asks");
    }
  }

  private static Metadata ofNode(String id) {
    return Credentials.of(new PeerIdentity(id, "secret"), "n1");
  }

  /** Null when the call was refused. */
  private Caller callerOf(Metadata headers) {
    AtomicReference<Caller> seen = new AtomicReference<>();
    ServerCall.Listener<PutRequest> unused =
        auth.interceptCall(
            new Put(),
            headers,
            (call, metadata) -> {
              seen.set(CallRuntime.SOURCE.get().caller());
              return new ServerCall.Listener<>() {};
            });
    return seen.get();
  }

  private final class Put extends ServerCall<PutRequest, PutResponse> {
    @Override
    public Attributes getAttributes() {
      return Attributes.newBuilder().set(Connection.KEY, connection).build();
    }

    @Override
    public MethodDescriptor<PutRequest, PutResponse> getMethodDescriptor() {
      return FactsGrpc.getPutMethod();
    }

    @Override
    public void request(int messages) {}

    @Override
    public void sendHeaders(Metadata headers) {}

    @Override
    public void sendMessage(PutResponse message) {}

    @Override
    public void close(Status status, Metadata trailers) {}

    @Override
    public boolean isCancelled() {
      return false;
    }
  }
}
