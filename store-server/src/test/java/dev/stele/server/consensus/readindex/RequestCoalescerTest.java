// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.readindex;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.common.DeadlineSweeper;
import dev.stele.server.consensus.ManualTicker;
import java.util.LinkedHashSet;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

final class RequestCoalescerTest {
  private static final int ROUNDS = 20_000;
  private static final int TOGETHER = 20;

  private final ManualTicker ticker = new ManualTicker();
  private final DeadlineSweeper sweep =
      new DeadlineSweeper(
          ticker,
          (what, cause) -> {
            throw new AssertionError(what, cause);
          });
  private volatile boolean answers;
  private volatile RequestCoalescer<String>.Batch batch;
  private final RequestCoalescer<String> one =
      new RequestCoalescer<>(this::ask, () -> "late", 500, ticker, sweep);

  private void ask(RequestCoalescer<String>.Batch next) {
    batch = next;
    if (answers) {
      next.answered("answered");
    }
  }

  /**
   * If a sweep subtracts a caller that a batch has just taken, the count stays too small for ever.
   * Then a single caller who waits is overlooked, and a lost question is not asked again.
   */
  @Tag("integration")
  @Test
  void sweepStillSeesLoneWaiterAfterRacingWithFlights() throws Exception {
    AtomicBoolean ended = new AtomicBoolean();
    CompletableFuture<Void> sweeper =
        CompletableFuture.runAsync(() -> {
          while (!ended.get()) {
            one.sweep(ticker.nanos());
          }
        });
    for (int round = 0; round < ROUNDS; round++) {
      answers = false;
      one.add(ticker.in(1_000));
      for (int i = 0; i < TOGETHER; i++) {
        one.add(ticker.nanos());
      }
      answers = true;
      batch.answered("answered");
    }
    ended.set(true);
    sweeper.join();
    batch.answered("answered");
    assertThat(one.sweep(ticker.nanos())).as("nobody waits").isFalse();

    answers = false;
    assertThat(one.add(ticker.in(1_000))).isPresent();
    assertThat(one.sweep(ticker.nanos())).as("somebody waits").isTrue();
  }

  private CompletableFuture<String> add() {
    return one.add(ticker.in(10_000)).orElseThrow();
  }

  private void roundTrip(long millis) {
    CompletableFuture<String> caller = add();
    ticker.advanceMillis(millis);
    batch.measure();
    batch.answered("measured");
    assertThat(caller).isCompletedWithValue("measured");
  }

  /** The batches that start while a caller arrives each millisecond, and none is answered. */
  private int batchesWithin(long millis) {
    Set<RequestCoalescer<String>.Batch> started = new LinkedHashSet<>();
    for (int i = 0; i < millis; i++) {
      assertThat(add()).isNotDone();
      started.add(batch);
      ticker.advanceMillis(1);
    }
    answers = true;
    started.forEach(each -> each.answered("answered"));
    answers = false;
    return started.size();
  }

  @Test
  void batchesOverlapOnSlowLinkAndServeOnlyTheirOwnCallers() {
    roundTrip(64);
    CompletableFuture<String> first = add();
    RequestCoalescer<String>.Batch earlier = batch;
    ticker.advanceMillis(3);
    CompletableFuture<String> second = add();
    assertThat(batch).as("before a sixteenth of the round trip").isSameAs(earlier);
    ticker.advanceMillis(1);
    one.sweep(ticker.nanos());
    assertThat(batch).isNotSameAs(earlier);

    earlier.answered("earlier");
    assertThat(first).isCompletedWithValue("earlier");
    assertThat(second).isNotDone();
    batch.answered("later");
    assertThat(second).isCompletedWithValue("later");
    assertThat(one.sweep(ticker.nanos())).as("nobody waits").isFalse();
  }

  @Test
  void batchesInFlightAreBounded() {
    roundTrip(64);
    assertThat(batchesWithin(64)).isEqualTo(RequestCoalescer.PER_ROUND_TRIP);
    assertThat(batchesWithin(400)).isEqualTo(RequestCoalescer.MAX_IN_FLIGHT);
  }

  @Test
  void fastLinkHasOneBatchInFlightUntilItStaysSlow() {
    assertThat(batchesWithin(100)).as("before any measurement").isOne();
    roundTrip(RequestCoalescer.SLOW_LINK_MILLIS - 1);
    roundTrip(64);
    assertThat(batchesWithin(100)).as("after a slow response").isOne();
    for (int window = 0; window < 2; window++) {
      ticker.advanceMillis(RoundTripEstimate.WINDOW_MILLIS);
      roundTrip(64);
    }
    assertThat(batchesWithin(64)).isEqualTo(RequestCoalescer.PER_ROUND_TRIP);
  }

  @Test
  void aLateAnswerServesItsOwnCallersButNoLaterOnes() {
    CompletableFuture<String> early = one.add(ticker.in(10_000)).orElseThrow();
    RequestCoalescer<String>.Batch slow = batch;
    one.sweep(ticker.in(600));
    CompletableFuture<String> later = one.add(ticker.in(10_000)).orElseThrow();
    one.sweep(ticker.in(700));
    assertThat(batch).isNotSameAs(slow);

    slow.answered("slow");

    assertThat(early).isCompletedWithValue("slow");
    assertThat(later).isNotDone();
    batch.answered("next");
    assertThat(later).isCompletedWithValue("next");
    assertThat(one.sweep(ticker.nanos())).as("nobody waits").isFalse();
  }
}
