// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.core.auth;

import dev.stele.server.core.model.PersistentMap;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Records of one type by name, which can also be found by the terms that they contain. Immutable.
 */
final class RecordIndex<R> {
  private final Function<R, List<String>> terms;
  private final PersistentMap<R> records;

  /** The names of the records that contain a term. */
  private final PersistentMap<List<String>> byTerm;

  private RecordIndex(
      Function<R, List<String>> terms,
      PersistentMap<R> records,
      PersistentMap<List<String>> byTerm) {
    this.terms = terms;
    this.records = records;
    this.byTerm = byTerm;
  }

  /** An empty index. {@code terms} returns the terms that a record contains. */
  static <R> RecordIndex<R> by(Function<R, List<String>> terms) {
    return new RecordIndex<>(terms, PersistentMap.empty(), PersistentMap.empty());
  }

  int size() {
    return records.size();
  }

  Optional<R> get(String name) {
    return records.get(name);
  }

  Collection<R> all() {
    return records.toMap().values();
  }

  /** The names of the records that contain {@code term}. */
  List<String> containing(String term) {
    return byTerm.get(term).orElse(List.of());
  }

  /** The greatest term that is not greater than {@code term}; null if there is none. */
  @Nullable String floorTerm(String term) {
    return byTerm.floorKey(term);
  }

  RecordIndex<R> with(String name, R record) {
    RecordIndex<R> others = without(name);
    PersistentMap<List<String>> next = others.byTerm;
    for (String term : terms.apply(record)) {
      List<String> names = new ArrayList<>(next.get(term).orElse(List.of()));
      if (!names.contains(name)) {
        names.add(name);
        next = next.with(term, List.copyOf(names));
      }
    }
    return new RecordIndex<>(terms, others.records.with(name, record), next);
  }

  RecordIndex<R> without(String name) {
    Optional<R> before = records.get(name);
    if (before.isEmpty()) {
      return this;
    }
    PersistentMap<List<String>> next = byTerm;
    for (String term : terms.apply(before.get())) {
      List<String> names = new ArrayList<>(next.get(term).orElse(List.of()));
      names.remove(name);
      next = names.isEmpty() ? next.without(term) : next.with(term, List.copyOf(names));
    }
    return new RecordIndex<>(terms, records.without(name), next);
  }
}
