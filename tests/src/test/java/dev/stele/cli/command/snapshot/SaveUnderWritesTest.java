// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.snapshot;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.stele.cli.PatientClient;
import dev.stele.client.FactKey;
import dev.stele.client.Keys;
import dev.stele.client.Operation;
import dev.stele.client.StoreClient;
import dev.stele.client.kind.DesiredState;
import dev.stele.client.snapshot.Saved;
import dev.stele.client.snapshot.SnapshotSaver;
import dev.stele.server.testing.LocalCluster;
import dev.stele.snapshot.SnapshotFact;
import dev.stele.snapshot.SnapshotReader;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A snapshot shows one revision, whatever is written while it is taken. */
@Tag("integration")
final class SaveUnderWritesTest {
  private static final int FACTS = 5_000;
  private static final int A_TRANSACTION = 100;

  @TempDir Path directory;

  @Test
  void everyFactIsOfTheSameRevision() throws Exception {
    AtomicBoolean enough = new AtomicBoolean();
    try (LocalCluster cluster = LocalCluster.start(1);
        StoreClient store = PatientClient.connect(cluster)) {
      IntStream.range(0, FACTS / A_TRANSACTION).forEach(from -> write(store, from, 0));
      // The first and the last fact of the whole store always change together.
      CompletableFuture<Void> writes =
          CompletableFuture.runAsync(() -> {
            for (int round = 1; !enough.get(); round++) {
              writeEnds(store, round);
            }
          });
      for (int i = 0; i < 5; i++) {
        Path file = directory.resolve("a.snapshot");
        Saved saved = SnapshotSaver.of(store).saveTo(file);
        assertThat(saved.summary().facts()).isEqualTo(FACTS);
        assertThat(roundsOfEnds(file)).as("one state").hasSize(1);
      }
      enough.set(true);
      writes.join();
    }
  }

  @Test
  void automaticCompactionStopsAtTheRevisionOfASave() throws Exception {
    try (LocalCluster cluster = LocalCluster.start(1, Map.of("compaction.keep-revisions", "20"));
        StoreClient store = PatientClient.connect(cluster)) {
      // Three pages: the third is requested after the compaction.
      IntStream.range(0, 21).forEach(from -> write(store, from, 0));
      AtomicBoolean isFirstPage = new AtomicBoolean(true);
      long revision = store.facts().get(key(0)).join().info().revision();
      Saved saved =
          SnapshotSaver.of(store)
              .progress(facts -> {
                if (isFirstPage.getAndSet(false)) {
                  IntStream.range(0, 30).forEach(round -> writeEnds(store, round));
                  // Compaction continues once the last page is read.
                  assertThat(await().until(() -> floor(store), floor -> floor >= revision))
                      .isEqualTo(revision);
                }
              })
              .save(OutputStream.nullOutputStream());
      assertThat(saved.header().revision()).isEqualTo(revision);
      assertThat(saved.summary().facts()).isEqualTo(21 * A_TRANSACTION);
    }
  }

  private static void write(StoreClient store, int from, int round) {
    store
        .facts()
        .txn()
        .then(
            IntStream.range(0, A_TRANSACTION)
                .mapToObj(
                    i -> Operation.put(key(from * A_TRANSACTION + i), DesiredState.replicas(round)))
                .toArray(Operation[]::new))
        .commit()
        .join();
  }

  private static void writeEnds(StoreClient store, int round) {
    store
        .facts()
        .txn()
        .then(
            Operation.put(key(0), DesiredState.replicas(round)),
            Operation.put(key(FACTS - 1), DesiredState.replicas(round)))
        .commit()
        .join();
  }

  private static long floor(StoreClient store) {
    return store.cluster().localStatus().join().floor();
  }

  private static FactKey<DesiredState> key(int number) {
    return Keys.desired(String.format(Locale.ROOT, "k%06d", number));
  }

  private static Set<ByteBuffer> roundsOfEnds(Path file) throws Exception {
    Set<ByteBuffer> rounds = new HashSet<>();
    try (SnapshotReader reader = SnapshotReader.open(file)) {
      for (Optional<SnapshotFact> fact = reader.next(); fact.isPresent(); fact = reader.next()) {
        String key = fact.get().key();
        if (key.equals(key(0).text()) || key.equals(key(FACTS - 1).text())) {
          rounds.add(ByteBuffer.wrap(fact.get().body()));
        }
      }
    }
    return rounds;
  }
}
