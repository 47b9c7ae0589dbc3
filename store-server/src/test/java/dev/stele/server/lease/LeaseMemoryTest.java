// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.lease;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.core.model.LeaseRef;
import dev.stele.server.core.model.Limits;
import dev.stele.server.port.Leadership;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The most leases with the longest names, in a process whose memory is limited. */
final class LeaseMemoryTest {
  @Test
  @Tag("long")
  void mostLeasesFitSmallHeapThroughLeaderChanges(@TempDir Path directory)
      throws IOException, InterruptedException {
    Path output = directory.resolve("output");
    Process process =
        new ProcessBuilder(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "-Xmx48m",
                "-Xmn8m",
                "-XX:+UseSerialGC",
                "-XX:MaxDirectMemorySize=50m",
                "-XX:+DisableExplicitGC",
                "-cp",
                System.getProperty("java.class.path"),
                Leader.class.getName())
            .redirectErrorStream(true)
            .redirectOutput(output.toFile())
            .start();
    try {
      assertThat(process.waitFor(5, TimeUnit.MINUTES)).isTrue();
      assertThat(process.exitValue()).as(Files.readString(output)).isZero();
    } finally {
      process.destroyForcibly();
    }
  }

  /** Leads for two terms, and reloads its leases in each. */
  static final class Leader {
    /** One character outside of Latin-1 makes a string take two bytes for each. */
    private static final String PREFIX = "\u20ac" + "n".repeat(Limits.NAME_MAX_BYTES - 9);

    private Leader() {}

    private static LeaseRef lease(long token) {
      return new LeaseRef(PREFIX + token, token);
    }

    public static void main(String[] args) {
      AtomicLong term = new AtomicLong();
      Bench bench = new Bench();
      Lessor lessor =
          new Lessor(
              bench,
              () ->
                  new Leadership.Standing(
                      Leadership.Role.LEADER, term.get(), Optional.empty(), true, 0, 0),
              () -> 0,
              new LeaseSource() {
                @Override
                public long boundFacts(String name) {
                  return 0;
                }

                @Override
                public long load(Consumer<Holding> visitor) {
                  for (long token = 1; token <= Limits.LEASES_MAX; token++) {
                    String by = "c".repeat(200) + token % 1_000;
                    visitor.accept(
                        new LeaseSource.Holding(
                            lease(token).name(), token, 10_000, OptionalLong.empty(), by));
                  }
                  return Limits.LEASES_MAX;
                }
              },
              LeaseTimings.STANDARD,
              bench);
      while (term.incrementAndGet() <= 2) {
        lessor.missed();
        assertThat(lessor.held()).isEqualTo(Limits.LEASES_MAX);
        assertThat(lessor.remainingMillis(lease(Limits.LEASES_MAX))).hasValue(10_000);
      }
    }
  }
}
