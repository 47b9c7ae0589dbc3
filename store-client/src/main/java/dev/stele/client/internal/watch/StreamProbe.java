// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.watch;

import dev.stele.client.internal.transport.CallFailure;
import dev.stele.client.internal.transport.OutgoingCall;
import dev.stele.proto.v1.ClusterGrpc;
import dev.stele.proto.v1.HelloRequest;
import dev.stele.proto.v1.HelloResponse;
import dev.stele.proto.v1.RequestHeader;
import dev.stele.proto.v1.ResponseHeader;
import java.util.concurrent.TimeUnit;

/**
 * Asks the node of a quiet stream for a response, because a caller waits for one of its watches.
 * Progress notifications are too rare to show in time that the node is silent.
 */
final class StreamProbe extends OutgoingCall<HelloRequest, HelloResponse> {
  /** A stream is probed once its node has sent nothing for this long. */
  static final long QUIET_NANOS = TimeUnit.MILLISECONDS.toNanos(500);

  /** About the default stall timeout of a request. Two round trips are added to it. */
  private static final long STALL_NANOS = TimeUnit.MILLISECONDS.toNanos(1_500);

  private static final int MAX_DOUBLINGS = 4;

  private final WatchStream stream;
  private final WatchConnection connection;
  private final long beganNanos;

  StreamProbe(WatchStream stream, WatchConnection connection) {
    super(
        stream.endpoint(),
        ClusterGrpc.getHelloMethod(),
        null,
        false,
        HelloRequest.newBuilder().setHeader(stream.sentUnder().header()).build());
    this.stream = stream;
    this.connection = connection;
    this.beganNanos = connection.scheduler().nanoTime();
  }

  /** The timeout grows, because on a slow link the response may queue behind a large message. */
  void send() {
    long stallNanos =
        (STALL_NANOS << Math.min(connection.stalledProbes, MAX_DOUBLINGS))
            + 2 * stream.endpoint().roundTripNanos();
    stream.endpoint().send(this, 2 * stallNanos, stallNanos);
  }

  @Override
  protected RequestHeader sharedHeader() {
    return RequestHeader.getDefaultInstance();
  }

  @Override
  protected void answered(ResponseHeader shared, HelloResponse answer) {
    stream.endpoint().measuredRoundTrip(connection.scheduler().nanoTime() - beganNanos);
    connection.execute(() -> stream.probeEnded(this));
  }

  /** A node that refuses is not silent, and a broken connection also ends the stream. */
  @Override
  protected void failed(CallFailure failure) {
    connection.execute(() -> stream.probeEnded(this));
  }

  @Override
  protected void stalled() {
    connection.execute(() -> stream.probeStalled(this));
  }

  @Override
  protected void threw(Throwable fault) {
    connection.execute(() -> {
      throw new IllegalStateException("cannot probe " + stream.endpoint(), fault);
    });
  }
}
