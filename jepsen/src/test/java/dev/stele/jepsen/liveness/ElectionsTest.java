// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.liveness;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class ElectionsTest {
  @TempDir Path logs;

  @Test
  void twoLeadersInOneTermAreAViolation() throws Exception {
    Files.writeString(logs.resolve("n1.log"), elected("n1", 1) + elected("n2", 12));
    Files.writeString(logs.resolve("n2.log"), elected("n2", 12));
    assertThat(Elections.requireOneLeaderPerTerm(logs)).isEqualTo(2);

    Files.writeString(logs.resolve("new1.log"), elected("new1", 12));
    assertThatThrownBy(() -> Elections.requireOneLeaderPerTerm(logs))
        .isInstanceOf(Violation.class)
        .hasMessageContainingAll("term 12 had two leaders", "n2", "new1");
  }

  @Test
  void logsWithoutAnElectionProveNothing() throws IOException {
    Files.writeString(logs.resolve("n1.log"), "INFO started\n");

    assertThatThrownBy(() -> Elections.requireOneLeaderPerTerm(logs))
        .isInstanceOf(IOException.class)
        .hasMessageContaining("name no leader");
  }

  private static String elected(String leader, int term) {
    return "INFO " + leader + " was elected leader in term " + term + " node=n1\n";
  }
}
