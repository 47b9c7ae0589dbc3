// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.boot;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.boot.config.StoreConfig;
import dev.stele.server.common.ChildJvm;
import dev.stele.server.testing.FreePorts;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The application of an embedded node runs out of heap. */
@Tag("long")
final class ExhaustedHeapIT {
  private static final String DONE = "restarted after: the JVM ran out of memory";

  private static Object @Nullable [] rows;

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void fullHeapStopsNodeWithFaultAndItRestarts(boolean keepsMemory, @TempDir Path directory)
      throws Exception {
    Path output = directory.resolve("output");
    Process process =
        ChildJvm.of(
                List.of("-Xmx256m"),
                ExhaustedHeapIT.class,
                directory.resolve("data").toString(),
                String.valueOf(FreePorts.findRow(3)),
                String.valueOf(keepsMemory))
            .redirectOutput(output.toFile())
            .start();
    try {
      boolean exited = process.waitFor(3, TimeUnit.MINUTES);
      assertThat(Files.readString(output)).contains(DONE);
      assertThat(exited).isTrue();
    } finally {
      process.destroyForcibly();
    }
  }

  /** The application. */
  public static void main(String[] arguments) throws Exception {
    boolean keepsMemory = Boolean.parseBoolean(arguments[2]);
    StoreConfig config =
        StoreConfig.builder()
            .dataDir(Path.of(arguments[0]))
            .ports(Integer.parseInt(arguments[1]))
            .set("raft.min-free-space", "0B")
            .set("storage.reserve", "0B")
            .build();
    StoreServer node = StoreServer.start(config);
    CompletableFuture<?> stopped = node.whenStopped().toCompletableFuture();
    node.awaitReady(Duration.ofMinutes(1));
    // Links what runs without memory.
    LockSupport.parkNanos(stopped.isDone() ? 0 : 1);
    fill();
    for (int i = 0; keepsMemory ? !stopped.isDone() : i < 20; i++) {
      LockSupport.parkNanos(100_000_000);
    }
    rows = null;
    stopped.join();
    try (StoreServer again = StoreServer.start(config)) {
      if (again.awaitReady(Duration.ofMinutes(1))) {
        System.out.println("restarted after: " + node.fault().orElseThrow().what());
      }
    }
  }

  private static void fill() {
    for (int size = 1 << 16; size > 0; size >>= 4) {
      try {
        while (true) {
          rows = new Object[] {rows, new byte[size]};
        }
      } catch (OutOfMemoryError full) {
        // Smaller rows still fit.
      }
    }
  }
}
