// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal;

import dev.stele.client.RetryBudget;
import dev.stele.client.StoreClient;
import dev.stele.client.internal.transport.BoundChannel;
import dev.stele.proto.v1.ResponseHeader;
import io.grpc.BindableService;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.ClientInterceptor;
import io.grpc.ForwardingClientCall.SimpleForwardingClientCall;
import io.grpc.ManagedChannel;
import io.grpc.MethodDescriptor;
import io.grpc.Server;
import io.grpc.inprocess.InProcessChannelBuilder;
import io.grpc.inprocess.InProcessServerBuilder;
import io.micrometer.observation.ObservationRegistry;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Three scripted nodes in this process: {@code a:1}, {@code b:1} and {@code c:1}. Node a leads in
 * term 1.
 */
final class FakeCluster implements AutoCloseable {
  static final String CLUSTER = "01J";
  private static final AtomicLong NEXT = new AtomicLong();

  final FakeScheduler time = new FakeScheduler();
  private final String prefix = "fake-" + NEXT.incrementAndGet() + "-";
  private final Map<String, Server> servers = new ConcurrentHashMap<>();
  private final List<StoreClient> clients = new ArrayList<>();
  private final Monitors monitors = new Monitors();
  Duration requestTimeout = Duration.ofSeconds(5);
  RetryBudget budget = RetryBudget.standard();
  boolean sessions = true;
  boolean discovery = true;
  Executor callbacks = Runnable::run;
  Executor watches = Runnable::run;
  ObservationRegistry observations = ObservationRegistry.NOOP;

  final FakeNode a = start("a:1");
  final FakeNode b = start("b:1");
  final FakeNode c = start("c:1");

  static ResponseHeader header(String member, String leader, long term, long revision) {
    return ResponseHeader.newBuilder()
        .setClusterId(CLUSTER)
        .setEpoch(1)
        .setMember(member)
        .setLeader(leader)
        .setLeaderEndpoint(leader)
        .setTerm(term)
        .setRevision(revision)
        .build();
  }

  FakeNode start(String endpoint) {
    FakeNode node = new FakeNode(header(endpoint, "a:1", 1, 10));
    restart(endpoint, node);
    return node;
  }

  void restart(String endpoint, FakeNode node) {
    serve(endpoint, node.services());
  }

  /** As a release that does not know the stream of many calls. */
  void restartOld(String endpoint, FakeNode node) {
    serve(endpoint, node.services().stream().filter(service -> service != node.pipeline).toList());
  }

  private void serve(String endpoint, List<BindableService> services) {
    InProcessServerBuilder builder =
        InProcessServerBuilder.forName(prefix + endpoint).directExecutor();
    services.forEach(builder::addService);
    try {
      servers.put(endpoint, builder.build().start());
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  void stop(String endpoint) throws InterruptedException {
    servers.remove(endpoint).shutdownNow().awaitTermination();
  }

  ClientSettings settings(String... endpoints) {
    return new ClientSettings(
        List.of(endpoints),
        requestTimeout,
        Duration.ofSeconds(1),
        budget,
        sessions,
        discovery,
        seen("a callback", callbacks),
        Optional.of(seen("a listener", watches)),
        observations,
        Optional.empty());
  }

  StoreClient client(String... endpoints) {
    StoreClient client = new DefaultStoreClient(settings(endpoints), this::open, time);
    clients.add(client);
    return client;
  }

  private Executor seen(String what, Executor executor) {
    return task -> {
      monitors.poll(what);
      executor.execute(task);
    };
  }

  private BoundChannel open(String endpoint) {
    ManagedChannel channel =
        InProcessChannelBuilder.forName(prefix + endpoint)
            .directExecutor()
            .disableRetry()
            .intercept(new FakeDeadlines(time), new Leaving(monitors))
            .build();
    return new BoundChannel(channel, new FakeLoop(time));
  }

  @Override
  public void close() {
    clients.forEach(StoreClient::close);
    servers.values().forEach(Server::shutdownNow);
    monitors.assertNoneWasHeld();
  }

  /** Looks at each message that is sent. */
  private record Leaving(Monitors monitors) implements ClientInterceptor {
    @Override
    public <Q, A> ClientCall<Q, A> interceptCall(
        MethodDescriptor<Q, A> method, CallOptions options, Channel next) {
      return new SimpleForwardingClientCall<>(next.newCall(method, options)) {
        @Override
        public void sendMessage(Q message) {
          monitors.poll(String.valueOf(method.getBareMethodName()));
          super.sendMessage(message);
        }
      };
    }
  }
}
