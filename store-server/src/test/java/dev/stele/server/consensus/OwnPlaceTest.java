// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.consensus.ratis.RaftDirectory;
import dev.stele.server.consensus.ratis.RestoredLog;
import dev.stele.server.consensus.ratis.TestCluster;
import dev.stele.server.core.command.EntryEffects;
import dev.stele.server.core.model.FeatureLevels;
import dev.stele.server.core.model.StoreMeta;
import dev.stele.server.port.LogPosition;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.OptionalLong;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Checks which peers may tell a node that it was removed. */
@Tag("integration")
final class OwnPlaceTest {
  private static final String CLUSTER = "restored";

  @TempDir Path directory;

  @Test
  void nodeThatCrashedBeforeItsFirstFlushIgnoresAnotherRestore() throws IOException {
    try (TestCluster cluster = new TestCluster.Plan(directory).build()) {
      for (String id : List.of("n1", "n2")) {
        restore(cluster.node(id));
        cluster.node(id).start();
      }
      cluster.write("config/first", "1");
      cluster.awaitEqualStates();
      TestNode node = cluster.node("n1");
      long epoch = node.store.meta().identity().orElseThrow().epoch();
      cluster.up().forEach(TestNode::kill);

      node.start();

      assertThat(node.store.meta().identity()).isEmpty();
      assertThat(trusts(node, epoch + 1)).isFalse();
      assertThat(trusts(node, epoch)).isTrue();
    }
  }

  private static boolean trusts(TestNode node, long epoch) {
    return OwnPlace.isSameHistory(node.consensus.raft(), CLUSTER, OptionalLong.of(epoch));
  }

  private static void restore(TestNode node) throws IOException {
    LogPosition state = new LogPosition(1, 0);
    node.store.commit(
        state, EntryEffects.none(StoreMeta.EMPTY.withFeatureLevel(FeatureLevels.TIMED_EPOCHS)));
    assertThat(node.store.flush()).isEqualTo(state);
    String group = RaftDirectory.of(node.settings());
    RestoredLog.create(node.settings().raftDirectory(), group, CLUSTER, state, Duration.ZERO);
  }
}
