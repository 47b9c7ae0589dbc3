// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.call;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.proto.v1.PutRequest;
import dev.stele.proto.v1.PutResponse;
import dev.stele.server.core.model.Reason;
import dev.stele.server.request.CallResult;
import dev.stele.server.request.Failure;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

@Tag("integration")
final class ServedCallTest {
  private final FakeCall inbound = FakeCall.of();
  private final CompletableFuture<CallResult<PutResponse>> result = new CompletableFuture<>();
  private final AtomicInteger cancellations = new AtomicInteger();

  @AfterEach
  void stop() {
    inbound.close();
  }

  @Test
  void cancellationReachesARunningHandler() {
    served().ended(false);
    assertThat(cancellations).hasValue(1);
  }

  /** They can hold the leader's response, for as long as a slow client keeps the call open. */
  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void cancelActionsAreDroppedWhenTheHandlerFinishes(boolean succeeds) {
    InboundCall.Listener listener = served();
    result.complete(
        succeeds
            ? new CallResult.Given<>(PutResponse.getDefaultInstance())
            : new CallResult.Failed<>(Failure.of(Reason.NO_QUORUM, "no leader")));
    listener.ended(false);
    assertThat(cancellations).hasValue(0);
  }

  private InboundCall.Listener served() {
    UnaryCall.Handler<PutRequest, PutResponse> handler =
        (call, request) -> {
          call.onCancel(cancellations::incrementAndGet);
          return result;
        };
    CallRuntime runtime = new CallRuntime(() -> FakeCall.NOW, (what, cause) -> {}, null);
    InboundCall.Listener listener = UnaryCall.server(handler, runtime).start(inbound);
    listener.message(new byte[0]);
    listener.halfClose();
    return listener;
  }
}
