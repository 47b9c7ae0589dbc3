// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

final class EtcdServersTest {
  @TempDir private Path folder;

  @Tag("long")
  @ParameterizedTest
  @EnumSource(names = {"NONE", "TLS"})
  void etcdRunsEachOperationSurvivesFailoverAndStops(Security security) throws Exception {
    Servers etcd = EtcdServers.find(System.getenv("PATH"));
    assumeTrue(etcd.missing().isEmpty(), () -> "SKIPPED: " + etcd.missing().orElseThrow());
    ClusterTrial.run(etcd, security, folder, Client.ETCD);
  }

  @Test
  void withoutEtcdItSaysHowToInstallItAndDoesNotStart() {
    Servers etcd = EtcdServers.find(folder.toString());
    assertThat(etcd.missing().orElseThrow()).contains("apt install etcd-server");
    assertThatThrownBy(() -> etcd.start(folder, 1, 3, Security.NONE))
        .hasMessageContaining("apt install etcd-server");
  }
}
