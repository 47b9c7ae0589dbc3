// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.port;

import dev.stele.server.core.command.EntryEffects;
import dev.stele.server.core.model.EntryProgress;
import dev.stele.server.core.model.StoreMeta;
import dev.stele.server.core.view.View;

/**
 * Passes all calls to another store. Tests override methods to observe commits or to let them fail.
 */
public class DelegatingStore implements StateStore {
  private final StateStore store;

  public DelegatingStore(StateStore store) {
    this.store = store;
  }

  @Override
  public View latest() {
    return store.latest();
  }

  @Override
  public Snapshot snapshot() {
    return store.snapshot();
  }

  @Override
  public StoreMeta meta() {
    return store.meta();
  }

  @Override
  public LogPosition applied() {
    return store.applied();
  }

  @Override
  public LogPosition durable() {
    return store.durable();
  }

  @Override
  public void commit(LogPosition entry, EntryEffects effects) {
    store.commit(entry, effects);
  }

  @Override
  public void commitPart(EntryProgress progress, EntryEffects effects) {
    store.commitPart(progress, effects);
  }

  @Override
  public EntryProgress progress() {
    return store.progress();
  }

  @Override
  public LogPosition flush() {
    return store.flush();
  }

  @Override
  public boolean reclaim(long through, int maxChanges) {
    return store.reclaim(through, maxChanges);
  }

  @Override
  public long reclaimed() {
    return store.reclaimed();
  }

  @Override
  public long historyBytesAfter(long revision) {
    return store.historyBytesAfter(revision);
  }

  @Override
  public long sizeBytes() {
    return store.sizeBytes();
  }

  @Override
  public void close() {
    store.close();
  }
}
