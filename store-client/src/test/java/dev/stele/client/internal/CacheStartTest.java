// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal;

import static dev.stele.client.internal.FakeWatches.fact;
import static dev.stele.client.internal.FakeWatches.problem;
import static dev.stele.client.internal.FakeWatches.put;
import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.client.Selector;
import dev.stele.client.StoreClient;
import dev.stele.client.informer.Informer;
import dev.stele.client.informer.InformerView;
import dev.stele.client.kind.Kinds;
import dev.stele.client.replica.Replica;
import dev.stele.client.replica.ReplicaSource;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** A start from a cache takes the store's state if that arrives promptly, and renews the file. */
final class CacheStartTest {
  private final FakeCluster cluster = new FakeCluster();
  private final StoreClient client = cluster.client("a:1");
  @TempDir private Path directory;

  /** The copy is at revision 10, and the store is at 12. */
  @BeforeEach
  void leaveCopy() {
    Informer first = informer(client);
    a().begins().page(10, true, fact(2, "x/a"));
    first.close();
    cluster.a.header = cluster.a.header.toBuilder().setRevision(12).build();
  }

  @AfterEach
  void close() {
    cluster.close();
  }

  private FakeWatches.Stream a() {
    return cluster.a.watches.last();
  }

  private Informer informer(StoreClient of) {
    return of.informer().select(Kinds.raw("x"), "").cache(directory).start();
  }

  private Replica replica() {
    return client.replica(Selector.prefix("x/")).cache(directory).start();
  }

  private void catchUp(boolean compacted) {
    if (compacted) {
      a().refuses(problem("COMPACTED").setFloor(12));
      cluster.time.advance(Duration.ofSeconds(1));
      a().begins().page(12, true, fact(2, "x/a"), fact(11, "x/b"), fact(12, "x/c"));
    } else {
      a().begins().events(false, put(11, "x/b")).events(false, put(12, "x/c"));
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void waitsAndListenersGetTheStoresStateFirst(boolean compacted) {
    Informer informer = informer(client);
    List<Integer> calls = new ArrayList<>();
    informer.listen(changes -> calls.add(changes.size()));
    CompletableFuture<InformerView> first = informer.atLeast(0);
    assertThat(informer.view().source()).isEqualTo(ReplicaSource.DISK_COPY);
    catchUp(compacted);
    assertThat(first).isCompletedWithValueMatching(view -> view.revision() == 12);
    assertThat(calls).containsExactly(3);
  }

  @ParameterizedTest
  @CsvSource({"silent, 3000", "broken, 1000", "forbidden, 0"})
  void theCopyIsUsedIfTheStoreDoesNotDeliver(String store, int millis) {
    CompletableFuture<InformerView> first = informer(client).atLeast(0);
    switch (store) {
      case "broken" -> a().breaks();
      case "forbidden" -> a().refuses(problem("FORBIDDEN"));
      default -> a().begins();
    }
    if (millis > 0) {
      cluster.time.advance(Duration.ofMillis(millis - 1));
      assertThat(first).isNotDone();
      cluster.time.advance(Duration.ofMillis(1));
    }
    assertThat(first).isCompletedWithValueMatching(view -> view.revision() == 10);
  }

  @Tag("integration")
  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void awaitReadyReturnsWithTheStoresState(boolean compacted) throws Exception {
    cluster.time.random = 0.9;
    Replica replica = replica();
    replica.awaitReady(Duration.ZERO);
    FutureTask<Long> read =
        new FutureTask<>(() -> {
          replica.awaitReady(Duration.ofMinutes(1));
          return replica.view().revision();
        });
    Thread reader = new Thread(read);
    cluster.time.advance(Duration.ofSeconds(1));
    reader.start();
    while (reader.isAlive() && reader.getState() != Thread.State.TIMED_WAITING) {
      reader.join(1);
    }
    catchUp(compacted);
    assertThat(read.get(30, TimeUnit.SECONDS)).isEqualTo(12);
  }

  @Test
  void closingOnlyTheClientRenewsTheFile() {
    informer(client);
    catchUp(false);
    client.close();
    assertThat(informer(cluster.client("a:1")).view().revision()).isEqualTo(12);
  }

  @Test
  void aCopyThatTheStoreConfirmsIsYoungAgain() {
    cluster.a.header = cluster.a.header.toBuilder().setRevision(10).build();
    cluster.time.wallClockGoesOn(Duration.ofHours(1));
    try (Informer informer = informer(client)) {
      assertThat(informer.view().age()).isEqualTo(Duration.ofHours(1));
      a().begins();
    }
    assertThat(informer(client).view().age()).isZero();
  }
}
