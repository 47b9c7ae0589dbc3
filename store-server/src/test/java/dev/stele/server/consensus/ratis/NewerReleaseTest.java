// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.stele.proto.log.v1.Entry;
import dev.stele.server.consensus.entry.EntryCodec;
import dev.stele.server.consensus.entry.NewerEntryException;
import dev.stele.server.consensus.entry.UnsupportedLevelException;
import dev.stele.server.core.command.ClusterCommands.Compact;
import dev.stele.server.core.command.ClusterCommands.FormCluster;
import dev.stele.server.core.command.ClusterCommands.RaiseFeatureLevel;
import dev.stele.server.core.command.Command;
import dev.stele.server.core.command.EntryEffects;
import dev.stele.server.core.command.Expect;
import dev.stele.server.core.command.FactCommands.Put;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.ClusterIdentity;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.Limits;
import dev.stele.server.core.model.Stamp;
import dev.stele.server.port.LogPosition;
import dev.stele.server.storage.MapStateStore;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.TreeMap;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Checks what a node does when the log has an entry that only a newer release understands. */
final class NewerReleaseTest {
  private static final Stamp STAMP = new Stamp(1, 0, 0);
  private static final Command PUT =
      new Put(Key.of("desired/a"), Bytes.utf8("b"), Expect.ANYTHING, Optional.empty(), List.of());

  @TempDir Path log;

  private final MapStateStore store = new MapStateStore();
  private final List<Throwable> faults = new ArrayList<>();
  private Replica replica;

  @BeforeEach
  void form() throws IOException {
    replica = new Replica(store, log, (what, cause) -> faults.add(cause));
    ClusterIdentity identity = new ClusterIdentity("c", 0);
    apply(0, new FormCluster(identity, Limits.FEATURE_LEVEL_MAX, new TreeMap<>()));
  }

  @AfterEach
  void close() {
    store.close();
  }

  private void apply(long index, Command... commands) throws IOException {
    replica.apply(new LogPosition(1, index), STAMP, List.of(commands));
  }

  private void assertStoppedBefore(long index, Class<? extends Throwable> reason) {
    assertThat(faults).singleElement().isInstanceOf(reason);
    assertThat(store.applied().index()).isEqualTo(index - 1);
    assertThat(store.meta().featureLevel()).isEqualTo(Limits.FEATURE_LEVEL_MAX);
    assertThat(store.meta().revision()).isZero();
    assertThatThrownBy(() -> apply(index + 1, new Compact(1)))
        .as("nothing is applied behind it")
        .isInstanceOf(IllegalStateException.class);
  }

  @Test
  void unknownFeatureLevelStopsNodeBeforeApplyingEntry() {
    assertThatThrownBy(
            () -> apply(1, PUT, new RaiseFeatureLevel(Limits.FEATURE_LEVEL_MAX + 1), PUT))
        .isInstanceOf(UnsupportedLevelException.class)
        .hasMessageContaining("Run the same version as the other nodes");
    assertStoppedBefore(1, UnsupportedLevelException.class);
  }

  @Test
  void newerCommandVersionStopsNode() throws IOException {
    Entry.Builder entry = Entry.parseFrom(EntryCodec.encode(STAMP, List.of(PUT, PUT))).toBuilder();
    entry.getCommandsBuilder(1).setVersion(2);
    assertThatThrownBy(() -> replica.apply(new LogPosition(1, 1), entry.build().toByteArray()))
        .isInstanceOf(NewerEntryException.class)
        .hasMessageContaining("version 2 of PUT");
    assertStoppedBefore(1, NewerEntryException.class);
  }

  @Test
  void storeWithUnknownFeatureLevelDoesNotStart() {
    store.commit(
        new LogPosition(1, 1),
        EntryEffects.none(store.meta().withFeatureLevel(Limits.FEATURE_LEVEL_MAX + 1)));
    assertThatThrownBy(() -> new Replica(store, log, (what, cause) -> faults.add(cause)))
        .isInstanceOf(UnsupportedLevelException.class);
  }
}
