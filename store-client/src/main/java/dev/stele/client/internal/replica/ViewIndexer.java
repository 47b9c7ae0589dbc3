// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.replica;

import dev.stele.client.Fact;
import dev.stele.client.FactKey;
import dev.stele.client.WatchEvent;
import dev.stele.client.informer.Change;
import dev.stele.client.informer.Index;
import dev.stele.client.internal.background.ApplicationCode;
import dev.stele.client.internal.codec.Bodies;
import dev.stele.client.kind.FactKind;
import dev.stele.client.kind.Kinds;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Derives an informer's view from each replica state: the unreadable facts and the index entries.
 * Both share pages with those of the previous state. Not thread-safe.
 */
final class ViewIndexer {

  private static final FactKind<byte[]> ENTRY = Kinds.raw("index");

  private final Map<String, FactKind<?>> kinds = new HashMap<>();
  private final List<Index<?>> indexes;

  /** Whether an index may have entries of an earlier version of a fact. */
  private boolean hasLeftovers;

  ViewIndexer(Collection<FactKind<?>> selected, Collection<Index<?>> indexes) {
    selected.forEach(kind -> kinds.put(kind.name(), kind));
    this.indexes = List.copyOf(indexes);
  }

  /** Builds the view of {@code state}, which follows {@code before}. */
  DefaultInformerView show(@Nullable DefaultInformerView before, DefaultReplicaView state) {
    FactTable old = before == null ? FactTable.EMPTY : before.facts();
    if (before != null && old == state.facts()) {
      return new DefaultInformerView(state, before.broken(), before.indexes());
    }
    List<WatchEvent> broken = new ArrayList<>();
    Map<Index<?>, IndexEntries.Changes> entries = noChanges();
    FactTable wasBroken = before == null ? FactTable.EMPTY : before.broken();
    for (Change change : old.changesTo(state.facts())) {
      index(change, wasBroken, broken, entries);
    }
    Map<Index<?>, IndexEntries> found = new HashMap<>();
    entries.forEach((index, changes) -> {
      IndexEntries there = before == null ? null : before.indexes().get(index);
      found.put(index, (there == null ? IndexEntries.EMPTY : there).with(changes));
    });
    return new DefaultInformerView(state, with(wasBroken, broken), found);
  }

  private static FactTable with(FactTable there, List<WatchEvent> events) {
    return events.isEmpty() ? there : there.with(events);
  }

  private void index(
      Change change,
      FactTable wasBroken,
      List<WatchEvent> broken,
      Map<Index<?>, IndexEntries.Changes> entries) {
    if (change.before().isPresent()) {
      boolean readable = wasBroken.get(change.key().utf8()).isEmpty();
      entries.forEach((index, changes) -> {
        changes.remove(unknown(change.key()));
        Throwable thrown = forEachEntry(index, change.before().get(), changes::remove);
        // Its earlier values are unknown now. With several indexes, a broken fact may have
        // some.
        hasLeftovers |= thrown != null && (readable || indexes.size() > 1);
      });
    }
    Optional<String> reason = change.after().flatMap(fact -> add(fact, entries));
    if (reason.isPresent()) {
      Fact<byte[]> fact = change.after().orElseThrow();
      broken.add(put(fact.key(), reason.get().getBytes(StandardCharsets.UTF_8), fact));
    } else if (change.before().isPresent()) {
      broken.add(delete(FactKey.parse(ENTRY, change.key().text())));
    }
  }

  /** Whether a codec or an index function has thrown, and has not succeeded since. */
  boolean hasFailed(DefaultInformerView view) {
    return hasLeftovers || view.broken().size() > 0;
  }

  /** Rebuilds the view if a function that threw succeeds now. */
  DefaultInformerView retry(DefaultInformerView view, DefaultReplicaView state) {
    boolean rebuilds = hasLeftovers;
    for (Fact<byte[]> fault : view.broken()) {
      rebuilds =
          rebuilds
              || add(view.facts().get(fault.key().utf8()).orElseThrow(), noChanges()).isEmpty();
    }
    hasLeftovers = false;
    return rebuilds ? show(null, state) : view;
  }

  private Map<Index<?>, IndexEntries.Changes> noChanges() {
    Map<Index<?>, IndexEntries.Changes> entries = new LinkedHashMap<>();
    indexes.forEach(index -> entries.put(index, new IndexEntries.Changes()));
    return entries;
  }

  private static byte[] entry(String value, String key) {
    return (value + DefaultInformerView.SEPARATOR + key).getBytes(StandardCharsets.UTF_8);
  }

  /** Adds the entries of a fact. Returns why it cannot be used; empty when it can. */
  private Optional<String> add(Fact<byte[]> fact, Map<Index<?>, IndexEntries.Changes> entries) {
    // Codecs and indexes are application code. One bad fact must not hide the others.
    FactKind<?> kind = kinds.get(fact.key().kind().name());
    Throwable failure =
        kind == null ? null : ApplicationCode.run(() -> Bodies.decode(kind, fact.body()));
    for (Map.Entry<Index<?>, IndexEntries.Changes> index : entries.entrySet()) {
      Throwable thrown = forEachEntry(index.getKey(), fact, index.getValue()::add);
      if (thrown != null) {
        index.getValue().add(unknown(fact.key()));
        failure = failure == null ? thrown : failure;
      }
    }
    return Optional.ofNullable(failure).map(ApplicationCode::text);
  }

  /** Returns what the index function threw, or null. */
  private static @Nullable Throwable forEachEntry(
      Index<?> index, Fact<byte[]> fact, Consumer<byte[]> action) {
    return ApplicationCode.run(() ->
        valuesOf(index, fact).forEach(value -> action.accept(entry(value, fact.key().text()))));
  }

  private static byte[] unknown(FactKey<?> key) {
    byte[] text = key.utf8();
    return ByteBuffer.allocate(1 + text.length).put(DefaultInformerView.UNKNOWN).put(text).array();
  }

  private static <T> Set<String> valuesOf(Index<T> index, Fact<byte[]> fact) {
    if (!fact.key().kind().name().equals(index.kind().name())) {
      return Set.of();
    }
    return new TreeSet<>(index.valuesOf(Fact.decode(fact, index.kind())));
  }

  private static WatchEvent put(FactKey<byte[]> key, byte[] body, Fact<byte[]> of) {
    Fact<byte[]> entry =
        new Fact<>(
            key, body, of.createRevision(), of.modRevision(), of.version(), Optional.empty());
    return new WatchEvent(
        WatchEvent.Type.PUT, key, of.modRevision(), Optional.of(entry), Optional.empty());
  }

  private static WatchEvent delete(FactKey<byte[]> key) {
    return new WatchEvent(WatchEvent.Type.DELETE, key, 0, Optional.empty(), Optional.empty());
  }
}
