// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.compare;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.bench.system.Client;
import dev.stele.bench.system.Cluster;
import dev.stele.bench.system.Ports;
import dev.stele.bench.system.Security;
import dev.stele.bench.system.Servers;
import dev.stele.bench.system.SteleServers;
import dev.stele.bench.system.ZooKeeperServers;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

@Tag("long")
@Timeout(600)
@EnabledOnOs(OS.LINUX)
final class ApplicationRowsIT {
  @ParameterizedTest
  @EnumSource(names = {"LIBRARY", "CURATOR"})
  void everyRowHasAResult(Client client, @TempDir Path directory) throws Exception {
    Map<String, String> environment = new HashMap<>(System.getenv());
    environment.put("STELE_LAUNCHER", Path.of("..", "stele").toAbsolutePath().toString());
    Servers servers =
        client == Client.CURATOR ? new ZooKeeperServers() : SteleServers.find(environment, null);
    try (Cluster cluster = servers.start(directory, new Ports(19_000).next(), 3, Security.NONE)) {
      ApplicationRows rows = new ApplicationRows(cluster, Times.QUICK.with(1, null));
      for (Row row : Row.values()) {
        if (row.isOfApplication()) {
          assertThat(rows.measure(client, row).value()).as(row.id()).isPositive();
        }
      }
    }
  }
}
