// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api;

import dev.stele.server.core.kind.SessionTag;
import dev.stele.server.core.model.LeaseRef;
import dev.stele.server.lease.LeaseRequests;
import dev.stele.server.lease.Renewal;
import dev.stele.server.port.CommandLog.Origin;
import dev.stele.server.port.Vote;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;

/** A desk that answers what the test says: everything at once unless it says something else. */
final class ScriptedLeases implements LeaseRequests {
  /** Answers renewals. */
  volatile Function<LeaseRef, CompletableFuture<Renewal>> renewals =
      lease -> CompletableFuture.completedFuture(new Renewal.Renewed(10_000));

  /** The vote that came with the last renewal. */
  volatile Optional<Vote> lastVote = Optional.empty();

  /** Whether waits get their turn only from the test. */
  volatile boolean holdsWaits;

  /** Whether a turn needs no wait. */
  volatile boolean isFree;

  /** The origins of the releases that were reported as queued. */
  final BlockingQueue<Origin> releases = new LinkedBlockingQueue<>();

  /** Waits, in the order in which they came. */
  final BlockingQueue<Waiting> line = new LinkedBlockingQueue<>();

  final Map<LeaseRef, Long> remaining = new ConcurrentHashMap<>();
  final Map<String, Integer> held = new ConcurrentHashMap<>();
  final AtomicInteger renewalsAsked = new AtomicInteger();
  final AtomicInteger turnsDone = new AtomicInteger();

  /** One that waits. */
  record Waiting(
      String name,
      Optional<SessionTag> tag,
      long waitedNanos,
      long deadlineNanos,
      CompletableFuture<Turn> turn) {}

  Turn.Yours yours() {
    return new Turn.Yours(turnsDone::incrementAndGet);
  }

  @Override
  public CompletableFuture<Renewal> renew(LeaseRef lease, Optional<Vote> vote, long deadlineNanos) {
    lastVote = vote;
    CompletableFuture<Renewal> renewal = renewals.apply(lease);
    // Counted last: a test that sees the count goes on to answer what it holds.
    renewalsAsked.incrementAndGet();
    return renewal;
  }

  @Override
  public CompletableFuture<Turn> awaitTurn(
      String name, Optional<SessionTag> tag, long waitedNanos, long deadlineNanos) {
    CompletableFuture<Turn> turn = new CompletableFuture<>();
    line.add(new Waiting(name, tag, waitedNanos, deadlineNanos, turn));
    if (!holdsWaits) {
      turn.complete(yours());
    }
    return turn;
  }

  @Override
  public Optional<Turn.Yours> tryTurn(String name, Optional<SessionTag> tag, long deadlineNanos) {
    return isFree ? Optional.of(yours()) : Optional.empty();
  }

  @Override
  public void releasing(LeaseRef lease, Origin origin) {
    releases.add(origin);
  }

  @Override
  public OptionalLong token(String name) {
    return OptionalLong.empty();
  }

  @Override
  public OptionalLong remainingMillis(LeaseRef lease) {
    Long millis = remaining.get(lease);
    return millis == null ? OptionalLong.empty() : OptionalLong.of(millis);
  }

  @Override
  public int heldBy(String caller, String... except) {
    return held.getOrDefault(caller, 0);
  }

  @Override
  public int waiters(String name) {
    return (int) line.stream().filter(it -> it.name().equals(name) && !it.turn().isDone()).count();
  }
}
