// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.boot;

import com.google.protobuf.ByteString;
import dev.stele.proto.v1.CompactRequest;
import dev.stele.proto.v1.ConfigDocument;
import dev.stele.proto.v1.DeleteRequest;
import dev.stele.proto.v1.FactsGrpc;
import dev.stele.proto.v1.GetRequest;
import dev.stele.proto.v1.MaintenanceGrpc;
import dev.stele.proto.v1.PutRequest;
import dev.stele.proto.v1.ReadMode;
import dev.stele.server.testing.FreePorts;
import io.grpc.ConnectivityState;
import io.grpc.ManagedChannel;
import io.grpc.netty.NettyChannelBuilder;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** The server processes of a cluster. The test sets where each has its data. */
final class DiskFleet implements AutoCloseable {
  /** Random, so that it can't be compressed and takes as much room on the disk. */
  static final int BODY_BYTES = 15 << 10;

  /** The first call to a new process takes many seconds on a busy machine. */
  private static final Duration MAX_WAIT = Duration.ofSeconds(30);

  private final List<Path> data;
  private final List<Integer> ports;
  private final List<TestProcess> started = new ArrayList<>();
  private final List<ManagedChannel> channels = new ArrayList<>();

  /**
   * @param data a folder for each node
   */
  DiskFleet(Path... data) throws IOException {
    this.data = List.of(data);
    this.ports = FreePorts.find(2 * data.length);
    IntStream.range(0, data.length).forEach(node -> channels.add(connect(node)));
  }

  private ManagedChannel connect(int node) {
    return NettyChannelBuilder.forAddress("127.0.0.1", ports.get(2 * node)).usePlaintext().build();
  }

  /** After an outage, the old channel would wait longer and longer before it connects again. */
  private ManagedChannel channel(int node) {
    if (channels.get(node).getState(false) == ConnectivityState.TRANSIENT_FAILURE) {
      channels.set(node, connect(node)).shutdownNow();
    }
    return channels.get(node);
  }

  private String api(int node) {
    return "127.0.0.1:" + ports.get(2 * node);
  }

  private String raft(int node) {
    return "127.0.0.1:" + ports.get(2 * node + 1);
  }

  /** Keys of the configuration with their values. */
  List<String> settings(int node) {
    String nodes =
        IntStream.range(0, data.size())
            .mapToObj(i -> "n" + i + "=" + api(i) + "/" + raft(i))
            .collect(Collectors.joining(","));
    return List.of(
        "node.id=n" + node,
        "node.data-dir=" + data.get(node),
        "cluster.nodes=" + nodes,
        "cluster.secret=not-a-secret-at-all",
        "api.listen=" + api(node),
        "raft.listen=" + raft(node),
        "http.listen=127.0.0.1:0",
        "raft.min-free-space=0B",
        "raft.segment-size=1MiB",
        "storage.write-buffer=18MiB",
        "storage.flush-interval=1s");
  }

  /** Starts a process, which may end by itself. */
  TestProcess start(int node, String... settings) throws IOException {
    return start(Map.of(), node, settings);
  }

  TestProcess start(Map<String, String> environment, int node, String... settings)
      throws IOException {
    List<String> arguments = settings(node);
    TestProcess process =
        new TestProcess(
            environment,
            ServerProcessIT.Main.class,
            Stream.concat(arguments.stream(), Arrays.stream(settings)).toArray(String[]::new));
    started.add(process);
    return process;
  }

  FactsGrpc.FactsBlockingStub facts(int node) {
    return FactsGrpc.newBlockingStub(channel(node)).withDeadlineAfter(MAX_WAIT);
  }

  /** Puts {@code config/NUMBER}, and returns its revision. */
  long put(int node, int number) {
    return facts(node)
        .put(PutRequest.newBuilder().setKey(key(number)).setBody(body(number)).build())
        .getRevision();
  }

  /** Whether this node has applied what {@link #put} wrote. */
  boolean has(int node, int number) {
    ReadMode local = ReadMode.newBuilder().setLocal(ReadMode.Local.getDefaultInstance()).build();
    return facts(node)
        .get(GetRequest.newBuilder().setKey(key(number)).setRead(local).build())
        .getFact()
        .getBody()
        .equals(body(number));
  }

  /** Returns the revision. */
  long delete(int node, int number) {
    return facts(node).delete(DeleteRequest.newBuilder().setKey(key(number)).build()).getRevision();
  }

  void compact(int node, long revision) {
    var unused =
        MaintenanceGrpc.newBlockingStub(channel(node))
            .withDeadlineAfter(MAX_WAIT)
            .compact(CompactRequest.newBuilder().setRevision(revision).build());
  }

  private static ByteString key(int number) {
    return ByteString.copyFromUtf8("config/" + number);
  }

  private static ByteString body(int number) {
    byte[] random = new byte[BODY_BYTES];
    new Random(number).nextBytes(random);
    return ConfigDocument.newBuilder()
        .setContentType("x")
        .setDocument(ByteString.copyFrom(random))
        .build()
        .toByteString();
  }

  @Override
  public void close() throws InterruptedException {
    channels.forEach(ManagedChannel::shutdownNow);
    for (TestProcess process : started) {
      process.close();
    }
  }
}
