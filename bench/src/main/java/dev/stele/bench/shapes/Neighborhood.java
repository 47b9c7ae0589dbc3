// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.shapes;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnknownFieldSet;
import dev.stele.bench.shapes.Shape.Neighbors;
import dev.stele.bench.system.Channels;
import dev.stele.bench.system.Endpoints;
import dev.stele.proto.etcd.WatchCancelRequest;
import dev.stele.proto.etcd.WatchCreateRequest;
import dev.stele.proto.etcd.WatchGrpc;
import dev.stele.proto.etcd.WatchRequest;
import dev.stele.proto.etcd.WatchResponse;
import dev.stele.server.testing.proxy.TcpProxy;
import dev.stele.server.testing.proxy.TcpProxy.Route;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ManagedChannel;
import io.grpc.netty.NettyChannelBuilder;
import io.grpc.stub.ClientCalls;
import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Supplier;
import java.util.stream.Stream;

/** Running {@link Neighbors}. They use etcd's protocol, in plaintext. */
final class Neighborhood implements AutoCloseable {
  private static final int OLD_STREAMS = 1_000;
  private static final int OLD_CONNECTIONS = 100;

  /** With 17 of these, a stream has carried more than 256 KiB. */
  private static final WatchRequest PADDED =
      WatchRequest.newBuilder()
          .setCancelRequest(WatchCancelRequest.newBuilder().setWatchId(Long.MAX_VALUE))
          .setUnknownFields(
              UnknownFieldSet.newBuilder()
                  .addField(
                      1_000,
                      UnknownFieldSet.Field.newBuilder()
                          .addLengthDelimited(ByteString.copyFrom(new byte[16_000]))
                          .build())
                  .build())
          .build();

  private static final int SLOW_READERS = 100;
  private static final String DOCUMENT = "document";
  private static final ByteString LARGE = ByteString.copyFrom(new byte[1_400_000]);

  /** A little less than a slow reader needs for one event, so that it always has one to read. */
  private static final Duration LARGE_EVERY = Duration.ofSeconds(10);

  private final List<Runnable> closers = new ArrayList<>();
  private final Map<String, Long> errors = new ConcurrentHashMap<>();
  private volatile boolean closed;

  /**
   * Returns when the neighbors have connected, or have been refused.
   *
   * @param divisor 1 for the full number; tests use fewer
   */
  void start(Neighbors kind, Endpoints node, Setup setup, int divisor)
      throws IOException, InterruptedException {
    switch (kind) {
      case ALONE -> {}
      case BUSY_CPU -> {
        for (int core = 0; core < Runtime.getRuntime().availableProcessors(); core++) {
          repeat(() -> {});
        }
      }
      case OLD_STREAMS -> {
        List<ManagedChannel> channels = connect(node, OLD_CONNECTIONS / divisor).current();
        setup.each(
            OLD_STREAMS / divisor,
            16,
            i -> watch(channels.get(i % channels.size()), "idle", 17, setup.timeout()));
      }
      case SLOW_READERS -> startSlowReaders(node, setup, SLOW_READERS / divisor);
    }
  }

  private void startSlowReaders(Endpoints node, Setup setup, int count)
      throws IOException, InterruptedException {
    TcpProxy link =
        new TcpProxy(() -> {
          Route route = Route.to(node.addresses().get(0));
          route.responses().shape(1_000_000, Duration.ZERO);
          return route;
        });
    closers.add(link::close);
    List<ManagedChannel> channels =
        Stream.generate(() ->
                NettyChannelBuilder.forTarget(link.address())
                    .usePlaintext()
                    .directExecutor()
                    .flowControlWindow(65_535)
                    .build())
            .limit(count)
            .toList();
    closers.add(() -> channels.forEach(ManagedChannel::shutdownNow));
    setup.each(count, count, i -> watch(channels.get(i), DOCUMENT, 0, setup.timeout()));
    Protocol writer = new EtcdProtocol(connect(node, 1), setup.timeout());
    Supplier<CompletableFuture<?>> write =
        () -> noted(writer.put(List.of(DOCUMENT), key -> LARGE, Protocol.Lease.NONE));
    write.get().join();
    repeat(() -> {
      LockSupport.parkNanos(LARGE_EVERY.toNanos());
      if (!closed) {
        write.get().join();
      }
    });
  }

  private Channels connect(Endpoints node, int connections) {
    Channels channels = new Channels(node, connections);
    closers.add(channels::close);
    return channels;
  }

  /** Opens a stream, sends it padded requests, and creates a watch that stays. */
  private CompletableFuture<?> watch(Channel channel, String key, int padded, Duration timeout) {
    CompletableFuture<Void> created = new CompletableFuture<>();
    StreamObserver<WatchRequest> stream =
        ClientCalls.asyncBidiStreamingCall(
            channel.newCall(WatchGrpc.getWatchMethod(), CallOptions.DEFAULT),
            new StreamObserver<>() {
              @Override
              public void onNext(WatchResponse response) {
                if (response.getCanceled() && response.getWatchId() != Long.MAX_VALUE) {
                  onError(new IOException("watch canceled: " + response.getCancelReason()));
                } else if (response.getCreated()) {
                  created.complete(null);
                }
              }

              @Override
              public void onError(Throwable failure) {
                note(failure);
                created.complete(null);
              }

              @Override
              public void onCompleted() {
                onError(new IOException("the server ended the stream"));
              }
            });
    Collections.nCopies(padded, PADDED).forEach(stream::onNext);
    stream.onNext(
        WatchRequest.newBuilder()
            .setCreateRequest(WatchCreateRequest.newBuilder().setKey(ByteString.copyFromUtf8(key)))
            .build());
    return noted(created.orTimeout(timeout.toMillis(), TimeUnit.MILLISECONDS));
  }

  private CompletableFuture<?> noted(CompletableFuture<?> call) {
    return call.exceptionally(failure -> {
      note(failure);
      return null;
    });
  }

  void note(Throwable failure) {
    errors.merge("neighbor: " + Setup.reason(failure), 1L, Long::sum);
  }

  private void repeat(Runnable step) {
    Thread thread =
        new Thread(
            () -> {
              while (!closed) {
                step.run();
              }
            },
            "bench-neighbor");
    thread.setDaemon(true);
    thread.start();
    closers.add(thread::interrupt);
  }

  /** The neighbors' own failed calls so far, by reason. */
  Map<String, Long> errors() {
    return Map.copyOf(errors);
  }

  @Override
  public void close() {
    closed = true;
    closers.forEach(Runnable::run);
    closers.clear();
  }
}
