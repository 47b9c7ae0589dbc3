// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.server;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.cli.CliRun;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Isolated;

@Isolated
final class RehearseCommandTest {
  @Test
  @Tag("integration")
  void aRehearsalStartsNodesAndEnds() {
    CliRun.Result result = new CliRun().run("rehearse");
    assertThat(result.code()).isZero();
    assertThat(result.out()).isEmpty();
  }

  @Test
  @Tag("integration")
  void aRehearsalWithACommandServesEtcdsProtocolAndEnds() {
    String java = Path.of(System.getProperty("java.home"), "bin", "java").toString();

    CliRun.Result result = new CliRun().run("rehearse", "--", java, "--version");
    assertThat(result.err()).isEmpty();
    assertThat(result.code()).isZero();
    assertThat(result.out()).isEmpty();
  }
}
