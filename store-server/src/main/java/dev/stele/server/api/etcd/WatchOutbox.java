// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.etcd;

import dev.stele.proto.etcd.WatchResponse;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.memory.Reservation;
import dev.stele.server.request.Failure;
import dev.stele.server.request.RefusedException;
import dev.stele.server.transport.call.CallRuntime;
import dev.stele.server.transport.call.ChunkedResponse;
import dev.stele.server.transport.call.ResponseStream;
import dev.stele.server.watch.LargeRevision;
import dev.stele.server.watch.LargeRevision.Piece;
import io.grpc.SynchronizationContext;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Writes the responses of one watch stream in order. While a {@link LargeRevision} is being sent,
 * everything else is queued, and the stream is not ready.
 *
 * <p>Thread-safe. Tasks run one at a time without a lock.
 */
final class WatchOutbox {
  private static final Failure RECLAIMED =
      EtcdStreams.retry(
          "a large revision was compacted, or this node stopped, while it was being sent");

  private final ResponseStream responses;

  private final Runnable onReady;
  private final SynchronizationContext serial;

  /** Bounded, because a stream that is not ready gets no events and reads no requests. */
  private final Queue<Runnable> queued = new ArrayDeque<>(0);

  private volatile boolean busy;
  private volatile boolean closed;

  /** Continues a fragmented revision once the client has consumed the last fragment. */
  private @Nullable Runnable nextFragment;

  /**
   * @param onReady runs when {@link #isReady} may have become true
   */
  WatchOutbox(ResponseStream responses, CallRuntime runtime, Runnable onReady) {
    this.responses = responses;

    this.onReady = onReady;
    serial = new SynchronizationContext((thread, e) -> responses.fail(runtime.unexpected(e)));
  }

  /** Runs {@code task} after all earlier ones and their responses. Only tasks may send. */
  void enqueue(Runnable task) {
    serial.execute(() -> {
      queued.add(task);
      drain();
    });
  }

  private void drain() {
    while (!busy && !queued.isEmpty()) {
      queued.remove().run();
    }
  }

  boolean isReady() {
    return !busy && responses.isReady();
  }

  /** Sends {@code head} with {@code events}, which are encoded as its fields. */
  void send(WatchResponse.Builder head, List<Bytes> events) {
    responses.send(parts(head, events));
  }

  /** The same with a head that is encoded already. */
  void send(Bytes header, Bytes watchId, List<Bytes> events) {
    List<Bytes> parts = new ArrayList<>(events.size() + 2);
    parts.add(header);
    parts.add(watchId);
    for (int i = 0; i < events.size(); i++) {
      parts.add(events.get(i));
    }
    responses.send(parts);
  }

  private static List<Bytes> parts(WatchResponse.Builder head, List<Bytes> events) {
    List<Bytes> parts = new ArrayList<>(events.size() + 1);
    parts.add(Bytes.wrap(head.build().toByteArray()));
    parts.addAll(events);
    return parts;
  }

  /** Sends {@code large} as several responses, all but the last marked as fragments. */
  void sendFragments(WatchResponse.Builder head, LargeRevision large) {
    busy = true;
    readFragment(head, large, 0);
  }

  /** A blocked stream buffers no events: it rereads them. */
  private void readFragment(WatchResponse.Builder head, LargeRevision large, int index) {
    nextFragment = () -> read(large, index, piece -> reserveFragment(head, large, index, piece));
    continueFragments();
  }

  /** Reads one piece ahead, because the last response must have events too. */
  private void reserveFragment(
      WatchResponse.Builder head, LargeRevision large, int index, Piece piece) {
    Reservation reserved = responses.reserve(piece.sizeBytes());
    if (reserved == null) {
      readFragment(head, large, index);
      return;
    }
    Consumer<Boolean> send =
        more -> {
          large.sent(piece);
          send(head.setFragment(more), piece.events());
          reserved.close();
          if (more) {
            readFragment(head, large, piece.next().getAsInt());
          } else {
            finishLarge();
          }
        };
    if (piece.next().isEmpty()) {
      send.accept(false);
    } else {
      read(large, piece.next().getAsInt(), following -> send.accept(!following.events().isEmpty()));
    }
  }

  private void continueFragments() {
    Runnable next = nextFragment;
    if (next != null && responses.isReady()) {
      nextFragment = null;
      next.run();
    }
  }

  /**
   * Sends {@code large} as one response. It is read twice, because the length comes first.
   *
   * @param tooLarge runs instead if the response would exceed gRPC's limit
   */
  void sendWhole(WatchResponse.Builder head, LargeRevision large, Runnable tooLarge) {
    busy = true;
    measure(
        large,
        0,
        new Size(head.build().getSerializedSize(), 0),
        size -> {
          if (size.total() > Integer.MAX_VALUE) {
            tooLarge.run();
            finishLarge();
          } else {
            responses.send(new WholeRevision(head, large, size));
          }
        });
  }

  private record Size(long total, long largestPiece) {}

  private void measure(LargeRevision large, int index, Size before, Consumer<Size> measured) {
    read(
        large,
        index,
        piece -> {
          long bytes = piece.sizeBytes();
          Size size = new Size(before.total() + bytes, Math.max(before.largestPiece(), bytes));
          if (piece.next().isPresent() && size.total() <= Integer.MAX_VALUE) {
            measure(large, piece.next().getAsInt(), size, measured);
          } else {
            measured.accept(size);
          }
        });
  }

  private void read(LargeRevision large, int index, Consumer<Piece> next) {
    if (!closed) {
      CompletableFuture<Void> unused =
          large
              .read(index)
              .thenAccept(piece ->
                  serial.execute(
                      () -> piece.ifPresentOrElse(next, () -> responses.fail(RECLAIMED))));
    }
  }

  private void finishLarge() {
    busy = false;
    drain();
    onReady.run();
  }

  /** Signals that the client can accept more responses. */
  void ready() {
    if (busy) {
      serial.execute(this::continueFragments);
    }
    onReady.run();
  }

  /** The call is over. */
  void close() {
    closed = true;
  }

  private final class WholeRevision implements ChunkedResponse {
    private final WatchResponse.Builder head;
    private final LargeRevision large;
    private final Size size;
    private volatile int index;

    WholeRevision(WatchResponse.Builder head, LargeRevision large, Size size) {
      this.head = head;
      this.large = large;
      this.size = size;
    }

    @Override
    public int totalBytes() {
      return (int) size.total();
    }

    @Override
    public int nextBytes() {
      return (int) size.largestPiece();
    }

    @Override
    public CompletableFuture<List<Bytes>> next() {

      return large
          .read(index)
          .thenApply(read -> parts(read.orElseThrow(() -> new RefusedException(RECLAIMED))));
    }

    private List<Bytes> parts(Piece piece) {
      boolean isFirst = index == 0;
      index = piece.next().orElse(Integer.MAX_VALUE);
      large.sent(piece);
      return isFirst ? WatchOutbox.parts(head, piece.events()) : piece.events();
    }

    @Override
    public void close() {
      serial.execute(WatchOutbox.this::finishLarge);
    }
  }
}
