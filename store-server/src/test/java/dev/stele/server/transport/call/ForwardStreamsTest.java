// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.call;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.proto.v1.FactsGrpc;
import dev.stele.server.core.model.Reason;
import dev.stele.server.port.Caller;
import dev.stele.server.port.CommandLog.Origin;
import dev.stele.server.port.NodeAddress;
import dev.stele.server.request.Call;
import dev.stele.server.request.CallResult;
import dev.stele.server.request.Forwarded;
import dev.stele.server.request.Request;
import dev.stele.server.request.Source;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import java.io.InputStream;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/** Which batches share a gRPC call, and how each batch ends. */
final class ForwardStreamsTest {
  private static final Duration TIMEOUT = Duration.ofSeconds(5);

  private static final Request REQUEST =
      new Request() {
        @Override
        public long bytes() {
          return 1;
        }

        @Override
        public <R> CompletableFuture<Forwarded<R>> forward(Call call, NodeAddress node) {
          throw new AssertionError();
        }
      };

  private final List<Leader<?, ?>> calls = new ArrayList<>();
  private final Queue<Runnable> timers = new ArrayDeque<>();
  private final List<Duration> delays = new ArrayList<>();
  private final ForwardStreams streams =
      new ForwardStreams(
          new Channel() {
            @Override
            public <Q, R> ClientCall<Q, R> newCall(
                MethodDescriptor<Q, R> method, CallOptions options) {
              Leader<Q, R> call = new Leader<>(method);
              calls.add(call);
              return call;
            }

            @Override
            public String authority() {
              return "leader";
            }
          },
          (task, delay) -> {
            timers.add(task);
            delays.add(delay);
          });

  private record Batch(Call call, List<Forwarded<Object>> outcomes) {
    CallResult<Object> result() {
      assertThat(outcomes).hasSize(1);
      return ((Forwarded.Answered<Object>) outcomes.getFirst()).answer();
    }

    Reason reason() {
      return ((CallResult.Failed<Object>) result()).failure().reason();
    }
  }

  private Batch send(String origin, Caller caller) {
    Source source = new Source(Optional.empty(), false, new Origin(origin), caller);
    Batch batch =
        new Batch(new Call(source, REQUEST, TIMEOUT.toNanos(), () -> 0), new ArrayList<>());
    streams.send(
        new ForwardedCall<>(
            batch.call, FactsGrpc.getPutMethod(), new byte[1], "n2", batch.outcomes::add),
        Metadata::new);
    return batch;
  }

  private Batch send() {
    return send("a", Caller.ANONYMOUS);
  }

  /** Leaves one stream that has carried a batch. */
  private Leader<?, ?> idleStream() {
    send();
    calls.getLast().respond();
    return calls.getLast();
  }

  @Test
  void consecutiveBatchesShareACallAndConcurrentOnesDoNot() {
    Leader<?, ?> first = idleStream();
    Batch second = send();
    Batch third = send();
    calls.getLast().respond();

    assertThat(calls).hasSize(2);
    assertThat(first.requests).isEqualTo(2);
    assertThat(second.outcomes).isEmpty();
    assertThat(third.result()).isInstanceOf(CallResult.Passed.class);
  }

  @Test
  void anotherCallerOrConnectionGetsAnotherCall() {
    Leader<?, ?> first = idleStream();
    send("a", Caller.nodeWithSecret("n3"));
    send("b", Caller.ANONYMOUS);

    assertThat(calls).hasSize(3);
    assertThat(first.requests).isEqualTo(1);
  }

  @Test
  void cancellationEndsOnlyItsOwnBatch() {
    Batch answered = send();
    calls.getFirst().respond();
    Batch waiting = send();

    answered.call.cancel();
    assertThat(calls.getFirst().cancelled).isFalse();
    waiting.call.cancel();
    assertThat(calls.getFirst().cancelled).isTrue();
    calls.getFirst().listener().onClose(Status.CANCELLED, new Metadata());
    assertThat(waiting.reason()).isEqualTo(Reason.OUTCOME_UNKNOWN);
  }

  @Test
  void batchOnABrokenStreamHasAnUnknownOutcome() {
    Leader<?, ?> stream = idleStream();
    Batch lost = send();
    stream.listener().onClose(Status.UNAVAILABLE, new Metadata());
    send();

    assertThat(lost.reason()).isEqualTo(Reason.OUTCOME_UNKNOWN);
    assertThat(calls).hasSize(2);
  }

  @Test
  void batchOnAStreamThatTheLeaderHasEndedWasNotSent() {
    Leader<?, ?> stream = idleStream();
    Batch unread = send();
    stream.endAfter(1);

    assertThat(unread.outcomes).singleElement().isInstanceOf(Forwarded.NotSent.class);
  }

  @Test
  void batchThatTheLeaderHasReadButNotAnsweredHasAnUnknownOutcome() {
    Leader<?, ?> stream = idleStream();
    Batch lost = send();
    stream.endAfter(2);

    assertThat(lost.reason()).isEqualTo(Reason.OUTCOME_UNKNOWN);
  }

  @Test
  void oldStreamEndsItsLastBatchAtTheDeadline() {
    Leader<?, ?> stream = idleStream();
    Batch last = send();

    timers.remove().run();
    assertThat(stream.halfClosed).isTrue();
    assertThat(last.outcomes).isEmpty();
    timers.remove().run();

    assertThat(delays).containsExactly(ForwardStreams.LIFETIME, TIMEOUT);
    assertThat(stream.cancelled).isTrue();
    assertThat(last.reason()).isEqualTo(Reason.OUTCOME_UNKNOWN);
  }

  @Test
  void oldStreamTakesNoMoreBatches() {
    Leader<?, ?> stream = idleStream();
    timers.remove().run();
    send();

    assertThat(stream.halfClosed).isTrue();
    assertThat(stream.requests).isEqualTo(1);
  }

  @Test
  void batchesBeyondTheLimitGetOrdinaryCalls() {
    for (int i = 0; i <= ForwardStreams.MAX_OPEN; i++) {
      send();
    }

    assertThat(calls).filteredOn(call -> call.halfClosed).containsExactly(calls.getLast());
  }

  /** The far end of one gRPC call. */
  private static final class Leader<Q, R> extends ClientCall<Q, R> {
    private final MethodDescriptor<Q, R> method;
    private final List<Listener<R>> listeners = new ArrayList<>();
    int requests;
    boolean halfClosed;
    boolean cancelled;

    Leader(MethodDescriptor<Q, R> method) {
      this.method = method;
    }

    Listener<R> listener() {
      return listeners.getFirst();
    }

    void endAfter(int batches) {
      Metadata trailers = new Metadata();
      trailers.put(BatchListener.RECEIVED, Integer.toString(batches));
      listener().onClose(Status.OK, trailers);
    }

    void respond() {
      listener().onMessage(method.parseResponse(InputStream.nullInputStream()));
    }

    @Override
    public void start(Listener<R> listener, Metadata headers) {
      listeners.add(listener);
    }

    @Override
    public void request(int count) {}

    @Override
    public void cancel(@Nullable String message, @Nullable Throwable cause) {
      cancelled = true;
    }

    @Override
    public void halfClose() {
      halfClosed = true;
    }

    @Override
    public void sendMessage(Q message) {
      requests++;
    }
  }
}
