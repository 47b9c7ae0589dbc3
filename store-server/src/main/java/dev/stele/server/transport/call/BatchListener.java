// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.call;

import dev.stele.proto.peer.v1.ForwardedResults;
import dev.stele.server.core.model.Reason;
import dev.stele.server.request.Failure;
import dev.stele.server.transport.call.UnaryCall.Handler;
import io.grpc.Metadata;
import io.grpc.Status;
import org.jspecify.annotations.Nullable;

/**
 * Serves a call whose requests are {@link ForwardedBatch}es, one at a time. Each batch passes the
 * {@link CallChecks}, so a batch on a kept call gets nothing that a new call would not get. Used on
 * the event loop.
 *
 * <p>This node may end the call between two batches. {@link #RECEIVED} then tells the follower that
 * a batch that was on its way has had no effect.
 */
final class BatchListener implements InboundCall.Listener {
  /** The trailer with the number of batches that the call has accepted. */
  static final Metadata.Key<String> RECEIVED =
      Metadata.Key.of("stele-batches", Metadata.ASCII_STRING_MARSHALLER);

  private final InboundCall inbound;
  private final CallRuntime runtime;
  private final Handler<?, ?> handler;

  private @Nullable ForwardedBatch current;
  private int received;
  private boolean takesNoMore;
  private boolean awaitsReady;

  BatchListener(InboundCall inbound, CallRuntime runtime, Handler<?, ?> handler) {
    this.inbound = inbound;
    this.runtime = runtime;
    this.handler = handler;
    inbound.request(1);
  }

  @Override
  public void message(byte[] request) {
    if (takesNoMore) {
      return;
    }
    ForwardedBatch batch = new ForwardedBatch(inbound, runtime, this::respond);
    current = batch;
    if (++received > 1) {
      inbound.recheck(() -> batch.serve(request, handler));
    } else {
      batch.serve(request, handler);
    }
  }

  private void respond(ForwardedResults results) {
    current = null;
    // An idle call would take the little memory that is left for its client's next write.
    takesNoMore |= inbound.memory().isContended();
    if (takesNoMore) {
      inbound.respond(ResponseBytes.of(results), trailers());
    } else {
      inbound.send(ResponseBytes.of(results));
      readNext();
    }
  }

  private Metadata trailers() {
    Metadata trailers = new Metadata();
    trailers.put(RECEIVED, Integer.toString(received));
    return trailers;
  }

  /** A peer that reads no results gets no more batches served. */
  private void readNext() {
    awaitsReady = !inbound.isReady();
    if (!awaitsReady) {
      inbound.request(1);
    }
  }

  @Override
  public void ready() {
    if (awaitsReady) {
      readNext();
    }
  }

  @Override
  public void halfClose() {
    takesNoMore = true;
    if (received == 0) {
      inbound.refuse(Failure.of(Reason.INVALID_FIELD, "request", "no request"));
    } else if (current == null) {
      inbound.close(Status.OK, trailers());
    }
  }

  /** A follower that hangs would never end the call. */
  @Override
  public void connectionClosing() {
    if (received > 0) {
      halfClose();
    }
  }

  @Override
  public void ended(boolean completed) {
    if (current != null) {
      current.cancel();
    }
  }
}
