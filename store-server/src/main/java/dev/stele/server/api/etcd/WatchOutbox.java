// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.etcd;

import dev.stele.proto.etcd.WatchResponse;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.request.Failure;
import dev.stele.server.request.RefusedException;
import dev.stele.server.transport.call.CallRuntime;
import dev.stele.server.transport.call.Pieces;
import dev.stele.server.transport.call.ResponseStream;
import dev.stele.server.transport.call.SlowWatchLimiter;
import dev.stele.server.watch.LargeRevision;
import dev.stele.server.watch.LargeRevision.Piece;
import io.grpc.SynchronizationContext;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalInt;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Writes the responses of one watch stream in order. While a {@link LargeRevision} is being sent,
 * everything else is queued, and the stream is not ready.
 *
 * <p>Thread-safe. Tasks run one at a time without a lock, because the limiter calls other streams.
 */
final class WatchOutbox implements SlowWatchLimiter.Caller {
  private static final Failure RECLAIMED =
      EtcdStreams.retry(
          "a large revision was compacted, or this node stopped, while it was being sent");

  private final ResponseStream responses;
  private final SlowWatchLimiter limiter;
  private final Runnable onReady;
  private final SynchronizationContext serial;

  /** Bounded, because a stream that is not ready gets neither events nor requests. */
  private final Queue<Runnable> queued = new ArrayDeque<>();

  private volatile boolean busy;
  private volatile boolean closed;

  /** Continues a fragmented revision once the client has taken the last fragment. */
  private @Nullable Runnable nextFragment;

  /**
   * @param onReady runs when {@link #isReady} or {@link #hasRoom} may have become true
   */
  WatchOutbox(
      ResponseStream responses, SlowWatchLimiter limiter, CallRuntime runtime, Runnable onReady) {
    this.responses = responses;
    this.limiter = limiter;
    this.onReady = onReady;
    serial = new SynchronizationContext((thread, e) -> responses.fail(runtime.unexpected(e)));
  }

  /** Runs {@code task} after all earlier ones and their responses. Only tasks may send. */
  void enqueue(Runnable task) {
    serial.execute(
        () -> {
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

  boolean hasRoom() {
    return limiter.hasRoom(this);
  }

  /** Sends {@code head} with {@code events}, which are encoded as its fields. */
  void send(WatchResponse.Builder head, List<Bytes> events) {
    send(parts(head, events));
  }

  /** Sends one response, and counts it against the limit while the client does not take it. */
  void send(List<Bytes> parts) {
    responses.send(parts);
    if (isStalled()) {
      limiter.stalls(this, parts.stream().mapToLong(Bytes::length).sum());
    }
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
    read(large, 0, first -> sendFragment(head, large, first));
  }

  /** Reads one piece ahead: the last response must have events too. */
  private void sendFragment(WatchResponse.Builder head, LargeRevision large, Piece piece) {
    if (piece.next().isEmpty()) {
      large.sent(piece);
      send(head.setFragment(false), piece.events());
      finishLarge();
      return;
    }
    read(
        large,
        piece.next().getAsInt(),
        following -> {
          if (following.events().isEmpty()) {
            sendFragment(head, large, new Piece(piece.events(), OptionalInt.empty()));
            return;
          }
          large.sent(piece);
          send(head.setFragment(true), piece.events());
          // A stream that waits keeps no events: it reads them again.
          int index = piece.next().getAsInt();
          if (responses.isReady()) {
            sendFragment(head, large, following);
          } else {
            nextFragment = () -> read(large, index, again -> sendFragment(head, large, again));
            continueFragments();
          }
        });
  }

  private void continueFragments() {
    Runnable next = nextFragment;
    if (next != null && responses.isReady() && hasRoom()) {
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
        head.build().getSerializedSize(),
        total -> {
          if (total > Integer.MAX_VALUE) {
            tooLarge.run();
            finishLarge();
          } else {
            responses.send(new WholeRevision(head, large, (int) total));
          }
        });
  }

  private void measure(LargeRevision large, int index, long before, LongConsumer total) {
    read(
        large,
        index,
        piece -> {
          long bytes = before + piece.sizeBytes();
          if (piece.next().isPresent() && bytes <= Integer.MAX_VALUE) {
            measure(large, piece.next().getAsInt(), bytes, total);
          } else {
            total.accept(bytes);
          }
        });
  }

  private void read(LargeRevision large, int index, Consumer<Piece> next) {
    if (!closed) {
      CompletableFuture<Void> unused =
          large
              .read(index)
              .thenAccept(
                  piece ->
                      serial.execute(
                          () -> piece.ifPresentOrElse(next, () -> responses.fail(RECLAIMED))));
    }
  }

  private void finishLarge() {
    busy = false;
    drain();
    onReady.run();
  }

  /** The client can take more responses. */
  void ready() {
    limiter.takes(this);
    roomFound();
  }

  /** The call is over. */
  void close() {
    closed = true;
    limiter.left(this);
  }

  @Override
  public boolean isStalled() {
    return !closed && !responses.isReady();
  }

  @Override
  public void roomFound() {
    if (busy) {
      serial.execute(this::continueFragments);
    }
    onReady.run();
  }

  @Override
  public void cut(String why) {
    responses.cut(why);
  }

  private final class WholeRevision implements Pieces {
    private final WatchResponse.Builder head;
    private final LargeRevision large;
    private final int totalBytes;
    private volatile int index;

    WholeRevision(WatchResponse.Builder head, LargeRevision large, int totalBytes) {
      this.head = head;
      this.large = large;
      this.totalBytes = totalBytes;
    }

    @Override
    public int totalBytes() {
      return totalBytes;
    }

    @Override
    public CompletableFuture<List<Bytes>> next() {
      limiter.takes(WatchOutbox.this);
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
