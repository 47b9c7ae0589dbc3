// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.common;

import static org.assertj.core.api.Assertions.assertThat;

import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Instant;
import java.time.ZoneOffset;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class LastBackupTest {
  @TempDir private Path folder;
  private SimpleMeterRegistry meters = new SimpleMeterRegistry();

  private LastBackup startAt(long seconds) {
    meters = new SimpleMeterRegistry();
    Clock clock = Clock.fixed(Instant.ofEpochSecond(seconds), ZoneOffset.UTC);
    return new LastBackup(Optional.of(folder.resolve(LastBackup.FILE)), clock, meters);
  }

  private double gauge(String name) {
    return meters.get("stele.backup." + name).gauge().value();
  }

  @Test
  void theAgeIsUnknownUntilTheFirstBackupAndSurvivesARestart() throws IOException {
    LastBackup first = startAt(1_000);
    assertThat(gauge("age.seconds")).isNaN();
    assertThat(gauge("last.success.timestamp.seconds")).isZero();
    first.record();
    assertThat(gauge("age.seconds")).isZero();

    startAt(1_060);
    assertThat(gauge("age.seconds")).isEqualTo(60);
    assertThat(gauge("last.success.timestamp.seconds")).isEqualTo(1_000);

    Files.writeString(folder.resolve(LastBackup.FILE), "damaged");
    startAt(1_120);
    assertThat(gauge("age.seconds")).isNaN();
  }
}
