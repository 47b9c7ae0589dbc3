// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.run;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.entry;

import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

final class NodeJvmTest {
  @ParameterizedTest
  @ValueSource(strings = {"STELE_JAVA", "STELE_SERVER_HEAP", "STELE_SERVER_LOAD"})
  void nodesGetTheUsersSettingsAndNoFlagsOfTheHarness(String variable) {
    Map<String, String> inside =
        Map.of(
            variable,
            "chosen",
            "STELE_JAVA_OPTS",
            "-XX:TieredStopAtLevel=1",
            "STELE_NODE_ID",
            "other");
    SandboxRun run = new SandboxRun(Path.of("stele"), Path.of("out"), inside, Map.of(), line -> {});

    assertThat(run.nodeEnvironment())
        .containsOnly(entry(variable, "chosen"), entry("STELE_JAVA_OPTS", ""));
  }

  @ParameterizedTest
  @CsvSource({
    "-Xmx1g, 1g, C2",
    "-XX:TieredStopAtLevel=1, 256m, C1",
    "-XX:CompilerDirectivesFile=file, 256m, C1"
  })
  void summaryFollowsTheLastFlag(String flag, String heap, String compiler) {
    NodeJvm jvm =
        NodeJvm.of(
            List.of("java", "-Xmx256m", flag, "dev.stele.cli.Main", "server"),
            List.of("JAVA_VERSION=\"25\""));

    assertThat(jvm.summary()).isEqualTo("Java 25, heap " + heap + ", " + compiler);
    assertThat(jvm.command()).endsWith(flag);
  }
}
