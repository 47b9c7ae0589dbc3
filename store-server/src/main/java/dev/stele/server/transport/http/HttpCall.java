// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.http;

import com.google.protobuf.Descriptors.Descriptor;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.Reason;
import dev.stele.server.memory.Account;
import dev.stele.server.memory.Purpose;
import dev.stele.server.memory.Reservation;
import dev.stele.server.port.Network;
import dev.stele.server.request.Call;
import dev.stele.server.request.Failure;
import dev.stele.server.transport.CallLimits;
import dev.stele.server.transport.TransportLimits;
import dev.stele.server.transport.call.Deadlines;
import dev.stele.server.transport.call.HeldRequest;
import dev.stele.server.transport.call.InboundCall;
import dev.stele.server.transport.call.ResponseBytes;
import dev.stele.server.transport.call.Rpc;
import dev.stele.server.transport.call.StatusMapping;
import io.grpc.Metadata;
import io.grpc.Status;
import io.netty.buffer.ByteBuf;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/** The call that one exchange carries, in the wire format of a {@link CallFormat}. */
final class HttpCall extends InboundCall {
  /** The call is not ready while this many of its bytes are unwritten. */
  private static final int READY_BELOW_BYTES = 32 << 10;

  /** The buffer, promise and listeners of an unwritten message. */
  private static final int MESSAGE_OVERHEAD_BYTES = 320;

  /** From this size on, equal parts of all responses are kept and charged once. */
  private static final int SHARED_PART_BYTES = 64 << 10;

  /** What a slow client's connection has copied of a shared part. */
  private static final int SOCKET_BYTES = TransportLimits.WRITE_BUFFERS.high();

  private static final long NEVER = Long.MIN_VALUE;

  /** A longer timeout could overflow the clock. */
  private static final long TIMEOUT_MAX_NANOS = Long.MAX_VALUE / 4;

  private final Exchange exchange;
  private final Link link;
  private final CallFormat format;
  private final RequestReader reader;
  private final AtomicLong unwritten = new AtomicLong();

  /** Null unless a test can pause this node. */
  private final @Nullable PausableSteps pausable;

  /** The caller's deadline by {@link System#nanoTime}, which its timer uses too. */
  private long deadline = NEVER;

  private @Nullable ScheduledFuture<?> deadlineTimer;
  private volatile long expiresNanos = NEVER;

  /** Whether {@link #isReady} was false for lack of memory, and waits for everything unwritten. */
  private volatile boolean awaitsEmpty;

  private volatile boolean closeCalled;
  private volatile boolean over;

  private HttpCall(Exchange exchange, CallFormat format, Rpc rpc, Metadata headers) {
    super(
        rpc,
        headers,
        exchange.link.connection,
        exchange.link.runtime.times,
        exchange.link.runtime.ticker);
    this.exchange = exchange;
    this.link = exchange.link;
    this.format = format;
    Events events = new Events();
    exchange.listen(events);
    Descriptor type = rpc.prototype().getDescriptorForType();
    reader = new RequestReader(exchange, format, type, rpc.takesManyRequests(), events);
    pausable =
        link.runtime.network == Network.REAL
            ? null
            : new PausableSteps(
                link.runtime.network,
                link.runtime.selfId,
                headers,
                link::execute,
                link.channel.eventLoop()::inEventLoop,
                this::breakOff);
  }

  static void start(
      Exchange exchange, CallFormat format, Rpc rpc, Metadata headers, Optional<Duration> timeout) {
    HttpCall call = new HttpCall(exchange, format, rpc, headers);
    if (timeout.isPresent()) {
      call.endAfter(Math.min(TimeUnit.NANOSECONDS.convert(timeout.get()), TIMEOUT_MAX_NANOS));
    }
    call.arrive(() -> call.begin(call.link.runtime.checks));
  }

  private void endAfter(long nanos) {
    deadline = System.nanoTime() + nanos;
    // In the connection's turn, so that it does not overtake a result that was ready in time.
    Runnable expire = () -> link.execute(() -> fail(Deadlines.PASSED));
    deadlineTimer = link.channel.eventLoop().schedule(expire, nanos, TimeUnit.NANOSECONDS);
  }

  @Override
  public long remainingNanos() {
    return deadline == NEVER ? NO_DEADLINE : deadline - System.nanoTime();
  }

  /** Runs a step that the caller has caused. Only on the event loop. */
  private void arrive(Runnable step) {
    if (pausable == null) {
      guarded(step);
    } else {
      pausable.arrive(() -> guarded(step));
    }
  }

  /** Runs a step of the response on the event loop. */
  private void answer(Runnable step) {
    if (pausable == null) {
      link.execute(step);
    } else {
      pausable.answer(step);
    }
  }

  private void breakOff() {
    Status full = Status.UNAVAILABLE.withDescription("too many calls wait for a paused node");
    closeCalled = true;
    link.execute(() -> writeStatus(full, new Metadata()));
  }

  @Override
  protected void resume(Runnable step) {
    link.execute(() -> {
      if (!over) {
        guarded(step);
      }
    });
  }

  private void guarded(Runnable step) {
    try {
      step.run();
    } catch (RuntimeException e) {
      fail(link.runtime.failure(e));
    }
  }

  /** Ends the call without its handler, and drops the responses that the client has not read. */
  private void fail(Failure failure) {
    // With nothing to drop, a stream can end with its error line.
    fail(failure, format.isText() && exchange.isDrained());
  }

  /**
   * @param orderly whether a response that has begun ends with a status instead of a reset
   */
  private void fail(Failure failure, boolean orderly) {
    if (over) {
      return;
    }
    end(false);
    if (exchange.hasBegun() && orderly) {
      format.close(StatusMapping.status(failure), StatusMapping.trailers(failure));
    } else if (exchange.hasBegun()) {
      exchange.reset();
    } else {
      format.refuse(StatusMapping.status(failure), StatusMapping.trailers(failure));
    }
  }

  private void end(boolean completed) {
    if (over) {
      return;
    }
    over = true;
    reader.close();
    if (deadlineTimer != null) {
      deadlineTimer.cancel(false);
    }
    arrive(() -> ended(completed));
  }

  @Override
  public void request(int count) {
    if (!link.channel.eventLoop().inEventLoop()) {
      link.execute(() -> request(count));
      return;
    }
    // The first request usually follows the headers, and then needs no copy.
    reader.request(count);
    if (reader.hasInput()) {
      link.execute(reader::drain);
    }
  }

  @Override
  public void send(ResponseBytes bytes) {
    if (over || closeCalled) {
      return;
    }
    int size = bytes.sizeBytes();
    int shared = sharedBytes(bytes);
    int own = shared == 0 ? size : size - shared + SOCKET_BYTES;
    Reservation held = exchange.memory.record(responsePurpose(), responseCost(own));
    ResponseBytes kept = shared == 0 ? bytes : share(bytes, held);
    unwritten.addAndGet(size + MESSAGE_OVERHEAD_BYTES);
    answer(() -> {
      if (!over) {
        format.send(kept, held, () -> taken(size + MESSAGE_OVERHEAD_BYTES));
      }
    });
  }

  /** The size of the large parts that reach the socket without a copy of their own. */
  private int sharedBytes(ResponseBytes bytes) {
    if (bytes.sizeBytes() < SHARED_PART_BYTES || format.isText() || bytes.isFragmented()) {
      return 0;
    }
    return bytes.parts().stream().mapToInt(Bytes::length).filter(n -> n >= SHARED_PART_BYTES).sum();
  }

  private static ResponseBytes share(ResponseBytes bytes, Reservation held) {
    List<Bytes> parts = new ArrayList<>(bytes.parts());
    parts.replaceAll(part ->
        part.length() < SHARED_PART_BYTES ? part : Bytes.wrap(held.share(part.unsafeArray())));
    return new ResponseBytes(parts, bytes.sizeBytes(), bytes.totalBytes());
  }

  private void taken(int bytes) {
    long left = unwritten.addAndGet(-bytes);
    boolean crossed = left < READY_BELOW_BYTES && left + bytes >= READY_BELOW_BYTES;
    if (crossed || (left == 0 && awaitsEmpty)) {
      awaitsEmpty &= left > 0;
      link.execute(() -> {
        if (!over && !closeCalled) {
          arrive(() -> listener().ready());
        }
      });
    }
  }

  /** While memory is scarce, a call may have only one unwritten message. */
  @Override
  public boolean isReady() {
    if (over || closeCalled) {
      return false;
    }
    long bytes = unwritten.get();
    if (bytes == 0 || !exchange.memory.isContended()) {
      return bytes < READY_BELOW_BYTES;
    }
    awaitsEmpty = true;
    return unwritten.get() == 0;
  }

  @Override
  protected void finish(Status status, Metadata trailers) {
    closeCalled = true;
    answer(() -> writeStatus(status, trailers));
  }

  /** A small response needs no backpressure, and is written together with its status. */
  @Override
  protected void finish(ResponseBytes response, Metadata trailers) {
    int size = response.sizeBytes();
    if (format.isText() || size > Exchange.FRAME_BYTES) {
      super.finish(response, trailers);
      return;
    }
    Reservation held =
        size <= CallLimits.FREE_RESPONSE_BYTES
            ? Reservation.NONE
            : exchange.memory.record(responsePurpose(), responseCost(size));
    closeCalled = true;
    answer(() -> {
      if (!over) {
        reader.close();
        format.respond(response, held, trailers);
      }
    });
  }

  private void writeStatus(Status status, Metadata trailers) {
    if (!over) {
      reader.close();
      format.close(status, trailers);
    }
  }

  @Override
  public Account memory() {
    return exchange.memory;
  }

  @Override
  public boolean admit(Purpose purpose) {
    return exchange.admit(purpose);
  }

  @Override
  public HeldRequest takeRequest() {
    return reader.takeDelivered();
  }

  @Override
  public long responseCost(long bytes) {
    long cost = format.isText() ? JsonCallFormat.COPIES * bytes : bytes;
    return Math.min(cost + MESSAGE_OVERHEAD_BYTES, link.largestReservation());
  }

  @Override
  public int wholeResponseMaxBytes() {
    return format.isText() ? JsonCallFormat.RESPONSE_MAX_BYTES : 0;
  }

  @Override
  public void expireAt(long nanos) {
    expiresNanos = nanos == NEVER ? nanos + 1 : nanos;
  }

  @Override
  public void expireNever() {
    expiresNanos = NEVER;
  }

  /**
   * Aborts the call if its client has stopped reading. Unless it has expired, it may stall until
   * other calls need its memory.
   */
  private void checkClient() {
    long expires = expiresNanos;
    if (expires != NEVER && link.nanos() - expires >= 0 && !exchange.isBeingRead()) {
      fail(Failure.of(Reason.OUTCOME_UNKNOWN, "the call timed out, or its client stopped reading"));
    } else if (exchange.blocksOthers()) {
      if (responsePurpose() == Purpose.BACKLOG) {
        link.runtime.watchCut();
      }
      fail(Failure.of(Reason.OUTCOME_UNKNOWN, "the client stopped reading its stream"));
    }
  }

  private final class Events implements RequestReader.Receiver, Exchange.Listener {
    @Override
    public boolean isOpen() {
      return !over && !closeCalled;
    }

    @Override
    public void message(byte[] request) {
      arrive(() -> listener().message(request));
    }

    @Override
    public void receiving() {
      arrive(() -> listener().receiving());
    }

    @Override
    public void halfClose() {
      arrive(() -> listener().halfClose());
    }

    @Override
    public boolean answersInTurn() {
      return isBatch();
    }

    @Override
    public Duration memoryWait() {
      // The deadlines of a batch are in the request that waits.
      return Call.memoryWait(isBatch() ? Deadlines.BATCH_MIN.toNanos() : remainingNanos());
    }

    @Override
    public void refuse(Failure failure) {
      arrive(() -> {
        HttpCall.this.refuse(failure);
        listener().refused();
      });
    }

    @Override
    public void cut(Failure failure) {
      fail(failure, true);
    }

    @Override
    public void data(ByteBuf bytes) {
      reader.data(bytes);
    }

    @Override
    public void ended() {
      reader.ended();
    }

    @Override
    public void tick() {
      reader.tick();
      checkClient();
      if (link.closing && isOpen()) {
        arrive(() -> listener().connectionClosing());
      }
    }

    @Override
    public void closed(boolean sent) {
      format.closed();
      end(sent && closeCalled);
    }
  }
}
