// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.http;

import dev.stele.server.memory.Account;
import dev.stele.server.memory.Purpose;
import dev.stele.server.memory.Reservation;
import dev.stele.server.request.Failure;
import dev.stele.server.transport.CallLimits;
import dev.stele.server.transport.call.ResponseBytes;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelPromise;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * One request and its response, in either version of HTTP. Used only on the event loop. Writes
 * after the end are dropped.
 */
abstract class Exchange {
  /** The largest frame of HTTP/2, and the usual limit of a head. */
  static final int FRAME_BYTES = 16 << 10;

  /** The objects of a stream and its call, from the transport to the queue in which it waits. */
  private static final int OBJECT_BYTES = 3 << 10;

  private static final Listener DISCARDING = new Listener() {};

  final Link link;

  /** Closed when the exchange is over. */
  final Account memory;

  /** The memory of the request's head, if the call keeps it. */
  int headBytes;

  private @Nullable Reservation admission;
  private int unwrittenParts;
  private long lastSentMarker;

  private Listener listener = DISCARDING;
  private boolean begun;
  private boolean finished;
  private boolean over;
  private boolean refused;

  /** When the client last read a part of the response, or had nothing left to read. */
  private long progressNanos;

  /** Receives the request body and the end of an exchange. */
  interface Listener {
    /**
     * Receives a part of the body, which is valid only during this call. The listener reports it to
     * {@link Exchange#consumed}, now or later.
     */
    default void data(ByteBuf bytes) {}

    /** The request is complete. */
    default void ended() {}

    /** Called regularly, to check timeouts. */
    default void tick() {}

    /**
     * The exchange is over.
     *
     * @param sent whether the whole response was written
     */
    default void closed(boolean sent) {}
  }

  Exchange(Link link) {
    this.link = link;
    memory = link.connection.openAccount();
    link.connection.workBegan();
  }

  /** See {@link dev.stele.server.transport.call.InboundCall#admit}. */
  final boolean admit(Purpose purpose) {
    Reservation reserved = memory.tryReserve(purpose, OBJECT_BYTES + headBytes);
    if (reserved == null) {
      return false;
    }
    if (admission != null) {
      admission.close();
    }
    admission = reserved;
    return true;
  }

  /**
   * Runs after the request was dispatched. A page, a refusal or a call that waits for its
   * authentication has no reservation yet. If it gets none, it lasts only until the next flush.
   */
  final void ensureAdmitted() {
    if (admission == null && !over && !admit(Purpose.CALL)) {
      link.execute(() -> {
        link.channel.flush();
        refused = !over && admission == null;
        reset();
      });
    }
  }

  /**
   * Lets the client send {@code bytes} beyond its first window: the missing part of a request whose
   * memory is reserved. The window shrinks as that part arrives, so it costs an idle stream
   * nothing.
   */
  void expect(int bytes) {}

  /** A number that changes when the client reads a part of an unwritten message. */
  long sentMarker() {
    return link.sentMarker();
  }

  /** Whether the client has read none of the pending output for {@code time}. */
  private boolean isStalledFor(Duration time) {
    return (finished || unwrittenParts > 0) && link.hasPassed(time, progressNanos);
  }

  /** Whether the client has stopped reading, while other calls need memory. */
  final boolean blocksOthers() {
    return isStalledFor(CallLimits.STALL_TIME) && memory.isContended();
  }

  /** Whether the client has recently read a part of the response. */
  final boolean isBeingRead() {
    return begun && !link.hasPassed(CallLimits.REPLY_TIME, progressNanos);
  }

  /** Whether the response can have trailers, which gRPC needs. */
  abstract boolean isHttp2();

  /** Lets the client send {@code bytes} more of the body. */
  abstract void consumed(int bytes);

  /** Without {@code content-length}, the body is streamed. */
  abstract void writeHead(
      int status, Map<String, String> headers, boolean last, ChannelPromise done);

  abstract void writeData(ByteBuf bytes, boolean last, ChannelPromise done);

  abstract void writeTrailers(Map<String, String> trailers, ChannelPromise done);

  /** The exchange is over: frees the stream or the connection. See {@link Listener#closed}. */
  abstract void release(boolean sent);

  final void listen(Listener own) {
    listener = own;
  }

  /** Ends the listener's call, and keeps the exchange for another call. */
  final void endCall(boolean completed) {
    Listener last = listener;
    listener = DISCARDING;
    last.closed(completed);
  }

  /** Whether the socket has everything that was written. */
  final boolean isDrained() {
    return unwrittenParts == 0;
  }

  /** Whether anything of the response was written. */
  final boolean hasBegun() {
    return begun;
  }

  final boolean isFinished() {
    return finished;
  }

  /** Whether the exchange was reset before it could change anything. */
  final boolean isRefused() {
    return refused;
  }

  final boolean isOver() {
    return over;
  }

  /** Begins the response. The head is flushed with what follows. */
  final void begin(int status, Map<String, String> headers) {
    if (!begun && !over) {
      begun = true;
      writeHead(status, headers, false, link.channel.newPromise());
    }
  }

  /** Writes a part of the body, without a flush. {@code taken} runs when the socket has it. */
  final void write(ByteBuf bytes, Runnable taken) {
    if (!finished && !over) {
      writeData(bytes, false, pending(taken));
    }
  }

  /**
   * Starts a part of the body that bypasses the queue of flow control. The caller must add exactly
   * {@code length} bytes, and pass the buffer to {@link #writeFrame}.
   *
   * @return null if the part may have to wait
   */
  @Nullable ByteBuf openFrame(int length) {
    return null;
  }

  /** As {@link #write}, for the result of {@link #openFrame}. */
  void writeFrame(ByteBuf frame, Runnable taken) {
    throw new IllegalStateException("no frame was opened");
  }

  /**
   * Sends a whole gRPC response with the status OK, bypassing the queue of flow control.
   *
   * @return false, without having sent anything, if it may have to wait
   */
  boolean respondInOneWrite(ResponseBytes message) {
    return false;
  }

  /** The promise of a part that is being written. */
  final ChannelPromise pending(Runnable taken) {
    if (unwrittenParts++ == 0) {
      progressNanos = link.nanos();
    }
    return link.channel
        .newPromise()
        .addListener(written -> {
          unwrittenParts--;
          if (written.isSuccess()) {
            progressNanos = link.nanos();
            partWritten();
            taken.run();
          } else {
            close(false);
          }
        });
  }

  /** The socket has taken a part of the body. */
  void partWritten() {}

  /** Ends the response with the last part of its body. */
  final void finish(ByteBuf bytes) {
    finishWith(done -> writeData(bytes, true, done));
  }

  final void finish(Map<String, String> trailers) {
    finishWith(done -> writeTrailers(trailers, done));
  }

  /** Sends a whole response without a body. */
  final void respond(int status, Map<String, String> headers) {
    begun = true;
    finishWith(done -> writeHead(status, headers, true, done));
  }

  /** Sends a whole response, or status 503 if there is no memory to hold it for a slow client. */
  final void respond(Reply page, Map<String, String> moreHeaders, boolean headOnly) {
    int bytes = headOnly ? 0 : page.body().length();
    Reply reply = page;
    // An error is short, or quotes its request, whose reservation lasts until the response is sent.
    if (bytes > CallLimits.FREE_RESPONSE_BYTES
        && page.status() == 200
        && memory.tryReserve(Purpose.RESPONSE, bytes) == null) {
      reply = Reply.text(503, Failure.noMemory(memory).message()).with("retry-after", "1");
    }
    Map<String, String> headers = new LinkedHashMap<>(moreHeaders);
    headers.putAll(reply.headers());
    if (!Reply.lacksBody(reply.status())) {
      headers.put(Reply.CONTENT_LENGTH, Integer.toString(reply.body().length()));
    }
    if (headOnly || reply.body().length() == 0) {
      respond(reply.status(), headers);
    } else {
      begin(reply.status(), headers);
      finish(Unpooled.wrappedBuffer(reply.body().unsafeArray()));
    }
  }

  private void finishWith(Consumer<ChannelPromise> lastWrite) {
    if (!finished && !over) {
      lastWrite.accept(finishing());
      link.flushSoon();
    }
  }

  /** The promise of the last write of the response. */
  final ChannelPromise finishing() {
    begun = true;
    finished = true;
    progressNanos = link.nanos();
    return link.channel.newPromise().addListener(written -> close(written.isSuccess()));
  }

  /** Aborts the exchange, in a way that the client cannot mistake for a complete response. */
  final void reset() {
    close(false);
  }

  private void close(boolean sent) {
    if (!over) {
      over = true;
      endCall(sent);
      memory.close();
      link.connection.workEnded();
      release(sent);
    }
  }

  final void onData(ByteBuf bytes) {
    if (listener == DISCARDING) {
      consumed(bytes.readableBytes());
    } else {
      listener.data(bytes);
    }
  }

  final void onRequestEnd() {
    listener.ended();
  }

  final void tick() {
    long marker = sentMarker();
    if (marker != lastSentMarker && (finished || unwrittenParts > 0)) {
      progressNanos = link.nanos();
    }
    lastSentMarker = marker;
    if (finished && (isStalledFor(CallLimits.REPLY_TIME) || blocksOthers())) {
      reset();
    } else {
      listener.tick();
    }
  }
}
