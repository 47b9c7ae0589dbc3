// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.transport;

import dev.stele.client.error.InvalidRequestException;
import dev.stele.client.error.LimitExceededException;
import dev.stele.client.error.Reason;
import dev.stele.client.internal.concurrent.CallbackBatch;
import dev.stele.client.internal.concurrent.Scheduler;
import dev.stele.client.internal.transport.OutgoingCall.Stage;
import dev.stele.proto.v1.AnswerBatch;
import dev.stele.proto.v1.CallBatch;
import dev.stele.proto.v1.PipelineAnswer;
import dev.stele.proto.v1.PipelineCall;
import dev.stele.proto.v1.RequestHeader;
import dev.stele.proto.v1.ResponseHeader;
import io.grpc.ClientCall;
import io.grpc.Metadata;
import io.grpc.Status;
import io.netty.util.collection.LongObjectHashMap;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Multiplexes calls to one endpoint over one stream. The first call opens the stream; after a
 * failure, the next call reopens it. Thread-safe and lock-free.
 *
 * <p>Callers enqueue their calls. The transport thread sends all queued calls in as few messages as
 * possible. The node batches its responses to a busy client in the same way.
 *
 * <p>A proxy treats a stream as one request and limits its body size. So the pipeline moves to a
 * new stream after {@link #STREAM_MAX_BYTES}, and the old one ends when its calls are answered.
 */
public final class CallPipeline {
  /** The maximum number of queued and in-flight calls. Further ones are rejected. */
  public static final int MAX_CALLS = 8_192;

  /** The maximum call size: the protocol's 4 MiB message limit, minus the envelope. */
  static final int CALL_MAX_BYTES = (4 << 20) - (1 << 10);

  /** How often the pipeline checks for timed-out calls. They fail up to this late. */
  static final long SWEEP_NANOS = TimeUnit.MILLISECONDS.toNanos(10);

  /** How long a node works on a call at most. Fixed by the protocol. */
  private static final long TIMEOUT_MAX_MILLIS = TimeUnit.MINUTES.toMillis(1);

  /** Below nginx's default of 1 MiB, with a margin for framing and cancellations. */
  static final int STREAM_MAX_BYTES = 900 << 10;

  /** How many earlier streams may wait for answers. With more, further calls are queued. */
  static final int MAX_DRAINING_STREAMS = 16;

  /** How many messages are requested in advance. Each one that arrives requests another. */
  private static final int AHEAD = 64;

  /** What gRPC adds to each message. */
  private static final int FRAME_BYTES = 5;

  /** A node ends a stream without calls within this time. */
  private static final long GOODBYE_NANOS = TimeUnit.SECONDS.toNanos(2);

  /** Asks the node for empty batches while a request arrives slowly. */
  private static final Metadata.Key<String> PROGRESS =
      Metadata.Key.of("stele-progress", Metadata.ASCII_STRING_MARSHALLER);

  private final Runnable uploadProgressed;
  private final Supplier<ClientCall<CallBatch, AnswerBatch>> opener;
  private final TransportThread loop;
  private final Scheduler scheduler;
  private final SubmitQueue inbox = new SubmitQueue();
  private final AtomicInteger calls = new AtomicInteger();
  private final Runnable wake = this::wake;
  private final Runnable drain = this::drain;
  private final Runnable flush = this::flush;
  // Used only by the transport thread from here on.
  private final ArrayDeque<OutgoingCall<?, ?>> waiting = new ArrayDeque<>();
  private final LongObjectHashMap<OutgoingCall<?, ?>> outstanding = new LongObjectHashMap<>();
  private final List<Long> cancelled = new ArrayList<>();
  private @Nullable Exchange exchange;
  private int draining;
  private long lastId;
  private int endedButWaiting;
  private boolean finishing;
  private boolean sweepPlanned;
  private long sweepAtNanos;

  /**
   * A pipeline without a stream.
   *
   * @param opener makes calls of the method {@code Exchange}
   * @param uploadProgressed runs when the node reports that it is receiving a request
   */
  public CallPipeline(
      Supplier<ClientCall<CallBatch, AnswerBatch>> opener,
      TransportThread loop,
      Scheduler scheduler,
      Runnable uploadProgressed) {
    this.uploadProgressed = uploadProgressed;
    this.opener = opener;
    this.loop = loop;
    this.scheduler = scheduler;
  }

  /** Sends a call, or refuses it. */
  public void send(OutgoingCall<?, ?> call, long deadlineNanos) {
    if (calls.incrementAndGet() > MAX_CALLS) {
      calls.decrementAndGet();
      call.stage = Stage.ENDED;
      String message =
          "this client already has the maximum of "
              + MAX_CALLS
              + " calls in flight to one endpoint";
      call.fail(
          CallFailure.last(new LimitExceededException(Reason.OVERLOADED, message, null, null)));
      return;
    }
    call.deadlineNanos = deadlineNanos;
    if (inbox.add(call) && !CallbackBatch.defer(wake)) {
      wake();
    }
  }

  private void wake() {
    try {
      loop.execute(drain);
    } catch (RejectedExecutionException e) {
      rejectAll();
    }
  }

  /** Cancels a call. Does nothing if it has ended. */
  public void cancel(OutgoingCall<?, ?> call) {
    onLoop(() -> cancelNow(call));
  }

  /** Ends the stream when its calls are answered. New calls go elsewhere. */
  public void finish() {
    onLoop(() -> {
      finishing = true;
      drain();
      finishIfSent();
    });
  }

  /** Sends later calls over a new stream. */
  void rotate() {
    onLoop(() -> {
      retire();
      flush();
    });
  }

  private void retire() {
    Exchange open = exchange;
    if (open != null) {
      exchange = null;
      cancelled.clear();
      open.retired = true;
      draining++;
      open.finish();
      open.cancelIfUnused();
    }
  }

  private void finishIfSent() {
    Exchange open = exchange;
    if (finishing && waiting.isEmpty() && open != null) {
      open.finish();
    }
  }

  /** The number of queued and in-flight calls. */
  int size() {
    return calls.get();
  }

  /** Runs {@code task} on the transport thread, or on this one if that has ended. */
  void onLoop(Runnable task) {
    try {
      loop.execute(task);
    } catch (RejectedExecutionException e) {
      task.run();
    }
  }

  private void rejectAll() {
    Status closed = Status.UNAVAILABLE.withDescription("the client is closed");
    OutgoingCall<?, ?> call = inbox.takeAll();
    while (call != null) {
      OutgoingCall<?, ?> following = call.next;
      calls.decrementAndGet();
      call.stage = Stage.ENDED;
      call.ended(closed, new Metadata(), false, false);
      call = following;
    }
  }

  private void drain() {
    takeIn();
    flush();
  }

  private void takeIn() {
    OutgoingCall<?, ?> call = inbox.takeAll();
    while (call != null) {
      OutgoingCall<?, ?> following = call.next;
      call.next = null;
      call.joined = exchange != null;
      waiting.addLast(call);
      planSweep(call.deadlineNanos);
      call = following;
    }
  }

  /** Sends as much as the stream takes. The stream calls {@code onReady} when it takes more. */
  private void flush() {
    if (waiting.isEmpty() && cancelled.isEmpty()) {
      return;
    }
    Exchange open = exchange;
    if (open == null) {
      open = new Exchange(opener.get());
      exchange = open;
      open.start();
    }
    while (open.isReady()) {
      BatchBuilder draft = draft(open);
      if (!draft.isEmpty()) {
        open.send(draft.build());
      } else if (waiting.isEmpty() || draining >= MAX_DRAINING_STREAMS) {
        finishIfSent();
        return;
      } else {
        retire();
        onLoop(flush);
      }
    }
  }

  private BatchBuilder draft(Exchange open) {
    // A new stream takes a call of any size, and so does the last one.
    boolean unlimited = open.sentBytes == 0 || finishing;
    BatchBuilder draft =
        new BatchBuilder(unlimited ? Long.MAX_VALUE : STREAM_MAX_BYTES - open.sentBytes);
    cancelled.forEach(draft::cancel);
    cancelled.clear();
    long now = scheduler.nanoTime();
    for (OutgoingCall<?, ?> call = waiting.peek(); call != null; call = waiting.peek()) {
      if (call.stage == Stage.ENDED) {
        endedButWaiting--;
      } else if (isSendable(call, now)) {
        if (!draft.takes(call.sharedHeader(), message(call, now))) {
          return draft;
        }
        call.message = null;
        call.stage = Stage.SENT;
        call.exchange = open;
        open.inFlight++;
        outstanding.put(call.id, call);
      }
      waiting.remove();
    }
    return draft;
  }

  private boolean isSendable(OutgoingCall<?, ?> call, long now) {
    if (call.deadlineNanos - now <= 0) {
      ended(call);
      call.ended(Status.DEADLINE_EXCEEDED, new Metadata(), false, served());
      return false;
    }
    int bytes;
    try {
      bytes = message(call, now).getSerializedSize();
    } catch (RuntimeException e) {
      ended(call);
      call.threw(e);
      return false;
    }
    if (bytes > CALL_MAX_BYTES) {
      ended(call);
      call.fail(
          CallFailure.last(
              new InvalidRequestException(
                  Reason.INVALID_FIELD,
                  "the request is larger than " + CALL_MAX_BYTES + " bytes",
                  null,
                  null)));
      return false;
    }
    return true;
  }

  /**
   * Returns the message of a call. It is made when the call is about to be sent, and kept if the
   * call has to wait for the next batch.
   */
  private PipelineCall message(OutgoingCall<?, ?> call, long now) {
    PipelineCall made = call.message;
    if (made == null) {
      call.id = ++lastId;
      long millis = TimeUnit.NANOSECONDS.toMillis(call.deadlineNanos - now) + 1;
      PipelineCall.Builder builder =
          PipelineCall.newBuilder()
              .setId(call.id)
              .setTimeoutMillis((int) Math.min(millis, TIMEOUT_MAX_MILLIS));
      call.fill(builder);
      made = builder.build();
      call.message = made;
    }
    return made;
  }

  private void ended(OutgoingCall<?, ?> call) {
    stopCounting(call);
    call.stage = Stage.ENDED;
  }

  /**
   * Frees the capacity of a call that has ended or stalled, on the transport thread. Stalled calls
   * must not keep out their own hedges. They time out after two more stall timeouts, which bounds
   * their number.
   */
  void stopCounting(OutgoingCall<?, ?> call) {
    if (call.counted && call.stage != Stage.ENDED) {
      call.counted = false;
      calls.decrementAndGet();
    }
  }

  private void cancelNow(OutgoingCall<?, ?> call) {
    // The call may still be in the queue, if the task that would take it out comes after this one.
    takeIn();
    if (call.stage != Stage.ENDED) {
      giveUp(call, Status.CANCELLED.withDescription("cancelled by the caller"));
      forgetEnded();
      onLoop(flush);
    }
  }

  private void giveUp(OutgoingCall<?, ?> call, Status status) {
    boolean sent = call.stage == Stage.SENT;
    Exchange carrier = call.exchange;
    if (sent && carrier != null) {
      outstanding.remove(call.id);
      carrier.inFlight--;
      if (carrier.finished) {
        carrier.cancelIfUnused();
      } else {
        cancelled.add(call.id);
      }
    } else {
      endedButWaiting++;
    }
    ended(call);
    boolean served = carrier == null ? served() : carrier.served;
    announce(call, () -> call.ended(status, new Metadata(), sent, served));
  }

  private boolean served() {
    Exchange open = exchange;
    return open != null && open.served;
  }

  /** Notifies a call of its outcome. An exception thrown by that must not affect other calls. */
  private static void announce(OutgoingCall<?, ?> call, Runnable end) {
    try {
      end.run();
    } catch (RuntimeException e) {
      call.threw(e);
    }
  }

  /**
   * Removes ended calls from the waiting ones. While they are few they stay, so that the cost for
   * each call is constant.
   */
  private void forgetEnded() {
    if (endedButWaiting > waiting.size() / 2) {
      waiting.removeIf(call -> call.stage == Stage.ENDED);
      endedButWaiting = 0;
    }
  }

  private void planSweep(long atNanos) {
    if (sweepPlanned && atNanos - sweepAtNanos >= -SWEEP_NANOS) {
      return;
    }
    sweepPlanned = true;
    sweepAtNanos = atNanos;
    loop.schedule(Math.max(0, atNanos - scheduler.nanoTime()), () -> sweep(atNanos));
  }

  /** Fails timed-out calls and schedules the next sweep. */
  private void sweep(long plannedNanos) {
    if (!sweepPlanned || plannedNanos != sweepAtNanos) {
      return;
    }
    sweepPlanned = false;
    long now = scheduler.nanoTime();
    List<OutgoingCall<?, ?>> late = new ArrayList<>();
    long leftNanos =
        Math.min(leastLeft(waiting, now, late), leastLeft(outstanding.values(), now, late));
    if (leftNanos != Long.MAX_VALUE) {
      planSweep(now + Math.max(SWEEP_NANOS, leftNanos));
    }
    for (OutgoingCall<?, ?> call : late) {
      giveUp(call, Status.DEADLINE_EXCEEDED);
    }
    forgetEnded();
    flush();
  }

  private static long leastLeft(
      Iterable<OutgoingCall<?, ?>> calls, long now, List<OutgoingCall<?, ?>> late) {
    long least = Long.MAX_VALUE;
    for (OutgoingCall<?, ?> call : calls) {
      long leftNanos = call.deadlineNanos - now;
      if (call.stage == Stage.ENDED) {
        continue;
      }
      if (leftNanos <= 0) {
        late.add(call);
      } else {
        least = Math.min(least, leftNanos);
      }
    }
    return least;
  }

  private void answered(Exchange from, AnswerBatch batch) {
    from.served = true;
    if (batch.getAnswersCount() == 0) {
      uploadProgressed.run();
      return;
    }
    ResponseHeader shared = batch.getHeader();
    for (PipelineAnswer answer : batch.getAnswersList()) {
      OutgoingCall<?, ?> call = outstanding.remove(answer.getId());
      if (call != null) {
        from.inFlight--;
        ended(call);
        announce(call, () -> call.received(shared, answer));
      }
    }
    from.cancelIfUnused();
  }

  private void broken(Exchange ended, Status status, Metadata trailers) {
    List<OutgoingCall<?, ?>> open = new ArrayList<>(outstanding.values());
    open.removeIf(call -> call.exchange != ended);
    open.sort(Comparator.comparingLong(call -> call.id));
    open.forEach(call -> outstanding.remove(call.id));
    if (ended.retired) {
      draining--;
    } else {
      exchange = null;
      cancelled.clear();
      open.addAll(waiting);
      open.removeIf(call -> call.stage == Stage.ENDED);
      waiting.clear();
      endedButWaiting = 0;
    }
    // A node rejects a stream before reading from it, based on the permissions at the time it was
    // opened. Permissions may have changed for a later call, so that call uses the next stream.
    boolean refused = status.getCode() == Status.Code.PERMISSION_DENIED && !ended.served;
    for (OutgoingCall<?, ?> call : open) {
      if (refused && call.joined) {
        call.joined = false;
        call.stage = Stage.WAITING;
        call.exchange = null;
        waiting.addLast(call);
      } else {
        boolean sent = call.stage == Stage.SENT;
        ended(call);
        announce(call, () -> call.ended(status, trailers, sent, ended.served));
      }
    }
    // Calls may wait for the end of a batch of callbacks. They must not depend on it now that the
    // stream is gone.
    drain();
  }

  /** One stream, from its opening to its end. */
  final class Exchange extends ClientCall.Listener<AnswerBatch> {
    private final ClientCall<CallBatch, AnswerBatch> call;
    private final Queue<AnswerBatch> unread = new ConcurrentLinkedQueue<>();
    private boolean served;
    private boolean finished;
    private boolean retired;
    private long sentBytes;
    private int inFlight;

    Exchange(ClientCall<CallBatch, AnswerBatch> call) {
      this.call = call;
    }

    void start() {
      Metadata headers = new Metadata();
      headers.put(PROGRESS, "1");
      call.start(this, headers);
      call.request(AHEAD);
    }

    boolean isReady() {
      return exchange == this && !finished && call.isReady();
    }

    /** Sends nothing more. */
    void finish() {
      if (!finished) {
        finished = true;
        call.halfClose();
      }
    }

    /** An unresponsive node would never end the stream. */
    void cancelIfUnused() {
      if (retired && inFlight == 0) {
        loop.schedule(GOODBYE_NANOS, () -> call.cancel("the stream is no longer needed", null));
      }
    }

    void send(CallBatch batch) {
      sentBytes += FRAME_BYTES + batch.getSerializedSize();
      call.sendMessage(batch);
    }

    @Override
    public void onReady() {
      onLoop(flush);
    }

    @Override
    public void onMessage(AnswerBatch batch) {
      call.request(1);
      unread.add(batch);
      onLoop(() -> CallbackBatch.gather(this::readAll));
    }

    /**
     * Messages that arrived together share one batch of callbacks. Otherwise a batch that was split
     * once would stay split, and a busy client would end up sending each call in its own message.
     */
    private void readAll() {
      for (AnswerBatch batch = unread.poll(); batch != null; batch = unread.poll()) {
        answered(this, batch);
      }
    }

    @Override
    public void onClose(Status status, Metadata trailers) {
      Status end =
          status.isOk() ? Status.UNAVAILABLE.withDescription("the node ended the stream") : status;
      onLoop(() -> broken(this, end, trailers));
    }
  }

  /**
   * Puts calls into one message. They all go to the same cluster and epoch, which the message names
   * once.
   */
  static final class BatchBuilder {
    /** The greatest number of calls in a message. */
    static final int MAX_CALLS = 512;

    /** The greatest size of a message in bytes, unless it has only one call. */
    static final int MAX_BYTES = 256 << 10;

    private final CallBatch.Builder batch = CallBatch.newBuilder();
    private @Nullable RequestHeader shared;
    private int bytes;
    private final long roomBytes;

    /** A message for a stream that takes only {@code roomBytes} more. */
    BatchBuilder(long roomBytes) {
      this.roomBytes = roomBytes;
    }

    /** Adds {@code call} and returns true, or returns false if it belongs into the next message. */
    boolean takes(RequestHeader header, PipelineCall call) {
      int size = call.getSerializedSize();
      if (size > roomBytes - bytes) {
        return false;
      }
      if (shared == null) {
        if (size > MAX_BYTES && batch.getCancelledCount() > 0) {
          return false;
        }
        shared = header;
        batch.setHeader(header);
      } else if (batch.getCallsCount() == MAX_CALLS
          || size > MAX_BYTES - bytes
          || !header.equals(shared)) {
        return false;
      }
      bytes += size;
      batch.addCalls(call);
      return true;
    }

    /** Sends the node a cancellation for this call. */
    void cancel(long id) {
      batch.addCancelled(id);
    }

    boolean isEmpty() {
      return batch.getCallsCount() == 0 && batch.getCancelledCount() == 0;
    }

    CallBatch build() {
      return batch.build();
    }
  }

  /**
   * Calls on their way from any thread to the transport thread. The calls themselves form a linked
   * stack (R. K. Treiber, "Systems Programming: Coping with Parallelism", 1986). It is only ever
   * taken as a whole, so nothing is allocated and no call is taken twice.
   */
  static final class SubmitQueue {
    private final AtomicReference<@Nullable OutgoingCall<?, ?>> newest = new AtomicReference<>();

    /**
     * Adds a call. Returns whether the queue was empty: then the caller must wake the transport
     * thread.
     */
    boolean add(OutgoingCall<?, ?> call) {
      OutgoingCall<?, ?> before = newest.get();
      call.next = before;
      while (!newest.compareAndSet(before, call)) {
        before = newest.get();
        call.next = before;
      }
      return before == null;
    }

    /** Takes all calls: returns the oldest, which links to the next. */
    @Nullable OutgoingCall<?, ?> takeAll() {
      OutgoingCall<?, ?> call = newest.getAndSet(null);
      OutgoingCall<?, ?> oldest = null;
      while (call != null) {
        OutgoingCall<?, ?> older = call.next;
        call.next = oldest;
        oldest = call;
        call = older;
      }
      return oldest;
    }
  }

  /** The thread that a connection's transport runs on. */
  public interface TransportThread extends Executor {
    /**
     * Runs {@code task} after all earlier ones, and never inside one of them.
     *
     * @throws java.util.concurrent.RejectedExecutionException if the thread has ended
     */
    @Override
    void execute(Runnable task);

    /** Runs {@code task} after {@code delayNanos}; never if the thread has ended by then. */
    void schedule(long delayNanos, Runnable task);
  }
}
