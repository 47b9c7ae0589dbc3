// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.call;

import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.Reason;
import dev.stele.server.memory.Reservation;
import dev.stele.server.request.Credential;
import dev.stele.server.request.Failure;
import dev.stele.server.request.RefusedException;
import dev.stele.server.transport.CallLimits;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Sends a {@link ChunkedResponse}. A piece is read only when the client has consumed the previous
 * one and its memory is reserved. The call is aborted if the client reads nothing for {@link
 * CallLimits#REPLY_TIME}. For JSON, the pieces are collected and sent together.
 *
 * <p>Any thread may call its methods. Its state is confined to the connection's event loop.
 */
final class PieceWriter {
  private final InboundCall call;
  private final CallRuntime runtime;
  private final Credential credential;
  private final ChunkedResponse pieces;
  private final Consumer<Optional<Failure>> onEnd;

  /** Null if the pieces are sent one by one. */
  private final @Nullable List<Bytes> collected;

  private Duration memoryWait = Deadlines.MAX;
  private @Nullable Reservation reserved;
  private int readBytes;
  private boolean begun;
  private boolean busy;
  private boolean cancelled;
  private boolean closed;

  /**
   * @param onEnd runs when the message was sent, or with the failure that must end the call. Not
   *     after {@link #cancel}
   */
  PieceWriter(
      InboundCall call,
      CallRuntime runtime,
      Credential credential,
      ChunkedResponse pieces,
      Consumer<Optional<Failure>> onEnd) {
    this.call = call;
    this.runtime = runtime;
    this.credential = credential;
    this.pieces = pieces;
    this.onEnd = onEnd;
    collected = call.wholeResponseMaxBytes() > 0 ? new ArrayList<>() : null;
  }

  /**
   * @param firstWait for the memory of the first piece. Later ones wait longer, because a message
   *     that has begun can only be reset
   */
  void start(Duration firstWait) {
    memoryWait = firstWait;
    extendDeadline();
    ready();
  }

  /** Signals that the client can accept more data. */
  void ready() {
    call.connection().execute(this::advance);
  }

  /** The call has ended. */
  void cancel() {
    call.connection()
        .execute(() -> {
          cancelled = true;
          advance();
        });
  }

  private void extendDeadline() {
    call.expireAt(runtime.ticker().nanos() + CallLimits.REPLY_TIME.toNanos());
  }

  private void advance() {
    if (busy || closed) {
      return;
    }
    if (cancelled) {
      close();
    } else if (collected != null && pieces.totalBytes() > call.wholeResponseMaxBytes()) {
      end(Optional.of(tooLargeForJson()));
    } else if (call.isReady() && begun && readBytes == pieces.totalBytes()) {
      end(Optional.empty());
    } else if (call.isReady()) {
      busy = true;
      call.expireNever();
      reserveAndLoad();
    }
  }

  private Failure tooLargeForJson() {
    return Failure.of(
        Reason.LIMIT_REACHED,
        "the response has "
            + pieces.totalBytes()
            + " bytes, more than the "
            + call.wholeResponseMaxBytes()
            + " that JSON allows: request less at a time, or use gRPC");
  }

  private void reserveAndLoad() {
    if (reserved != null) {
      load(reserved);
      return;
    }
    long cost = call.responseCost(collected == null ? pieces.nextBytes() : pieces.totalBytes());
    call.memory()
        .reserve(call.responsePurpose(), cost, memoryWait, call.connection()::execute, this::load);
  }

  private void load(@Nullable Reservation granted) {
    reserved = granted;
    memoryWait = Deadlines.MAX;
    if (cancelled) {
      close();
    } else if (granted == null) {
      end(Optional.of(Failure.noMemory(call.memory())));
    } else {
      CompletableFuture<List<Bytes>> unused =
          next()
              .whenComplete(
                  (parts, thrown) -> call.connection().execute(() -> loaded(parts, thrown)));
    }
  }

  private CompletableFuture<List<Bytes>> next() {
    try {
      return pieces.totalBytes() == 0
          ? CompletableFuture.completedFuture(List.of())
          : pieces.next();
    } catch (RuntimeException e) {
      return CompletableFuture.failedFuture(e);
    }
  }

  private void loaded(@Nullable List<Bytes> parts, @Nullable Throwable thrown) {
    if (!cancelled) {
      Optional<Failure> failure =
          thrown != null ? Optional.of(failure(thrown)) : credential.refusal();
      if (failure.isPresent()) {
        end(failure);
      } else if (parts != null) {
        send(ResponseBytes.piece(parts, pieces.totalBytes()));
      }
    }
    busy = false;
    advance();
  }

  private Failure failure(Throwable thrown) {
    Throwable cause = thrown instanceof CompletionException ? thrown.getCause() : thrown;
    return cause instanceof RefusedException refused
        ? refused.failure()
        : runtime.unexpected(thrown);
  }

  private void send(ResponseBytes piece) {
    int rest = pieces.totalBytes() - readBytes;
    if (piece.sizeBytes() > rest || (piece.sizeBytes() == 0 && rest > 0)) {
      String wrong = "a piece has " + piece.sizeBytes() + " bytes, and " + rest + " are missing";
      end(Optional.of(runtime.unexpected(new IllegalStateException(wrong))));
      return;
    }
    readBytes += piece.sizeBytes();
    begun = true;
    extendDeadline();
    if (collected != null) {
      collected.addAll(piece.parts());
    }
    if (collected == null || readBytes == pieces.totalBytes()) {
      call.send(collected == null ? piece : ResponseBytes.of(List.copyOf(collected)));
      release();
    }
  }

  /** The transport accounts for what was sent. */
  private void release() {
    if (collected != null) {
      collected.clear();
    }
    if (reserved != null) {
      reserved.close();
      reserved = null;
    }
  }

  private void end(Optional<Failure> failure) {
    close();
    onEnd.accept(failure);
  }

  private void close() {
    closed = true;
    release();
    pieces.close();
  }
}
