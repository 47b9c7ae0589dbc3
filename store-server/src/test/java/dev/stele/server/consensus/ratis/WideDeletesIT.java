// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.core.command.Command;
import dev.stele.server.core.model.Limits;
import dev.stele.server.core.model.Stamp;
import dev.stele.server.port.LogPosition;
import dev.stele.server.storage.RocksStateStore;
import dev.stele.server.storage.StorageSettings;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The largest deletes that each feature level allows fit into the default heap. */
@Tag("long")
final class WideDeletesIT {
  /** The default, less what the rest of a node needs. */
  private static final String HEAP = "-Xmx216m";

  @ParameterizedTest
  @CsvSource({"3, 10, 0", "3, 3, 470", "4, 3, 350"})
  void anEntryOfWideDeletesIsApplied(int level, int deletes, int padding, @TempDir Path directory)
      throws IOException, InterruptedException {
    Path output = directory.resolve("output");
    Process process =
        new ProcessBuilder(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                HEAP,
                "-XX:+UseParallelGC",
                "-XX:NewRatio=1",
                "-XX:TieredStopAtLevel=1",
                "-XX:+ExitOnOutOfMemoryError",
                "-cp",
                System.getProperty("java.class.path"),
                WideDeletesIT.class.getName(),
                directory.toString(),
                Integer.toString(level),
                Integer.toString(deletes),
                Integer.toString(padding))
            .redirectErrorStream(true)
            .redirectOutput(output.toFile())
            .start();
    try {
      assertThat(process.waitFor(10, TimeUnit.MINUTES)).isTrue();
      assertThat(process.exitValue()).as(Files.readString(output)).isZero();
    } finally {
      process.destroyForcibly();
    }
  }

  /** Arguments: directory, feature level, number of deletes, bytes added to each key. */
  public static void main(String[] arguments) throws IOException {
    Path directory = Path.of(arguments[0]);
    int level = Integer.parseInt(arguments[1]);
    int count = Integer.parseInt(arguments[2]);
    String padding = "k".repeat(Integer.parseInt(arguments[3]));
    try (RocksStateStore store =
        RocksStateStore.open(directory.resolve("store"), StorageSettings.defaults())) {
      OversizedEntryTest.fill(store, level, count, Limits.DELETE_MAX_FACTS, padding);
      Replica replica = new Replica(store, directory, (what, cause) -> {});
      List<Command> deletes =
          IntStream.range(0, count).mapToObj(OversizedEntryTest::delete).toList();
      // Later entries decide the deletes that the first one deferred.
      for (int i = 0; i < count; i++) {
        LogPosition next = new LogPosition(1, store.applied().index() + 1);
        replica.apply(next, new Stamp(1, 0, 0), deletes.subList(i, count));
      }
      assertThat(store.meta().usage().facts("blob")).isZero();
    }
  }
}
