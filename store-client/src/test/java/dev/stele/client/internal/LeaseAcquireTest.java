// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.client.LeaseHandle;
import dev.stele.client.LeaseOptions;
import dev.stele.client.LeaseState;
import dev.stele.client.Leases;
import dev.stele.client.RetryBudget;
import dev.stele.client.StoreClient;
import dev.stele.client.error.LeaseHeldException;
import dev.stele.client.error.OutcomeUnknownException;
import dev.stele.client.error.Reason;
import dev.stele.client.error.UnavailableException;
import dev.stele.client.internal.call.SessionPool;
import dev.stele.proto.v1.AcquireLeaseRequest;
import dev.stele.proto.v1.AcquireLeaseResponse;
import dev.stele.proto.v1.ReleaseLeaseRequest;
import dev.stele.proto.v1.RenewLeaseRequest;
import dev.stele.proto.v1.SessionTag;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeoutException;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/**
 * Tests acquisitions that wait, over several requests and leaders, and when the TTL of a grant
 * begins.
 */
final class LeaseAcquireTest {
  private static final LeaseOptions TEN = LeaseOptions.ttl(Duration.ofSeconds(10)).holder("h");
  private static final LeaseOptions LONG = LeaseOptions.ttl(Duration.ofHours(1)).holder("h");
  private final FakeCluster cluster = new FakeCluster();

  @AfterEach
  void close() {
    cluster.close();
  }

  private void pass(long millis) {
    cluster.time.advance(Duration.ofMillis(millis));
  }

  private static StatusRuntimeException isHeld() {
    return Errors.of(
        Status.Code.FAILED_PRECONDITION,
        Reason.LEASE_HELD,
        Map.of("holder", "other", "token", "33"));
  }

  private AcquireLeaseRequest acquisition(int index) {
    return cluster.a.received(index, AcquireLeaseRequest.class);
  }

  @Test
  void refusalNamesTheCurrentHolder() {
    cluster.a.fails(isHeld());
    LeaseHeldException held =
        Failures.of(cluster.client("a:1").leases().acquire("x", TEN), LeaseHeldException.class);
    assertThat(held.holder()).isEqualTo("other");
    assertThat(held.token()).isEqualTo(33);
    assertThat(cluster.a.calls()).isEqualTo(1);
  }

  @Test
  void waitersThatEachBlockASessionDoNotDelayFreeLeases() {
    Leases leases = cluster.client("a:1").leases();
    LeaseOptions waiting = TEN.waitingUpTo(Duration.ofMinutes(1));
    for (int waiter = 0; waiter <= SessionPool.MAX_SESSIONS; waiter++) {
      cluster.a.isSilent();
      assertThat(leases.grant("busy", waiting)).isNotDone();
      for (int i = 0; i < SessionPool.WINDOW; i++) {
        assertThat(leases.grant("free", waiting)).isCompleted();
      }
    }
  }

  @Test
  void longWaitKeepsItsQueuePositionAcrossCalls() {
    cluster.a.isSilent().isSilent();
    StoreClient client = cluster.client("a:1");
    CompletableFuture<LeaseHandle> lease =
        client.leases().acquire("x", LONG.waitingUpTo(Duration.ofSeconds(100)));
    assertThat(acquisition(0).getWaitMillis()).isEqualTo(45_000);
    assertThat(acquisition(0).getWaitedMillis()).isZero();

    pass(45_000);
    cluster.a.leases.endLast(isHeld());
    assertThat(acquisition(1).getWaitMillis()).isEqualTo(45_000);
    assertThat(acquisition(1).getWaitedMillis()).isEqualTo(45_000);

    pass(45_000);
    cluster.a.leases.endLast(isHeld());
    assertThat(acquisition(2).getWaitMillis()).isEqualTo(10_000);
    assertThat(acquisition(2).getWaitedMillis()).isEqualTo(90_000);
    assertThat(lease).isCompleted();
  }

  @Test
  void waiterRefreshesItsPlaceWithTheSameWrite() {
    cluster.budget = RetryBudget.none();
    cluster.a.isSilent().isSilent();
    CompletableFuture<LeaseHandle> lease =
        cluster.client("a:1", "b:1").leases().acquire("x", TEN.waitingUpTo(Duration.ofMinutes(1)));
    pass(5_000);
    assertThat(lease).isCompleted();
    assertThat(cluster.b.calls()).isZero();
    for (int i = 0; i < 3; i++) {
      assertThat(acquisition(i).getHeader()).isEqualTo(acquisition(0).getHeader());
      assertThat(acquisition(i).getWaitMillis()).isEqualTo(5_000);
      assertThat(acquisition(i).getWaitedMillis()).isEqualTo(2_500L * i);
    }
  }

  @Test
  void replacedAttemptLeavesNoDoubt() {
    cluster.a.delays(cluster.time, 2_501, Errors.replaced());
    cluster.a.failsAlways(Errors.of(Status.Code.UNAVAILABLE, Reason.NO_QUORUM));
    cluster.time.random = 0.99;
    CompletableFuture<LeaseHandle> lease =
        cluster.client("a:1").leases().acquire("x", TEN.waitingUpTo(Duration.ofSeconds(60)));
    pass(59_000);
    assertThat(lease).isNotDone();
    pass(10_000);
    Failures.of(lease, UnavailableException.class);
  }

  @Test
  void waiterWithoutASessionAsksAgainAfterHalfATtl() {
    cluster.sessions = false;
    cluster.time.random = 0.99;
    cluster.a.delays(cluster.time, 5_000, isHeld());
    CompletableFuture<?> lease =
        cluster.client("a:1").leases().grant("x", TEN.waitingUpTo(Duration.ofMinutes(1)));
    pass(4_999);
    assertThat(cluster.a.calls()).isOne();
    assertThat(acquisition(0).getWaitMillis()).isEqualTo(5_000);
    pass(1);
    assertThat(lease).isCompleted();
  }

  @Test
  void aNodeThatDoesNotWaitIsNotAskedInALoop() {
    for (int i = 0; i < 1_000; i++) {
      cluster.a.fails(isHeld());
    }
    cluster.time.random = 0.99;
    StoreClient client = cluster.client("a:1");
    CompletableFuture<LeaseHandle> lease =
        client.leases().acquire("x", LONG.waitingUpTo(Duration.ofSeconds(10)));
    assertThat(cluster.a.calls()).isEqualTo(1);
    pass(5_000);
    assertThat(cluster.a.calls()).isBetween(5, 20);
    int calls = cluster.a.calls();
    AcquireLeaseRequest last = acquisition(calls - 1);
    assertThat(last.getWaitedMillis() + last.getWaitMillis()).isBetween(9_998L, 10_000L);
    pass(6_000);
    Failures.of(lease, LeaseHeldException.class);
  }

  @Test
  void eachRequestOfAWaitIsASeparateWrite() {
    cluster.a.fails(isHeld());
    StoreClient client = cluster.client("a:1");
    CompletableFuture<LeaseHandle> lease =
        client.leases().acquire("x", TEN.waitingUpTo(Duration.ofSeconds(10)));
    pass(1_000);
    assertThat(lease).isCompleted();
    SessionTag first = acquisition(0).getHeader().getSession();
    SessionTag second = acquisition(1).getHeader().getSession();
    assertThat(second.getSequence()).isEqualTo(first.getSequence() + 1);
  }

  @Test
  void retryAfterALostResponseIsTheSameWrite() {
    cluster.a.fails(Errors.of(Status.Code.UNAVAILABLE, Reason.OUTCOME_UNKNOWN));
    StoreClient client = cluster.client("a:1");
    CompletableFuture<LeaseHandle> lease =
        client.leases().acquire("x", LONG.waitingUpTo(Duration.ofSeconds(10)));
    pass(1_000);
    assertThat(lease).isCompleted();
    SessionTag first = acquisition(0).getHeader().getSession();
    SessionTag second = acquisition(1).getHeader().getSession();
    assertThat(second.getSequence()).isEqualTo(first.getSequence());
    assertThat(acquisition(1).getWaitedMillis() + acquisition(1).getWaitMillis())
        .isBetween(9_998L, 10_000L);
  }

  @Test
  void waitingAcquireDoesNotBlockTheWriteWindow() {
    cluster.a.isSilent();
    StoreClient client = cluster.client("a:1");
    CompletableFuture<LeaseHandle> lease =
        client.leases().acquire("x", TEN.waitingUpTo(Duration.ofSeconds(10)));
    client.leases().grant("y", TEN).join();
    assertThat(lease).isNotDone();
    SessionTag waiting = acquisition(0).getHeader().getSession();
    SessionTag other = acquisition(1).getHeader().getSession();
    assertThat(other.getId()).isNotEqualTo(waiting.getId());
  }

  @Test
  void ttlCountsFromBeforeTheRequestWasSent() {
    cluster.a.fails(Errors.of(Status.Code.UNAVAILABLE, Reason.NO_QUORUM));
    cluster.time.random = 0.99;
    StoreClient client = cluster.client("a:1");
    CompletableFuture<LeaseHandle> lease = client.leases().acquire("x", TEN);
    pass(1_000);
    // The backoff is over after 24.75 ms: then it was sent, and answered at once.
    assertThat(lease.join().remaining()).isEqualTo(Duration.ofNanos(8_914_750_000L));
  }

  @Test
  void ttlOfADeduplicatedResponseCountsFromTheFirstAttempt() {
    cluster.a.fails(Errors.of(Status.Code.UNAVAILABLE, Reason.OUTCOME_UNKNOWN));
    cluster.a.answers(
        AcquireLeaseResponse.newBuilder()
            .setHeader(cluster.a.header)
            .setName("x")
            .setToken(41)
            .setTtlMillis(10_000)
            .setDuplicate(true)
            .build());
    cluster.time.random = 0.99;
    StoreClient client = cluster.client("a:1");
    CompletableFuture<LeaseHandle> lease = client.leases().acquire("x", TEN);
    pass(1_000);
    assertThat(lease.join().remaining()).isEqualTo(Duration.ofMillis(8_890));
  }

  @Test
  void possiblyStaleGrantIsRenewedBeforeItIsHeld() {
    // As old as a request can be by the first try: nine seconds of ten.
    cluster.requestTimeout = Duration.ofSeconds(30);
    for (int i = 0; i < 14; i++) {
      cluster.a.fails(Errors.of(Status.Code.UNAVAILABLE, Reason.OUTCOME_UNKNOWN));
    }
    cluster.a.answers(
        AcquireLeaseResponse.newBuilder()
            .setHeader(cluster.a.header)
            .setName("x")
            .setToken(41)
            .setTtlMillis(10_000)
            .setDuplicate(true)
            .build());
    cluster.a.leases.ttlMillis = 10_000;
    cluster.time.random = 0.999;
    StoreClient client = cluster.client("a:1");
    CompletableFuture<LeaseHandle> lease = client.leases().acquire("x", TEN);
    while (!lease.isDone()) {
      pass(10);
    }
    cluster.a.received(cluster.a.calls() - 1, RenewLeaseRequest.class);
    assertThat(lease.join().remaining()).isGreaterThan(Duration.ofMillis(9_870));
    assertThat(lease.join().state()).isEqualTo(LeaseState.HELD);
  }

  @Test
  void acquiredLeaseThatCannotBeRenewedHasUnknownOutcome() {
    cluster.sessions = false;
    cluster.a.answers(
        AcquireLeaseResponse.newBuilder()
            .setHeader(cluster.a.header)
            .setName("x")
            .setToken(41)
            .setTtlMillis(100)
            .build());
    cluster.a.fails(Errors.of(Status.Code.FAILED_PRECONDITION, Reason.FENCED));
    OutcomeUnknownException unknown =
        Failures.of(
            cluster.client("a:1").leases().acquire("x", TEN), OutcomeUnknownException.class);
    assertThat(unknown)
        .hasMessageContaining("acquired x with token 41")
        .hasMessageContaining("FENCED");
  }

  @Test
  void cancelledAcquireLeavesTheQueue() {
    cluster.a.isSilent();
    StoreClient client = cluster.client("a:1");
    CompletableFuture<LeaseHandle> lease =
        client.leases().acquire("x", TEN.waitingUpTo(Duration.ofSeconds(10)));
    cluster.a.fails(isHeld());
    assertThat(lease.cancel(true)).isTrue();
    // It does not wait any more, but finds out whether it was granted in time.
    assertThat(cluster.a.calls()).isEqualTo(2);
    AcquireLeaseRequest last = cluster.a.received(1, AcquireLeaseRequest.class);
    assertThat(last.getWaitMillis()).isZero();
    assertThat(last.getHeader().getSession().getSequence())
        .isEqualTo(
            cluster
                .a
                .received(0, AcquireLeaseRequest.class)
                .getHeader()
                .getSession()
                .getSequence());
    pass(60_000);
    assertThat(cluster.a.calls()).isEqualTo(2);
  }

  @Test
  void leaseGrantedAfterLeavingTheQueueIsReleased() {
    cluster.a.isSilent();
    StoreClient client = cluster.client("a:1");
    client.leases().acquire("x", TEN.waitingUpTo(Duration.ofSeconds(10))).cancel(true);
    // The answer to the second try, which the store gives as it gave the first.
    assertThat(cluster.a.received(2, ReleaseLeaseRequest.class).getLease().getToken())
        .isEqualTo(42);
  }

  @Test
  void leaseGrantedToAnAbandonedCallIsReleased() {
    StoreClient client = cluster.client("a:1");
    for (int i = 0; i < 3; i++) {
      cluster.a.isSilent();
      CompletableFuture<?> unwanted =
          i == 0 ? client.leases().grant("x", TEN) : client.leases().acquire("x", TEN);
      if (i < 2) {
        unwanted.cancel(true);
      } else {
        unwanted.completeExceptionally(new TimeoutException());
      }
      pass(2_000);
      // The first try, the one that finds out, and the release.
      assertThat(cluster.a.calls()).isEqualTo(3 * i + 3);
      cluster.a.received(3 * i + 2, ReleaseLeaseRequest.class);
    }
  }

  @Test
  void cancelledAcquireFailsOverFromASilentNode() {
    cluster.a.isSilent().isSilent();
    cluster.b.fails(isHeld());
    Leases leases = cluster.client("a:1", "b:1").leases();
    leases.acquire("x", TEN.waitingUpTo(Duration.ofSeconds(30))).cancel(true);
    assertThat(cluster.a.calls()).isEqualTo(2);
    pass(3_000);
    assertThat(cluster.b.calls()).isOne();
  }

  @Test
  void acquireCancelledBeforeSendingIsNeverSent() {
    // One for those that wait at the node, and one for the others.
    cluster.a.isSilentAtHello().isSilentAtHello();
    StoreClient client = cluster.client("a:1");
    client.leases().acquire("x", TEN).cancel(true);
    client.leases().acquire("x", TEN.waitingUpTo(Duration.ofSeconds(10))).cancel(true);
    pass(60_000);
    assertThat(cluster.a.hellos()).isPositive();
    assertThat(cluster.a.calls()).isZero();
  }

  @Test
  void closingTheClientEndsAWaitBetweenTwoRequests() {
    cluster.a.fails(isHeld());
    cluster.time.random = 0.99;
    StoreClient client = cluster.client("a:1");
    CompletableFuture<LeaseHandle> lease =
        client.leases().acquire("x", TEN.waitingUpTo(Duration.ofSeconds(10)));
    assertThat(lease).isNotDone();
    client.close();
    Failures.of(lease, UnavailableException.class);
  }

  @Test
  void grantDoesNotRenewAutomatically() {
    StoreClient client = cluster.client("a:1");
    assertThat(client.leases().grant("x", TEN).join().lease().token()).isEqualTo(41);
    pass(20_000);
    assertThat(cluster.a.leases.streams).isEmpty();
    client.leases().release(new dev.stele.client.LeaseRef("x", 41)).join();
    cluster.a.received(1, ReleaseLeaseRequest.class);
  }
}
