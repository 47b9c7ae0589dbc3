// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.server;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class ServiceVariablesTest {
  @Test
  void variablesApplyOnlyToTheServicesConfiguration(@TempDir Path etc) throws IOException {
    Path config = Files.createFile(etc.resolve("server.yaml"));
    String text =
        """
        #STELE_A=no
        STELE_B="a b\\"c"\r
         STELE_C = 'x=#y'
        STELE_D=one,\\
        two
        STELE_E=service
        """;
    ServiceVariables service =
        new ServiceVariables(config, Files.writeString(etc.resolve("stele"), text));
    Map<String, String> own = Map.of("STELE_E", "own");
    assertThat(service.addTo(own, config))
        .isEqualTo(
            Map.of("STELE_B", "a b\"c", "STELE_C", "x=#y", "STELE_D", "one,two", "STELE_E", "own"));
    assertThat(service.addTo(own, Files.createFile(etc.resolve("other.yaml")))).isEqualTo(own);
  }
}
