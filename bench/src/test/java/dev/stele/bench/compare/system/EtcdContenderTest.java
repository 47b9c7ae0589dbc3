// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.compare.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

final class EtcdContenderTest {
  @TempDir private Path folder;

  @Tag("long")
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void etcdRunsEachOperationSurvivesFailoverAndStops(boolean tls) throws Exception {
    EtcdContender etcd = new EtcdContender(System.getenv("PATH"), tls);
    assumeTrue(etcd.missing().isEmpty(), () -> "SKIPPED: " + etcd.missing().orElseThrow());
    ContenderTrial.run(etcd, folder);
  }

  @Test
  void withoutEtcdItSaysHowToInstallItAndDoesNotStart() {
    EtcdContender etcd = new EtcdContender(folder.toString(), false);
    assertThat(etcd.missing().orElseThrow()).contains("apt install etcd-server");
    assertThatThrownBy(() -> etcd.start(folder, 1))
        .isInstanceOf(IOException.class)
        .hasMessageContaining("apt install etcd-server");
  }
}
