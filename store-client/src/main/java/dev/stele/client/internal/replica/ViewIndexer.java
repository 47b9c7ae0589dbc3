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
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * Derives an informer's view from each replica state: the unreadable facts and the index entries.
 * Both share pages with those of the previous state. Thread-safe.
 */
final class ViewIndexer {

  private static final FactKind<byte[]> ENTRY = Kinds.raw("index");

  private final Map<String, FactKind<?>> kinds = new HashMap<>();
  private final List<Index<?>> indexes;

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
    Map<Index<?>, IndexEntries.Changes> entries = new HashMap<>();
    indexes.forEach(index -> entries.put(index, new IndexEntries.Changes()));
    for (Change change : old.changesTo(state.facts())) {
      index(change, broken, entries);
    }
    Map<Index<?>, IndexEntries> found = new HashMap<>();
    entries.forEach(
        (index, changes) -> {
          IndexEntries there = before == null ? null : before.indexes().get(index);
          found.put(index, (there == null ? IndexEntries.EMPTY : there).with(changes));
        });
    return new DefaultInformerView(
        state, with(before == null ? FactTable.EMPTY : before.broken(), broken), found);
  }

  private static FactTable with(FactTable there, List<WatchEvent> events) {
    return events.isEmpty() ? there : there.with(events);
  }

  private void index(
      Change change, List<WatchEvent> broken, Map<Index<?>, IndexEntries.Changes> entries) {
    String key = change.key().text();
    Optional<String> reason = Optional.empty();
    if (change.after().isPresent()) {
      reason = fault(change.after().get());
    }
    if (reason.isPresent()) {
      Fact<byte[]> fact = change.after().get();
      broken.add(put(fact.key(), reason.get().getBytes(StandardCharsets.UTF_8), fact));
    } else if (change.before().isPresent()) {
      broken.add(delete(FactKey.parse(ENTRY, key)));
    }
    entries.forEach(
        (index, changes) -> {
          if (change.before().isPresent()) {
            changes.remove(unknown(change.key()));
            entries(index, change.before().get()).forEach(changes::remove);
          }
          change.after().ifPresent(fact -> entries(index, fact).forEach(changes::add));
        });
  }

  private static byte[] entry(String value, String key) {
    return (value + DefaultInformerView.SEPARATOR + key).getBytes(StandardCharsets.UTF_8);
  }

  /** Why a fact can't be used; empty when it can. */
  private Optional<String> fault(Fact<byte[]> fact) {
    // Codecs and indexes are application code. One bad fact must not hide the others.
    Throwable failure =
        ApplicationCode.run(
            () -> {
              FactKind<?> kind = kinds.get(fact.key().kind().name());
              if (kind != null) {
                Bodies.decode(kind, fact.body());
              }
              for (Index<?> index : indexes) {
                valuesOf(index, fact);
              }
            });
    return Optional.ofNullable(failure).map(ApplicationCode::text);
  }

  private static List<byte[]> entries(Index<?> index, Fact<byte[]> fact) {
    Set<String> values = ApplicationCode.call(() -> valuesOf(index, fact)).value();
    return values == null
        ? List.of(unknown(fact.key()))
        : values.stream().map(value -> entry(value, fact.key().text())).toList();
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
