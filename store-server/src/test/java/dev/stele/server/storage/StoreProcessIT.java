// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.storage;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.Position;
import dev.stele.server.core.model.Row;
import dev.stele.server.core.view.PastFact;
import dev.stele.server.port.LogPosition;
import dev.stele.server.port.StateStore;
import dev.stele.server.storage.codec.MetaCodec;
import java.io.BufferedReader;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

@Timeout(120)
@Tag("integration")
final class StoreProcessIT {
  private static final int ROUNDS = 3;
  private static final int FLUSHES_A_ROUND = 25;

  @TempDir private Path directory;

  @Test
  void aKilledProcessLeavesWholeEntriesAndAllThatItPublished() throws Exception {
    for (int round = 0; round < ROUNDS; round++) {
      long published = writeUntilKilled();
      try (StateStore store = RocksStateStore.open(directory, StorageSettings.defaults());
          StateStore.Snapshot snapshot = store.snapshot()) {
        LogPosition applied = store.applied();
        assertThat(applied.index()).isGreaterThanOrEqualTo(published);
        assertThat(store.durable()).isEqualTo(applied);
        for (String name : StoreProcess.NAMES) {
          assertThat(StateStoreContract.body(snapshot, name))
              .contains(Long.toString(applied.index()));
        }
        long revision = (applied.index() + 1) * StoreProcess.NAMES.length;
        assertThat(snapshot.meta().revision()).isEqualTo(revision);
        for (long at = 1; at <= revision; at++) {
          assertThat(snapshot.change(new Position(at, 0))).isPresent();
        }
        assertThat(snapshot.change(new Position(revision + 1, 0))).isEmpty();
      }
    }
  }

  @Test
  void aHundredThousandFactsNeedLittleHeap() throws Exception {
    Process process = StoreProcess.start("-Xmx48m", "fill", directory);
    List<String> output = StoreProcess.output(process).lines().toList();
    assertThat(process.waitFor()).as(() -> String.join("\n", output)).isZero();
    assertThat(output).contains("listed " + StoreProcess.MANY_FACTS);
  }

  @Test
  void leaseEndAndDeleteLargerThanHeapKeepHistory() throws Exception {
    List<String> output = run("purge");
    try (StateStore store = RocksStateStore.open(directory, StorageSettings.defaults());
        StateStore.Snapshot snapshot = store.snapshot()) {
      long revision = snapshot.meta().revision();
      assertThat(output).contains("left " + StoreProcess.LARGE_FACTS / 2, "purged at " + revision);
      assertThat(snapshot.meta().usage().facts("config")).isZero();
      for (int i = 0; i < StoreProcess.LARGE_FACTS; i += 997) {
        Row row = snapshot.row(Key.of("config/large/" + i)).orElseThrow();
        assertThat(PastFact.at(row, snapshot, revision - 2, 0).orElseThrow().body().toUtf8())
            .isEqualTo(StoreProcess.largeBody(i));
      }
    }
  }

  @Test
  void largeSessionsNeedLittleHeapEvenInFirstReleaseFormat() throws Exception {
    assertThat(run("answer")).anySatisfy(line -> assertThat(line).matches("kept 1\\d{8}"));
    assertThat(run("go-on")).contains("wrote " + StoreProcess.SESSIONS, "damage Optional.empty");
    ReleasedRows.restore(directory, StorageSettings.defaults());
    assertThat(run("go-on")).contains("wrote " + StoreProcess.SESSIONS, "damage Optional.empty");
    assertThat(ReleasedRows.format(directory, StorageSettings.defaults()))
        .isEqualTo(MetaCodec.FORMAT);
  }

  private List<String> run(String duty) throws Exception {
    Process process = StoreProcess.start("-Xmx96m", duty, directory);
    List<String> output = StoreProcess.output(process).lines().toList();
    assertThat(process.waitFor()).as(() -> String.join("\n", output)).isZero();
    return output;
  }

  /** Returns the last position that the process reported as durable. */
  private long writeUntilKilled() throws IOException, InterruptedException {
    Process process = StoreProcess.start("-Xmx64m", "write", directory);
    long published = -1;
    try (BufferedReader output = StoreProcess.output(process)) {
      for (int flushes = 0; flushes < FLUSHES_A_ROUND; ) {
        String line = output.readLine();
        assertThat(line).isNotNull();
        if (line.startsWith("durable ")) {
          published = Long.parseLong(line.substring("durable ".length()));
          flushes++;
        }
      }
    } finally {
      process.destroyForcibly();
    }
    process.waitFor();
    return published;
  }
}
