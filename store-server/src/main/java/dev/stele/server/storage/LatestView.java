// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.storage;

import dev.stele.server.core.auth.Permissions;
import dev.stele.server.core.auth.Principal;
import dev.stele.server.core.auth.Rights;
import dev.stele.server.core.command.EntryEffects;
import dev.stele.server.core.kind.LeaseState;
import dev.stele.server.core.kind.Session;
import dev.stele.server.core.kind.SessionChange;
import dev.stele.server.core.kind.SessionId;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.Change;
import dev.stele.server.core.model.Fact;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.KeyRange;
import dev.stele.server.core.model.KindNames;
import dev.stele.server.core.model.Row;
import dev.stele.server.core.model.StoreMeta;
import dev.stele.server.core.view.KeptTally;
import dev.stele.server.core.view.PoolTally;
import dev.stele.server.core.view.Pools;
import dev.stele.server.core.view.View;
import dev.stele.server.storage.StateVersion.RefCount;
import dev.stele.server.storage.scan.OffHeapRows;
import java.util.HashMap;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.ToLongBiFunction;
import org.jspecify.annotations.Nullable;

/**
 * The state after the last log entry, for the thread that applies entries. Only that thread changes
 * the state, so nothing changes while it reads.
 */
final class LatestView implements View {
  /** Holds the rights of about 4,000 callers without groups. */
  static final long RIGHTS_BYTES = 4L << 20;

  /** Each write replaces its session, so a larger cache does not keep sessions longer. */
  private static final long SESSION_BYTES = 8L << 20;

  /** Objects of this size die young. Small facts are also cached off the heap. */
  private static final long ROW_OBJECT_BYTES = 128L << 10;

  /** The rows of a wider entry would only push each other out of the cache. */
  private static final int WIDE_CHANGES = 4_096;

  private final RowCache<Key, Row> rows;
  private final OffHeapRows offHeapRows;
  private final RowCache<SessionId, Session> sessions;

  // Created once: without C2, each capturing lambda costs a call into the JVM.
  private final Function<Key, Optional<Row>> loadRow = this::load;

  @SuppressWarnings("UnnecessaryLambda")
  private final Function<SessionId, Optional<Session>> loadSession =
      id -> ask(view -> view.session(id));

  @SuppressWarnings("UnnecessaryLambda")
  private final Function<Principal, Optional<Rights>> loadRights =
      caller -> Optional.of(permissions().of(caller));

  private final Map<String, KeptTally> tallies = new HashMap<>();

  /** What the callers of recent commands may do, by the present permissions. */
  private final RowCache<Principal, Rights> rights =
      new RowCache<>(RIGHTS_BYTES, (who, its) -> who.heapBytes() + its.orElseThrow().heapBytes());

  private volatile long callerBytes;
  private @Nullable Permissions permissions;
  private final RefCount uses;
  private final MemTables memTables;

  /**
   * @param cacheBytes for rows that are often read and written
   * @param uses of the store
   */
  LatestView(long cacheBytes, RefCount uses, MemTables memTables) {
    long objectBytes = Math.min(cacheBytes, ROW_OBJECT_BYTES);
    offHeapRows = new OffHeapRows(cacheBytes - objectBytes);
    rows = new RowCache<>(objectBytes, LatestView::rowBytes);
    sessions = new RowCache<>(cacheBytes == 0 ? 0 : SESSION_BYTES, LatestView::sessionBytes);
    this.uses = uses;
    this.memTables = memTables;
  }

  private Optional<Row> load(Key key) {
    Row cached = offHeapRows.get(key);
    if (cached != null) {
      return Optional.of(cached);
    }
    Optional<Row> stored = ask(view -> view.row(key));
    offHeapRows.put(key, stored);
    return stored;
  }

  /** Any thread. */
  OffHeapRows offHeapRows() {
    return offHeapRows;
  }

  private static long rowBytes(Key key, Optional<Row> row) {
    long body = row.isPresent() && row.get() instanceof Fact fact ? fact.body().length() : 0;
    return key.bytes().length() + body;
  }

  private static long sessionBytes(SessionId id, Optional<Session> session) {
    return SessionId.BYTES + (session.isPresent() ? session.get().heapBytes() : 0);
  }

  /** Updates the caches. Call before snapshots can see the effects. */
  void committed(EntryEffects effects) {
    boolean isWide = effects.changes().size() > WIDE_CHANGES;
    for (int i = 0; i < effects.changes().size(); i++) {
      Change change = effects.changes().get(i);
      Optional<Row> written = Optional.of(change.row());
      if (offHeapRows.put(change.key(), written) || isWide) {
        rows.remove(change.key());
      } else {
        rows.put(change.key(), written);
      }
      tally(change.row());
      if (change.key().kind().equals(KindNames.AUTH) && effects.meta().hasPermissions()) {
        // The entry that raises the level may also delete facts that users had of this kind. So the
        // first permissions are read from the store.
        permissions =
            permissions == null || permissions == Permissions.NONE
                ? null
                : permissions.after(change.row());
        rights.clear();
      }
    }
    for (int i = 0; i < effects.sessions().size(); i++) {
      SessionChange change = effects.sessions().get(i);
      sessions.put(change.id(), change.after());
    }
    callerBytes = sessions.sizeBytes() + rights.sizeBytes();
  }

  /** The heap of the cached sessions and rights, as of the last entry. Any thread. */
  long callerBytes() {
    return callerBytes;
  }

  private void tally(Row row) {
    Key key = row.key();
    if (key.kind().equals(KindNames.CLAIM)) {
      Optional<KeptTally> tally = Pools.poolOf(key).map(tallies::get);
      tally.ifPresent(known -> known.set(row));
    } else if (key.kind().equals(KindNames.POOL)) {
      KeptTally tally = tallies.get(key.name());
      boolean stays =
          tally != null && row instanceof Fact && tally.range().equals(Pools.range(row));
      if (!stays) {
        tallies.remove(key.name());
      }
    }
  }

  /**
   * {@inheritDoc}
   *
   * <p>The claims are counted when the pool is first asked for. The index is kept as long as the
   * pool exists. All indexes together take about 190 bytes for each claim and 8 KiB for each range.
   */
  @Override
  public PoolTally pool(String pool) {
    KeptTally known = tallies.get(pool);
    if (known != null) {
      return known;
    }
    KeptTally tally = KeptTally.of(this, pool);
    if (fact(Pools.key(pool)).isPresent()) {
      tallies.put(pool, tally);
    }
    return tally;
  }

  @Override
  public Permissions permissions() {
    if (permissions == null) {
      permissions = View.super.permissions();
    }
    return permissions;
  }

  @Override
  public Rights granted(Principal caller) {
    return rights.row(caller, loadRights).orElseThrow();
  }

  @Override
  public StoreMeta meta() {
    if (uses.ended()) {
      throw new IllegalStateException(RocksStateStore.NAME + " is closed");
    }
    return memTables.current().meta();
  }

  @Override
  public Optional<Row> row(Key key) {
    uses.beginOrThrow(RocksStateStore.NAME);
    try {
      return rows.row(key, loadRow);
    } finally {
      uses.done();
    }
  }

  @Override
  public Optional<Fact.FactHead> head(Key key) {
    uses.beginOrThrow(RocksStateStore.NAME);
    try {
      Row row = offHeapRows.get(key);
      row = row == null ? ask(view -> view.rowOrHead(key)).orElse(null) : row;
      return switch (row) {
        case Fact fact -> Optional.of(Fact.FactHead.of(fact));
        case Fact.FactHead head -> Optional.of(head);
        case Row.Tombstone _ -> Optional.empty();
        case null -> Optional.empty();
      };
    } finally {
      uses.done();
    }
  }

  @Override
  public Optional<Session> session(SessionId id) {
    uses.beginOrThrow(RocksStateStore.NAME);
    try {
      return sessions.row(id, loadSession);
    } finally {
      uses.done();
    }
  }

  @Override
  public Bytes reply(SessionId id, long sequence) {
    uses.beginOrThrow(RocksStateStore.NAME);
    try {
      return ask(view -> view.reply(id, sequence));
    } finally {
      uses.done();
    }
  }

  @Override
  public void scan(KeyRange range, RowVisitor visitor) {
    scan(range, 0, visitor);
  }

  @Override
  public void scan(KeyRange range, long revision, RowVisitor visitor) {
    uses.beginOrThrow(RocksStateStore.NAME);
    try {
      if (!range.isSingle()) {
        memTables.beforeWideCommand();
      }
      boolean unused =
          ask(view -> {
            view.scan(range, revision, visitor);
            return true;
          });
    } finally {
      uses.done();
    }
  }

  @Override
  public LeaseState leaseState(String name) {
    uses.beginOrThrow(RocksStateStore.NAME);
    try {
      return ask(view -> view.leaseState(name));
    } finally {
      uses.done();
    }
  }

  @Override
  public void scanBound(String name, Consumer<Key> visitor) {
    uses.beginOrThrow(RocksStateStore.NAME);
    try {
      memTables.beforeWideCommand();
      boolean unused =
          ask(view -> {
            view.scanBound(name, visitor);
            return true;
          });
    } finally {
      uses.done();
    }
  }

  /**
   * Queries the current state. A flush or a reclaim may replace that state at any moment, so it is
   * pinned during the query.
   */
  private <T> T ask(Function<MergedView, T> query) {
    StateVersion pinned = memTables.use();
    try {
      return query.apply(pinned.view());
    } finally {
      pinned.uses().done();
    }
  }

  /**
   * Caches rows that commands recently read or wrote, and also which keys have no row. Its size is
   * limited in bytes. A command reads the row of a key more than once, and controllers write the
   * same facts again and again. A cached row costs a tenth of one from RocksDB.
   *
   * <p>Only the writing thread uses it and reports every change to it, so the cache is always up to
   * date.
   */
  static final class RowCache<K, V> {
    /**
     * The bytes of an entry without its content: map node, key, row, optional and array headers.
     */
    private static final int ENTRY_OVERHEAD_BYTES = 256;

    private final LinkedHashMap<K, Optional<V>> rows = new LinkedHashMap<>(1024, 0.75f, true);
    private final long maxBytes;
    private final ToLongBiFunction<K, Optional<V>> payloadBytes;
    private long bytes;

    /**
     * @param payloadBytes approximate size of a key and its row
     */
    RowCache(long maxBytes, ToLongBiFunction<K, Optional<V>> payloadBytes) {
      this.maxBytes = maxBytes;
      this.payloadBytes = payloadBytes;
    }

    /** The row of {@code key}. Calls {@code elsewhere} if it is not cached. */
    Optional<V> row(K key, Function<K, Optional<V>> elsewhere) {
      Optional<V> known = rows.get(key);
      if (known != null) {
        return known;
      }
      Optional<V> found = elsewhere.apply(key);
      put(key, found);
      return found;
    }

    /** Stores the new row of {@code key}. */
    void put(K key, Optional<V> row) {
      Optional<V> before = rows.put(key, row);
      if (before != null) {
        bytes -= sizeBytes(key, before);
      }
      bytes += sizeBytes(key, row);
      if (bytes > maxBytes) {
        dropEldest();
      }
    }

    void remove(K key) {
      Optional<V> before = rows.remove(key);
      if (before != null) {
        bytes -= sizeBytes(key, before);
      }
    }

    void clear() {
      rows.clear();
      bytes = 0;
    }

    private void dropEldest() {
      Iterator<Map.Entry<K, Optional<V>>> eldest = rows.entrySet().iterator();
      while (bytes > maxBytes) {
        Map.Entry<K, Optional<V>> entry = eldest.next();
        bytes -= sizeBytes(entry.getKey(), entry.getValue());
        eldest.remove();
      }
    }

    long sizeBytes() {
      return bytes;
    }

    private long sizeBytes(K key, Optional<V> row) {
      return ENTRY_OVERHEAD_BYTES + payloadBytes.applyAsLong(key, row);
    }
  }
}
