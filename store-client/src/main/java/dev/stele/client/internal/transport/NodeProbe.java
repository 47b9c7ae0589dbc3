// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.transport;

import dev.stele.client.internal.concurrent.Scheduler;
import dev.stele.client.internal.transport.CallPipeline.TransportThread;
import dev.stele.proto.v1.ClusterGrpc;
import dev.stele.proto.v1.HelloRequest;
import dev.stele.proto.v1.HelloResponse;
import dev.stele.proto.v1.RequestHeader;
import dev.stele.proto.v1.ResponseHeader;
import org.jspecify.annotations.Nullable;

/**
 * Tells a node that holds calls on purpose from one that is silent. While calls wait at the node,
 * it is asked for its leader twice per stall timeout, and a response that names one is progress for
 * all of them. Thread-safe.
 */
final class NodeProbe {
  private static final int PROBES_PER_STALL = 2;

  private final EndpointConnection endpoint;
  private final TransportThread loop;
  private final StallDetector waits;
  private boolean scheduled;

  NodeProbe(EndpointConnection endpoint, TransportThread loop, Scheduler scheduler) {
    this.endpoint = endpoint;
    this.loop = loop;
    this.waits = new StallDetector(loop, scheduler);
  }

  /** Starts to monitor a call that is about to be sent. */
  synchronized void add(OutgoingCall<?, ?> call, long stallNanos) {
    waits.add(call, stallNanos);
    if (!scheduled) {
      next();
    }
  }

  /** Schedules a probe and returns the oldest call, unless no call waits. */
  private synchronized @Nullable OutgoingCall<?, ?> next() {
    OutgoingCall<?, ?> oldest = waits.oldest();
    scheduled = oldest != null;
    if (oldest != null) {
      loop.schedule(oldest.stallNanos / PROBES_PER_STALL, this::probe);
    }
    return oldest;
  }

  private void probe() {
    OutgoingCall<?, ?> oldest = next();
    if (oldest != null) {
      endpoint.send(new Probe(oldest), oldest.stallNanos, oldest.stallNanos);
    }
  }

  private final class Probe extends OutgoingCall<HelloRequest, HelloResponse> {
    private final OutgoingCall<?, ?> waiting;

    Probe(OutgoingCall<?, ?> waiting) {
      super(
          NodeProbe.this.endpoint,
          ClusterGrpc.getHelloMethod(),
          null,
          false,
          HelloRequest.newBuilder().setHeader(waiting.sharedHeader()).build());
      this.waiting = waiting;
    }

    @Override
    protected RequestHeader sharedHeader() {
      return waiting.sharedHeader();
    }

    @Override
    protected void answered(ResponseHeader shared, HelloResponse answer) {
      if (!answer.getHeader().getLeader().isEmpty()) {
        waits.progressed();
        waiting.probed(answer.getHeader());
      }
    }

    /** A node that refuses the probe is not silent. */
    @Override
    protected void failed(CallFailure failure) {
      if (!failure.isOutage()) {
        waits.progressed();
      }
    }

    @Override
    protected void threw(Throwable fault) {
      waiting.threw(fault);
    }
  }
}
