// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.watch;

import dev.stele.client.internal.transport.CallFailure;
import dev.stele.client.internal.transport.EndpointConnection;
import dev.stele.client.internal.transport.Endpoints;
import dev.stele.client.internal.transport.NearbyNode;
import dev.stele.client.internal.transport.OutgoingCall;
import dev.stele.proto.v1.FactsGrpc;
import dev.stele.proto.v1.RequestHeader;
import dev.stele.proto.v1.ResponseHeader;
import dev.stele.proto.v1.RevisionRequest;
import dev.stele.proto.v1.RevisionResponse;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Opens a stream of watches at the client's nearby node, and breaks it if that node lags. It has
 * its own backoff, because a node may serve reads and still refuse watches. Runs in the stream's
 * context.
 */
final class NearbyPreference {
  private static final long FAILED_NANOS = TimeUnit.MINUTES.toNanos(1);
  private static final long CHECK_NANOS = TimeUnit.SECONDS.toNanos(1);

  /** One or two late reads may be due to a pause of either process. */
  private static final int MAX_LATE_READS = 3;

  private final NearbyNode nearby;
  private final Endpoints endpoints;
  private @Nullable EndpointConnection avoided;
  private long avoidedUntilNanos;

  NearbyPreference(NearbyNode nearby, Endpoints endpoints) {
    this.nearby = nearby;
    this.endpoints = endpoints;
  }

  /** Makes the next stream: at the nearby node if there is one, otherwise at {@code usual}. */
  WatchStream open(WatchConnection connection, EndpointConnection usual) {
    long now = connection.scheduler().nanoTime();
    NearbyNode.Choice choice = nearby.forWatches(now);
    EndpointConnection near =
        choice == null ? null : endpoints.learned(choice.endpoint().address());
    if (choice == null || near == null || (near == avoided && now - avoidedUntilNanos < 0)) {
      return new WatchStream(connection, usual);
    }
    WatchStream stream = new WatchStream(connection, near);
    new LagCheck(connection, stream, choice.patienceNanos(), 0).sendAfter(CHECK_NANOS);
    return stream;
  }

  void failed(EndpointConnection endpoint, CallFailure failure, long now) {
    avoid(endpoint, now, FAILED_NANOS);
    if (failure.isOutage()) {
      nearby.leave(endpoint, String.valueOf(failure.exception().getMessage()));
    }
  }

  void full(EndpointConnection endpoint, long now) {
    avoid(endpoint, now, NearbyNode.FULL_NANOS);
  }

  private void avoid(EndpointConnection endpoint, long now, long forNanos) {
    NearbyNode.Choice choice = nearby.forWatches(now);
    if (choice != null && choice.endpoint().address().equals(endpoint.address())) {
      avoided = endpoint;
      avoidedUntilNanos = now + forNanos;
    }
  }

  /** A linearizable read, which takes as long as the node lags. A stream itself shows no lag. */
  private static final class LagCheck extends OutgoingCall<RevisionRequest, RevisionResponse> {
    private final WatchConnection connection;
    private final WatchStream stream;
    private final long patienceNanos;
    private final int lateReads;

    LagCheck(WatchConnection connection, WatchStream stream, long patienceNanos, int lateReads) {
      super(
          stream.endpoint(),
          FactsGrpc.getRevisionMethod(),
          null,
          false,
          RevisionRequest.newBuilder().setHeader(stream.sentUnder().header()).build());
      this.connection = connection;
      this.stream = stream;
      this.patienceNanos = patienceNanos;
      this.lateReads = lateReads;
    }

    void sendAfter(long nanos) {
      connection.scheduler().schedule(nanos, () -> connection.execute(this::send));
    }

    private void send() {
      if (!connection.isOn(stream)) {
        return;
      }
      if (lateReads < MAX_LATE_READS) {
        stream.endpoint().send(this, patienceNanos, patienceNanos);
      } else {
        stream.silent("the nearby node lags behind the leader", 0);
      }
    }

    private void next(int late) {
      new LagCheck(connection, stream, patienceNanos, late)
          .sendAfter(late == 0 ? CHECK_NANOS : patienceNanos);
    }

    @Override
    protected RequestHeader sharedHeader() {
      return RequestHeader.getDefaultInstance();
    }

    @Override
    protected void answered(ResponseHeader shared, RevisionResponse answer) {
      connection.execute(() -> next(0));
    }

    @Override
    protected void failed(CallFailure failure) {
      connection.execute(() -> next(lateReads + 1));
    }

    @Override
    protected void threw(Throwable fault) {
      connection.execute(() -> {
        throw new IllegalStateException("cannot check the lag of " + stream.endpoint(), fault);
      });
    }
  }
}
