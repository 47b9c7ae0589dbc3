// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus;

import com.google.protobuf.ByteString;
import dev.stele.proto.peer.v1.CheckpointFile;
import dev.stele.proto.peer.v1.NodeRequest;
import dev.stele.proto.peer.v1.NodeResponse;
import dev.stele.proto.peer.v1.OpenCheckpointRequest;
import dev.stele.proto.peer.v1.OpenCheckpointResponse;
import dev.stele.proto.peer.v1.PeerGrpc;
import dev.stele.proto.peer.v1.ReadCheckpointRequest;
import dev.stele.proto.peer.v1.ReadCheckpointResponse;
import dev.stele.proto.v1.NodeAlarm;
import dev.stele.proto.v1.NodeStatus;
import dev.stele.server.port.Checkpoints;
import dev.stele.server.port.NodeAddress;
import io.grpc.Server;
import io.grpc.Status;
import io.grpc.netty.NettyServerBuilder;
import io.grpc.stub.ServerCallStreamObserver;
import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;

/** A node whose state has one file and can be copied. */
final class Giver extends PeerGrpc.PeerImplBase implements AutoCloseable {
  private static final int PIECE_BYTES = 1_000;

  final List<Long> readFrom = new CopyOnWriteArrayList<>();
  private final String id;
  private final byte[] state;
  private final Server server;

  /** An alarm of this node. It gives its state all the same, as older releases do. */
  volatile Optional<String> alarm = Optional.empty();

  volatile boolean leads;

  /** Whether it does not answer when it is asked for its status, like a node behind a cut link. */
  volatile boolean silent;

  /** The question that it did not answer. */
  final CompletableFuture<ServerCallStreamObserver<NodeResponse>> kept = new CompletableFuture<>();

  /** Completes when it has first told its status. */
  final CompletableFuture<Void> reported = new CompletableFuture<>();

  /** It tells its status only after this. So the order does not depend on the machine's load. */
  volatile CompletableFuture<Void> tellsAfter = CompletableFuture.completedFuture(null);

  /** An alarm that is raised as soon as the state has been read. */
  volatile Optional<String> alarmAtEnd = Optional.empty();

  /** Index of the last entry that its state includes. */
  volatile long index = 100;

  /** After how many bytes its streams break, once. */
  volatile long breaksAt = Long.MAX_VALUE;

  /** How often it reports that it is still creating its checkpoint. */
  final AtomicInteger reports = new AtomicInteger();

  Giver(String id, byte[] state) throws IOException {
    this.id = id;
    this.state = state;
    this.server =
        NettyServerBuilder.forAddress(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0))
            .addService(this)
            .build()
            .start();
  }

  NodeAddress address() {
    return new NodeAddress(id, "127.0.0.1:" + server.getPort(), "127.0.0.1:1");
  }

  @Override
  public void node(NodeRequest request, StreamObserver<NodeResponse> response) {
    if (silent) {
      kept.complete((ServerCallStreamObserver<NodeResponse>) response);
    } else {
      CompletableFuture<Void> unused = tellsAfter.thenRun(() -> answer(response));
    }
  }

  void answer(StreamObserver<NodeResponse> response) {
    NodeStatus.Builder status = NodeStatus.newBuilder().setId(id);
    status.setRole(leads ? NodeStatus.Role.LEADER : NodeStatus.Role.FOLLOWER);
    alarm.ifPresent(name -> status.addAlarms(NodeAlarm.newBuilder().setName(name)));
    response.onNext(NodeResponse.newBuilder().setStatus(status).build());
    response.onCompleted();
    reported.complete(null);
  }

  @Override
  public void openCheckpoint(
      OpenCheckpointRequest request, StreamObserver<OpenCheckpointResponse> response) {
    if (reports.getAndDecrement() > 0) {
      response.onError(
          Status.RESOURCE_EXHAUSTED.withDescription(Checkpoints.IN_PROGRESS).asRuntimeException());
      return;
    }
    if (index < request.getIndex()) {
      response.onError(Status.NOT_FOUND.withDescription("not that far").asRuntimeException());
      return;
    }
    response.onNext(
        OpenCheckpointResponse.newBuilder()
            .setId("copy-of-" + id + "-at-" + index)
            .setStoreFormat(1)
            .setClusterId("c")
            .setTerm(3)
            .setIndex(index)
            .addFiles(
                CheckpointFile.newBuilder()
                    .setName("1.sst")
                    .setBytes(state.length)
                    .setSha256(ByteString.copyFrom(new byte[32])))
            .setConfiguration(ByteString.copyFromUtf8("nodes"))
            .build());
    response.onCompleted();
  }

  @Override
  public void readCheckpoint(
      ReadCheckpointRequest request, StreamObserver<ReadCheckpointResponse> response) {
    readFrom.add(request.getOffset());
    alarm = alarmAtEnd.or(() -> alarm);
    for (int from = (int) request.getOffset(); from < state.length; from += PIECE_BYTES) {
      if (from >= breaksAt) {
        breaksAt = Long.MAX_VALUE;
        response.onError(Status.UNAVAILABLE.withDescription("cut").asRuntimeException());
        return;
      }
      response.onNext(
          ReadCheckpointResponse.newBuilder()
              .setContent(
                  ByteString.copyFrom(state, from, Math.min(PIECE_BYTES, state.length - from)))
              .build());
    }
    response.onCompleted();
  }

  @Override
  public void close() {
    server.shutdownNow();
  }
}
