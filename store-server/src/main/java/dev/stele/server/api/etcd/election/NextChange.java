// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.etcd.election;

import dev.stele.server.api.etcd.EtcdStreams;
import dev.stele.server.api.etcd.OneRequestCall;
import dev.stele.server.core.auth.Principal;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.Change;
import dev.stele.server.core.model.Fact;
import dev.stele.server.core.model.KeyRange;
import dev.stele.server.core.model.Reason;
import dev.stele.server.memory.Account;
import dev.stele.server.memory.Reservation;
import dev.stele.server.request.CallResult;
import dev.stele.server.request.Source;
import dev.stele.server.watch.EventEncoder;
import dev.stele.server.watch.Selector;
import dev.stele.server.watch.WatchError;
import dev.stele.server.watch.WatchManager;
import dev.stele.server.watch.WatchMessage;
import dev.stele.server.watch.WatchSink;
import dev.stele.server.watch.WatchSpec;
import dev.stele.server.watch.WatchStream;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/**
 * Waits for the first change in some ranges after a revision. It watches this node, so a change of
 * the leader does not affect it. Thread-safe.
 */
final class NextChange implements WatchSink {
  /** The outcome if the change can no longer be found in history. */
  static final long COMPACTED = 0;

  private static final EventEncoder REVISIONS =
      new EventEncoder() {
        @Override
        public Bytes event(Change change) {
          return Bytes.wrap(
              ByteBuffer.allocate(Long.BYTES).putLong(change.at().revision()).array());
        }

        @Override
        public Bytes event(Change change, Optional<Fact> previous) {
          return event(change);
        }
      };

  private final Principal caller;
  private final Account memory;
  private final CompletableFuture<CallResult<Long>> outcome = new CompletableFuture<>();

  private NextChange(Source source) {
    caller = source.caller().principal();
    memory = source.memory();
  }

  /**
   * Returns the revision of a change, which is the first one of its range. The watch ends when the
   * future completes, even if the caller completes it.
   */
  static CompletableFuture<CallResult<Long>> after(
      long revision, List<KeyRange> ranges, WatchManager watches, OneRequestCall<?> call) {
    NextChange next = new NextChange(call.source);
    WatchStream stream = watches.open(next);
    for (int i = 0; i < ranges.size(); i++) {
      stream.create(
          new WatchSpec(
              i + 1L,
              Selector.range(ranges.get(i)),
              List.of(),
              new WatchSpec.FromAny(revision + 1),
              /* puts= */ true,
              /* deletes= */ true,
              /* previous= */ false,
              /* latestOnly= */ false,
              WatchSpec.PROGRESS_DEFAULT_MILLIS,
              !call.needsLeader,
              Optional.empty(),
              /* sharedEvents= */ false));
    }
    CompletableFuture<Void> unused = next.outcome.thenRun(stream::gone);
    return next.outcome;
  }

  @Override
  public void send(long watchId, WatchMessage message) {
    switch (message) {
      case WatchMessage.Events events ->
          outcome.complete(
              new CallResult.Given<>(
                  ByteBuffer.wrap(events.events().get(0).unsafeArray()).getLong()));
      case WatchMessage.Refused refused -> outcome.complete(result(refused.problem()));
      case WatchMessage.Ended ended ->
          ended.problem().ifPresent(why -> outcome.complete(result(why)));
      case WatchMessage.Created _,
          WatchMessage.Initial _,
          WatchMessage.Large _,
          WatchMessage.Progress _ -> {}
    }
  }

  private static CallResult<Long> result(WatchError why) {
    return why.reason() == Reason.COMPACTED
        ? new CallResult.Given<>(COMPACTED)
        : new CallResult.Failed<>(EtcdStreams.failure(why));
  }

  @Override
  public Principal caller() {
    return caller;
  }

  @Override
  public Optional<EventEncoder> encoder() {
    return Optional.of(REVISIONS);
  }

  @Override
  public boolean isReady() {
    return !outcome.isDone();
  }

  @Override
  public Account memory() {
    return memory;
  }

  @Override
  public Reservation reserve(long bytes) {
    return Reservation.NONE;
  }

  @Override
  public void taken() {}

  @Override
  public void end() {
    outcome.complete(new CallResult.Failed<>(EtcdStreams.STOPPING));
  }
}
