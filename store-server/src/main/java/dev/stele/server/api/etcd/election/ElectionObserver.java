// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.etcd.election;

import dev.stele.proto.etcd.LeaderRequest;
import dev.stele.proto.etcd.LeaderResponse;
import dev.stele.server.api.etcd.KeyValues;
import dev.stele.server.api.etcd.OneRequestCall;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.Fact;
import dev.stele.server.core.model.KeyRange;
import dev.stele.server.core.model.Position;
import dev.stele.server.memory.Reservation;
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

  private @Nullable CompletableFuture<CallResult<Long>> change;

  /** The read that is deferred until the client has consumed the last response. */
  private @Nullable Runnable nextRead;

  private Position sent = Position.NONE;

  private record Standing(long revision, Optional<Fact> leader) {}

  ElectionObserver(EtcdElections.Setup setup, ResponseStream responses) {
    super(responses, setup.runtime());
    this.setup = setup;
  }

  @Override
  protected void begin(LeaderRequest request) {
    CandidateIndex candidates = setup.waiting().enter(this, Candidates.named(request.getName()));
    responses.takeRequest().close();
    readSoon(candidates, NextChange.COMPACTED);
  }

  private void readSoon(CandidateIndex candidates, long revision) {
    nextRead = () -> read(candidates, revision);
    ready();
  }

  @Override
  public void ready() {
    Runnable read = nextRead;
    if (read != null && !isOver() && responses.isReady()) {
      nextRead = null;
      read.run();
    }
  }

  /**
   * Reads at {@code revision}, so that no value is skipped. If that is compacted, reads the latest.
   */
  private void read(CandidateIndex candidates, long revision) {
    Call call = step();
    boolean isLatest = revision == NextChange.COMPACTED;
    ReadConsistency consistency =
        isLatest ? new ReadConsistency.Linearizable() : new ReadConsistency.Local();
    ReadExecutor.SnapshotRead<Standing> read =
        snapshot -> {
          setup.reads().rights().requireRead(snapshot, call, candidates.range());
          long at = revision > snapshot.meta().floor() ? revision : snapshot.meta().revision();
          return new Standing(at, candidates.first(snapshot, at));
        };
    run(
        () -> setup.reads().readPage(call, consistency, read),
        standing -> found(candidates, standing),
        failure ->
            setup.waiting().retryOrFail(this, failure, () -> readSoon(candidates, revision)));
  }

  private void found(CandidateIndex candidates, Standing standing) {
    if (isOver()) {
      return;
    }
    Optional<Fact> changed = standing.leader().filter(leader -> !leader.modified().equals(sent));
    if (changed.isPresent() && !send(standing.revision(), changed.get())) {
      readSoon(candidates, standing.revision());
      return;
    }
    // No other key can win while the leader's exists.
    KeyRange watched =
        standing.leader().map(leader -> KeyRange.single(leader.key())).orElseGet(candidates::range);
    CompletableFuture<CallResult<Long>> next =
        NextChange.after(standing.revision(), List.of(watched), setup.watches(), this);
    change = next;
    run(() -> next, revision -> readSoon(candidates, revision), this::fail);
  }

  /** Returns false if there is no memory for the response. */
  private boolean send(long revision, Fact leader) {
    LeaderResponse response =
        LeaderResponse.newBuilder()
            .setHeader(setup.headers().at(revision))
            .setKv(KeyValues.of(leader))
            .build();
    try (Reservation reserved = responses.reserve(response.getSerializedSize())) {
      if (reserved != null) {
        sent = leader.modified();
        responses.send(List.of(Bytes.wrap(response.toByteArray())));
      }
      return reserved != null;
    }
  }

  @Override
  protected void ended() {
    if (change != null) {
      change.complete(new CallResult.Given<>(NextChange.COMPACTED));
    }

    setup.waiting().leave(this);
  }
}
