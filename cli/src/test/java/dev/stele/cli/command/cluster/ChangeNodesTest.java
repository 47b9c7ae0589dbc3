// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.cli.CliRun;
import dev.stele.cli.ScriptedStore;
import dev.stele.client.ClusterNode;
import dev.stele.client.ClusterStatus;
import dev.stele.client.NodeChange;
import dev.stele.client.NodeStatus;
import dev.stele.client.error.UnsafeChangeException;
import java.util.List;
import org.junit.jupiter.api.Test;

final class ChangeNodesTest {
  private static final ClusterNode N0 = new ClusterNode("n0", "h:1", "h:2", false);
  private static final ClusterNode N3 = new ClusterNode("n3", "h:3", "h:4", true);

  private final CliRun cli = new CliRun();

  @Test
  void addReportsProgressAndRetriesUntilDone() {
    cli.store.answer(change(false, "n3 is catching up", 70_000));
    cli.store.answer(change(true, "", 0));
    CliRun.Result result =
        cli.run("cluster", "add", "n3", "--api", "h:3", "--raft", "h:4", "--learner");
    assertThat(result.code()).isZero();
    assertThat(result.err()).contains("waiting: n3 is catching up, 70000 entries behind");
    assertThat(result.out()).isEqualTo("n3 is a learner\nnodes: n0, n3 (learner)\n");
  }

  @Test
  void theJsonHasStableFields() {
    cli.store.answer(change(true, "", 0));
    assertThat(cli.run("cluster", "promote", "n3", "-o", "json").out())
        .isEqualTo(
            "{\"done\":true,\"nodes\":[{\"id\":\"n0\",\"client\":\"h:1\",\"peer\":\"h:2\","
                + "\"learner\":false},{\"id\":\"n3\",\"client\":\"h:3\",\"peer\":\"h:4\","
                + "\"learner\":true}]}\n");
  }

  @Test
  void changeThatWouldLoseQuorumExitsWithOne() {
    cli.store.fail(new UnsafeChangeException("n0 is the last voter", "id"));
    CliRun.Result result = cli.run("cluster", "remove", "n0");
    assertThat(result.code()).isEqualTo(1);
    assertThat(result.err()).contains("n0 is the last voter");
  }

  @Test
  void timedOutChangeMayStillComplete() {
    cli.store.answer(change(false, "n3 does not answer", 0));
    CliRun.Result result = cli.run("cluster", "promote", "n3", "--wait", "0s");
    assertThat(result.code()).isEqualTo(4);
    assertThat(result.err())
        .contains("n3 does not answer")
        .contains("Run the same command again to resume");
  }

  @Test
  void replaceRejectsUnknownOldNode() {
    cli.store.answer(new ClusterStatus(1, 1, List.of(), false, ScriptedStore.info(), List.of()));
    CliRun.Result result =
        cli.run("cluster", "replace", "n9", "--with", "n3", "--api", "h:3", "--raft", "h:4");
    assertThat(result.code()).isEqualTo(1);
    assertThat(result.err()).contains("n9 is not a node of the cluster");
  }

  /** A node that waits to be added lists only itself. */
  @Test
  void replaceRemovesTheOldNodeEvenIfTheNewOneAnsweredTheStatus() {
    NodeStatus self =
        new NodeStatus(
            "n3",
            "h:3",
            "h:4",
            NodeStatus.Role.LEARNER,
            false,
            0,
            0,
            0,
            0,
            "",
            0,
            0,
            0,
            0,
            "",
            List.of(),
            0,
            "",
            "");
    cli.store.answer(
        new ClusterStatus(1, 1, List.of(self), false, ScriptedStore.info(), List.of()));
    cli.store.answer(change(true, "", 0));
    cli.store.answer(new NodeChange(true, "", 0, List.of(N3), ScriptedStore.info()));

    CliRun.Result result =
        cli.run("cluster", "replace", "n0", "--with", "n3", "--api", "h:3", "--raft", "h:4");

    assertThat(result.out()).contains("n0 is removed\nnodes: n3");
  }

  private static NodeChange change(boolean done, String waitingFor, long lag) {
    return new NodeChange(done, waitingFor, lag, List.of(N0, N3), ScriptedStore.info());
  }
}
