// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.google.protobuf.ByteString;
import dev.stele.cli.output.Json;
import dev.stele.client.Keys;
import dev.stele.client.StoreClient;
import dev.stele.client.kind.KindPolicy;
import dev.stele.proto.v1.CreateWatch;
import dev.stele.proto.v1.WatchGrpc;
import dev.stele.proto.v1.WatchRequest;
import dev.stele.proto.v1.WatchResponse;
import dev.stele.proto.v1.WatchSelector;
import dev.stele.server.testing.FreePorts;
import io.grpc.ManagedChannel;
import io.grpc.netty.GrpcSslContexts;
import io.grpc.netty.NettyChannelBuilder;
import io.grpc.stub.StreamObserver;
import io.netty.handler.ssl.SslContext;
import io.netty.handler.ssl.SslContextBuilder;
import io.netty.handler.ssl.SslProvider;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import tools.jackson.databind.JsonNode;

/**
 * The measurement of the performance page: 4,000 TLS connections with a watch each, at one relay
 * with the default heap.
 */
@Tag("long")
final class RelayScaleIT {
  private static final int FEW = 40;
  private static final int MANY = 4_000;
  private static final int WRITES = 40;
  private static final Duration WRITE_EVERY = Duration.ofMillis(500);

  /** Connections that are being established at one time. */
  private static final int CONNECTING = 200;

  private final List<ManagedChannel> channels = new ArrayList<>();
  private final Queue<Long> delays = new ConcurrentLinkedQueue<>();
  private final AtomicInteger failures = new AtomicInteger();

  @TempDir Path data;

  @Test
  void nodesDoNotNoticeTheClientsOfARelay() throws Exception {
    JsonNode dev =
        Json.read(
            dev(
                "--secure",
                "--relays",
                "1",
                "--port",
                Integer.toString(FreePorts.findRow(40)),
                "--detach",
                "-o",
                "json"));
    Path ca = Path.of(dev.path("ca").asString());
    Path certificate = Path.of(dev.path("cert").asString());
    Path key = certificate.resolveSibling("admin.key");
    SslContext tls =
        GrpcSslContexts.configure(SslContextBuilder.forClient(), SslProvider.JDK)
            .trustManager(ca.toFile())
            .keyManager(certificate.toFile(), key.toFile())
            .build();
    String relay = dev.at("/relays/0/endpoint").asString();
    try (StoreClient writer =
        StoreClient.builder()
            .endpoints(dev.at("/endpoints/0").asString())
            .tls(ca, certificate, key)
            .build()) {
      writer.facts().put(Keys.kind("app"), KindPolicy.bytes()).join();
      connect(relay, tls, FEW);
      // Warms the servers up, whose compilers would otherwise count.
      for (int i = 0; i < 1_500; i++) {
        LocalRelay.put(writer, "app/warm", "x");
      }
      measure(dev, writer);
      long few = measure(dev, writer);
      connect(relay, tls, MANY);
      long many = measure(dev, writer);

      assertThat(failures).hasValue(0);
      assertThat(many).as("CPU time of the nodes").isLessThan(few * 3 / 2);
    }
  }

  @AfterEach
  void stop() throws IOException, InterruptedException {
    channels.forEach(ManagedChannel::shutdownNow);
    dev("--stop");
  }

  private String dev(String... arguments) throws IOException, InterruptedException {
    List<String> command = new ArrayList<>(List.of("../stele", "dev", "--data", data.toString()));
    command.addAll(List.of(arguments));
    ProcessBuilder builder =
        new ProcessBuilder(command).redirectError(ProcessBuilder.Redirect.INHERIT);
    builder.environment().put("STELE_NO_BUILD", "1");
    Process process = builder.start();
    String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    assertThat(process.waitFor()).as(output).isZero();
    return output;
  }

  private void connect(String relay, SslContext tls, int total) throws InterruptedException {
    long beganNanos = System.nanoTime();
    Semaphore connecting = new Semaphore(CONNECTING);
    while (channels.size() < total) {
      assertThat(connecting.tryAcquire(30, TimeUnit.SECONDS))
          .as("%s connections, %s failed watches", channels.size(), failures)
          .isTrue();
      ManagedChannel channel =
          NettyChannelBuilder.forTarget(relay).sslContext(tls).directExecutor().build();
      channels.add(channel);
      WatchGrpc.newStub(channel)
          .withWaitForReady()
          .watch(new Events(connecting))
          .onNext(
              WatchRequest.newBuilder()
                  .setCreate(
                      CreateWatch.newBuilder()
                          .setWatchId(1)
                          .setNow(true)
                          .setSelector(
                              WatchSelector.newBuilder()
                                  .setPrefix(ByteString.copyFromUtf8("app/config/"))))
                  .build());
    }
    assertThat(connecting.tryAcquire(CONNECTING, 60, TimeUnit.SECONDS)).isTrue();
    System.out.printf(
        Locale.ROOT,
        "%d watches ready after %.1f s%n",
        total,
        (System.nanoTime() - beganNanos) / 1e9);
  }

  /** Writes at a fixed rate, and returns the CPU time of the nodes in milliseconds. */
  private long measure(JsonNode dev, StoreClient writer) throws InterruptedException {
    delays.clear();
    long nodes = -cpuMillis(dev.path("nodes"));
    long relay = -cpuMillis(dev.path("relays"));
    long beganNanos = System.nanoTime();
    for (int i = 1; i <= WRITES; i++) {
      LocalRelay.put(writer, "app/config/a", Long.toString(System.nanoTime()));
      TimeUnit.NANOSECONDS.sleep(beganNanos + i * WRITE_EVERY.toNanos() - System.nanoTime());
    }
    nodes += cpuMillis(dev.path("nodes"));
    relay += cpuMillis(dev.path("relays"));
    await().atMost(LocalRelay.TIMEOUT).until(() -> delays.size() == WRITES * channels.size());
    List<Long> sorted = delays.stream().sorted().toList();
    System.out.printf(
        Locale.ROOT,
        "%d connections: delay p50 %.1f ms, p99 %.1f ms; CPU of the nodes %d ms, of the relay %d ms%n",
        channels.size(),
        sorted.get(sorted.size() / 2) / 1e6,
        sorted.get(sorted.size() * 99 / 100) / 1e6,
        nodes,
        relay);
    return nodes;
  }

  private static long cpuMillis(JsonNode servers) {
    long millis = 0;
    for (JsonNode server : servers) {
      millis +=
          ProcessHandle.of(server.path("pid").asLong())
              .orElseThrow()
              .info()
              .totalCpuDuration()
              .orElseThrow()
              .toMillis();
    }
    return millis;
  }

  /** Each body is the time at which its write began. */
  private final class Events implements StreamObserver<WatchResponse> {
    private final Semaphore connecting;

    Events(Semaphore connecting) {
      this.connecting = connecting;
    }

    @Override
    public void onNext(WatchResponse response) {
      if (response.hasCreated()) {
        connecting.release();
      } else if (response.hasRefused() || response.hasEnded()) {
        failures.incrementAndGet();
      }
      response
          .getEvents()
          .getEventsList()
          .forEach(event ->
              delays.add(
                  System.nanoTime() - Long.parseLong(event.getFact().getBody().toStringUtf8())));
    }

    @Override
    public void onError(Throwable failure) {
      failures.incrementAndGet();
    }

    @Override
    public void onCompleted() {
      failures.incrementAndGet();
    }
  }
}
