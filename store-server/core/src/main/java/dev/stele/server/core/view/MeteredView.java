// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.core.view;

import dev.stele.server.core.auth.Permissions;
import dev.stele.server.core.auth.Principal;
import dev.stele.server.core.auth.Rights;
import dev.stele.server.core.kind.LeaseState;
import dev.stele.server.core.kind.Session;
import dev.stele.server.core.kind.SessionId;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.Fact;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.KeyRange;
import dev.stele.server.core.model.Row;
import dev.stele.server.core.model.StoreMeta;
import java.util.Optional;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The store as the commands of one log entry see it. It charges every row to the entry's meter.
 *
 * <p>Compacted tombstones cannot be charged, because some replicas have already deleted them. Scans
 * hide them, and {@link GapScanner} keeps an entry from passing over them repeatedly. The store
 * must not change while this view is in use.
 */
public final class MeteredView implements View {
  /** A session keeps at most this many bytes of replies in memory. */
  private static final int SESSION_INLINE_BYTES = 16 << 10;

  private final View store;
  private final WorkMeter meter;
  private final long hiddenThrough;

  /** Made at the first scan: most entries have none. */
  private @Nullable GapScanner scanner;

  /**
   * @param chargesTombstones if false, scans hide all tombstones, which no command needs
   */
  public MeteredView(View store, WorkMeter meter, boolean chargesTombstones) {
    this.store = store;
    this.meter = meter;
    hiddenThrough = chargesTombstones ? store.meta().floor() : Long.MAX_VALUE;
  }

  @Override
  public WorkMeter meter() {
    return meter;
  }

  @Override
  public StoreMeta meta() {
    return store.meta();
  }

  @Override
  public Principal caller() {
    return store.caller();
  }

  @Override
  public Permissions permissions() {
    return store.permissions();
  }

  @Override
  public Rights granted(Principal caller) {
    return store.granted(caller);
  }

  @Override
  public Optional<Row> row(Key key) {
    Optional<Row> row = store.row(key);
    boolean exists = row.isPresent() && row.get() instanceof Fact;
    meter.visited(exists ? ((Fact) row.get()).sizeBytes() : key.bytes().length());
    return row;
  }

  @Override
  public Optional<Fact.FactHead> head(Key key) {
    Optional<Fact.FactHead> head = store.head(key);
    meter.visited(head.isPresent() ? head.get().sizeBytes() : key.bytes().length());
    return head;
  }

  @Override
  public void scan(KeyRange range, RowVisitor visitor) {
    meter.visited(0);
    if (scanner == null) {
      scanner = new GapScanner(store, hiddenThrough);
    }
    scanner.scan(
        range,
        RowVisitor.acceptingHeads(
            visitor.acceptsHeads(),
            row -> {
              meter.visited(row);
              return visitor.visit(row);
            }));
  }

  /** A command reads a session to rewrite or delete it, so this charges for the write too. */
  @Override
  public Optional<Session> session(SessionId id) {
    Optional<Session> session = store.session(id);
    long bytes = 0;
    if (session.isPresent()) {
      bytes = Math.min(session.get().sizeBytes(), SESSION_INLINE_BYTES);
      meter.retained(bytes + (long) WorkMeter.RECORD_BYTES * session.get().replies().size());
    }
    meter.visited(bytes);
    return session;
  }

  @Override
  public Bytes reply(SessionId id, long sequence) {
    // Not charged: whether a reply must be loaded differs between replicas. A command loads at most
    // one, of at most 4 KiB.
    return store.reply(id, sequence);
  }

  @Override
  public LeaseState leaseState(String name) {
    meter.visited(0);
    return store.leaseState(name);
  }

  @Override
  public void scanBound(String name, Consumer<Key> visitor) {
    meter.visited(0);
    store.scanBound(
        name,
        key -> {
          meter.visited(key.bytes().length());
          visitor.accept(key);
        });
  }

  /**
   * The store builds the index of an existing pool once per process, which is not charged. Any
   * other name costs a scan each time.
   */
  @Override
  public PoolTally pool(String pool) {
    return fact(Pools.key(pool)).isPresent() ? store.pool(pool) : KeptTally.of(this, pool);
  }
}
