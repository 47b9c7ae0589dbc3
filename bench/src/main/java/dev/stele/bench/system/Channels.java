// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.system;

import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ManagedChannel;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.grpc.stub.ClientCalls;
import io.grpc.stub.StreamObserver;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Connections to each node. Calls use the connections to one node in turn. A call that fails there
 * starts a search for the leader, and calls fail until it is found. Thread-safe and non-blocking.
 */
public final class Channels implements AutoCloseable {
  private final List<List<ManagedChannel>> nodes = new ArrayList<>();
  private final Callable<Integer> leader;
  private final AtomicInteger turn = new AtomicInteger();
  private final AtomicBoolean searching = new AtomicBoolean();
  private volatile List<ManagedChannel> current;

  /**
   * Connections that are opened when they are used.
   *
   * @param connections to each node
   * @param first the node that calls go to at first
   * @param leader finds the leader; may block
   */
  Channels(Endpoints endpoints, int connections, int first, Callable<Integer> leader) {
    for (String address : endpoints.addresses()) {
      nodes.add(Stream.generate(() -> endpoints.channel(address)).limit(connections).toList());
    }
    this.current = nodes.get(first);
    this.leader = leader;
  }

  /** Connections that stay with the first of the endpoints. */
  public Channels(Endpoints endpoints, int connections) {
    this(endpoints, connections, 0, () -> 0);
  }

  /** The connections to the current node. */
  public List<ManagedChannel> current() {
    return current;
  }

  /** Makes a unary call. Its future completes on the transport's thread. */
  <Q, A> CompletableFuture<A> call(MethodDescriptor<Q, A> method, Q request) {
    return call(method, request, CallOptions.DEFAULT);
  }

  /** The same with options, such as a deadline. */
  public <Q, A> CompletableFuture<A> call(
      MethodDescriptor<Q, A> method, Q request, CallOptions options) {
    List<ManagedChannel> node = current;
    Channel channel = node.get(Math.floorMod(turn.getAndIncrement(), node.size()));
    CompletableFuture<A> result = new CompletableFuture<>();
    ClientCalls.asyncUnaryCall(
        channel.newCall(method, options),
        request,
        new StreamObserver<>() {
          private @Nullable A response;

          @Override
          public void onNext(A message) {
            response = message;
          }

          @Override
          public void onError(Throwable failure) {
            failed(node, failure);
            result.completeExceptionally(failure);
          }

          @Override
          public void onCompleted() {
            result.complete(response);
          }
        });
    return result;
  }

  /**
   * Calls stay at the failed node during the search: a follower that does not know the new leader
   * would forward them to the old one, and block for seconds.
   */
  private void failed(List<ManagedChannel> node, Throwable failure) {
    boolean unreachable =
        switch (Status.fromThrowable(failure).getCode()) {
          case UNAVAILABLE, UNKNOWN, CANCELLED, DEADLINE_EXCEEDED -> true;
          default -> false;
        };
    if (unreachable
        && node.equals(current)
        && !node.get(0).isShutdown()
        && searching.compareAndSet(false, true)) {
      Thread search = new Thread(this::findLeader, "bench-find-leader");
      search.setDaemon(true);
      search.start();
    }
  }

  private void findLeader() {
    try {
      current = nodes.get(leader.call());
      // The node may have been restarted.
      current.forEach(ManagedChannel::resetConnectBackoff);
    } catch (Exception noLeader) {
      // The next failed call searches again.
    } finally {
      searching.set(false);
    }
  }

  @Override
  public void close() {
    nodes.forEach(node -> node.forEach(ManagedChannel::shutdownNow));
  }
}
