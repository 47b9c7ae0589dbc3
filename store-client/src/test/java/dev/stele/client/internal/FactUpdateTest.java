// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.stele.client.Calls;
import dev.stele.client.Fact;
import dev.stele.client.FactKey;
import dev.stele.client.Facts;
import dev.stele.client.Keys;
import dev.stele.client.StoreClient;
import dev.stele.client.error.CompareFailedException;
import dev.stele.client.error.LimitExceededException;
import dev.stele.client.error.OutcomeUnknownException;
import dev.stele.client.error.Reason;
import dev.stele.client.error.UnavailableException;
import dev.stele.client.internal.facts.FactUpdates;
import dev.stele.client.kind.DesiredState;
import dev.stele.proto.v1.GetResponse;
import dev.stele.proto.v1.PutRequest;
import io.grpc.Status;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** An update applies to the current value despite concurrent writes, and never twice. */
final class FactUpdateTest {
  private static final FactKey<DesiredState> WEB = Keys.desired("web");

  private final FakeCluster cluster = new FakeCluster();

  @AfterEach
  void close() {
    cluster.close();
  }

  private static DesiredState oneMore(Optional<DesiredState> old) {
    return DesiredState.replicas(old.map(DesiredState::replicas).orElse(0L) + 1);
  }

  @Test
  void concurrentWriteIsNotOverwritten() throws Exception {
    cluster
        .a
        .answers(GetResponse.newBuilder().setHeader(cluster.a.header).build())
        .fails(Errors.of(Status.Code.ALREADY_EXISTS, Reason.ALREADY_EXISTS));
    cluster.a.state = key -> Optional.of(FakeWatches.fact(5, WEB, DesiredState.replicas(7)));
    CompletableFuture<Fact<DesiredState>> update =
        cluster.client("a:1").facts().update(WEB, FactUpdateTest::oneMore);
    cluster.time.advance(Duration.ofSeconds(1));
    Fact<DesiredState> updated = Calls.await(update);
    assertThat(updated.body().replicas()).isEqualTo(8);
    assertThat(cluster.a.received(1, PutRequest.class).getIfAbsent()).isTrue();
    PutRequest second = cluster.a.received(3, PutRequest.class);
    assertThat(second.getIfRevision()).isEqualTo(5);
    assertThat(WEB.kind().codec().decode(second.getBody().toByteArray())).isEqualTo(updated.body());
  }

  @Test
  void anEqualBodyIsNotWritten() throws Exception {
    cluster.a.state = key -> Optional.of(FakeWatches.fact(5, WEB, DesiredState.replicas(7)));
    Facts facts = cluster.client("a:1").facts();
    Fact<DesiredState> same = Calls.await(facts.update(WEB, old -> DesiredState.replicas(7)));
    assertThat(same.modRevision()).isEqualTo(5);
    assertThat(puts()).isZero();
  }

  private CompletableFuture<Fact<DesiredState>> alwaysConflicting(Facts facts) {
    cluster.time.random = 0.5;
    cluster.a.state = key -> Optional.of(FakeWatches.fact(5, WEB, DesiredState.replicas(1)));
    return facts.update(
        WEB,
        old -> {
          cluster.time.suspend(Duration.ofMillis(10));
          cluster.a.fails(Errors.of(Status.Code.FAILED_PRECONDITION, Reason.COMPARE_FAILED));
          return oneMore(old);
        });
  }

  @Test
  void conflictsAreRetriedWithBackoffUntilTheTimeout() {
    CompletableFuture<?> updated = alwaysConflicting(cluster.client("a:1").facts());
    cluster.time.advance(Duration.ofSeconds(4));
    assertThat(updated).isNotDone();
    assertThat(cluster.time.delays())
        .map(Duration::toMillis)
        .containsSubsequence(5L, 10L, 20L, 40L);
    cluster.time.advance(Duration.ofMillis(1_100));
    assertThatThrownBy(() -> updated.getNow(null))
        .hasCauseInstanceOf(CompareFailedException.class)
        .hasMessageContaining("desired/web timed out");
  }

  @Test
  void aCancelledUpdatePassesItsTurn() {
    Facts facts = cluster.client("a:1").facts();
    CompletableFuture<?> first = alwaysConflicting(facts);
    CompletableFuture<?> second = facts.update(WEB, FactUpdateTest::oneMore);
    assertThat(second).isNotDone();
    first.cancel(false);
    cluster.time.advance(Duration.ofSeconds(1));
    assertThat(second).isCompleted();
    assertThat(puts()).isEqualTo(2);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void updatesThatWriteNothingDoNotTakeTurns(boolean throwing) {
    Facts facts = cluster.client("a:1").facts();
    CompletableFuture<?> first = alwaysConflicting(facts);
    List<CompletableFuture<?>> all = new ArrayList<>();
    while (all.size() < 100) {
      all.add(facts.update(WEB, old -> old.filter(body -> !throwing).orElseThrow()));
    }
    first.cancel(false);
    cluster.time.advance(Duration.ofMillis(20));
    assertThat(all).allMatch(it -> it.isDone() && it.isCompletedExceptionally() == throwing);
  }

  @Test
  void anUpdateThatReadOutOfTurnWaitsBeforeItWrites() {
    Facts facts = cluster.client("a:1").facts();
    CompletableFuture<?> first = alwaysConflicting(facts);
    CompletableFuture<?> unchanged = facts.update(WEB, Optional::orElseThrow);
    CompletableFuture<?> conflicting = alwaysConflicting(facts);
    CompletableFuture<?> last = facts.update(WEB, FactUpdateTest::oneMore);
    first.cancel(false);
    cluster.time.advance(Duration.ofSeconds(1));
    assertThat(unchanged).isCompleted();
    assertThat(last).isNotDone();
    conflicting.cancel(false);
    cluster.time.advance(Duration.ofSeconds(1));
    assertThat(last).isCompleted();
  }

  @Test
  void theQueueIsBoundedAndEndsWithTheClient() {
    StoreClient client = cluster.client("a:1");
    List<CompletableFuture<?>> all = new ArrayList<>();
    while (all.size() < FactUpdates.MAX_PENDING) {
      all.add(alwaysConflicting(client.facts()));
    }
    assertThat(all).noneMatch(CompletableFuture::isDone);
    assertThatThrownBy(() -> alwaysConflicting(client.facts()).getNow(null))
        .hasCauseInstanceOf(LimitExceededException.class);
    client.close();
    assertThat(all).allMatch(CompletableFuture::isCompletedExceptionally);
    assertThatThrownBy(() -> alwaysConflicting(client.facts()).getNow(null))
        .hasMessageContaining("closed");
  }

  @Test
  void queuedUpdatesFailWithinTheirTimeoutDuringAnOutage() {
    cluster.time.random = 0.9;
    cluster.a.failsAlways(Errors.of(Status.Code.UNAVAILABLE, Reason.NO_QUORUM));
    Facts facts = cluster.client("a:1").facts();
    List<CompletableFuture<?>> all = new ArrayList<>();
    while (all.size() < 3) {
      all.add(facts.update(WEB, FactUpdateTest::oneMore));
    }
    cluster.time.advance(cluster.requestTimeout);
    for (CompletableFuture<?> update : all) {
      assertThatThrownBy(() -> update.getNow(null)).hasCauseInstanceOf(UnavailableException.class);
    }
  }

  @Test
  void writeWithUnknownOutcomeIsNotRetried() {
    cluster.sessions = false;
    cluster.a.state = key -> Optional.empty();
    CompletableFuture<Fact<DesiredState>> updated =
        cluster
            .client("a:1")
            .facts()
            .update(
                WEB,
                old -> {
                  cluster.a.fails(Errors.of(Status.Code.UNAVAILABLE, Reason.OUTCOME_UNKNOWN));
                  return oneMore(old);
                });
    assertThatThrownBy(() -> Calls.await(updated)).isInstanceOf(OutcomeUnknownException.class);
    assertThat(puts()).isEqualTo(1);
  }

  private long puts() {
    long puts = 0;
    for (int i = 0; i < cluster.a.calls(); i++) {
      puts +=
          cluster.a.received(i, com.google.protobuf.Message.class) instanceof PutRequest ? 1 : 0;
    }
    return puts;
  }

  @Test
  void exceptionFromTheUpdateFunctionFailsTheUpdate() {
    CompletableFuture<Fact<DesiredState>> updated =
        cluster
            .client("a:1")
            .facts()
            .update(
                WEB,
                old -> {
                  throw new IllegalStateException("no");
                });
    assertThatThrownBy(() -> Calls.await(updated))
        .isInstanceOf(IllegalStateException.class)
        .hasMessage("no");
  }

  @Test
  void awaitThrowsTheFailureWithTheCallersStackTrace() {
    cluster.a.fails(Errors.of(Status.Code.FAILED_PRECONDITION, Reason.COMPARE_FAILED));
    Facts facts = cluster.client("a:1").facts();
    assertThatThrownBy(
            () -> Calls.await(facts.put(WEB, DesiredState.replicas(1)).thenApply(Fact::body)))
        .isInstanceOfSatisfying(
            CompareFailedException.class,
            failure ->
                assertThat(failure.getSuppressed()[0].getStackTrace())
                    .anyMatch(frame -> frame.getClassName().startsWith(getClass().getName())));
    CompletableFuture<String> cancelled = new CompletableFuture<>();
    cancelled.cancel(true);
    assertThatThrownBy(() -> Calls.await(cancelled)).isInstanceOf(CancellationException.class);
  }
}
