// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.etcd;

import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.Limits;
import dev.stele.server.core.model.Reason;
import dev.stele.server.memory.Purpose;
import dev.stele.server.memory.Reservation;
import dev.stele.server.port.StateStore;
import dev.stele.server.request.Call;
import dev.stele.server.request.CallResult;
import dev.stele.server.request.Failure;
import dev.stele.server.request.ReadConsistency;
import dev.stele.server.request.ReadExecutor;
import dev.stele.server.request.RefusedException;
import dev.stele.server.request.RequestLayer;
import dev.stele.server.request.ServerContext;
import dev.stele.server.transport.CallLimits;
import dev.stele.server.transport.call.ChunkedResponse;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.UnaryOperator;

/**
 * Sends responses that do not fit into one piece. Each piece is read from its own snapshot when the
 * client is ready for it, so a slow client pins history, but no snapshot. Thread-safe.
 */
final class LargeResponses {

  /** Protobuf's limit for a message. */
  private static final long RESPONSE_MAX_BYTES = Integer.MAX_VALUE;

  /** Enough for a page of Kubernetes objects, which is then read in one pass. */
  private static final long PRELOAD_MAX_BYTES = 4L << 20;

  /** Slow clients keep what is preloaded, so that may use only memory that is plentiful. */
  private static final long PRELOAD_FREE_BYTES = 6 * PRELOAD_MAX_BYTES;

  private final ServerContext context;
  private final ReadExecutor reads;

  LargeResponses(RequestLayer requests) {
    this.context = requests.context();
    this.reads = requests.reads();
  }

  /**
   * The result for {@code response}: its bytes if it is small and fits into the budget, and
   * otherwise its pieces.
   *
   * @param oldestRevision the oldest revision that the response reads
   * @param reported maps a failure to read a piece to the failure of the call
   */
  <R> CallResult<R> result(
      Call call,
      Encoding response,
      StateStore.Snapshot snapshot,
      long oldestRevision,
      UnaryOperator<Failure> reported) {
    if (response.sizeBytes() <= readyBytes(call, response.sizeBytes())
        || isLoadedPage(call, response)) {
      return new CallResult.Passed<>(response.read(snapshot));
    }
    if (response.sizeBytes() > RESPONSE_MAX_BYTES) {
      throw new RefusedException(
          Reason.REPLY_TOO_LARGE,
          "limit",
          "the response would have "
              + response.sizeBytes()
              + " bytes, but a gRPC message is limited to 2 GiB: set a limit and read in pages");
    }
    Runnable release = retain(call, response.retainedBytes(), oldestRevision);
    Reservation preloaded = reservePreloaded(call, response);
    Runnable releaseAll =
        () -> {
          preloaded.close();
          release.run();
        };
    return new ChunkedResponse.Answer<>(new Reader(call, response, reported, releaseAll));
  }

  /** Such a response is sent whole, like a page of the native API. */
  private static boolean isLoadedPage(Call call, Encoding response) {
    return response.sizeBytes() <= Limits.PAGE_MAX_BYTES
        && response.parts().stream().allMatch(part -> part.preloaded() != null)
        && call.memory().fits(Purpose.RESPONSE, PRELOAD_FREE_BYTES);
  }

  /** Without plenty of memory, the keys are read again when the client is ready for them. */
  static Reservation reservePreloaded(Call call, Encoding response) {
    long bytes = Encoding.preloadedBytes(response.parts());
    Reservation reserved =
        bytes > 0 && call.memory().fits(Purpose.RESPONSE, PRELOAD_FREE_BYTES)
            ? call.memory().tryReserve(Purpose.RESPONSE, bytes)
            : null;
    if (reserved == null) {
      response.unload();
    }
    return reserved == null ? Reservation.NONE : reserved;
  }

  /** How much of a response may be encoded while its keys are selected. */
  static long preloadBytes(Call call) {
    return call.memory().fits(Purpose.RESPONSE, PRELOAD_FREE_BYTES)
        ? PRELOAD_MAX_BYTES
        : readyBytes(call, ChunkedResponse.USUAL_BYTES);
  }

  /** How much of a response that needs {@code bytes} may be read before the client asks for it. */
  private static long readyBytes(Call call, long bytes) {
    boolean fits =
        bytes <= CallLimits.FREE_RESPONSE_BYTES
            || call.memory().fits(Purpose.RESPONSE, Math.min(bytes, ChunkedResponse.USUAL_BYTES));
    return fits ? ChunkedResponse.USUAL_BYTES : CallLimits.FREE_RESPONSE_BYTES;
  }

  /**
   * Reserves heap and history for a response.
   *
   * @return releases both; run it once
   */
  Runnable retain(Call call, long bytes, long oldestRevision) {
    Reservation reserved =
        bytes <= 2 * CallLimits.FREE_RESPONSE_BYTES
            ? call.memory().record(Purpose.RESPONSE, bytes)
            : call.memory().tryReserve(Purpose.RESPONSE, bytes);
    if (reserved == null) {
      throw new RefusedException(Failure.noMemory(call.memory()));
    }
    Runnable hold = context.watches().holdHistory(oldestRevision);
    return () -> {
      hold.run();
      reserved.close();
    };
  }

  /** The pieces of {@code message}, for which the caller retains what it needs. */
  ChunkedResponse pieces(Call call, Encoding message) {
    return new Reader(call, message, UnaryOperator.identity(), () -> {});
  }

  private final class Reader implements ChunkedResponse {
    private final Call call;
    private final UnaryOperator<Failure> reported;
    private final Runnable release;
    private final int totalBytes;
    private final Deque<Encoding> pieces = new ArrayDeque<>();

    Reader(Call call, Encoding message, UnaryOperator<Failure> reported, Runnable release) {
      this.call = call;
      this.reported = reported;
      this.release = release;
      totalBytes = Math.toIntExact(message.sizeBytes());
      for (Encoding.Part part : message.parts()) {
        // A piece ends only before keys, so that no piece is a mere header or count.
        if (pieces.isEmpty() || (part instanceof KeyChunk && isFull(pieces.getLast()))) {
          pieces.add(new Encoding());
        }
        pieces.getLast().add(part);
      }
    }

    private static boolean isFull(Encoding piece) {
      return piece.sizeBytes() >= USUAL_BYTES / 4;
    }

    @Override
    public int totalBytes() {
      return totalBytes;
    }

    @Override
    public int nextBytes() {
      return (int) pieces.element().sizeBytes();
    }

    @Override
    public CompletableFuture<List<Bytes>> next() {
      List<Encoding.Part> parts = pieces.remove().parts();
      if (parts.stream().allMatch(part -> part.preloaded() != null)) {
        return CompletableFuture.completedFuture(
            parts.stream().map(Encoding.Part::preloaded).toList());
      }
      // The call's own deadline bounds only the wait for the response to begin.
      long deadlineNanos = context.ticker().nanos() + CallLimits.REPLY_TIME.toNanos();
      Call piece = new Call(call.source(), call.request(), deadlineNanos, context.ticker());
      return reads
          .readPage(
              piece,
              new ReadConsistency.Local(),
              snapshot -> parts.stream().map(part -> part.read(snapshot)).toList())
          .thenApply(this::bytes);
    }

    private List<Bytes> bytes(CallResult<List<Bytes>> result) {
      if (result instanceof CallResult.Failed<List<Bytes>> failed) {
        throw new RefusedException(reported.apply(failed.failure()));
      }
      return ((CallResult.Given<List<Bytes>>) result).message();
    }

    @Override
    public void close() {
      release.run();
    }
  }
}
