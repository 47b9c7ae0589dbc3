// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.call;

import dev.stele.server.core.model.Bytes;
import dev.stele.server.request.Credential;
import dev.stele.server.request.Failure;
import dev.stele.server.transport.Connection;
import dev.stele.server.transport.call.LimitInterceptor.CallTracer;
import dev.stele.server.transport.call.MessageBytes.RequestBytes;
import dev.stele.server.transport.call.MessageBytes.ResponseBytes;
import io.grpc.Metadata;
import io.grpc.ServerCall;
import io.grpc.Status;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Optional;
import java.util.Queue;
import org.jspecify.annotations.Nullable;

/**
 * Sends the responses of one streaming call, and asks for its next request.
 *
 * <p>A method that answers later counts what it works on with {@link #begin} and {@link #answered}.
 * The next request is then asked for only while there is room for what it may bring. A caller that
 * sends requests and takes no responses can't fill the memory. Thread-safe.
 */
public final class ResponseStream {
  private final ServerCall<RequestBytes, ResponseBytes> call;
  private final CallTracer tracer;
  private final CallRuntime runtime;

  /** What was sent while a message in pieces was in progress. */
  private final Queue<Queued> queued = new ArrayDeque<>();

  private volatile @Nullable PieceWriter writer;
  private Runnable afterPieces = () -> {};
  private boolean endsAfterPieces;
  private Credential required = Credential.PERMANENT;
  private int maxUnanswered = Integer.MAX_VALUE;
  private int maxPerRequest;
  private int unanswered;
  private boolean headersSent;
  private boolean awaitsRequest;
  private boolean finishing;
  private boolean ended;

  /** Either a whole message or {@code pieces}. */
  private record Queued(List<Bytes> parts, @Nullable Pieces pieces) {}

  ResponseStream(
      ServerCall<RequestBytes, ResponseBytes> call, CallTracer tracer, CallRuntime runtime) {
    this.runtime = runtime;
    this.call = call;
    this.tracer = tracer;
  }

  /** From now on nothing is sent unless {@code credential} is still accepted. */
  synchronized void requireWith(Credential credential) {
    required = credential;
  }

  /**
   * Bounds what is unanswered.
   *
   * @param perRequest the most that one request brings
   */
  public synchronized void limit(int max, int perRequest) {
    maxUnanswered = max;
    maxPerRequest = perRequest;
  }

  /** Whether a response that is sent now goes out soon, and does not wait in memory. */
  public boolean isReady() {
    return writer == null && call.isReady();
  }

  /** The connection that the call uses. */
  public Connection connection() {
    return tracer.connection();
  }

  /** The room that the connection has for calls inside of this stream. */
  public StreamQuota quota() {
    return tracer.streamQuota();
  }

  /** The last request no longer counts: the method counts on its own what it keeps of it. */
  public void releaseRequest() {
    tracer.giveBack();
  }

  /** Sets the time by which the caller must take what was sent. Otherwise the call is cut. */
  public void expireAt(long nanos) {
    tracer.expireAt(nanos);
  }

  /** The caller takes what is sent: the call may last as long as it likes. */
  public void expireNever() {
    tracer.expireNever();
  }

  /** The last request brought {@code count} things that will be answered. */
  public synchronized void begin(int count) {
    unanswered += count;
  }

  /** {@code count} of them were answered, and the answers were sent. */
  public synchronized void answered(int count) {
    unanswered -= count;
    requestIfReady();
    endIfAnswered();
  }

  /** Sends one message, which consists of {@code parts}. */
  public synchronized void send(List<Bytes> parts) {
    Optional<Failure> refusal = required.refusal();
    if (refusal.isPresent()) {
      fail(refusal.get());
    }
    if (ended) {
      return;
    }
    if (writer != null) {
      queued.add(new Queued(parts, null));
      return;
    }
    sendHeaders();
    call.sendMessage(ResponseBytes.of(parts));
  }

  /**
   * Sends one message in pieces. Until it is complete the stream is not ready, and later messages
   * are queued behind it. Then the method gets its usual ready callback.
   */
  public synchronized void send(Pieces pieces) {
    if (ended) {
      connection().execute(pieces::close);
    } else if (writer != null) {
      queued.add(new Queued(List.of(), pieces));
    } else {
      sendHeaders();
      PieceWriter started = new PieceWriter(call, tracer, runtime, required, pieces, this::sent);
      writer = started;
      started.start();
    }
  }

  /** {@code task} runs on the event loop after each message in pieces. */
  synchronized void afterPieces(Runnable task) {
    afterPieces = task;
  }

  private void sent(Optional<Failure> failure) {
    Runnable task;
    synchronized (this) {
      failure.ifPresent(this::fail);
      writer = null;
      if (ended) {
        return;
      }
      tracer.expireNever();
      sendQueued();
      task = afterPieces;
    }
    task.run();
  }

  private void sendQueued() {
    while (writer == null && !queued.isEmpty()) {
      Queued next = queued.remove();
      if (next.pieces() == null) {
        send(next.parts());
      } else {
        send(next.pieces());
      }
    }
    if (endsAfterPieces) {
      end();
    }
  }

  private void dropPieces() {
    PieceWriter running = writer;
    if (running != null) {
      running.cancel();
    }
    for (Queued next = queued.poll(); next != null; next = queued.poll()) {
      if (next.pieces() != null) {
        connection().execute(next.pieces()::close);
      }
    }
  }

  /** The caller can take more. Returns false if a message in pieces goes first. */
  boolean ready() {
    PieceWriter running = writer;
    if (running != null) {
      running.ready();
      return false;
    }
    requestIfReady();
    return true;
  }

  private void sendHeaders() {
    if (!headersSent) {
      headersSent = true;
      call.sendHeaders(new Metadata());
    }
  }

  /**
   * Asks for the next request, because the last one was dealt with. If there is no room for it, or
   * the caller does not take its responses, this happens later.
   */
  public synchronized void requestNext() {
    tracer.giveBack();
    awaitsRequest = true;
    requestIfReady();
  }

  synchronized void requestIfReady() {
    boolean hasRoom = maxUnanswered - unanswered >= maxPerRequest;
    if (awaitsRequest && hasRoom && !ended && isReady()) {
      awaitsRequest = false;
      call.request(1);
    }
  }

  /** Ends the call as soon as everything that began is answered. */
  public synchronized void endWhenAnswered() {
    finishing = true;
    endIfAnswered();
  }

  private void endIfAnswered() {
    if (finishing && unanswered == 0) {
      end();
    }
  }

  /** Ends the call without an error. */
  public synchronized void end() {
    endsAfterPieces = writer != null;
    if (!ended && !endsAfterPieces) {
      ended = true;
      sendHeaders();
      call.close(Status.OK, new Metadata());
    }
  }

  /** Ends the call with {@code failure}. */
  public synchronized void fail(Failure failure) {
    if (!ended) {
      ended = true;
      dropPieces();
      call.close(StatusMapping.status(failure), StatusMapping.trailers(failure));
    }
  }

  /** Ends the call at once, and drops the responses that the caller has not taken. */
  public void cut(String why) {
    tracer.cut(why);
  }

  synchronized void closed() {
    ended = true;
    dropPieces();
  }
}
