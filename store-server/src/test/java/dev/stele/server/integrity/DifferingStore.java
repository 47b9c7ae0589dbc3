// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.integrity;

import dev.stele.server.core.command.EntryEffects;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.Change;
import dev.stele.server.core.model.Fact;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.StoreMeta;
import dev.stele.server.port.DelegatingStore;
import dev.stele.server.port.LogPosition;
import dev.stele.server.port.StateStore;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;

/** Stores wrong bodies for the facts of some keys, like a replica whose rules have a bug. */
public final class DifferingStore extends DelegatingStore {
  private final String prefix;
  private final Supplier<String> body;
  private final boolean owningUp;

  /**
   * @param prefix of the keys
   * @param body the stored body; empty for the correct one
   * @param owningUp whether the store's hash matches the stored bodies and not the correct ones
   */
  public DifferingStore(StateStore store, String prefix, Supplier<String> body, boolean owningUp) {
    super(store);
    this.prefix = prefix;
    this.body = body;
    this.owningUp = owningUp;
  }

  @Override
  public void commit(LogPosition entry, EntryEffects effects) {
    String kept = body.get();
    if (kept.isEmpty()) {
      super.commit(entry, effects);
      return;
    }
    List<Change> changes = new ArrayList<>();
    // Only the final rows of the entry. Rows that it replaces itself are in no hash.
    Map<Key, Long> hashes = new HashMap<>();
    for (Change change : effects.changes()) {
      if (change instanceof Change.Put put && put.key().toString().startsWith(prefix)) {
        Fact right = put.fact();
        Fact wrong =
            new Fact(
                right.key(),
                Bytes.utf8(kept),
                right.createRevision(),
                right.modified(),
                right.version(),
                right.lease());
        hashes.put(put.key(), wrong.hash() - right.hash());
        changes.add(new Change.Put(wrong, put.previous()));
      } else {
        hashes.remove(change.key());
        changes.add(change);
      }
    }
    long more = owningUp ? hashes.values().stream().mapToLong(Long::longValue).sum() : 0;
    StoreMeta meta = effects.meta().withContentHash(effects.meta().contentHash() + more);
    super.commit(entry, new EntryEffects(meta, changes, effects.sessions(), effects.leases()));
  }
}
