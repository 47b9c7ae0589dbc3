// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.core.auth.Principal;
import dev.stele.server.core.command.CallerCommand;
import dev.stele.server.core.command.ClusterCommands.FormCluster;
import dev.stele.server.core.command.Command;
import dev.stele.server.core.command.EntryApplier;
import dev.stele.server.core.command.Expect;
import dev.stele.server.core.command.FactCommands.Delete;
import dev.stele.server.core.command.FactCommands.Put;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.ClusterIdentity;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.KeyRange;
import dev.stele.server.core.model.Stamp;
import dev.stele.server.lifecycle.Lifecycle;
import dev.stele.server.port.Caller;
import dev.stele.server.port.LogPosition;
import dev.stele.server.storage.MapStateStore;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

final class DeniedNodesTest {
  private static final Key DENIAL = Key.of("stele-auth/deny/node-n3");

  private final MapStateStore store = new MapStateStore();

  private void apply(Command command) {
    store.commit(
        new LogPosition(1, store.applied().index() + 1),
        EntryApplier.decide(store.latest(), new Stamp(1, 0, 0), List.of(command)).effects());
  }

  private static boolean isDenied(DeniedNodes denied, String id) {
    return denied.test(Caller.nodeWithSecret(id).principal());
  }

  @Test
  void denialsFollowLocallyAppliedState() {
    DeniedNodes denied = new DeniedNodes(store, Lifecycle.SERVING);
    assertThat(isDenied(denied, "n3")).isFalse();
    apply(new FormCluster(new ClusterIdentity("c", 0), 3, new TreeMap<>()));
    Put deny = new Put(DENIAL, Bytes.utf8("node:n3"), Expect.ANYTHING, Optional.empty(), List.of());
    apply(new CallerCommand(Principal.STORE, deny));
    denied.refresh();
    assertThat(isDenied(denied, "n3")).isTrue();
    assertThat(isDenied(denied, "n2")).isFalse();
    assertThat(isDenied(new DeniedNodes(store, Lifecycle.SERVING), "n3"))
        .as("from the start on")
        .isTrue();
    Delete allow = new Delete(KeyRange.single(DENIAL), OptionalLong.empty(), List.of());
    apply(new CallerCommand(Principal.STORE, allow));
    denied.refresh();
    assertThat(isDenied(denied, "n3")).isFalse();
  }
}
