// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus;

import com.google.protobuf.ByteString;
import dev.stele.proto.peer.v1.NodeRequest;
import dev.stele.proto.peer.v1.NodeResponse;
import dev.stele.proto.peer.v1.OpenCheckpointRequest;
import dev.stele.proto.peer.v1.OpenCheckpointResponse;
import dev.stele.proto.peer.v1.PeerGrpc;
import dev.stele.proto.peer.v1.ReadCheckpointRequest;
import dev.stele.proto.peer.v1.ReadCheckpointResponse;
import dev.stele.proto.v1.NodeAlarm;
import dev.stele.proto.v1.NodeStatus;
import dev.stele.server.common.NodeTls;
import dev.stele.server.consensus.readindex.PeerHeaders;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.net.PeerChannels;
import dev.stele.server.port.Alarm;
import dev.stele.server.port.Checkpoints;
import dev.stele.server.port.LogPosition;
import dev.stele.server.port.Manifest;
import dev.stele.server.port.NodeAddress;
import dev.stele.server.port.PeerIdentity;
import dev.stele.server.port.Receiver.Missing;
import dev.stele.server.port.Receiver.RefusedException;
import io.grpc.ClientInterceptor;
import io.grpc.ManagedChannel;
import io.grpc.StatusRuntimeException;
import io.grpc.stub.ClientCallStreamObserver;
import io.grpc.stub.ClientResponseObserver;
import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.time.Duration;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * A peer from which a snapshot can be downloaded. It has a dedicated connection, so that other peer
 * requests don't queue behind the download.
 */
final class RemoteCheckpoint implements AutoCloseable {
  /** The timeout without a progress report. Older releases send none. */
  private static final long OPEN_SECONDS = 60;

  /** A node can answer a status request immediately. */
  static final Duration STATUS_TIMEOUT = Duration.ofSeconds(5);

  private static final long KEEP_ALIVE_SECONDS = 10;

  /** A partitioned node must be detected in not much more than this time. */
  private static final long KEEP_ALIVE_TIMEOUT_SECONDS = 3;

  private static final int MANIFEST_MAX_BYTES = 4 << 20;

  /**
   * Fixed, because gRPC would raise it until a slow link's queue delays Raft's messages by seconds.
   */
  private static final int WINDOW_BYTES = 512 << 10;

  private final NodeAddress source;
  private final String groupId;
  private final PeerChannels channels = new PeerChannels("stele-download");
  private final ManagedChannel channel;
  private final ClientInterceptor headers;

  RemoteCheckpoint(NodeAddress source, String groupId, PeerIdentity identity, NodeTls tls) {
    this.source = source;
    this.groupId = groupId;
    this.headers = PeerHeaders.of(identity, source.id());
    this.channel =
        channels
            .to(source, tls.to(source))
            .disableRetry()
            .maxInboundMessageSize(MANIFEST_MAX_BYTES)
            .flowControlWindow(WINDOW_BYTES)
            .keepAliveTime(KEEP_ALIVE_SECONDS, TimeUnit.SECONDS)
            .keepAliveTimeout(KEEP_ALIVE_TIMEOUT_SECONDS, TimeUnit.SECONDS)
            .build();
  }

  NodeAddress source() {
    return source;
  }

  /** Requests the node's status. The future fails on timeout. */
  CompletableFuture<NodeStatus> status() {
    CompletableFuture<NodeStatus> status = new CompletableFuture<>();
    PeerGrpc.newStub(channel)
        .withInterceptors(headers)
        .withDeadlineAfter(STATUS_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS)
        .node(
            NodeRequest.newBuilder().setGroupId(groupId).build(),
            new StreamObserver<>() {
              @Override
              public void onNext(NodeResponse response) {
                status.complete(response.getStatus());
              }

              @Override
              public void onError(Throwable failure) {
                status.completeExceptionally(failure);
              }

              @Override
              public void onCompleted() {
                status.completeExceptionally(new IOException("the peer sent an empty response"));
              }
            });
    return status;
  }

  /**
   * Rejects a node whose state may be corrupt; blocks until {@code asked} completes. Nodes of older
   * releases would serve their state regardless.
   *
   * @throws RefusedException if the state may be corrupt
   * @throws IOException if the node does not report its status
   */
  static void requireSound(CompletableFuture<NodeStatus> asked)
      throws IOException, RefusedException {
    NodeStatus status;
    try {
      status = asked.join();
    } catch (CompletionException e) {
      throw new IOException(e.getCause().getMessage(), e);
    }
    Set<String> alarms =
        status.getAlarmsList().stream().map(NodeAlarm::getName).collect(Collectors.toSet());
    if (alarms.contains(Alarm.CORRUPT.name())) {
      throw new RefusedException("the peer has the alarm CORRUPT");
    }
    if (alarms.contains(Alarm.DISPUTED.name()) && status.getRole() != NodeStatus.Role.LEADER) {
      throw new RefusedException("the peer has the alarm DISPUTED and is not the leader");
    }
  }

  /**
   * Requests a snapshot that includes entry {@code index}; blocks.
   *
   * @return empty if the node is still creating it, and has made progress since the last call
   * @throws IOException if the node provides none; the message has its reason
   */
  Optional<Offer> open(long index) throws IOException {
    OpenCheckpointRequest request =
        OpenCheckpointRequest.newBuilder().setGroupId(groupId).setIndex(index).build();
    try {
      return Optional.of(
          offer(
              PeerGrpc.newBlockingStub(channel)
                  .withInterceptors(headers)
                  .withDeadlineAfter(OPEN_SECONDS, TimeUnit.SECONDS)
                  .openCheckpoint(request)));
    } catch (StatusRuntimeException e) {
      if (String.valueOf(e.getStatus().getDescription()).contains(Checkpoints.IN_PROGRESS)) {
        return Optional.empty();
      }
      throw new IOException(e.getMessage(), e);
    } catch (IllegalArgumentException e) {
      throw new IOException("the peer sent an invalid manifest: " + e.getMessage(), e);
    }
  }

  private static Offer offer(OpenCheckpointResponse message) {
    List<Manifest.File> files =
        message.getFilesList().stream()
            .map(file -> new Manifest.File(file.getName(), file.getBytes(), hex(file.getSha256())))
            .toList();
    Manifest manifest =
        new Manifest(
            message.getId(),
            message.getStoreFormat(),
            message.getClusterId(),
            message.getEpoch(),
            new LogPosition(message.getTerm(), message.getIndex()),
            message.getRevision(),
            files);
    return new Offer(manifest, Bytes.wrap(message.getConfiguration().toByteArray()));
  }

  private static String hex(ByteString bytes) {
    return HexFormat.of().formatHex(bytes.toByteArray());
  }

  /** Begins to read a file of the state {@code id}, from the first missing byte on. */
  ChunkStream read(String id, Missing from) {
    ChunkStream pieces = new ChunkStream();
    PeerGrpc.newStub(channel)
        .withInterceptors(headers)
        .readCheckpoint(
            ReadCheckpointRequest.newBuilder()
                .setGroupId(groupId)
                .setId(id)
                .setName(from.name())
                .setOffset(from.offset())
                .build(),
            pieces);
    return pieces;
  }

  /** Closes the connection. Pending requests fail. Any thread. */
  @Override
  public void close() {
    channel.shutdownNow();
    channels.close();
  }

  /**
   * A snapshot offered by a peer.
   *
   * @param configuration the matching Raft configuration entry; may be empty
   */
  record Offer(Manifest manifest, Bytes configuration) {}

  /**
   * A file that arrives in chunks. The peer sends a few chunks ahead, and waits until they are
   * read. One thread reads them.
   */
  static final class ChunkStream
      implements ClientResponseObserver<ReadCheckpointRequest, ReadCheckpointResponse>,
          AutoCloseable {
    /** The maximum number of chunks in flight or buffered here. */
    static final int AHEAD = 8;

    /** The stream times out if the peer sends nothing for this long. */
    static final Duration SILENCE_MAX = Duration.ofSeconds(20);

    /** One extra slot for the end-of-file marker. */
    private final BlockingQueue<Piece> arrived = new ArrayBlockingQueue<>(AHEAD + 1);

    private volatile @Nullable ClientCallStreamObserver<ReadCheckpointRequest> call;

    /**
     * @param bytes empty at the end of the file
     * @param failure why the stream ended early
     */
    private record Piece(Optional<byte[]> bytes, Optional<Throwable> failure) {}

    @Override
    public void beforeStart(ClientCallStreamObserver<ReadCheckpointRequest> begun) {
      call = begun;
      begun.disableAutoRequestWithInitial(AHEAD);
    }

    @Override
    public void onNext(ReadCheckpointResponse piece) {
      put(new Piece(Optional.of(piece.getContent().toByteArray()), Optional.empty()));
    }

    @Override
    public void onError(Throwable failure) {
      put(new Piece(Optional.empty(), Optional.of(failure)));
    }

    @Override
    public void onCompleted() {
      put(new Piece(Optional.empty(), Optional.empty()));
    }

    private void put(Piece piece) {
      if (!arrived.offer(piece)) {
        throw new IllegalStateException("the peer sent more data than requested");
      }
    }

    /**
     * The next bytes; empty at the end of the file.
     *
     * @throws IOException if the stream fails or times out
     */
    Optional<byte[]> next() throws IOException, InterruptedException {
      Piece piece = arrived.poll(SILENCE_MAX.toMillis(), TimeUnit.MILLISECONDS);
      if (piece == null) {
        throw new IOException("the peer sent no data for " + SILENCE_MAX.toSeconds() + " s");
      }
      if (piece.failure().isPresent()) {
        throw new IOException(piece.failure().get().getMessage(), piece.failure().get());
      }
      ClientCallStreamObserver<ReadCheckpointRequest> running = call;
      if (piece.bytes().isPresent() && running != null) {
        running.request(1);
      }
      return piece.bytes();
    }

    /** Ends the call, if it has not ended. */
    @Override
    public void close() {
      ClientCallStreamObserver<ReadCheckpointRequest> running = call;
      if (running != null) {
        running.cancel("enough", null);
      }
    }
  }
}
