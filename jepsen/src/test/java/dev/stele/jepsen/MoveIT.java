// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.jepsen.cluster.ReleaseBuilds;
import dev.stele.server.testing.FreePorts;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Runs {@code jepsen/move-nodes}, which needs etcdctl, openssl, curl and jq. */
@Tag("long")
@EnabledOnOs(OS.LINUX)
final class MoveIT {
  @TempDir Path directory;

  @ParameterizedTest
  @ValueSource(strings = {"native", "etcd"})
  void nodesMoveLoseADiskAndReturnUnderLoad(String flags) throws Exception {
    run(flags, "");
  }

  @Test
  void aClusterThatMovedUnderRelease1AddsNodesAfterItsUpgrade() throws Exception {
    run("upgraded", ReleaseBuilds.script("09cdc1ea").toString());
  }

  private void run(String mode, String release) throws IOException, InterruptedException {
    Path log = directory.resolve("run.log");
    ProcessBuilder builder =
        new ProcessBuilder(
                Path.of("move-nodes").toAbsolutePath().toString(),
                Integer.toString(FreePorts.findRow(30)),
                Path.of("../stele").toRealPath().toString(),
                mode,
                release)
            .directory(directory.toFile())
            .redirectErrorStream(true)
            .redirectOutput(log.toFile());
    builder.environment().put("STELE_NO_BUILD", "1");
    Process run = builder.start();
    try {
      assertThat(run.waitFor(25, TimeUnit.MINUTES)).as("%s", Files.readString(log)).isTrue();
    } finally {
      run.descendants().forEach(ProcessHandle::destroy);
      run.destroy();
    }
    System.out.println(Files.readString(log));
    assertThat(run.exitValue()).as("%s", Files.readString(log)).isZero();
  }
}
