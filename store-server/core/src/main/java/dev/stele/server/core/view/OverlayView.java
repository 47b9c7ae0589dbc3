// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.core.view;

import dev.stele.server.core.auth.Permissions;
import dev.stele.server.core.auth.Principal;
import dev.stele.server.core.auth.Rights;
import dev.stele.server.core.kind.LeaseChanges;
import dev.stele.server.core.kind.LeaseState;
import dev.stele.server.core.kind.PoolRange;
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
import java.util.ArrayList;
import java.util.Collections;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.NavigableSet;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** An overlay of changes on another view, which is not modified. Single-threaded. */
public final class OverlayView implements View {
  private final View base;

  /** The base view charges its own rows, and this view those that it adds. */
  private final WorkMeter meter;

  private final OverlayRows rows = new OverlayRows();

  // Each command has an overlay, and most change one row. So the maps are only made when needed.
  private Map<SessionId, SessionChange> sessions = Collections.emptyMap();
  private SortedMap<String, LeaseState> leaseStates = Collections.emptySortedMap();

  /** By lease: each key, and whether it is bound to the lease. */
  private SortedMap<String, SortedMap<Key, Boolean>> bindings = Collections.emptySortedMap();

  /** By pool, only for the pools that were requested. */
  private Map<String, OverlayTally> tallies = Collections.emptyMap();

  private StoreMeta meta;
  private Principal caller;

  /** Null until this overlay changes the permissions. */
  private @Nullable Permissions permissions;

  public OverlayView(View base) {
    this.base = base;
    this.meter = base.meter();
    this.meta = base.meta();
    this.caller = base.caller();
  }

  /** Applies {@code change}. */
  public void overlay(Change change) {
    // This runs for every put, and most commands never access a pool.
    if (!tallies.isEmpty()) {
      tally(change.row());
    }
    if (meta.hasPermissions() && change.key().kind().equals(KindNames.AUTH)) {
      permissions = permissions().after(change.row());
    }
    rows.put(change.row());
  }

  /** Updates the pool's index for {@code row}, before the row itself changes. */
  private void tally(Row row) {
    Key key = row.key();
    if (key.kind().equals(KindNames.CLAIM)) {
      Optional<OverlayTally> tally = Pools.poolOf(key).map(tallies::get);
      tally.ifPresent(known -> known.overlay(row(key), row));
    } else if (key.kind().equals(KindNames.POOL)) {
      OverlayTally tally = tallies.get(key.name());
      if (tally != null && !tally.range().equals(Pools.range(row))) {
        tallies.remove(key.name());
      }
    }
  }

  /** Applies the changes of a command. */
  public void overlay(
      List<Change> changes,
      List<SessionChange> sessionChanges,
      LeaseChanges leases,
      StoreMeta newMeta) {
    // Set first, because the feature level after the command determines what its changes mean.
    meta = newMeta;
    // Avoids iterators: this runs for each command of each entry, and these lists have at most one
    // element.
    for (int i = 0; i < changes.size(); i++) {
      overlay(changes.get(i));
    }
    for (int i = 0; i < sessionChanges.size(); i++) {
      overlay(sessionChanges.get(i));
    }
    if (!leases.isEmpty()) {
      leases.leaseStates().forEach(this::overlay);
      leases.bindings().forEach(this::overlay);
    }
  }

  private void overlay(SessionChange change) {
    if (sessions.isEmpty()) {
      sessions = new LinkedHashMap<>();
    }
    sessions.merge(change.id(), change, SessionChange::then);
  }

  /** Applies a new state of a lease. */
  public void overlay(LeaseChanges.StateChange leaseState) {
    if (leaseStates.isEmpty()) {
      leaseStates = new TreeMap<>();
    }
    leaseStates.put(leaseState.name(), leaseState.after());
  }

  /** Binds a fact to a lease, or unbinds it. */
  public void overlay(LeaseChanges.Binding binding) {
    if (bindings.isEmpty()) {
      bindings = new TreeMap<>();
    }
    bindings
        .computeIfAbsent(binding.name(), name -> new TreeMap<>())
        .put(binding.key(), binding.bound());
  }

  /** All changes of lease states and bindings on top of the base view, in order. */
  public LeaseChanges leaseChanges() {
    if (leaseStates.isEmpty() && bindings.isEmpty()) {
      return LeaseChanges.NONE;
    }
    List<LeaseChanges.StateChange> newLeaseStates = new ArrayList<>();
    leaseStates.forEach(
        (name, after) -> newLeaseStates.add(new LeaseChanges.StateChange(name, after)));
    List<LeaseChanges.Binding> newBindings = new ArrayList<>();
    bindings.forEach((name, keys) ->
        keys.forEach((key, bound) -> newBindings.add(new LeaseChanges.Binding(name, key, bound))));
    return new LeaseChanges(newLeaseStates, newBindings);
  }

  /**
   * All changes of sessions on top of the base view: one for each session, in the order of their
   * first change.
   */
  public List<SessionChange> sessionChanges() {
    return sessions.isEmpty() ? List.of() : new ArrayList<>(sessions.values());
  }

  /** Whether the row of {@code key} comes from this overlay and not from the base view. */
  public boolean covers(Key key) {
    return rows.get(key) != null;
  }

  /** The same for the state of the lease {@code name}. */
  public boolean coversLeaseState(String name) {
    return leaseStates.containsKey(name);
  }

  @Override
  public WorkMeter meter() {
    return meter;
  }

  public void setMeta(StoreMeta newMeta) {
    meta = newMeta;
  }

  public void setCaller(Principal sender) {
    caller = sender;
  }

  @Override
  public Principal caller() {
    return caller;
  }

  @Override
  public Permissions permissions() {
    return permissions == null ? base.permissions() : permissions;
  }

  @Override
  public Rights granted(Principal who) {
    return permissions == null ? base.granted(who) : permissions.of(who);
  }

  @Override
  public StoreMeta meta() {
    return meta;
  }

  @Override
  public Optional<Row> row(Key key) {
    Row overlaid = rows.get(key);
    if (overlaid == null) {
      return base.row(key);
    }
    meter.visited(overlaid);
    return Optional.of(overlaid);
  }

  @Override
  public Optional<Fact.FactHead> head(Key key) {
    return covers(key) ? View.super.head(key) : base.head(key);
  }

  @Override
  public Optional<Session> session(SessionId id) {
    SessionChange overlaid = sessions.get(id);
    return overlaid != null ? overlaid.after() : base.session(id);
  }

  @Override
  public Bytes reply(SessionId id, long sequence) {
    SessionChange overlaid = sessions.get(id);
    Optional<Bytes> reply = overlaid != null ? overlaid.reply(sequence) : Optional.empty();
    return reply.isPresent() ? reply.get() : base.reply(id, sequence);
  }

  @Override
  public LeaseState leaseState(String name) {
    LeaseState overlaid = leaseStates.get(name);
    return overlaid != null ? overlaid : base.leaseState(name);
  }

  @Override
  public void scanBound(String name, Consumer<Key> visitor) {
    SortedMap<Key, Boolean> overlaid = bindings.get(name);
    if (overlaid == null) {
      base.scanBound(name, visitor);
      return;
    }
    NavigableSet<Key> keys = new TreeSet<>();
    base.scanBound(name, keys::add);
    overlaid.forEach((key, bound) -> {
      meter.visited(key.bytes().length());
      if (bound) {
        keys.add(key);
      } else {
        keys.remove(key);
      }
    });
    keys.forEach(visitor);
  }

  @Override
  public PoolTally pool(String pool) {
    OverlayTally known = tallies.get(pool);
    if (known != null) {
      return known;
    }
    if (tallies.isEmpty()) {
      tallies = new TreeMap<>();
    }
    OverlayTally tally = newTally(pool);
    tallies.put(pool, tally);
    return tally;
  }

  private OverlayTally newTally(String pool) {
    PoolTally below = base.pool(pool);
    PoolRange range = Pools.range(this, pool);
    if (below.range().equals(range)) {
      OverlayTally tally = new OverlayTally(below);
      rows.within(Pools.claims(pool))
          .forEach((key, row) -> overlay(tally, pool, base.row(key), row));
      return tally;
    }
    // A range can only change while its pool has no claims, so most claims are in this overlay.
    OverlayTally tally = new OverlayTally(new KeptTally(pool, range));
    scan(
        Pools.claims(pool),
        row -> {
          overlay(tally, pool, Optional.empty(), row);
          return true;
        });
    return tally;
  }

  private static void overlay(OverlayTally tally, String pool, Optional<Row> before, Row row) {
    if (Pools.poolOf(row.key()).equals(Optional.of(pool))) {
      tally.overlay(before, row);
    }
  }

  @Override
  public void scan(KeyRange range, RowVisitor visitor) {
    NavigableMap<Key, Row> overlaid = rows.within(range);
    if (overlaid.isEmpty()) {
      base.scan(range, visitor);
      return;
    }
    Merge merge = new Merge(overlaid.values().iterator(), visitor);
    base.scan(range, merge);
    merge.finish();
  }

  /**
   * Merges the rows of the base view with those of the overlay. If both have a key, the overlay's
   * row counts.
   */
  private final class Merge implements RowVisitor {
    private final Iterator<Row> overlaid;
    private final RowVisitor visitor;
    private @Nullable Row next;
    private boolean wantsMore = true;

    Merge(Iterator<Row> overlaid, RowVisitor visitor) {
      this.overlaid = overlaid;
      this.visitor = visitor;
      next = overlaid.next();
    }

    @Override
    public boolean acceptsHeads() {
      return visitor.acceptsHeads();
    }

    @Override
    public boolean visit(Row row) {
      while (wantsMore && next != null && next.key().compareTo(row.key()) < 0) {
        show(next);
      }
      if (wantsMore && next != null && next.key().equals(row.key())) {
        show(next);
      } else if (wantsMore) {
        wantsMore = visitor.visit(row);
      }
      return wantsMore;
    }

    void finish() {
      while (wantsMore && next != null) {
        show(next);
      }
    }

    private void show(Row row) {
      next = overlaid.hasNext() ? overlaid.next() : null;
      meter.visited(row);
      wantsMore = visitor.visit(row);
    }
  }

  /**
   * Rows by key. Most commands write one row, and few scan what they wrote. So a single row needs
   * no map, more rows are in a hash table, and only a scan sorts them.
   */
  static final class OverlayRows {
    /** The only row. Null if there is none, or if {@link #byKey} has it and more. */
    private @Nullable Row only;

    private @Nullable Map<Key, Row> byKey;

    /** The same rows in order, after the first scan. */
    private @Nullable NavigableMap<Key, Row> ordered;

    /** Puts {@code row}, replacing any row with the same key. */
    void put(Row row) {
      if (ordered != null) {
        ordered.put(row.key(), row);
      }
      if (byKey != null) {
        byKey.put(row.key(), row);
      } else if (only == null || only.key().equals(row.key())) {
        only = row;
      } else {
        byKey = new LinkedHashMap<>();
        byKey.put(only.key(), only);
        byKey.put(row.key(), row);
        only = null;
      }
    }

    /** The row of {@code key}, or null. */
    @Nullable Row get(Key key) {
      if (byKey != null) {
        return byKey.get(key);
      }
      return only != null && only.key().equals(key) ? only : null;
    }

    /** The rows in {@code range}, in order. This is a view of them; don't write to it. */
    NavigableMap<Key, Row> within(KeyRange range) {
      if (range.isEmpty() || (only == null && byKey == null)) {
        return Collections.emptyNavigableMap();
      }
      // Keys compare by their bytes, so the bounds need not be valid keys.
      NavigableMap<Key, Row> tail = ordered().tailMap(Key.trusted(range.from()), true);
      return range.to().isPresent() ? tail.headMap(Key.trusted(range.to().get()), false) : tail;
    }

    private NavigableMap<Key, Row> ordered() {
      if (ordered == null) {
        ordered = byKey == null ? new TreeMap<>() : new TreeMap<>(byKey);
        if (only != null) {
          ordered.put(only.key(), only);
        }
      }
      return ordered;
    }
  }
}
