// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.testing;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.stele.server.boot.DataRecovery;
import dev.stele.snapshot.Recipients;
import java.nio.file.Path;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** What operators and their jobs do to a data directory. */
@Tag("integration")
@Execution(ExecutionMode.CONCURRENT)
final class DirectoryAdministrationTest {
  @TempDir Path scratch;
  private LocalCluster cluster;
  private Path data;

  @BeforeEach
  void start() throws InterruptedException {
    cluster = LocalCluster.start(1);
    data = cluster.directory().resolve("n0");
  }

  @AfterEach
  void stop() {
    cluster.close();
  }

  @Test
  void aCleanupJobDoesNoHarm() throws Exception {
    shell("find . -empty -delete");
    writeAndStop();
    assertThat(recovered().header().committedRevision()).as("the last flush").isEqualTo(1);
    shell("find . -empty -delete");
    assertRestartsAt(1);
  }

  @Test
  void aCopyOverAnEarlierOneStarts() throws Exception {
    writeAndStop();
    // The pointer is that of a snapshot which the node was about to install.
    shell("cp -a . $0/copy; cp store/live $0/copy/store/next");
    assertRestartsAt(1);
    writeAndStop();
    shell("tar cf - . | tar xf - -C $0/copy; rm -r ./*; cp -a $0/copy/. .");

    assertThat(recovered().header().revision()).isEqualTo(2);
    assertRestartsAt(2);
    writeAndStop();
    assertRestartsAt(3);
  }

  @Test
  void partsCanHaveTheirOwnFileSystems() throws Exception {
    cluster.stop(0);
    // The loop fails a walk even for root, who may read lost+found.
    shell(
        "rm -r ./*; for p in raft store; do mkdir -p $0/$p/lost+found; ln -s . $0/$p/lost+found/loop; ln -s $0/$p; done");
    assertRestartsAt(0);
    writeAndStop();
    assertThat(recovered().header().revision()).isEqualTo(1);
    assertRestartsAt(1);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "rm raft/*/current/log_*",
        "rm store/db-1/*.sst",
        "echo x >store/live",
        "echo x >raft/group"
      })
  void damageIsNotWorthARestart(String damage) throws Exception {
    writeAndStop();
    shell(damage);
    assertThatThrownBy(() -> cluster.restart(0)).hasFieldOrPropertyWithValue("exitCode", 2);
  }

  private void writeAndStop() {
    try (RawClient client = new RawClient(cluster.endpoints().get(0))) {
      client.put("config/a", "after " + cluster.node(0).revision());
    }
    cluster.stop(0);
  }

  private void assertRestartsAt(long revision) throws InterruptedException {
    cluster.restart(0);
    assertThat(cluster.awaitReady(LocalCluster.START_TIMEOUT)).isTrue();
    assertThat(cluster.node(0).revision()).isEqualTo(revision);
  }

  private DataRecovery.Recovered recovered() throws Exception {
    return DataRecovery.run(
        data, scratch.resolve("file"), new DataRecovery.Options(Recipients.NONE, false, false));
  }

  /** Runs in the data directory, with the scratch directory as $0. */
  private void shell(String script) throws Exception {
    Process shell =
        new ProcessBuilder("sh", "-ec", script, scratch.toString())
            .directory(data.toFile())
            .start();
    assertThat(shell.waitFor()).as(script).isZero();
  }
}
