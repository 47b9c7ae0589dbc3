// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowableOfType;
import static org.awaitility.Awaitility.await;

import dev.stele.proto.v1.ClusterGrpc;
import dev.stele.proto.v1.HelloRequest;
import dev.stele.proto.v1.HelloResponse;
import dev.stele.proto.v1.LeaseRef;
import dev.stele.proto.v1.LeasesGrpc;
import dev.stele.proto.v1.RenewLeaseRequest;
import dev.stele.proto.v1.StatusRequest;
import dev.stele.proto.v1.WatchResponse.ResponseCase;
import dev.stele.server.core.auth.Principal;
import dev.stele.server.core.command.CallerCommand;
import dev.stele.server.core.command.ClusterCommands.RaiseFeatureLevel;
import dev.stele.server.core.command.Expect;
import dev.stele.server.core.command.FactCommands.Put;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.Reason;
import dev.stele.server.port.Caller;
import dev.stele.server.port.ReadIndex;
import io.grpc.Channel;
import io.grpc.ClientInterceptors;
import io.grpc.Metadata;
import io.grpc.Status;
import io.grpc.Status.Code;
import io.grpc.StatusRuntimeException;
import io.grpc.stub.MetadataUtils;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A right that was given counts at once, also at a node that has not applied it yet. */
@Tag("integration")
final class NewRightsTest {
  private static final HelloRequest HELLO = HelloRequest.getDefaultInstance();

  private TestNode node;

  @BeforeEach
  void start() throws IOException {
    node = TestNode.formed("n1");
    node.decide(new RaiseFeatureLevel(2));
    node.decide(new RaiseFeatureLevel(3));
    put("stele-auth/role/r", "read config/\nwrite lease/\nread cluster");
    put("stele-auth/mode", "enforce");
    node.gate =
        gate(() ->
            CompletableFuture.supplyAsync(() -> {
              put("stele-auth/grant/alice", "name alice\nrole r");
              return new ReadIndex.Admitted();
            }));
  }

  @AfterEach
  void stop() {
    node.close();
  }

  @Test
  void newlyGrantedFirstRoleAdmitsCaller() {
    assertThat(ClusterGrpc.newBlockingStub(as("alice")).hello(HELLO).hasHeader()).isTrue();
  }

  @Test
  void newlyGrantedClusterRightAllowsStatus() {
    var status =
        ClusterGrpc.newBlockingStub(as("alice")).status(StatusRequest.getDefaultInstance());
    assertThat(status.getNodesList()).isNotEmpty();
  }

  @Test
  void newlyGrantedRightAllowsWatchFromPastRevision() {
    try (WatchCall call = WatchCall.open(as("alice"))) {
      call.send(WatchCall.create(1, "config/").setFromRevision(1)).next(1, ResponseCase.CREATED);
    }
  }

  @Test
  void aLeaseIsRenewed() {
    LeaseRef.Builder lease = LeaseRef.newBuilder().setName("a").setToken(1);
    RenewLeaseRequest renew = RenewLeaseRequest.newBuilder().setLease(lease).build();
    assertThat(LeasesGrpc.newBlockingStub(as("alice")).renew(renew).getTtlMillis()).isPositive();
    assertThat(failure(() -> LeasesGrpc.newBlockingStub(as("bob")).renew(renew)).getCode())
        .isEqualTo(Code.PERMISSION_DENIED);
  }

  @Test
  void callerWithoutRoleIsRejected() {
    assertThat(hello("bob").getCode()).isEqualTo(Code.PERMISSION_DENIED);
  }

  @Test
  void nodeWithoutQuorumReportsItCannotCheckRights() {
    ReadIndex.Admission alone = new ReadIndex.Denied(Reason.NO_QUORUM, "no leader is known");
    node.gate = gate(() -> CompletableFuture.completedFuture(alone));
    Status answer = hello("alice");
    assertThat(answer.getCode()).isEqualTo(Code.UNAVAILABLE);
    assertThat(answer.getDescription()).contains("alice has no role", "no leader is known");
  }

  @Test
  void limitsRejectionsWaitingForQuorumCheck() throws Exception {
    AtomicInteger waiting = new AtomicInteger();
    CompletableFuture<ReadIndex.Admission> majority = new CompletableFuture<>();
    node.gate =
        gate(() -> {
          waiting.incrementAndGet();
          return majority;
        });
    List<Future<HelloResponse>> calls = new ArrayList<>();
    // One caller's share of UNCONFIRMED_MAX.
    for (int i = 0; i < 88; i++) {
      calls.add(ClusterGrpc.newFutureStub(as("alice")).hello(HELLO));
    }
    await().atMost(Duration.ofMinutes(1)).until(() -> waiting.get() == calls.size());
    assertThat(hello("alice").getCode()).isEqualTo(Code.RESOURCE_EXHAUSTED);

    put("stele-auth/grant/alice", "name alice\nrole r");
    majority.complete(new ReadIndex.Admitted());
    for (Future<HelloResponse> call : calls) {
      assertThat(call.get().hasHeader()).isTrue();
    }
    assertThat(hello("bob").getCode()).isEqualTo(Code.PERMISSION_DENIED);
  }

  private static ReadIndex gate(Supplier<CompletableFuture<ReadIndex.Admission>> confirmation) {
    return new TestNode.OpenGate() {
      @Override
      public CompletableFuture<Admission> linearizable(long deadlineNanos) {
        return confirmation.get();
      }
    };
  }

  private void put(String key, String body) {
    Put put = new Put(Key.of(key), Bytes.utf8(body), Expect.ANYTHING, Optional.empty(), List.of());
    Principal admin = new Principal("n1", Principal.Kind.NODE, "");
    assertThat(node.decide(new CallerCommand(admin, put))).isInstanceOf(Put.Written.class);
  }

  private Status hello(String client) {
    return failure(() -> ClusterGrpc.newBlockingStub(as(client)).hello(HELLO));
  }

  private static Status failure(Supplier<?> call) {
    return catchThrowableOfType(StatusRuntimeException.class, call::get).getStatus();
  }

  /** Calls as another node does when it forwards the calls of {@code client}. */
  private Channel as(String client) {
    Metadata headers = RawCall.peerHeaders("n2", TestNode.SECRET);
    Caller caller = new Caller(client, Caller.Kind.CLIENT, "");
    headers.merge(RawCall.headers("stele-forwarded", "c1", "stele-caller", caller.text()));
    return ClientInterceptors.intercept(
        node.channel(), MetadataUtils.newAttachHeadersInterceptor(headers));
  }
}
