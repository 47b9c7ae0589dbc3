// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.call;

import dev.stele.server.core.model.Bytes;
import dev.stele.server.request.Credential;
import dev.stele.server.request.Failure;
import dev.stele.server.request.RefusedException;
import dev.stele.server.transport.CallLimits;
import dev.stele.server.transport.call.LimitInterceptor.CallTracer;
import dev.stele.server.transport.call.MessageBytes.ResponseBytes;
import io.grpc.ServerCall;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ScheduledFuture;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Sends one message in {@link Pieces}. One piece at a time is in memory, and counts against the
 * response budget until the client has taken it. The call is cut if a piece takes longer than
 * {@link CallLimits#REPLY_TIME}.
 *
 * <p>Any thread may call its methods. Its state belongs to the connection's event loop.
 */
final class PieceWriter {
  /** How often a full response budget is polled. */
  private static final long RETRY_MILLIS = 10;

  private static final long NOTHING = -1;

  private final ServerCall<?, ResponseBytes> call;
  private final CallTracer tracer;
  private final CallRuntime runtime;
  private final Credential credential;
  private final Pieces pieces;
  private final Consumer<Optional<Failure>> onEnd;
  private long heldBytes = NOTHING;
  private int sentBytes;
  private boolean begun;
  private boolean busy;
  private boolean cancelled;
  private boolean closed;

  /**
   * @param onEnd runs when the message was sent, or with the failure that must end the call. Not
   *     after {@link #cancel}
   */
  PieceWriter(
      ServerCall<?, ResponseBytes> call,
      CallTracer tracer,
      CallRuntime runtime,
      Credential credential,
      Pieces pieces,
      Consumer<Optional<Failure>> onEnd) {
    this.call = call;
    this.tracer = tracer;
    this.runtime = runtime;
    this.credential = credential;
    this.pieces = pieces;
    this.onEnd = onEnd;
  }

  /** The call's headers must have been sent. */
  void start() {
    extendDeadline();
    ready();
  }

  /** The client can take more. */
  void ready() {
    tracer.connection().execute(this::advance);
  }

  /** The call has ended. */
  void cancel() {
    tracer
        .connection()
        .execute(
            () -> {
              cancelled = true;
              advance();
            });
  }

  private void extendDeadline() {
    tracer.expireAt(runtime.ticker().nanos() + CallLimits.REPLY_TIME.toNanos());
  }

  private void advance() {
    if (busy || closed) {
      return;
    }
    if (cancelled) {
      close();
    } else if (call.isReady()) {
      giveBack();
      if (begun && sentBytes == pieces.totalBytes()) {
        end(Optional.empty());
      } else {
        load();
      }
    }
  }

  private void load() {
    int reserved = pieces.nextBytes();
    busy = true;
    if (!runtime.replies().tryReserve(reserved)) {
      ScheduledFuture<?> retry = tracer.connection().schedule(this::resume, RETRY_MILLIS);
      if (retry == null) {
        close();
      }
      return;
    }
    CompletableFuture<List<Bytes>> unused =
        next()
            .whenComplete(
                (parts, thrown) ->
                    tracer.connection().execute(() -> loaded(reserved, parts, thrown)));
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

  private void resume() {
    busy = false;
    advance();
  }

  private void loaded(int reserved, @Nullable List<Bytes> parts, @Nullable Throwable thrown) {
    runtime.replies().unreserve(reserved);
    if (!cancelled) {
      Optional<Failure> failure =
          thrown != null ? Optional.of(failure(thrown)) : credential.refusal();
      if (failure.isPresent()) {
        end(failure);
      } else if (parts != null) {
        send(parts);
      }
    }
    resume();
  }

  private Failure failure(Throwable thrown) {
    Throwable cause = thrown instanceof CompletionException ? thrown.getCause() : thrown;
    return cause instanceof RefusedException refused
        ? refused.failure()
        : runtime.unexpected(thrown);
  }

  private void send(List<Bytes> parts) {
    ResponseBytes piece = ResponseBytes.piece(parts, pieces.totalBytes());
    int rest = pieces.totalBytes() - sentBytes;
    if (piece.sizeBytes() > rest || (piece.sizeBytes() == 0 && rest > 0)) {
      String wrong = "a piece has " + piece.sizeBytes() + " bytes, and " + rest + " are missing";
      end(Optional.of(runtime.unexpected(new IllegalStateException(wrong))));
      return;
    }
    runtime.replies().take(piece.sizeBytes());
    heldBytes = piece.sizeBytes();
    sentBytes += piece.sizeBytes();
    begun = true;
    extendDeadline();
    call.sendMessage(piece);
  }

  private void end(Optional<Failure> failure) {
    close();
    onEnd.accept(failure);
  }

  private void close() {
    closed = true;
    giveBack();
    pieces.close();
  }

  private void giveBack() {
    if (heldBytes != NOTHING) {
      runtime.replies().giveBack(heldBytes);
      heldBytes = NOTHING;
    }
  }
}
