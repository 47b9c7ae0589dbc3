// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.controller;

import dev.stele.client.Fact;
import dev.stele.client.FactKey;
import dev.stele.client.Selector;
import dev.stele.client.informer.InformerBuilder;
import dev.stele.client.internal.background.ApplicationCode;
import dev.stele.client.internal.codec.UnreadableException;
import dev.stele.client.kind.FactKind;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The facts that a controller selects, and which of its keys each fact maps to. Read-only once
 * populated.
 */
final class KeySources {
  private final FactKind<?> kind;
  private final String namePrefix;
  private final List<Source> sources = new ArrayList<>();

  /**
   * Creates the sources of one controller.
   *
   * @param kind the controller's own kind
   * @param namePrefix the common prefix of its key names
   */
  KeySources(FactKind<?> kind, String namePrefix) {
    this.kind = kind;
    this.namePrefix = namePrefix;
    ownNames(kind, namePrefix);
  }

  /** Facts that belong to the key of the same name. */
  void ownNames(FactKind<?> selected, String prefix) {
    sources.add(new Source(selected, prefix, null));
  }

  /** Facts that belong to the keys that {@code names} finds. */
  <S> void names(
      FactKind<S> selected, String prefix, Function<? super Fact<S>, Set<String>> names) {
    sources.add(
        new Source(
            selected, prefix, fact -> names.apply(UnreadableException.decode(fact, selected))));
  }

  /**
   * A selection of facts.
   *
   * @param mapping application code; null if a fact maps to the key of the same name
   */
  private record Source(
      FactKind<?> kind, String prefix, @Nullable Function<Fact<byte[]>, Set<String>> mapping) {
    boolean has(FactKey<?> key) {
      return key.text().startsWith(kind.name() + "/" + prefix);
    }
  }

  /**
   * Names that application code returned.
   *
   * @param valid those that are keys of this controller
   * @param failure why some or all are missing; null if none is
   * @param complete whether it is certain that no valid name is missing
   */
  record Names(Set<String> valid, @Nullable Throwable failure, boolean complete) {}

  void select(InformerBuilder informer) {
    sources.forEach(source -> informer.select(source.kind(), source.prefix()));
  }

  /** Whether the controller selects facts of this kind. */
  boolean selects(FactKind<?> other) {
    return sources.stream().anyMatch(source -> source.kind().name().equals(other.name()));
  }

  /** Whether a fact belongs to the controller's key of the same name. */
  boolean isOwned(FactKey<?> fact) {
    for (Source source : sources) {
      if (source.mapping() == null && source.has(fact)) {
        return isOurs(fact.name());
      }
    }
    return false;
  }

  /** Whether application code finds the keys of a fact. */
  boolean isMapped(FactKey<?> fact) {
    for (Source source : sources) {
      if (source.mapping() != null && source.has(fact)) {
        return true;
      }
    }
    return false;
  }

  /** The keys that application code finds for a fact. May block. */
  Names mapped(Optional<Fact<byte[]>> fact) {
    Set<String> all = new LinkedHashSet<>();
    Throwable failure = null;
    for (Source source : sources) {
      Function<Fact<byte[]>, Set<String>> mapping = source.mapping();
      if (mapping != null && fact.isPresent() && source.has(fact.get().key())) {
        Names some = ours(() -> mapping.apply(fact.get()));
        all.addAll(some.valid());
        failure = failure == null ? some.failure() : failure;
      }
    }
    return new Names(all, failure, failure == null);
  }

  /**
   * Gets names from application code. Null means none, and an invalid name does not affect the
   * others.
   */
  Names ours(Callable<@Nullable Set<String>> code) {
    Set<String> valid = new LinkedHashSet<>();
    AtomicReference<RuntimeException> invalid = new AtomicReference<>();
    Throwable failure =
        ApplicationCode.run(
            () -> {
              for (String name : Objects.requireNonNullElse(code.call(), Set.<String>of())) {
                try {
                  if (isOurs(Objects.requireNonNull(name, "a name is null"))) {
                    valid.add(FactKey.of(kind, name).name());
                  }
                } catch (RuntimeException e) {
                  invalid.set(e);
                }
              }
            });
    return new Names(valid, failure == null ? invalid.get() : failure, failure == null);
  }

  /** Selects the facts that are the controller's keys. */
  Selector own() {
    return Selector.prefix(kind.name() + "/" + namePrefix);
  }

  /** Whether a key of this name is one of the controller's. */
  boolean isOurs(String name) {
    return name.startsWith(namePrefix);
  }
}
