// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.google.protobuf.Message;
import dev.stele.client.controller.Workers;
import dev.stele.client.controller.WorkersBuilder;
import dev.stele.client.error.Reason;
import dev.stele.proto.v1.AcquireLeaseRequest;
import dev.stele.proto.v1.NextClaimRequest;
import dev.stele.proto.v1.PutRequest;
import dev.stele.proto.v1.ReleaseClaimRequest;
import io.grpc.Status;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Workers take one item after the other. */
final class WorkersTest {
  private final FakeCluster cluster = new FakeCluster();
  private final List<String> tried = new ArrayList<>();

  @AfterEach
  void close() {
    cluster.close();
  }

  private WorkersBuilder draft() {
    return cluster.client("a:1").workers("p").executor(Runnable::run);
  }

  private void nothingIsLeft() {
    cluster.a.claims.exhausted = true;
  }

  private <M extends Message> List<M> received(Class<M> type) {
    List<M> found = new ArrayList<>();
    for (int i = 0; i < cluster.a.calls(); i++) {
      Message message = cluster.a.received(i, Message.class);
      if (type.isInstance(message)) {
        found.add(type.cast(message));
      }
    }
    return found;
  }

  @Test
  void eachItemIsWorkedOnAndRetired() {
    try (Workers workers =
        draft()
            .start(job -> {
              tried.add(job.item());
              if (tried.size() == 3) {
                nothingIsLeft();
              }
            })) {
      assertThat(tried).containsExactly("1", "2", "3");
      assertThat(received(ReleaseClaimRequest.class)).allMatch(ReleaseClaimRequest::getRetire);
      assertThat(workers.running()).isZero();
      assertThat(received(AcquireLeaseRequest.class).get(0).getName())
          .as("the pool's tenant owns the lease")
          .matches("p/_workers/[0-9a-f]+");
    }
  }

  @Tag("integration")
  @Test
  void jobsThatEndAtTheSameTimeDoNotExceedTheConcurrency() {
    AtomicInteger running = new AtomicInteger();
    AtomicInteger most = new AtomicInteger();
    AtomicInteger done = new AtomicInteger();
    WorkersBuilder onThreads = cluster.client("a:1").workers("p").concurrency(2);
    AtomicReference<@Nullable Workers> started = new AtomicReference<>();
    try (Workers workers =
        onThreads.start(job -> {
          Workers all = started.get();
          most.accumulateAndGet(running.incrementAndGet(), Math::max);
          most.accumulateAndGet(all == null ? 0 : all.running(), Math::max);
          running.decrementAndGet();
          if (done.incrementAndGet() == 1_000) {
            nothingIsLeft();
          }
        })) {
      started.set(workers);
      await()
          .atMost(Duration.ofMinutes(1))
          .until(() -> done.get() >= 1_000 && workers.running() == 0);
    }
    assertThat(most.get()).isLessThanOrEqualTo(2);
  }

  @Test
  void failingItemIsKeptDuringBackoffThenGivenUp() {
    try (Workers workers =
        draft()
            .attempts(3)
            .start(job -> {
              tried.add(job.item() + "." + job.attempt());
              if (job.item().equals("1")) {
                throw new IllegalStateException("no \"picture\"");
              }
              nothingIsLeft();
            })) {
      assertThat(tried).containsExactly("1.1");
      assertThat(workers.running()).isEqualTo(1);
      cluster.time.advance(Duration.ofSeconds(1));
      assertThat(tried).containsExactly("1.1", "1.2", "1.3", "2.1");
      PutRequest said = received(PutRequest.class).get(1);
      assertThat(said.getKey().toStringUtf8()).isEqualTo("control/failed/p/1");
      assertThat(said.getBody().toStringUtf8()).contains("no  picture ");
      assertThat(received(ReleaseClaimRequest.class).get(0).getRetire()).isTrue();
    }
  }

  @ParameterizedTest(name = "after an unknown outcome: {0}")
  @ValueSource(booleans = {false, true})
  void idleWorkersRequestItemsConcurrently(boolean unknown) {
    List<Runnable> jobs = new ArrayList<>();
    cluster.sessions = false;
    nothingIsLeft();
    try (Workers workers = draft().executor(jobs::add).concurrency(4).start(_ -> {})) {
      cluster.a.claims.exhausted = false;
      if (unknown) {
        cluster.a.fails(Errors.of(Status.Code.UNAVAILABLE, Reason.OUTCOME_UNKNOWN));
      }
      cluster.time.advance(Duration.ofSeconds(31));
      assertThat(jobs).hasSize(4);
      long before = cluster.a.calls(NextClaimRequest.class);
      assertThat(before).isEqualTo(unknown ? 5 : 4);
      for (int job = 0; job < 3; job++) {
        // The release succeeds at once, and the next request takes a second.
        cluster.a.delays(cluster.time, 1, null).delays(cluster.time, 1_000, null);
        jobs.removeFirst().run();
        cluster.time.advance(Duration.ofMillis(1));
      }
      assertThat(cluster.a.calls(NextClaimRequest.class)).isEqualTo(before + 3);

      nothingIsLeft();
      cluster.time.advance(Duration.ofSeconds(1));
      assertThat(workers.running()).isEqualTo(4);
      while (!jobs.isEmpty()) {
        jobs.removeFirst().run();
      }
    }
  }
}
