// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.admission;

import dev.stele.server.core.command.ClusterCommands.FormCluster;
import dev.stele.server.core.command.Command;
import dev.stele.server.core.command.EntryApplier;
import dev.stele.server.core.command.Expect;
import dev.stele.server.core.command.FactCommands.Delete;
import dev.stele.server.core.command.FactCommands.Put;
import dev.stele.server.core.command.Result;
import dev.stele.server.core.command.Txn.Operation;
import dev.stele.server.core.kind.KindPolicy;
import dev.stele.server.core.kind.KindPolicyCodec;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.ClusterIdentity;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.KeyRange;
import dev.stele.server.core.model.Stamp;
import dev.stele.server.core.view.Kinds;
import dev.stele.server.port.LogPosition;
import dev.stele.server.storage.MapStateStore;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.TreeMap;

/** A store in memory that decides commands, one an entry. */
final class DecidingStore {
  final MapStateStore store = new MapStateStore();

  static Put put(String key, String body) {
    return new Put(Key.of(key), Bytes.utf8(body), Expect.ANYTHING, Optional.empty(), List.of());
  }

  static Operation putStep(String key, String body) {
    return new Operation.PutFact(Key.of(key), Bytes.utf8(body), Optional.empty());
  }

  static Delete delete(String key) {
    return new Delete(KeyRange.single(Key.of(key)), OptionalLong.empty(), List.of());
  }

  static Put setPolicy(String kind, KindPolicy policy) {
    return new Put(
        Kinds.key(kind),
        KindPolicyCodec.encode(policy),
        Expect.ANYTHING,
        Optional.empty(),
        List.of());
  }

  void form(int featureLevel) {
    decide(new FormCluster(new ClusterIdentity("c", 0), featureLevel, new TreeMap<>()));
  }

  void set(String kind, KindPolicy policy) {
    decide(setPolicy(kind, policy));
  }

  Result decide(Command command) {
    Stamp stamp = new Stamp(1, store.meta().storeTimeMillis() + 1, 0);
    EntryApplier.Decided decided = EntryApplier.decide(store.latest(), stamp, List.of(command));
    store.commit(new LogPosition(1, store.applied().index() + 1), decided.effects());
    return decided.results().get(0);
  }
}
