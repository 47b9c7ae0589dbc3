// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.http;

import dev.stele.server.core.model.Reason;
import dev.stele.server.request.RefusedException;
import dev.stele.server.transport.CallLimits;
import dev.stele.server.transport.RequestQuota;
import dev.stele.server.transport.call.MessageBytes;
import io.grpc.KnownLength;
import io.grpc.ServerStreamTracer;
import io.grpc.netty.shaded.io.netty.buffer.ByteBuf;
import io.grpc.netty.shaded.io.netty.buffer.ByteBufUtil;
import io.grpc.netty.shaded.io.netty.buffer.Unpooled;
import java.io.ByteArrayInputStream;
import java.io.InputStream;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Reads the requests of one call as its handler asks for them, and counts their bytes as they
 * arrive. Used only on the event loop.
 */
final class RequestReader {
  /** The call that gets the requests. */
  interface Receiver {
    /** Whether it still wants any. */
    boolean isOpen();

    void message(InputStream request);

    void halfClose();

    /** Ends the call without its handler. */
    void cut(String why);
  }

  private final Exchange exchange;
  private final HttpRuntime runtime;
  private final CallFormat format;
  private final Framing framing;
  private final ServerStreamTracer tracer;
  private final Receiver receiver;

  /** What has arrived of the current request. */
  private ByteBuf request = Unpooled.buffer(0);

  /** What has arrived while the handler asked for nothing. Flow control bounds it. */
  private ByteBuf unrequested = Unpooled.EMPTY_BUFFER;

  private long countedBytes;
  private long demand;
  private boolean timed;
  private long begunNanos;
  private boolean converting;
  private boolean bodyEnded;
  private boolean framingEnded;

  /** The request that the end of the body has completed. */
  private @Nullable Supplier<CompletableFuture<byte[]>> last;

  private boolean done;

  RequestReader(
      Exchange exchange, CallFormat format, ServerStreamTracer tracer, Receiver receiver) {
    this.exchange = exchange;
    this.runtime = exchange.link.runtime;
    this.format = format;
    this.framing = format.framing();
    this.tracer = tracer;
    this.receiver = receiver;
  }

  /** Asks for more requests. They are delivered by the next {@link #drain}. */
  void request(int count) {
    demand += count;
  }

  void data(ByteBuf in) {
    if (!unrequested.isReadable()) {
      read(in);
    }
    if (!isOpen()) {
      exchange.consumed(in.readableBytes());
    } else if (in.isReadable()) {
      keep(in);
    }
  }

  private boolean isOpen() {
    return !done && receiver.isOpen();
  }

  private void keep(ByteBuf in) {
    unrequested =
        unrequested.isReadable()
            ? unrequested.discardSomeReadBytes().writeBytes(in)
            : Unpooled.buffer(in.readableBytes()).writeBytes(in);
    if (count() > runtime.settings.limits().requestBytes()
        && unrequested.readableBytes() > RequestQuota.SMALL_BYTES) {
      exchange.link.rejected(Reason.OVERLOADED);
      receiver.cut("too many request bytes in flight");
    }
  }

  /** Updates this call's part of the node's unrequested bytes, and returns their sum. */
  private long count() {
    long more = unrequested.readableBytes() - countedBytes;
    countedBytes += more;
    if (countedBytes == 0) {
      unrequested = Unpooled.EMPTY_BUFFER;
    }
    return more == 0 ? 0 : runtime.unrequestedBytes.addAndGet(more);
  }

  void ended() {
    bodyEnded = true;
    drain();
  }

  /** Delivers what has arrived and was asked for. */
  void drain() {
    read(unrequested);
    count();
    if (bodyEnded && !unrequested.isReadable() && !converting && isOpen()) {
      finish();
    }
  }

  private void read(ByteBuf in) {
    while (in.isReadable() && demand > 0 && !converting && isOpen()) {
      int available = in.readableBytes();
      int known = request.readableBytes();
      boolean complete;
      try {
        complete = framing.read(in, request);
      } catch (RefusedException e) {
        deliver(CompletableFuture.failedFuture(e));
        return;
      } finally {
        exchange.consumed(available - in.readableBytes());
      }
      tracer.inboundWireSize(request.readableBytes() - known);
      if (complete && isOpen()) {
        deliver(take());
      } else if (!timed && framing.isPartial()) {
        timed = true;
        begunNanos = exchange.link.nanos();
      }
    }
  }

  private CompletableFuture<byte[]> take() {
    byte[] framed = ByteBufUtil.getBytes(request, 0, request.readableBytes(), false);
    request = Unpooled.buffer(0);
    timed = false;
    return format.request(framed);
  }

  private void finish() {
    if (!framingEnded) {
      framingEnded = true;
      timed = false;
      try {
        last = framing.end() ? this::take : null;
      } catch (RefusedException e) {
        last = () -> CompletableFuture.failedFuture(e);
      }
    }
    if (last != null && demand > 0) {
      CompletableFuture<byte[]> message = last.get();
      last = null;
      deliver(message);
    }
    if (last == null && !converting && isOpen()) {
      done = true;
      if (!format.outlivesBody()) {
        receiver.halfClose();
      }
    }
  }

  private void deliver(CompletableFuture<byte[]> message) {
    demand--;
    if (message.isDone()) {
      pass(message);
      return;
    }
    converting = true;
    CompletableFuture<byte[]> unused =
        message.whenComplete(
            (bytes, thrown) ->
                exchange.link.execute(
                    () -> {
                      converting = false;
                      pass(message);
                      drain();
                    }));
  }

  private void pass(CompletableFuture<byte[]> message) {
    if (!isOpen()) {
      return;
    }
    InputStream stream;
    try {
      stream = new Sized(message.join());
    } catch (CompletionException e) {
      stream = MessageBytes.unreadable(runtime.failure(e));
      close();
    }
    receiver.message(stream);
  }

  /** Cuts a call that has held a part of a request for too long. */
  void tick() {
    if (timed && isOpen() && exchange.link.hasPassed(CallLimits.REQUEST_TIME, begunNanos)) {
      receiver.cut("the client took too long to send its request");
    }
  }

  /** Delivers nothing more, and frees what has arrived. */
  void close() {
    done = true;
    exchange.consumed(unrequested.readableBytes());
    unrequested.skipBytes(unrequested.readableBytes());
    request = Unpooled.buffer(0);
    count();
  }

  private static final class Sized extends ByteArrayInputStream implements KnownLength {
    Sized(byte[] bytes) {
      super(bytes);
    }
  }
}
