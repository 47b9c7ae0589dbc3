// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.system;

import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.MethodDescriptor;
import io.grpc.stub.ClientCalls;
import io.grpc.stub.StreamObserver;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * One stream of a method on each connection, and the requests that wait for a response on them.
 * After a stream has failed, the next request opens new ones. Thread-safe.
 */
public final class Streams<Q, A> {
  private final Channels channels;
  private final MethodDescriptor<Q, A> method;
  private final Consumer<A> receiver;
  private final Map<Object, CompletableFuture<Void>> pending = new ConcurrentHashMap<>();
  private List<StreamObserver<Q>> open = List.of();
  private volatile boolean broken = true;

  /**
   * @param receiver handles each response, on its transport's thread
   */
  public Streams(Channels channels, MethodDescriptor<Q, A> method, Consumer<A> receiver) {
    this.channels = channels;
    this.method = method;
    this.receiver = receiver;
  }

  /** Returns a future for {@link #complete}. Call this before sending the request. */
  public CompletableFuture<Void> expect(Object key) {
    return pending.computeIfAbsent(key, absent -> new CompletableFuture<>());
  }

  /**
   * Completes the future of a key, if there is one.
   *
   * @param problem null for success
   */
  public void complete(Object key, @Nullable String problem) {
    CompletableFuture<Void> waiting = pending.remove(key);
    if (waiting != null && problem == null) {
      waiting.complete(null);
    } else if (waiting != null) {
      waiting.completeExceptionally(new IllegalStateException(problem));
    }
  }

  void failAll(String problem) {
    List.copyOf(pending.keySet()).forEach(key -> complete(key, problem));
  }

  /** Sends a request. Requests with the same number use the same stream. */
  public synchronized void send(long number, Q request) {
    if (broken) {
      broken = false;
      open = channels.current().stream().map(this::open).toList();
    }
    open.get(Math.floorMod(number, open.size())).onNext(request);
  }

  private StreamObserver<Q> open(Channel channel) {
    return ClientCalls.asyncBidiStreamingCall(
        channel.newCall(method, CallOptions.DEFAULT),
        new StreamObserver<>() {
          @Override
          public void onNext(A response) {
            receiver.accept(response);
          }

          @Override
          public void onError(Throwable failure) {
            broken = true;
            failAll("the stream failed: " + failure.getMessage());
          }

          @Override
          public void onCompleted() {
            onError(new IllegalStateException("the server ended it"));
          }
        });
  }
}
