// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.system;

import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

@Tag("long")
@Timeout(300)
final class SteleServersIT {
  @TempDir private Path folder;

  @ParameterizedTest
  @EnumSource
  void everyClientRunsEachOperationAndTheClusterSurvivesFailover(Security security)
      throws Exception {
    Map<String, String> environment = new HashMap<>(System.getenv());
    environment.put("STELE_LAUNCHER", Path.of("..", "stele").toAbsolutePath().toString());
    ClusterTrial.run(
        SteleServers.find(environment, null),
        security,
        folder,
        Client.LIBRARY,
        Client.GRPC,
        Client.ETCD);
  }
}
