// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.http;

import com.google.protobuf.CodedInputStream;
import com.google.protobuf.Descriptors.Descriptor;
import dev.stele.server.core.model.Reason;
import dev.stele.server.memory.Account;
import dev.stele.server.memory.Purpose;
import dev.stele.server.memory.Reservation;
import dev.stele.server.request.Failure;
import dev.stele.server.request.RefusedException;
import dev.stele.server.transport.CallLimits;
import dev.stele.server.transport.TransportLimits;
import dev.stele.server.transport.call.FieldCount;
import dev.stele.server.transport.call.HeldRequest;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;

/**
 * Reads the requests of one call as its handler asks for them. A request is read only once its
 * memory is reserved; until then flow control holds it back at the client. Used only on the event
 * loop.
 */
final class RequestReader {
  /** A write is held as bytes, as a command, and twice more while it is logged or forwarded. */
  private static final int COPIES = 4;

  /** A stream's request exists as bytes, parsed, and once more if it is a write. */
  private static final int STREAM_COPIES = 3;

  /** The objects of a parsed field, and of what a handler makes of it. */
  private static final int FIELD_BYTES = 128;

  /** Reserved with the bytes, so that most requests need one reservation. */
  private static final int USUAL_FIELDS = 6;

  private static final int CHUNK_OVERHEAD_BYTES = 160;

  private static final Duration PROGRESS_INTERVAL = Duration.ofMillis(100);

  /** The call that gets the requests. */
  interface Receiver {
    /** Whether the call still accepts requests. */
    boolean isOpen();

    void message(byte[] request);

    /** More has arrived of a stream's request that is taking long. */
    void receiving();

    /** Closes the call with {@code failure}, after what it has sent. */
    void refuse(Failure failure);

    void halfClose();

    /** Whether the call asks for a request only after it has answered the earlier ones. */
    boolean answersInTurn();

    /** How long a request may wait for memory. */
    Duration memoryWait();

    /** Ends the call without its handler. */
    void cut(Failure failure);
  }

  /** Bytes that arrived while the call could not read them. */
  private record Chunk(ByteBuf bytes, Reservation memory) {}

  private final Exchange exchange;
  private final Account memory;
  private final CallFormat format;
  private final Framing framing;
  private final Descriptor type;
  private final boolean isStream;
  private final Receiver receiver;
  private final Queue<Chunk> unread = new ArrayDeque<>(0);

  /** What has arrived of the current request. */
  private ByteBuf request = Unpooled.EMPTY_BUFFER;

  private List<Reservation> reservations = new ArrayList<>(1);
  private long reservedBytes;

  /** The memory of the last delivered request, until its handler takes it over. */
  private HeldRequest delivered = HeldRequest.NONE;

  private long demand;
  private long receivedBytes;

  /** When the client last sent anything, or was not expected to. */
  private long contactNanos;

  /** When it last completed a request or a window, or was not expected to. */
  private long advancedNanos;

  /** When the current request began, or its progress was last reported. */
  private long reportedNanos;

  /** Whether the reader waits for memory or for a conversion. */
  private boolean paused;

  /** Whether the call has passed its checks, and asked for a request. */
  private boolean started;

  private boolean anyDelivered;
  private boolean bodyEnded;
  private boolean framingEnded;
  private boolean done;

  /**
   * @param isStream whether the call takes any number of requests
   */
  RequestReader(
      Exchange exchange, CallFormat format, Descriptor type, boolean isStream, Receiver receiver) {
    this.exchange = exchange;
    this.memory = exchange.memory;
    this.format = format;
    this.framing = format.framing();
    this.type = type;
    this.isStream = isStream;
    this.receiver = receiver;
    restartClocks();
  }

  /** Asks for more requests. They are delivered by the next {@link #drain}. */
  void request(int count) {
    started = true;
    demand += count;
  }

  /** Whether {@link #drain} has anything to do. */
  boolean hasInput() {
    return bodyEnded || !unread.isEmpty();
  }

  HeldRequest takeDelivered() {
    HeldRequest taken = delivered;
    delivered = HeldRequest.NONE;
    return taken;
  }

  void data(ByteBuf in) {
    if (unread.isEmpty()) {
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
    int size = in.readableBytes();
    Reservation reserved = memory.tryReserve(Purpose.REQUEST, CHUNK_OVERHEAD_BYTES + size);
    if (reserved != null) {
      unread.add(new Chunk(Unpooled.wrappedBuffer(ByteBufUtil.getBytes(in)), reserved));
      return;
    }
    exchange.consumed(size);
    refuseForMemory();
  }

  private void refuseForMemory() {
    Failure failure = Failure.noMemory(memory);
    if (anyDelivered && !(demand > 0 && receiver.answersInTurn())) {
      // OVERLOADED would claim that the earlier requests have changed nothing.
      exchange.link.rejected(Reason.OVERLOADED);
      receiver.cut(Failure.of(Reason.OUTCOME_UNKNOWN, failure.message()));
    } else {
      refuse(failure);
    }
  }

  /** A call that is not reading may be stalled by its client, and is cut instead. */
  private void refuse(Failure failure) {
    close();
    if (demand > 0) {
      receiver.refuse(failure);
    } else {
      exchange.link.rejected(failure.reason());
      receiver.cut(failure);
    }
  }

  void ended() {
    bodyEnded = true;
    drain();
  }

  /** Delivers what has arrived and was asked for. */
  void drain() {
    long before = receivedBytes;
    for (Chunk chunk = unread.peek(); chunk != null; chunk = unread.peek()) {
      if (receivedBytes - before >= TransportLimits.FIRST_WINDOW_BYTES) {
        // A whole window of small requests would hold the event loop for too long.
        exchange.link.execute(this::drain);
        return;
      }
      read(chunk.bytes());
      if (chunk.bytes().isReadable()) {
        return;
      }
      unread.poll();
      chunk.memory().close();
    }
    if (started && bodyEnded && !paused && isOpen()) {
      finish();
    }
  }

  private void read(ByteBuf in) {
    while (in.isReadable() && demand > 0 && !paused && isOpen()) {
      int available = in.readableBytes();
      long windowsBefore = receivedBytes / TransportLimits.FIRST_WINDOW_BYTES;
      boolean begins = isStream && !framing.isPartial();
      boolean complete = false;
      Failure refusal = null;
      try {
        complete = ensureCapacity(framing.sizeAfter(in, request)) && framing.read(in, request);
      } catch (RefusedException e) {
        refusal = e.failure();
      }
      receivedBytes += available - in.readableBytes();
      exchange.expect(complete ? 0 : request.writableBytes());
      exchange.consumed(available - in.readableBytes());
      if (isStream && !complete && refusal == null) {
        reportProgress(begins);
      }
      if (refusal != null) {
        refuse(refusal);
      } else if (complete) {
        complete();
      } else if (begins || receivedBytes / TransportLimits.FIRST_WINDOW_BYTES > windowsBefore) {
        restartClocks();
      } else {
        contactNanos = exchange.link.nanos();
      }
    }
  }

  private void reportProgress(boolean begins) {
    if (begins) {
      reportedNanos = exchange.link.nanos();
    } else if (exchange.link.hasPassed(PROGRESS_INTERVAL, reportedNanos)) {
      reportedNanos = exchange.link.nanos();
      receiver.receiving();
    }
  }

  private long cost(long bytes, long fields) {
    int copies = isStream && !format.isText() ? STREAM_COPIES : COPIES;
    return Math.min(copies * bytes + FIELD_BYTES * fields, exchange.link.largestReservation());
  }

  /** Returns false if the reader must wait for memory first. */
  private boolean ensureCapacity(int bytes) {
    if (bytes <= request.capacity()) {
      return true;
    }
    // Doubling bounds the copies and reservations for a body of unknown length.
    int capacity = Math.max(bytes, Math.min(2 * request.capacity(), CallLimits.JSON_MAX_BYTES));
    if (!reserve(cost(capacity, USUAL_FIELDS), this::drain)) {
      return false;
    }
    ByteBuf larger = Unpooled.wrappedBuffer(new byte[capacity]).clear();
    request = larger.writeBytes(request);
    return true;
  }

  /**
   * Raises the current request's reservations to {@code bytes}. If that must wait, returns false
   * and runs {@code resume} once they are granted.
   */
  private boolean reserve(long bytes, Runnable resume) {
    long more = bytes - reservedBytes;
    if (more <= 0) {
      return true;
    }
    Reservation reserved = memory.tryReserve(Purpose.REQUEST, more);
    if (reserved != null) {
      reservations.add(reserved);
      reservedBytes = bytes;
      return true;
    }
    paused = true;
    memory.reserve(
        Purpose.REQUEST,
        more,
        receiver.memoryWait(),
        exchange.link.connection::execute,
        granted -> {
          paused = false;
          if (granted != null && isOpen()) {
            reservations.add(granted);
            reservedBytes = bytes;
            resume.run();
          } else if (granted != null) {
            granted.close();
          } else if (isOpen()) {
            refuseForMemory();
          }
        });
    return false;
  }

  private void complete() {
    byte[] framed = ByteBufUtil.getBytes(request, 0, request.readableBytes(), false);
    request = Unpooled.EMPTY_BUFFER;
    restartClocks();
    convert(framed);
  }

  private void convert(byte[] framed) {
    CompletableFuture<byte[]> message = format.request(framed);
    if (message.isDone()) {
      converted(framed, message);
      return;
    }
    paused = true;
    memory.retain();
    long reserved = reservedBytes;
    CompletableFuture<byte[]> unused =
        message.whenComplete((bytes, thrown) -> {
          // The result may wait long for the connection's turn. Without memory, it is dropped
          // and made again.
          int size = bytes == null ? 0 : bytes.length;
          Reservation meanwhile =
              size <= reserved ? Reservation.NONE : memory.tryReserve(Purpose.REQUEST, size);
          if (meanwhile == null) {
            resumeWith(() -> {
              if (isOpen() && reserve(cost(size, USUAL_FIELDS), () -> convertAgain(framed))) {
                convert(framed);
              }
            });
          } else {
            resumeWith(() -> {
              meanwhile.close();
              converted(framed, message);
            });
          }
        });
  }

  /** Ends the pause for a conversion. Any thread. */
  private void resumeWith(Runnable step) {
    exchange.link.connection.execute(() -> {
      paused = false;
      step.run();
      memory.close();
      drain();
    });
  }

  private void convertAgain(byte[] framed) {
    convert(framed);
    drain();
  }

  private void converted(byte[] framed, CompletableFuture<byte[]> message) {
    if (!isOpen()) {
      return;
    }
    byte[] bytes;
    try {
      bytes = message.join();
    } catch (CompletionException e) {
      refuse(exchange.link.runtime.failure(e));
      return;
    }
    int fields = FieldCount.of(CodedInputStream.newInstance(bytes), type);
    if (fields > FieldCount.MAX) {
      refuse(
          Failure.of(
              Reason.INVALID_FIELD, "request", "has more than " + FieldCount.MAX + " fields"));
      return;
    }
    // A compressed request is much larger now, so it waits in its received form.
    if (reserve(cost(bytes.length, fields), () -> convertAgain(framed))) {
      delivered = new HeldRequest(reservations, reservedBytes);
      reservations = new ArrayList<>(0);
      reservedBytes = 0;
      demand--;
      anyDelivered = true;
      receiver.message(bytes);
    }
  }

  private void finish() {
    if (!framingEnded) {
      if (demand == 0 && framing.needsDemandToEnd()) {
        return;
      }
      framingEnded = true;
      try {
        if (framing.end()) {
          complete();
        }
      } catch (RefusedException e) {
        refuse(e.failure());
      }
    }
    if (!paused && isOpen()) {
      done = true;
      if (!format.outlivesBody()) {
        receiver.halfClose();
      }
    }
  }

  private void restartClocks() {
    contactNanos = exchange.link.nanos();
    advancedNanos = contactNanos;
  }

  /**
   * Aborts a call whose client has stopped sending its request. While others need memory, a trickle
   * counts as stopped.
   */
  void tick() {
    if (paused || demand == 0 || !isOpen() || (isStream && !framing.isPartial())) {
      restartClocks();
      return;
    }
    if (!exchange.link.channel.isWritable()) {
      // The node does not read from a connection that is full.
      contactNanos = exchange.link.nanos();
    }
    boolean contended = memory.isContended();
    Duration maxWait =
        contended || receivedBytes == 0 ? CallLimits.REQUEST_TIME : CallLimits.PAUSE_TIME;
    if (exchange.link.hasPassed(maxWait, contended ? advancedNanos : contactNanos)) {
      receiver.cut(Failure.of(Reason.OUTCOME_UNKNOWN, "the client stopped sending its request"));
    }
  }

  /** Delivers nothing more, and frees what has arrived. */
  void close() {
    done = true;
    for (Chunk chunk = unread.poll(); chunk != null; chunk = unread.poll()) {
      exchange.consumed(chunk.bytes().readableBytes());
      chunk.bytes().clear();
      chunk.memory().close();
    }
    request = Unpooled.EMPTY_BUFFER;
    for (int i = 0; i < reservations.size(); i++) {
      reservations.get(i).close();
    }
  }
}
