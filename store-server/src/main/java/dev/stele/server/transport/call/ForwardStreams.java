// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.call;

import dev.stele.server.memory.Account;
import dev.stele.server.port.Caller;
import dev.stele.server.port.CommandLog.Origin;
import dev.stele.server.request.Call;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.grpc.SynchronizationContext;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BiConsumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps the calls that have forwarded a batch open for the same client's next batches, because
 * starting a call costs more than sending a message. A stream carries one batch at a time, so each
 * batch still has its own deadline, cancellation and outcome. For one connection. Thread-safe.
 */
final class ForwardStreams {
  /**
   * A stream accepts batches for this long, and so delays a stopping leader no longer. Batches have
   * longer timeouts, so their deadlines need no timer until then.
   */
  static final Duration LIFETIME = Duration.ofMillis(250);

  /** Bounds the waste if no client writes twice. Further batches get ordinary calls. */
  static final int MAX_OPEN = 16;

  private static final Logger log = LoggerFactory.getLogger(ForwardStreams.class);

  private final Channel channel;
  private final BiConsumer<Runnable, Duration> timer;
  private final List<Stream> open = new ArrayList<>();

  /** Runs everything below, because gRPC's calls are not thread-safe. */
  private final SynchronizationContext serial =
      new SynchronizationContext((_, thrown) -> log.error("forwarding a write failed", thrown));

  /** What the headers of a stream say. */
  private record Client(
      MethodDescriptor<?, ?> method, Caller caller, Account.Priority priority, Origin origin) {}

  /**
   * @param timer runs a task after a delay
   */
  ForwardStreams(Channel channel, BiConsumer<Runnable, Duration> timer) {
    this.channel = channel;
    this.timer = timer;
  }

  /**
   * @param headers for a new call
   */
  void send(ForwardedCall<?> batch, Supplier<Metadata> headers) {
    serial.execute(() -> {
      try {
        start(batch, headers);
      } catch (RuntimeException e) {
        batch.onClose(Status.INTERNAL.withCause(e), new Metadata());
      }
    });
  }

  private void start(ForwardedCall<?> batch, Supplier<Metadata> headers) {
    Call call = batch.call;
    Client client =
        new Client(batch.method, call.caller(), call.memory().priority(), call.source().origin());
    for (Stream stream : open) {
      if (stream.current == null && stream.client.equals(client)) {
        batch.sent = true;
        stream.carry(batch);
        return;
      }
    }
    if (open.size() >= MAX_OPEN) {
      batch.start(channel, headers.get());
      return;
    }
    Stream stream = new Stream(client, batch);
    stream.there.start(stream, headers.get());
    stream.there.request(Integer.MAX_VALUE);
    open.add(stream);
    stream.carry(batch);
    later(stream::retire, LIFETIME);
  }

  private void later(Runnable task, Duration delay) {
    timer.accept(() -> serial.execute(task), delay);
  }

  private final class Stream extends ClientCall.Listener<byte[]> {
    final Client client;
    final ClientCall<byte[], byte[]> there;

    /** The batch whose results have not arrived. */
    @Nullable ForwardedCall<?> current;

    private int carried;

    Stream(Client client, ForwardedCall<?> first) {
      this.client = client;
      there =
          first.newCall(channel, MethodDescriptor.MethodType.BIDI_STREAMING, CallOptions.DEFAULT);
    }

    void carry(ForwardedCall<?> batch) {
      there.sendMessage(batch.request);
      current = batch;
      carried++;
      batch.call.onCancel(() ->
          serial.execute(() -> {
            if (batch.equals(current)) {
              abort(Status.CANCELLED);
            }
          }));
    }

    void retire() {
      if (open.remove(this)) {
        there.halfClose();
      }
      if (current != null) {
        Duration left = Duration.ofNanos(current.call.remainingNanos());
        later(() -> abort(Status.DEADLINE_EXCEEDED), left);
      }
    }

    private void abort(Status why) {
      if (current != null) {
        there.cancel("the follower has stopped waiting", null);
        closed(why, new Metadata());
      }
    }

    @Override
    public void onMessage(byte[] results) {
      serial.execute(() -> {
        if (current != null) {
          current.onMessage(results);
          endBatch(Status.OK, new Metadata());
        }
      });
    }

    @Override
    public void onClose(Status status, Metadata trailers) {
      serial.execute(() -> closed(status, trailers));
    }

    private void closed(Status status, Metadata trailers) {
      open.remove(this);
      if (current != null
          && Integer.toString(carried - 1).equals(trailers.get(BatchListener.RECEIVED))) {
        // The leader ended the call before it read this batch.
        current.sent = false;
      }
      endBatch(status, trailers);
    }

    private void endBatch(Status status, Metadata trailers) {
      ForwardedCall<?> batch = current;
      current = null;
      if (batch != null) {
        batch.onClose(status, trailers);
      }
    }
  }
}
