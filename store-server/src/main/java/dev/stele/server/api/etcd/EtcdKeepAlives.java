// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.etcd;

import dev.stele.proto.etcd.LeaseKeepAliveRequest;
import dev.stele.proto.etcd.LeaseKeepAliveResponse;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.request.CallResult;
import dev.stele.server.request.InFlightLimit;
import dev.stele.server.request.RefusedException;
import dev.stele.server.request.ServerContext;
import dev.stele.server.request.Source;
import dev.stele.server.transport.call.CallRuntime;
import dev.stele.server.transport.call.ResponseStream;
import dev.stele.server.transport.call.StreamCall.RequestListener;
import dev.stele.server.transport.call.StreamCall.StreamMethod;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Serves LeaseKeepAlive. The renewals of a stream run concurrently, and are answered in the order
 * of their requests. Each waits for a leader for a few seconds, so a stream survives an election.
 * Thread-safe.
 */
final class EtcdKeepAlives implements StreamMethod<LeaseKeepAliveRequest> {
  /** Unanswered renewals of one stream. Further requests are not read meanwhile. */
  static final int STREAM_MAX_RENEWALS = 128;

  /** Renewals in flight for all streams of a node. */
  static final int NODE_MAX_RENEWALS = 4_096;

  private final ServerContext context;
  private final CallRuntime runtime;
  private final EtcdLeaseService leases;
  private final InFlightLimit inFlight = new InFlightLimit(NODE_MAX_RENEWALS, Long.MAX_VALUE);
  private final Set<ResponseStream> streams = ConcurrentHashMap.newKeySet();

  EtcdKeepAlives(ServerContext context, CallRuntime runtime, EtcdLeaseService leases) {
    this.context = context;
    this.runtime = runtime;
    this.leases = leases;
  }

  @Override
  public RequestListener<LeaseKeepAliveRequest> open(ResponseStream responses) {
    responses.limit(STREAM_MAX_RENEWALS, 1);
    streams.add(responses);
    return new Renewals(responses);
  }

  /** Ends all streams: the node is stopping. */
  void close() {
    streams.forEach(responses -> responses.fail(EtcdStreams.STOPPING));
  }

  /** Used only on the event loop of its connection. */
  private final class Renewals implements RequestListener<LeaseKeepAliveRequest> {
    private final Source source = CallRuntime.SOURCE.get();
    private final boolean needsLeader = EtcdGate.NEEDS_LEADER.get();
    private final ResponseStream responses;
    private final Queue<CompletableFuture<CallResult<LeaseKeepAliveResponse>>> unanswered =
        new ArrayDeque<>();

    Renewals(ResponseStream responses) {
      this.responses = responses;
    }

    @Override
    public void request(LeaseKeepAliveRequest request) {
      if (!inFlight.tryTake(0)) {
        throw new RefusedException(
            EtcdStreams.retry(
                NODE_MAX_RENEWALS
                    + " lease renewals are in flight, which is the limit: retry with backoff"));
      }
      responses.begin(1);
      CompletableFuture<CallResult<LeaseKeepAliveResponse>> renewal =
          leases
              .keepAlive(EtcdStreams.step(source, context.ticker()), request.getID())
              .exceptionally(thrown -> new CallResult.Failed<>(runtime.unexpected(thrown)));
      unanswered.add(renewal);
      CompletableFuture<Void> unused =
          renewal.thenRun(
              () -> {
                inFlight.giveBack(0);
                responses.connection().execute(this::answer);
              });
      responses.requestNext();
    }

    private void answer() {
      while (!unanswered.isEmpty() && unanswered.element().isDone()) {
        CallResult<LeaseKeepAliveResponse> result = unanswered.remove().join();
        if (result instanceof CallResult.Given<LeaseKeepAliveResponse> given) {
          responses.send(List.of(Bytes.wrap(given.message().toByteArray())));
          responses.answered(1);
        } else if (result instanceof CallResult.Failed<LeaseKeepAliveResponse> failed) {
          boolean isLeaderless =
              needsLeader && EtcdGate.isLeaderless(context.leadership().standing());
          responses.fail(isLeaderless ? EtcdError.NO_LEADER.failure() : failed.failure());
        }
      }
    }

    @Override
    public void ready() {}

    @Override
    public void finished() {
      responses.endWhenAnswered();
    }

    @Override
    public void expired() {
      responses.fail(EtcdStreams.EXPIRED);
    }

    @Override
    public void closed() {
      streams.remove(responses);
    }
  }
}
