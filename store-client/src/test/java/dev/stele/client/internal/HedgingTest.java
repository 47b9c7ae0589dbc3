// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.client.FactKey;
import dev.stele.client.Keys;
import dev.stele.client.LeaseHandle;
import dev.stele.client.LeaseOptions;
import dev.stele.client.ListOptions;
import dev.stele.client.RetryBudget;
import dev.stele.client.StoreClient;
import dev.stele.client.error.Reason;
import dev.stele.client.error.SteleException;
import dev.stele.client.kind.DesiredState;
import dev.stele.client.kind.Kinds;
import io.grpc.Status;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.MethodSource;

/** Tests requests whose first attempt takes more than a third of the timeout of 5 s. */
final class HedgingTest {
  private static final FactKey<DesiredState> WEB = Keys.desired("prod/web");

  private final FakeCluster cluster = new FakeCluster();

  /** Reads and writes, each pipelined and unary. */
  enum Method {
    GET,
    LIST,
    PUT,
    GRANT;

    CompletableFuture<?> call(StoreClient client) {
      return switch (this) {
        case GET -> client.facts().get(WEB);
        case LIST -> client.facts().list(Kinds.DESIRED, "", ListOptions.defaults());
        case PUT -> client.facts().put(WEB, DesiredState.replicas(3));
        case GRANT -> client.leases().grant("x", LeaseOptions.ttl(Duration.ofMinutes(1)));
      };
    }
  }

  /** How a node responds to one attempt. */
  enum Response {
    SUCCESS(null),
    SILENCE(null),
    UNAVAILABLE(Reason.NO_QUORUM),
    UNKNOWN(Reason.OUTCOME_UNKNOWN),
    LOGGED_REJECTION(Reason.FENCED),
    NODE_REJECTION(Reason.FORBIDDEN);

    final @Nullable Reason reason;

    Response(@Nullable Reason reason) {
      this.reason = reason;
    }
  }

  @AfterEach
  void close() {
    cluster.close();
  }

  private void pass(long millis) {
    cluster.time.advance(Duration.ofMillis(millis));
  }

  private void script(FakeNode node, Response response, long afterMillis) {
    if (response == Response.SILENCE) {
      node.isSilent();
    } else {
      Reason reason = response.reason;
      node.delays(
          cluster.time,
          afterMillis,
          reason == null ? null : Errors.of(Status.Code.ABORTED, reason));
    }
  }

  private void silenceFurtherAttempts() {
    for (int i = 0; i < 10; i++) {
      cluster.a.isSilent();
      cluster.b.isSilent();
    }
  }

  static List<Arguments> races() {
    List<Arguments> all = new ArrayList<>();
    for (Method method : Method.values()) {
      for (Response first : Response.values()) {
        for (Response hedge : Response.values()) {
          all.add(Arguments.of(method, first, hedge, true));
          all.add(Arguments.of(method, first, hedge, false));
        }
      }
    }
    return all;
  }

  @ParameterizedTest
  @MethodSource("races")
  void outcomeAgreesWithBothAttempts(
      Method method, Response first, Response hedge, boolean hedgeIsFaster) {
    script(cluster.a, first, 2_500);
    script(cluster.b, hedge, hedgeIsFaster ? 300 : 1_300);
    silenceFurtherAttempts();
    CompletableFuture<?> call = method.call(cluster.client("a:1", "b:1"));
    pass(5_100);

    assertThat(call).isDone();
    Reason reason =
        call.handle(
                (value, e) -> e == null ? null : Failures.of(call, SteleException.class).reason())
            .join();
    boolean write = method == Method.PUT || method == Method.GRANT;
    assertThat(reason).isEqualTo(expected(write, first, hedge, hedgeIsFaster));
  }

  private static @Nullable Reason expected(
      boolean write, Response first, Response hedge, boolean hedgeIsFaster) {
    if (write && hedgeIsFaster && hedge == Response.NODE_REJECTION) {
      return Reason.OUTCOME_UNKNOWN;
    }
    List<Response> inOrder = hedgeIsFaster ? List.of(hedge, first) : List.of(first, hedge);
    for (Response response : inOrder) {
      if (response == Response.SUCCESS
          || response == Response.LOGGED_REJECTION
          || (response == Response.NODE_REJECTION && !write)) {
        return response.reason;
      }
    }
    // A hedge that fails before the rejection is followed by a third attempt, which is silent.
    boolean allRefused =
        !hedgeIsFaster
            && inOrder.contains(Response.NODE_REJECTION)
            && List.of(Response.NODE_REJECTION, Response.UNAVAILABLE).containsAll(inOrder);
    return !write ? Reason.NO_QUORUM : allRefused ? Reason.FORBIDDEN : Reason.OUTCOME_UNKNOWN;
  }

  @ParameterizedTest
  @EnumSource
  void attemptMayUseTheWholeTimeout(Method method) {
    script(cluster.a, Response.SUCCESS, 4_900);
    silenceFurtherAttempts();
    CompletableFuture<?> call = method.call(cluster.client("a:1", "b:1"));
    pass(4_900);

    assertThat(call).isCompleted();
    assertThat(cluster.a.calls() + cluster.b.calls()).isEqualTo(3);
  }

  @ParameterizedTest
  @EnumSource
  void emptyRetryBudgetPreventsOnlyTheHedge(Method method) {
    cluster.budget = RetryBudget.none();
    script(cluster.a, Response.SUCCESS, 4_900);
    CompletableFuture<?> call = method.call(cluster.client("a:1", "b:1"));
    pass(4_900);

    assertThat(call).isCompleted();
    assertThat(cluster.b.calls()).isZero();
  }

  @ParameterizedTest
  @EnumSource
  void callsInAMovingQueueAreSentOnce(Method method) {
    StoreClient client = cluster.client("a:1", "b:1");
    List<CompletableFuture<?>> calls = new ArrayList<>();
    for (int i = 1; i <= 4; i++) {
      script(cluster.a, Response.SUCCESS, i * 1_200L);
      calls.add(method.call(client));
    }
    pass(4_800);

    assertThat(calls).allSatisfy(call -> assertThat(call).isCompleted());
    assertThat(cluster.a.calls() + cluster.b.calls()).isEqualTo(4);
  }

  @ParameterizedTest
  @EnumSource
  void fastResponsesToOtherCallsDoNotDelayAFailover(Method method) {
    cluster.a.isSilent();
    StoreClient client = cluster.client("a:1", "b:1");
    CompletableFuture<?> call = method.call(client);
    for (int i = 0; i < 17; i++) {
      assertThat(call).isNotDone();
      assertThat(client.facts().get(WEB)).isCompleted();
      pass(100);
    }
    assertThat(call).isCompleted();
  }

  @ParameterizedTest
  @EnumSource
  void slowCallsThatOvertakeDoNotPreventAFailover(Method method) {
    cluster.a.isSilent();
    StoreClient client = cluster.client("a:1", "b:1");
    CompletableFuture<?> call = method.call(client);
    pass(200);
    for (int i = 0; i < 3; i++) {
      script(cluster.a, Response.SUCCESS, 500);
      CompletableFuture<?> later = client.facts().get(WEB);
      pass(500);
      assertThat(later).isCompleted();
    }
    assertThat(call).isCompleted();
  }

  @Test
  void rateLimitedHedgeKeepsTheFirstAttempt() {
    script(cluster.a, Response.SUCCESS, 3_000);
    cluster.b.fails(Errors.of(Status.Code.RESOURCE_EXHAUSTED, Reason.OVER_BUDGET));
    silenceFurtherAttempts();
    CompletableFuture<?> call = Method.PUT.call(cluster.client("a:1", "b:1"));
    pass(3_000);

    assertThat(call).isCompleted();
  }

  @Test
  void leaseCountsFromTheAnsweredAttemptAndNotFromTheHedge() {
    LeaseOptions options = LeaseOptions.ttl(Duration.ofMinutes(1));
    StoreClient client = cluster.client("a:1", "b:1");
    LeaseHandle control = client.leases().acquire("control", options).join();
    script(cluster.a, Response.SUCCESS, 3_000);
    silenceFurtherAttempts();
    CompletableFuture<LeaseHandle> slow = client.leases().acquire("slow", options);
    pass(3_000);

    assertThat(slow).isCompleted();
    assertThat(cluster.b.calls()).isEqualTo(1);
    assertThat(slow.join().remaining()).isEqualTo(control.remaining());
  }
}
