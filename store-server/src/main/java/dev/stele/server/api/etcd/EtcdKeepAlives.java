// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.etcd;

import dev.stele.proto.etcd.LeaseKeepAliveRequest;
import dev.stele.proto.etcd.LeaseKeepAliveResponse;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.memory.Account;
import dev.stele.server.memory.Purpose;
import dev.stele.server.memory.Reservation;
import dev.stele.server.request.CallResult;
import dev.stele.server.request.Failure;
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
  /** Maximum renewals in flight per stream. At the limit, no further requests are read. */
  static final int STREAM_MAX_RENEWALS = 128;

  /** Memory for one renewal in flight, which a follower forwards as a separate call. */
  private static final int RENEWAL_BYTES = 3 << 10;

  private final ServerContext context;
  private final CallRuntime runtime;
  private final EtcdLeaseService leases;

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
    context
        .accesses()
        .history()
        .keepAliveOpened(responses, responses.source().caller().principal());
    return new Renewals(responses);
  }

  /** Ends all streams: the node is stopping. */
  void close() {
    streams.forEach(responses -> responses.fail(EtcdStreams.STOPPING));
  }

  /** Used only on the event loop of its connection. */
  private final class Renewals implements RequestListener<LeaseKeepAliveRequest> {
    private final Source source;
    private final boolean needsLeader;
    private final ResponseStream responses;
    private final Queue<CompletableFuture<CallResult<LeaseKeepAliveResponse>>> unanswered =
        new ArrayDeque<>();

    Renewals(ResponseStream responses) {
      this.responses = responses;
      source = responses.source();
      needsLeader = responses.call().needsLeader();
    }

    @Override
    public void request(LeaseKeepAliveRequest request) {
      Account memory = responses.memory();
      Reservation reserved = memory.tryReserve(Purpose.REQUEST, RENEWAL_BYTES);
      if (reserved == null) {
        throw new RefusedException(Failure.noMemory(memory));
      }
      // The renewal continues even if the stream ends.
      memory.retain();
      responses.begin(1);
      CompletableFuture<CallResult<LeaseKeepAliveResponse>> renewal =
          leases
              .keepAlive(EtcdStreams.step(source, context.ticker()), request.getID())
              .exceptionally(thrown -> new CallResult.Failed<>(runtime.unexpected(thrown)));
      unanswered.add(renewal);
      CompletableFuture<Void> unused =
          renewal.thenRun(() ->
              responses
                  .connection()
                  .execute(() -> {
                    answer();
                    reserved.close();
                    memory.close();
                  }));
      responses.requestNext();
    }

    private void answer() {
      while (!unanswered.isEmpty() && unanswered.element().isDone()) {
        CallResult<LeaseKeepAliveResponse> result = unanswered.remove().join();
        if (result instanceof CallResult.Given<LeaseKeepAliveResponse> given) {
          responses.send(List.of(Bytes.wrap(given.message().toByteArray())));
          responses.answered(1);
        } else if (result instanceof CallResult.Failed<LeaseKeepAliveResponse> failed) {
          boolean isLeaderless = needsLeader && context.leadership().standing().isLeaderless();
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
      context.accesses().history().keepAliveClosed(responses);
    }
  }
}
