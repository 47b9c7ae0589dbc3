// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.etcd;

import dev.stele.proto.etcd.LeaderRequest;
import dev.stele.proto.etcd.LeaderResponse;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.Fact;
import dev.stele.server.core.model.KeyRange;
import dev.stele.server.core.model.Position;
import dev.stele.server.request.Call;
import dev.stele.server.request.CallResult;
import dev.stele.server.request.ReadConsistency;
import dev.stele.server.request.ReadExecutor;
import dev.stele.server.transport.call.ResponseStream;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/** One call of Observe: sends the leader of an election, and then each new leader and value. */
final class ElectionObserver extends OneRequestCall<LeaderRequest> {
  private final EtcdElections.Setup setup;
  private final WatchOutbox outbox;
  private @Nullable CompletableFuture<CallResult<Long>> change;

  /** The read that waits until the client has taken the last response. */
  private @Nullable Runnable nextRead;

  private Position sent = Position.NONE;

  private record Standing(long revision, Optional<Fact> leader) {}

  ElectionObserver(EtcdElections.Setup setup, ResponseStream responses) {
    super(responses, setup.runtime());
    this.setup = setup;
    outbox =
        new WatchOutbox(
            responses,
            setup.limiter(),
            runtime,
            () -> responses.connection().execute(this::resume));
  }

  @Override
  void begin(LeaderRequest request) {
    Candidates candidates = Candidates.named(request.getName());
    setup.waiting().enter(this, candidates.range());
    responses.releaseRequest();
    readSoon(candidates, NextChange.COMPACTED);
  }

  private void readSoon(Candidates candidates, long revision) {
    nextRead = () -> read(candidates, revision);
    resume();
  }

  private void resume() {
    Runnable read = nextRead;
    if (read != null && !isOver() && outbox.isReady() && outbox.hasRoom()) {
      nextRead = null;
      read.run();
    }
  }

  /**
   * Reads at {@code revision}, so that no value is skipped. If that is compacted, reads the latest.
   */
  private void read(Candidates candidates, long revision) {
    Call call = step();
    boolean isLatest = revision == NextChange.COMPACTED;
    ReadConsistency consistency =
        isLatest ? new ReadConsistency.Linearizable() : new ReadConsistency.Local();
    ReadExecutor.SnapshotRead<Standing> read =
        snapshot -> {
          setup.reads().rights().requireRead(snapshot, call, candidates.range());
          long at = revision > snapshot.meta().floor() ? revision : snapshot.meta().revision();
          return new Standing(
              at, candidates.first(snapshot.etcdBefore(Position.behind(at)).orElseThrow()));
        };
    run(
        () -> setup.reads().readPage(call, consistency, read),
        standing -> found(candidates, standing),
        failure ->
            setup.waiting().retryOrFail(this, failure, () -> readSoon(candidates, revision)));
  }

  private void found(Candidates candidates, Standing standing) {
    if (isOver()) {
      return;
    }
    standing
        .leader()
        .filter(leader -> !leader.modified().equals(sent))
        .ifPresent(leader -> send(standing.revision(), leader));
    // No other key can win while the leader's exists.
    KeyRange watched =
        standing.leader().map(leader -> KeyRange.single(leader.key())).orElseGet(candidates::range);
    CompletableFuture<CallResult<Long>> next =
        NextChange.after(standing.revision(), List.of(watched), setup.watches(), this);
    change = next;
    run(() -> next, revision -> readSoon(candidates, revision), this::fail);
  }

  private void send(long revision, Fact leader) {
    sent = leader.modified();
    LeaderResponse response =
        LeaderResponse.newBuilder()
            .setHeader(setup.headers().at(revision))
            .setKv(KeyValues.of(leader))
            .build();
    outbox.enqueue(() -> outbox.send(List.of(Bytes.wrap(response.toByteArray()))));
  }

  @Override
  public void ready() {
    outbox.ready();
  }

  @Override
  void ended() {
    if (change != null) {
      change.complete(new CallResult.Given<>(NextChange.COMPACTED));
    }
    outbox.close();
    setup.waiting().leave(this);
  }
}
