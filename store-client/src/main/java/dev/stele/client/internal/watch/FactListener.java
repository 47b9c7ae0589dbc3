// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.watch;

import dev.stele.client.Fact;
import dev.stele.client.FactEvent;
import dev.stele.client.FactKey;
import dev.stele.client.WatchBatch;
import dev.stele.client.WatchEvent;
import dev.stele.client.WatchInitial;
import dev.stele.client.WatchListener;
import dev.stele.client.internal.check.Names;
import dev.stele.client.kind.FactKind;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Consumer;
import org.slf4j.LoggerFactory;

/**
 * Passes events to a consumer one at a time. Facts of the initial state arrive as puts. The
 * consumer cannot see that the initial state starts again, so it then gets only the difference:
 * puts of what changed, and deletes of what is gone.
 */
public final class FactListener<T> implements WatchListener {
  private final FactKind<T> kind;
  private final Consumer<? super FactEvent<T>> listener;
  private final boolean deletes;
  private final boolean keepsKeys;

  /** The revision of each fact that the consumer has, while an initial state may still follow. */
  private Map<FactKey<byte[]>, Long> delivered = new LinkedHashMap<>();

  /** Those of them that the current initial state has not listed yet. */
  private Map<FactKey<byte[]>, Long> unconfirmed = new LinkedHashMap<>();

  /** The consumer may have facts from before this watch, whose deletes no difference can show. */
  private boolean missesDeletes;

  /**
   * A listener for one watch.
   *
   * @param deletes whether the consumer wants deletes
   * @param restarts whether another initial state may follow a complete one
   */
  public FactListener(
      FactKind<T> kind,
      Consumer<? super FactEvent<T>> listener,
      boolean deletes,
      boolean restarts) {
    Names.prefix(kind.name(), "");
    this.kind = kind;
    this.listener = Objects.requireNonNull(listener, "listener");
    this.deletes = deletes;
    // Without deletes, the keys would only accumulate.
    this.keepsKeys = restarts && deletes;
  }

  /** Call before the watch starts, if it starts without an initial state. */
  void startsMidway() {
    missesDeletes = deletes;
  }

  @Override
  public void onInitial(WatchInitial page) {
    if (missesDeletes) {
      missesDeletes = false;
      LoggerFactory.getLogger(FactListener.class)
          .atWarn()
          .log(
              "a watch of kind "
                  + kind.name()
                  + " restarts at revision "
                  + page.revision()
                  + " after a compaction, and misses the deletes of facts that it has not"
                  + " delivered; start it with fromInitialState, or without restartWhenCompacted");
    }
    if (page.first()) {
      unconfirmed.putAll(delivered);
      delivered = new LinkedHashMap<>();
    }
    for (Fact<byte[]> fact : page.facts()) {
      Long before = unconfirmed.remove(fact.key());
      delivered.put(fact.key(), fact.modRevision());
      if (before == null || before != fact.modRevision()) {
        announce(WatchEvent.Type.PUT, fact.key(), fact.modRevision(), Optional.of(fact));
      }
    }
    if (page.last()) {
      if (deletes) {
        unconfirmed
            .keySet()
            .forEach(
                key -> announce(WatchEvent.Type.DELETE, key, page.revision(), Optional.empty()));
      }
      unconfirmed = new LinkedHashMap<>();
      delivered = keepsKeys ? delivered : new LinkedHashMap<>();
    }
  }

  @Override
  public void onBatch(WatchBatch batch) {
    for (WatchEvent event : batch.events()) {
      if (keepsKeys && event.type() == WatchEvent.Type.PUT) {
        delivered.put(event.key(), event.revision());
      } else if (keepsKeys) {
        delivered.remove(event.key());
      }
      listener.accept(new FactEvent<>(kind, event));
    }
  }

  private void announce(
      WatchEvent.Type type, FactKey<byte[]> key, long revision, Optional<Fact<byte[]>> fact) {
    listener.accept(
        new FactEvent<>(kind, new WatchEvent(type, key, revision, fact, Optional.empty())));
  }
}
