// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.storage.rocks;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.stele.server.port.StoreFault;
import dev.stele.server.storage.StorageSettings;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.junit.jupiter.api.condition.DisabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.rocksdb.RocksDBException;
import org.rocksdb.WriteBatch;

/** A volume is mounted late, over the directory of a node that already runs. */
@DisabledOnOs(value = OS.WINDOWS, disabledReason = "Windows moves no directory that has open files")
final class ExchangedDirectoryTest {
  @TempDir private Path root;

  @ParameterizedTest
  @CsvSource({"0,3,false", "0,3,true", "1,1,false", "3,1,false", "3,1,true"})
  void noFileOfTheOtherDatabaseChanges(int ownFlushes, int otherFlushes, boolean flushesAgain)
      throws Exception {
    Path path = root.resolve("store");
    Path volume = root.resolve("volume");
    open(volume, otherFlushes).close();
    Map<String, Integer> before = files(volume);

    try (RocksDatabase database = open(path, ownFlushes)) {
      Files.move(path, root.resolve("covered"));
      Files.move(volume, path);
      if (flushesAgain) {
        assertThatThrownBy(() -> flush(database, 1))
            .isInstanceOf(StoreFault.class)
            .hasMessageContaining(path.toString());
      }
    }

    assertThat(files(path)).isEqualTo(before);
  }

  private static RocksDatabase open(Path directory, int flushes) throws RocksDBException {
    RocksDatabase database = RocksDatabase.open(directory, StorageSettings.defaults());
    flush(database, flushes);
    return database;
  }

  private static void flush(RocksDatabase database, int flushes) throws RocksDBException {
    for (int i = 0; i < flushes; i++) {
      try (WriteBatch batch = new WriteBatch()) {
        batch.put(database.handle(database.id(ColumnFamily.FACTS)), new byte[i + 1], new byte[i]);
        database.write(batch);
      }
      database.flush();
    }
  }

  /** The hash of each file, by name. */
  private static Map<String, Integer> files(Path directory) throws IOException {
    Map<String, Integer> hashes = new TreeMap<>();
    try (Stream<Path> files = Files.list(directory)) {
      for (Path file : files.filter(Files::isRegularFile).toList()) {
        hashes.put(file.getFileName().toString(), Arrays.hashCode(Files.readAllBytes(file)));
      }
    }
    return hashes;
  }
}
