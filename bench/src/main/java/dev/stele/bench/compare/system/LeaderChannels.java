// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.compare.system;

import io.grpc.Channel;
import io.grpc.ManagedChannel;
import io.grpc.Status;
import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Connections to each node. Calls use the connections to the leader round-robin. A failed call
 * triggers a search for the leader, and calls fail until it is found. Thread-safe and non-blocking.
 */
public final class LeaderChannels<S> implements AutoCloseable {
  /** How often each node is asked for the leader before the search ends. */
  static final int SEARCH_ROUNDS = 3_000;

  private static final long SEARCH_PAUSE_MILLIS = 10;

  private final List<List<Connection<S>>> nodes = new ArrayList<>();
  private final Function<Connection<S>, CompletableFuture<Integer>> askLeader;
  private final Executor later =
      CompletableFuture.delayedExecutor(SEARCH_PAUSE_MILLIS, TimeUnit.MILLISECONDS);
  private final AtomicInteger current;
  private final AtomicInteger turn = new AtomicInteger();
  private final AtomicBoolean searching = new AtomicBoolean();
  private volatile boolean closed;

  /**
   * Connections that are opened when they are used.
   *
   * @param connections to each node
   * @param leader the first node that calls go to
   * @param stub made once for each connection
   * @param askLeader asks a connection's node for the leader's number; negative if it does not know
   *     it
   */
  public LeaderChannels(
      Endpoints endpoints,
      int connections,
      int leader,
      Function<Channel, S> stub,
      Function<Connection<S>, CompletableFuture<Integer>> askLeader) {
    for (int node = 0; node < endpoints.addresses().size(); node++) {
      List<Connection<S>> ofNode = new ArrayList<>();
      for (int i = 0; i < connections; i++) {
        ManagedChannel channel = endpoints.channel(node);
        ofNode.add(new Connection<>(node, channel, stub.apply(channel), this::failed));
      }
      nodes.add(ofNode);
    }
    this.current = new AtomicInteger(leader);
    this.askLeader = askLeader;
  }

  /** The connection for the next call. */
  public Connection<S> next() {
    List<Connection<S>> ofNode = nodes.get(current.get());
    return ofNode.get(Math.floorMod(turn.getAndIncrement(), ofNode.size()));
  }

  /** All connections to the leader. */
  public List<Connection<S>> all() {
    return nodes.get(current.get());
  }

  private void failed(int node, Throwable failure) {
    switch (Status.fromThrowable(failure).getCode()) {
      case UNAVAILABLE, UNKNOWN, CANCELLED, DEADLINE_EXCEEDED -> {
        // Calls do not go to another node meanwhile: a follower that does not know the new leader
        // would forward them to the old one, and block for seconds.
        if (!closed && current.get() == node) {
          search();
        }
      }
      default -> {
        // The node has answered, so it is the right one.
      }
    }
  }

  private void search() {
    if (searching.compareAndSet(false, true)) {
      ask(0);
    }
  }

  private void ask(int question) {
    if (closed || question >= SEARCH_ROUNDS * nodes.size()) {
      searching.set(false);
      return;
    }
    Connection<S> connection = nodes.get(question % nodes.size()).get(0);
    // Reach a restarted node immediately, without waiting for the channel's backoff.
    nodes.get(connection.node).forEach(each -> each.channel.resetConnectBackoff());
    CompletableFuture<?> unused =
        askLeader
            .apply(connection)
            .handle((leader, failure) -> failure == null ? leader : Integer.valueOf(-1))
            .thenAccept(leader -> heard(leader, question + 1));
  }

  private void heard(int leader, int nextQuestion) {
    if (leader >= 0) {
      current.set(leader);
      searching.set(false);
    } else if (nextQuestion % nodes.size() == 0) {
      later.execute(() -> ask(nextQuestion));
    } else {
      ask(nextQuestion);
    }
  }

  @Override
  public void close() {
    closed = true;
    nodes.forEach(ofNode -> ofNode.forEach(connection -> connection.channel.shutdownNow()));
    boolean interrupted = false;
    for (List<Connection<S>> ofNode : nodes) {
      for (Connection<S> connection : ofNode) {
        try {
          connection.channel.awaitTermination(1, TimeUnit.SECONDS);
        } catch (InterruptedException e) {
          interrupted = true;
        }
      }
    }
    if (interrupted) {
      Thread.currentThread().interrupt();
    }
  }

  /** One connection. As a consumer it receives the failures of its calls. */
  public static final class Connection<S> implements Consumer<Throwable> {
    private final int node;
    private final ManagedChannel channel;
    private final S stub;
    private final Failures failures;

    private Connection(int node, ManagedChannel channel, S stub, Failures failures) {
      this.node = node;
      this.channel = channel;
      this.stub = stub;
      this.failures = failures;
    }

    /** The number of its node. */
    public int node() {
      return node;
    }

    /** The stub for calls. */
    public S stub() {
      return stub;
    }

    /** The channel, for stubs of other services. */
    public Channel channel() {
      return channel;
    }

    @Override
    public void accept(Throwable failure) {
      failures.at(node, failure);
    }
  }

  private interface Failures {
    void at(int node, Throwable failure);
  }

  /** The response to one unary call as a future, completed on the transport's thread. */
  public static final class UnaryReply<M, R> extends CompletableFuture<R>
      implements StreamObserver<M> {
    private final Function<? super M, ? extends @Nullable R> result;
    private final Consumer<Throwable> failed;
    private @Nullable M message;

    /**
     * For one call.
     *
     * @param result converts the message; its exception is the future's failure
     * @param failed receives the failure of a call
     */
    public UnaryReply(
        Function<? super M, ? extends @Nullable R> result, Consumer<Throwable> failed) {
      this.result = result;
      this.failed = failed;
    }

    @Override
    public void onNext(M value) {
      message = value;
    }

    @Override
    public void onError(Throwable failure) {
      failed.accept(failure);
      completeExceptionally(failure);
    }

    @Override
    public void onCompleted() {
      M answer = message;
      if (answer == null) {
        completeExceptionally(new IllegalStateException("the call ended without a response"));
        return;
      }
      try {
        complete(result.apply(answer));
      } catch (RuntimeException e) {
        completeExceptionally(e);
      }
    }
  }

  /** Finds the leader, even if there is none at the moment. */
  public static final class Leaders {
    private static final Duration BOUND = Duration.ofSeconds(30);
    private static final long POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(20);

    private Leaders() {}

    /** Reports whether a node is the leader. */
    @FunctionalInterface
    public interface Question {
      boolean leads(int node) throws IOException;
    }

    /**
     * Waits for a leader and returns its index.
     *
     * @param system its name, for messages
     */
    public static int await(String system, int nodes, Question question) throws IOException {
      long endNanos = System.nanoTime() + BOUND.toNanos();
      while (true) {
        for (int node = 0; node < nodes; node++) {
          if (question.leads(node)) {
            return node;
          }
        }
        if (System.nanoTime() - endNanos > 0) {
          throw new IOException(system + " has no leader after " + BOUND.toSeconds() + " s");
        }
        LockSupport.parkNanos(POLL_NANOS);
      }
    }
  }
}
