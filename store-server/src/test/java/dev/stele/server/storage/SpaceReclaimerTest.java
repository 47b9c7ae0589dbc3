// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.storage;

import static dev.stele.server.storage.StateStoreContract.changes;
import static dev.stele.server.storage.StateStoreContract.rows;
import static dev.stele.server.storage.Writer.delete;
import static dev.stele.server.storage.Writer.put;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.stele.server.core.command.ClusterCommands.Compact;
import dev.stele.server.core.model.KeyRange;
import dev.stele.server.port.ReclaimHolds;
import dev.stele.server.port.StateStore;
import dev.stele.server.port.Ticker;
import java.nio.file.Path;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** When history is reclaimed in the background, and how far. */
@Tag("integration")
final class SpaceReclaimerTest {
  private static final int REVISIONS = 6 * SpaceReclaimer.STEP_DELETES;

  @TempDir private Path directory;
  private final AtomicReference<Throwable> fault = new AtomicReference<>();
  private final AtomicLong limit = new AtomicLong(Long.MAX_VALUE);
  private RocksStateStore store;

  @BeforeEach
  void open() {
    store = RocksStateStore.open(directory.resolve("state"), StorageSettings.defaults());
    // Put and delete in turn.
    for (int i = 0; i < REVISIONS; i += 2) {
      new Writer(store).apply(put("desired/" + i, "x"), delete("desired/" + i));
    }
  }

  @AfterEach
  void close() {
    store.close();
    assertThat(fault).hasNullValue();
  }

  @Test
  void reclaimsUpToRisingCompactionRevision() {
    try (SpaceReclaimer reclaimer = start(limit::get)) {
      assertThat(reclaimer).isNotNull();
      compact(REVISIONS - 5);
      await().until(() -> store.reclaimed() == REVISIONS - 5);
      compact(REVISIONS);
      await().until(() -> store.reclaimed() == REVISIONS);
      try (StateStore.Snapshot snapshot = store.snapshot()) {
        assertThat(changes(snapshot)).isEmpty();
        assertThat(rows(snapshot, KeyRange.ALL)).isEmpty();
      }
    }
  }

  @Test
  void resumesAfterRestart() {
    compact(REVISIONS);
    boolean more = store.reclaim(REVISIONS, 10);
    store.flush();
    store.close();
    store = RocksStateStore.open(directory.resolve("state"), StorageSettings.defaults());
    assertThat(more).isTrue();
    assertThat(store.reclaimed()).isEqualTo(20);
    try (SpaceReclaimer reclaimer = start(limit::get)) {
      assertThat(reclaimer).isNotNull();
      await().until(() -> store.reclaimed() == REVISIONS);
    }
  }

  @Test
  void resumesInTheMiddleOfTheLastRevision() {
    Writer writer = new Writer(store);
    for (int i = 0; i < 100; i++) {
      writer.apply(put("desired/wide/" + i, "x"));
    }
    writer.apply(Writer.deletePrefix("desired/wide/"));
    long last = store.meta().revision();
    compact(last);
    assertThat(store.reclaim(last - 1, REVISIONS)).isFalse();
    assertThat(store.reclaim(last, 10)).isTrue();

    try (SpaceReclaimer unused = start(limit::get)) {
      await().until(() -> store.freedThrough() == last);
    }
    assertThat(store.reclaim(last, 1)).as("tombstones are left").isFalse();
  }

  @Test
  void waitsOnlyUntilHoldIsReleased() {
    limit.set(100);
    try (SpaceReclaimer reclaimer = start(limit::get)) {
      assertThat(reclaimer).isNotNull();
      compact(REVISIONS);
      await().until(() -> store.reclaimed() == 100);
      limit.set(400);
      await().until(() -> store.reclaimed() == 400);
      limit.set(Long.MAX_VALUE);
      await().until(() -> store.reclaimed() == REVISIONS);
    }
  }

  @Test
  void holdReleasedRightAfterLastStepIsNoticed() {
    compact(REVISIONS);
    AtomicInteger asked = new AtomicInteger();
    try (SpaceReclaimer reclaimer =
        start(() -> asked.incrementAndGet() == 1 ? 100 : Long.MAX_VALUE)) {
      assertThat(reclaimer).isNotNull();
      await().until(() -> store.reclaimed() == REVISIONS);
    }
  }

  @Test
  void closeStopsReclaimerBetweenSteps() throws InterruptedException {
    CountDownLatch reached = new CountDownLatch(2);
    CountDownLatch closing = new CountDownLatch(1);
    compact(REVISIONS);
    SpaceReclaimer reclaimer =
        start(() -> {
          reached.countDown();
          if (reached.getCount() == 0) {
            awaitQuietly(closing);
          }
          return Long.MAX_VALUE;
        });
    reached.await();
    Thread closer = new Thread(reclaimer::close);
    closer.start();
    await().until(() -> closer.getState() == Thread.State.WAITING);
    closing.countDown();
    closer.join();
    assertThat(store.reclaimed()).isEqualTo(4L * SpaceReclaimer.STEP_DELETES);
  }

  @Test
  void failedStepIsFatalAndStopsReclaimer() {
    IllegalStateException broken = new IllegalStateException("broken hold");
    compact(REVISIONS);
    try (SpaceReclaimer reclaimer =
        start(() -> {
          throw broken;
        })) {
      assertThat(reclaimer).isNotNull();
      await().until(() -> fault.get() == broken);
    }
    fault.set(null);
  }

  private SpaceReclaimer start(ReclaimHolds holds) {
    return SpaceReclaimer.start(
        store, holds, 0, () -> false, Ticker.SYSTEM, (what, cause) -> fault.set(cause));
  }

  private void compact(long revision) {
    new Writer(store).apply(new Compact(revision));
  }

  private static void awaitQuietly(CountDownLatch latch) {
    try {
      latch.await();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
