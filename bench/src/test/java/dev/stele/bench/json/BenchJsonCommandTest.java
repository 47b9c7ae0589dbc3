// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.json;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.bench.BenchCommand;
import dev.stele.cli.CliRun;
import dev.stele.server.testing.LocalCluster;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

final class BenchJsonCommandTest {
  @Test
  @Tag("long")
  void reportsBothProtocolsAndFailsIfOneIsMissing() throws InterruptedException {
    try (LocalCluster cluster =
        LocalCluster.start(1, Map.of("web.listen", LocalCluster.FREE_PORT))) {
      String grpc = cluster.endpoints().get(0);
      CliRun.Result measured = run(grpc, cluster.webEndpoints().get(0));
      assertThat(measured.code()).as(measured.err()).isZero();
      assertThat(measured.out()).containsPattern("get p50 +[0-9.]+ ms +[0-9.]+ ms +[0-9.]+\n");
      CliRun.Result failed = run(grpc, grpc);
      assertThat(failed.code()).isEqualTo(3);
      assertThat(failed.out()).isEmpty();
    }
  }

  private static CliRun.Result run(String grpc, String web) {
    return new CliRun(BenchCommand::commands)
        .run(
            "bench",
            "json",
            "--grpc",
            grpc,
            "--url",
            "http://" + web,
            "--warm-up",
            "1ms",
            "--duration",
            "100ms");
  }
}
