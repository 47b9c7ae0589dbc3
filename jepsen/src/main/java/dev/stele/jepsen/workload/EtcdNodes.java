// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.workload;

import dev.stele.client.Keys;
import dev.stele.client.ReadMode;
import dev.stele.client.ResponseInfo;
import dev.stele.client.StoreClient;
import dev.stele.client.error.OutcomeUnknownException;
import dev.stele.client.error.Reason;
import dev.stele.client.error.SteleException;
import dev.stele.client.error.UnavailableException;
import dev.stele.jepsen.workload.Store.Answer;
import dev.stele.jepsen.workload.Workers.Clients.EtcdListener;
import dev.stele.jepsen.workload.Workload.KeySpace;
import dev.stele.proto.etcd.ResponseHeader;
import io.grpc.CallOptions;
import io.grpc.ChannelCredentials;
import io.grpc.ConnectivityState;
import io.grpc.Grpc;
import io.grpc.ManagedChannel;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.stub.ClientCalls;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;

/**
 * One client's connections to etcd listeners. It stays with a node until a call fails there, and
 * never repeats a call. Thread-safe.
 */
final class EtcdNodes implements AutoCloseable {
  private static final long RECONNECT_NANOS = TimeUnit.MILLISECONDS.toNanos(50);

  /** The errors that promise that a write had no effect. After any other, it may have had one. */
  private static final Set<String> DEFINITE =
      Set.of(
          "etcdserver: no leader",
          "etcdserver: too many requests",
          "etcdserver: requested lease not found");

  private final List<Node> nodes = new ArrayList<>();
  private final @Nullable StoreClient observer;
  private final Duration timeout;
  private final AtomicInteger current = new AtomicInteger();
  private final AtomicLong lastRevision = new AtomicLong();
  private final AtomicBoolean askingForLeader = new AtomicBoolean();
  private volatile @Nullable ResponseInfo leadership;

  /** A node and its connection. */
  record Node(String id, ManagedChannel channel) {}

  /** A response, and the node that sent it. */
  record Reply<R>(R response, Node node) {}

  /**
   * Connects when it is used.
   *
   * @param observer is asked who leads, which etcd's headers do not say; null if the cluster may
   *     not be Stele
   */
  EtcdNodes(
      List<EtcdListener> listeners,
      ChannelCredentials credentials,
      @Nullable StoreClient observer,
      Duration timeout) {
    this.observer = observer;
    this.timeout = timeout;
    for (EtcdListener listener : listeners) {
      ManagedChannel channel =
          Grpc.newChannelBuilder(listener.endpoint(), credentials).disableRetry().build();
      nodes.add(new Node(listener.node(), channel));
    }
  }

  /** Sends one request and waits for one response, also on a method that streams. */
  <Q, R> Reply<R> call(MethodDescriptor<Q, R> method, Q request) {
    Node node = connected();
    CallOptions options = CallOptions.DEFAULT.withDeadlineAfter(timeout);
    try {
      return new Reply<>(
          ClientCalls.blockingUnaryCall(node.channel(), method, options, request), node);
    } catch (StatusRuntimeException failure) {
      leave(node);
      throw translate(failure.getStatus());
    }
  }

  private static SteleException translate(Status status) {
    String message = status.getCode() + ": " + status.getDescription();
    return DEFINITE.contains(String.valueOf(status.getDescription()))
        ? new UnavailableException(Reason.NO_QUORUM, message, null, null)
        : new OutcomeUnknownException(message, null);
  }

  /** A node with a connection. Calls that are never sent are known to have had no effect. */
  Node connected() {
    long deadline = System.nanoTime() + timeout.toNanos();
    do {
      for (int tried = 0; tried < nodes.size(); tried++) {
        Node node = nodes.get(current.get());
        if (node.channel().getState(true) == ConnectivityState.READY) {
          return node;
        }
        node.channel().resetConnectBackoff();
        leave(node);
      }
      LockSupport.parkNanos(RECONNECT_NANOS);
    } while (System.nanoTime() - deadline < 0);
    throw new UnavailableException(Reason.NO_QUORUM, "no connection", null, null);
  }

  /** Moves on to the next node, unless another thread already has. */
  void leave(Node node) {
    int index = nodes.indexOf(node);
    current.compareAndSet(index, (index + 1) % nodes.size());
  }

  Answer answer(ResponseHeader header, Node node) {
    lastRevision.accumulateAndGet(header.getRevision(), Math::max);
    ResponseInfo known = leadership;
    if (known != null && known.term() == header.getRaftTerm()) {
      return new Answer(header.getRevision(), node.id(), known.term(), known.leader());
    }
    if (known == null || known.term() < header.getRaftTerm()) {
      askForLeader();
    }
    return new Answer(header.getRevision(), node.id(), header.getRaftTerm(), "");
  }

  private void askForLeader() {
    if (observer != null && askingForLeader.compareAndSet(false, true)) {
      var unused =
          observer
              .facts()
              .raw()
              // Any local read names the leader, and waits for no other node.
              .get(Keys.bytes(KeySpace.KIND + "/probe"), ReadMode.local())
              .whenComplete((read, failure) -> {
                if (failure == null && !read.info().leader().isEmpty()) {
                  leadership = read.info();
                }
                askingForLeader.set(false);
              });
    }
  }

  long lastRevision() {
    return lastRevision.get();
  }

  @Override
  public void close() {
    nodes.forEach(node -> node.channel().shutdownNow());
  }

  boolean isClosed() {
    return nodes.get(0).channel().isShutdown();
  }
}
