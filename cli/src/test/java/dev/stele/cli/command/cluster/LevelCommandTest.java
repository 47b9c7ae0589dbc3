// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.cli.CliRun;
import dev.stele.cli.CliRun.Result;
import dev.stele.cli.ScriptedStore;
import dev.stele.client.ClusterStatus;
import dev.stele.client.NodeStatus;
import dev.stele.client.NodeStatus.Role;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.Test;

final class LevelCommandTest {
  private final CliRun cli = new CliRun();

  /** A cluster at level 1 whose nodes know levels up to these; 0: one that does not answer. */
  private void knowing(Integer... levels) {
    List<NodeStatus> nodes =
        Arrays.stream(levels).map(level -> node("n" + (level == 0 ? "x" : level), level)).toList();
    cli.store.answer(new ClusterStatus(1, 1, nodes, false, ScriptedStore.info(), List.of()));
  }

  private static NodeStatus node(String id, int level) {
    boolean well = level > 0;
    String version = well ? "0." + level : "";
    return new NodeStatus(
        id,
        "h:1",
        "h:2",
        Role.FOLLOWER,
        well,
        1,
        1,
        0,
        1,
        version,
        1,
        1,
        1,
        level,
        well ? "" : "did not answer",
        List.of(),
        0,
        "",
        "");
  }

  @Test
  void namesNodesThatBlockTheNextLevel() {
    knowing(2, 1, 0);
    Result shown = cli.run("cluster", "level");
    assertThat(shown.code()).isZero();
    assertThat(shown.out())
        .startsWith("feature level 1: 2 is blocked by n1, nx\n")
        .contains("n2    2               0.2", "nx    -               no response: did not answer");
    knowing(2, 1, 0);
    assertThat(cli.run("cluster", "level", "--raise").code()).isEqualTo(1);
  }

  @Test
  void raiseWaitsForTheLeaderAndSucceedsAtTheHighestLevel() {
    knowing(2, 2);
    knowing(2, 2);
    cli.store.answer(
        new ClusterStatus(1, 2, List.of(node("n2", 2)), false, ScriptedStore.info(), List.of()));
    Result raised = cli.run("cluster", "level", "--raise");
    assertThat(raised.code()).isZero();
    assertThat(raised.out()).startsWith("feature level 2: no node supports a higher one\n");
  }

  @Test
  void theJsonHasStableFields() {
    knowing(2);
    assertThat(cli.run("cluster", "level", "-o", "json").out())
        .isEqualTo(
            "{\"featureLevel\":1,\"canBeRaised\":true,\"nodes\":"
                + "[{\"id\":\"n2\",\"maxFeatureLevel\":2,\"version\":\"0.2\"}]}\n");
  }
}
