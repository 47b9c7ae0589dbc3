// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.call;

import dev.stele.proto.peer.v1.ForwardedResults;
import dev.stele.server.core.model.Reason;
import dev.stele.server.request.Failure;
import dev.stele.server.request.RefusedException;
import dev.stele.server.transport.call.UnaryCall.Handler;
import io.grpc.Metadata;
import io.grpc.Status;
import org.jspecify.annotations.Nullable;

/**
 * Serves a call whose requests are {@link ForwardedBatch}es, one at a time. Each batch passes the
 * {@link CallChecks}, so a batch on a kept call gets nothing that a new call would not get. Used on
 * the event loop.
 */
final class BatchListener implements InboundCall.Listener {
  private final InboundCall inbound;
  private final CallRuntime runtime;
  private final Handler<?, ?> handler;

  private @Nullable ForwardedBatch current;
  private boolean anyReceived;
  private boolean halfClosed;
  private boolean awaitsReady;

  BatchListener(InboundCall inbound, CallRuntime runtime, Handler<?, ?> handler) {
    this.inbound = inbound;
    this.runtime = runtime;
    this.handler = handler;
    inbound.request(1);
  }

  @Override
  public void message(byte[] request) {
    ForwardedBatch batch = new ForwardedBatch(inbound, runtime, this::respond);
    current = batch;
    if (anyReceived) {
      inbound.recheck(() -> serve(batch, request));
    } else {
      anyReceived = true;
      serve(batch, request);
    }
  }

  private void serve(ForwardedBatch batch, byte[] request) {
    try {
      batch.serve(request, handler);
    } catch (RefusedException e) {
      inbound.refuse(e.failure());
    }
  }

  private void respond(ForwardedResults results) {
    current = null;
    if (halfClosed) {
      inbound.respond(ResponseBytes.of(results), new Metadata());
    } else {
      inbound.send(ResponseBytes.of(results));
      readNext();
    }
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
    halfClosed = true;
    if (!anyReceived) {
      inbound.refuse(Failure.of(Reason.INVALID_FIELD, "request", "no request"));
    } else if (current == null) {
      inbound.close(Status.OK, new Metadata());
    }
  }

  @Override
  public void ended(boolean completed) {
    if (current != null) {
      current.cancel();
    }
  }
}
