// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.storage;

import dev.stele.server.core.command.EtcdCompare;
import dev.stele.server.core.command.EtcdOutcome;
import dev.stele.server.core.command.EtcdRefusal;
import dev.stele.server.core.command.EtcdStep;
import dev.stele.server.core.command.EtcdTxn;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.Position;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.NavigableMap;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;

/** etcd's semantics on unencoded keys. It keeps a full copy of the state before every change. */
final class EtcdModel {
  record Entry(Bytes key, Bytes value, long create, long mod, long version, long lease) {}

  final Set<Long> leases = new TreeSet<>();
  final NavigableMap<Position, TreeMap<Bytes, Entry>> statesBefore = new TreeMap<>();
  long revision;
  long compacted;

  /** Everything that is wrong with the last transaction. */
  final Set<EtcdRefusal> refusals = EnumSet.noneOf(EtcdRefusal.class);

  private TreeMap<Bytes, Entry> state = new TreeMap<>();
  private TreeMap<Bytes, Entry> next = state;
  private int changes;

  List<Entry> rangeBefore(Position position, Bytes key, Bytes end) {
    Position change = statesBefore.ceilingKey(position);
    return range(change == null ? state : statesBefore.get(change), key, end);
  }

  private static List<Entry> range(SortedMap<Bytes, Entry> all, Bytes key, Bytes end) {
    boolean isOpen = end.length() == 1 && end.at(0) == 0;
    return all.tailMap(key).values().stream()
        .filter(it -> end.length() == 0 ? it.key.equals(key) : isOpen || it.key.compareTo(end) < 0)
        .toList();
  }

  /** The outcome counts only if there are no {@link #refusals}. */
  EtcdOutcome apply(EtcdTxn txn) {
    begin();
    EtcdOutcome outcome = run(txn);
    if (!refusals.isEmpty()) {
      statesBefore.tailMap(Position.behind(revision)).clear();
    } else if (changes > 0) {
      state = next;
      revision++;
    }
    return outcome;
  }

  void revoke(long lease) {
    begin();
    // The lease's own fact is the first change.
    change();
    for (Entry entry : state.values()) {
      if (entry.lease == lease) {
        change();
        next.remove(entry.key);
      }
    }
    leases.remove(lease);
    state = next;
    revision++;
  }

  private void begin() {
    refusals.clear();
    next = new TreeMap<>(state);
    changes = 0;
  }

  private void change() {
    statesBefore.put(new Position(revision + 1, changes++), new TreeMap<>(next));
  }

  private EtcdOutcome run(EtcdStep step) {
    Position start = new Position(revision + 1, changes);
    boolean holds = true;
    List<EtcdOutcome> steps = new ArrayList<>();
    if (step instanceof EtcdTxn txn) {
      holds = txn.compares().stream().allMatch(this::holds);
      (holds ? txn.then() : txn.orElse()).forEach(inner -> steps.add(run(inner)));
    } else if (step instanceof EtcdStep.Put put) {
      put(put);
    } else if (step instanceof EtcdStep.Delete delete) {
      for (Entry entry : range(next, delete.key(), delete.rangeEnd())) {
        change();
        next.remove(entry.key);
      }
    } else if (step instanceof EtcdStep.Range range && range.revision() > 0) {
      if (range.revision() > revision) {
        refusals.add(EtcdRefusal.FUTURE_REVISION);
      } else if (range.revision() < compacted) {
        refusals.add(EtcdRefusal.COMPACTED);
      }
    }
    return new EtcdOutcome(start, changes - start.index(), holds, steps);
  }

  private void put(EtcdStep.Put put) {
    Entry old = next.get(put.key());
    if (put.lease() != 0 && !leases.contains(put.lease())) {
      refusals.add(EtcdRefusal.LEASE_NOT_FOUND);
    }
    if (old == null) {
      if (put.ignoreValue() || put.ignoreLease()) {
        refusals.add(EtcdRefusal.KEY_NOT_FOUND);
      }
      old = new Entry(put.key(), Bytes.EMPTY, revision + 1, 0, 0, 0);
    }
    change();
    next.put(
        put.key(),
        new Entry(
            put.key(),
            put.ignoreValue() ? old.value : put.value(),
            old.create,
            revision + 1,
            old.version + 1,
            put.ignoreLease() ? old.lease : put.lease()));
  }

  private boolean holds(EtcdCompare compare) {
    List<Entry> entries = range(state, compare.key(), compare.rangeEnd());
    return entries.isEmpty()
        ? compare.target() != EtcdCompare.Target.VALUE
            && holds(compare, new Entry(Bytes.EMPTY, Bytes.EMPTY, 0, 0, 0, 0))
        : entries.stream().allMatch(entry -> holds(compare, entry));
  }

  private static boolean holds(EtcdCompare compare, Entry entry) {
    long difference =
        switch (compare.target()) {
          case VERSION -> entry.version - compare.number();
          case CREATE -> entry.create - compare.number();
          case MOD -> entry.mod - compare.number();
          case LEASE -> entry.lease - compare.number();
          case VALUE -> entry.value.compareTo(compare.value());
        };
    return switch (compare.relation()) {
      case EQUAL -> difference == 0;
      case NOT_EQUAL -> difference != 0;
      case GREATER -> difference > 0;
      case LESS -> difference < 0;
    };
  }
}
