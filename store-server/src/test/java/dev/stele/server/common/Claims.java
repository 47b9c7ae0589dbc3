// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.common;

import dev.stele.server.core.command.EntryEffects;
import dev.stele.server.core.kind.ClaimCodec;
import dev.stele.server.core.kind.ClaimRecord;
import dev.stele.server.core.kind.LeaseChanges;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.Change;
import dev.stele.server.core.model.Fact;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.Position;
import dev.stele.server.core.model.Row;
import dev.stele.server.core.model.Row.Tombstone;
import dev.stele.server.core.model.StoreMeta;
import dev.stele.server.port.ChangeListener;
import dev.stele.server.port.LogPosition;
import dev.stele.server.storage.MapStateStore;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;

/** A store with claims that a test can change. Listeners are notified of each change. */
public final class Claims {
  public final MapStateStore store = new MapStateStore();
  public final List<ChangeListener> listeners = new ArrayList<>();

  public static Key key(int item) {
    return Key.of(String.format(Locale.ROOT, "claim/shards/%06d", item));
  }

  public long revision() {
    return store.meta().revision();
  }

  public void owned(int item, long epoch) {
    put(item, new ClaimRecord("w", epoch, ClaimRecord.State.OWNED));
  }

  public void draining(int item, long epoch, long millis) {
    put(item, new ClaimRecord("w", epoch, ClaimRecord.State.OWNED).draining(millis));
  }

  public void idle(int item, long epoch) {
    put(item, new ClaimRecord("", epoch, ClaimRecord.State.IDLE));
  }

  /** Starts to drain these claims at one revision. */
  public void allDraining(int from, int to, long millis) {
    List<Change> changes = new ArrayList<>();
    long revision = revision() + 1;
    for (int item = from; item < to; item++) {
      Bytes body =
          ClaimCodec.encode(new ClaimRecord("w", 1, ClaimRecord.State.OWNED).draining(millis));
      changes.add(put(key(item), body, new Position(revision, changes.size())));
    }
    commit(changes);
  }

  /** Changes one claim more often than a queue can keep changes. */
  public void flood() {
    List<Change> changes = new ArrayList<>();
    long revision = revision() + 1;
    Bytes body = ClaimCodec.encode(new ClaimRecord("w", 1, ClaimRecord.State.OWNED));
    Key key = Key.of("claim/flood");
    for (int i = 0; i < ChangeQueue.ofClaims().maxChanges(); i++) {
      changes.add(put(key, body, new Position(revision, i)));
    }
    commit(changes);
  }

  public void put(int item, ClaimRecord claim) {
    put(key(item), ClaimCodec.encode(claim));
  }

  public void put(Key key, Bytes body) {
    commit(List.of(put(key, body, new Position(revision() + 1, 0))));
  }

  public void delete(int item) {
    Fact standing = fact(item).orElseThrow();
    commit(
        List.of(
            new Change.Deleted(
                new Tombstone(standing.key(), new Position(revision() + 1, 0)),
                standing.modified())));
  }

  public Optional<Fact> fact(int item) {
    return store.latest().fact(key(item));
  }

  private Change put(Key key, Bytes body, Position at) {
    Optional<Row> standing = store.latest().row(key);
    return Change.Put.over(standing, new Fact(key, body, at.revision(), at, 1, Optional.empty()));
  }

  private void commit(List<Change> changes) {
    StoreMeta meta = store.meta();
    StoreMeta next =
        meta.changed(changes.get(0).at().revision(), meta.usage(), 0, meta.contentHash());
    store.commit(
        new LogPosition(1, store.applied().index() + 1),
        new EntryEffects(next, changes, List.of(), LeaseChanges.NONE));
    listeners.forEach(listener -> listener.committed(changes, next));
  }
}
