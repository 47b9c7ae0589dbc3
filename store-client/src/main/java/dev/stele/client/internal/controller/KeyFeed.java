// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.controller;

import dev.stele.client.Fact;
import dev.stele.client.controller.Problem;
import dev.stele.client.controller.WorkQueue.Lane;
import dev.stele.client.informer.Change;
import dev.stele.client.internal.background.BackgroundSteps;
import dev.stele.client.internal.controller.KeySources.Names;
import dev.stele.client.internal.replica.Informers;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.Iterator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Finds the keys to reconcile, and queues each in the term of its shard: all keys when a term
 * opens, and then those of changes and sweeps. The application's functions run once for all shards,
 * and only while a term is open. Thread-safe; no lock is held during calls to other components.
 */
final class KeyFeed {
  /** How many facts are scanned before the first of their keys are reconciled. */
  private static final int FIRST_KEYS = 1_000;

  /** Terms of shards that open within this time share one scan of the cache. */
  private static final long GATHER_NANOS = TimeUnit.MILLISECONDS.toNanos(20);

  /** Missed changes requeue all keys at most this often. */
  private static final long RESCAN_NANOS = TimeUnit.SECONDS.toNanos(30);

  private final ControllerContext<?> context;
  private final Map<Integer, ControllerTerm<?>> terms = new ConcurrentHashMap<>();
  private final Map<Integer, ControllerTerm<?>> unscanned = new HashMap<>();

  @SuppressWarnings("UnnecessaryLambda") // WakeFunctions merges the changes of one instance
  private final BiConsumer<Set<String>, String> onChange =
      (names, traceparent) -> route(terms, names, Lane.CHANGE, traceparent);

  private volatile @Nullable Functions functions;
  private boolean rescanDue;
  private long nextRescanNanos;

  /** The callers of the application's functions. */
  private record Functions(BackgroundSteps steps, WakeFunctions wakes, Optional<Sweeper> sweeper) {}

  KeyFeed(ControllerContext<?> context) {
    this.context = context;
    this.nextRescanNanos = context.time().nanoTime();
  }

  /**
   * Changes reach this term from now on. Earlier ones are included in the state that is scanned.
   */
  void add(int shard, ControllerTerm<?> term) {
    boolean first;
    synchronized (this) {
      if (functions == null) {
        functions = newFunctions();
      }
      terms.put(shard, term);
      first = unscanned.isEmpty();
      unscanned.put(shard, term);
    }
    if (context.spec().shards() == 0) {
      scan();
    } else if (first) {
      context.time().schedule(GATHER_NANOS, this::scan);
    }
  }

  private Functions newFunctions() {
    BackgroundSteps steps = new BackgroundSteps(context.owner(), context.time());
    return new Functions(
        steps,
        new WakeFunctions(context, steps, this::unmapped),
        context.spec().sweep().map(it -> new Sweeper(context, it, steps, this::sweepReceiver)));
  }

  /** A term that opens during a sweep gets another, which has all that the last owner left. */
  private Consumer<Names> sweepReceiver() {
    List<ControllerTerm<?>> open = List.copyOf(terms.values());
    return names -> {
      open.forEach(term -> term.swept(names.valid(), names.complete()));
      route(terms, names.valid(), Lane.BULK, "");
    };
  }

  void remove(int shard, ControllerTerm<?> term) {
    Functions last = null;
    synchronized (this) {
      unscanned.remove(shard, term);
      if (terms.remove(shard, term) && terms.isEmpty()) {
        last = functions;
        functions = null;
      }
    }
    if (last != null) {
      last.wakes().close();
      last.sweeper().ifPresent(Sweeper::close);
    }
  }

  /**
   * Adds each key once, in batches, so that the first reconciliations need not wait for the last
   * key.
   */
  private void scan() {
    Map<Integer, ControllerTerm<?>> opened;
    Functions now;
    synchronized (this) {
      opened = Map.copyOf(unscanned);
      unscanned.clear();
      now = functions;
    }
    if (now == null || opened.isEmpty()) {
      return;
    }
    Set<String> added = ConcurrentHashMap.newKeySet();
    BiConsumer<Set<String>, String> once =
        (names, none) -> route(opened, names.stream().filter(added::add).toList(), Lane.BULK, "");
    List<Change> some = new ArrayList<>();
    for (Iterator<Fact<byte[]>> facts = Informers.readOnly(context.informer().view()).iterator();
        facts.hasNext(); ) {
      Fact<byte[]> fact = facts.next();
      some.add(new Change(fact.key(), Optional.empty(), Optional.of(fact)));
      if (some.size() == FIRST_KEYS || !facts.hasNext()) {
        wakeKeysOf(some, now, once);
        some.clear();
      }
    }
    now.sweeper().ifPresent(Sweeper::sweep);
  }

  /** A scan queues all keys anyway. */
  private void unmapped(BiConsumer<Set<String>, String> receiver) {
    if (receiver == onChange) {
      missed();
    }
  }

  /** A change is unknown or cannot be mapped, so any key might depend on it. */
  synchronized void missed() {
    if (!rescanDue && functions != null) {
      rescanDue = true;
      context
          .time()
          .schedule(
              Math.max(GATHER_NANOS, nextRescanNanos - context.time().nanoTime()), this::rescan);
    }
  }

  private void rescan() {
    Functions now = functions;
    // Scans do not merge, so those that take longer than their interval would pile up.
    if (now != null && now.wakes().isScanning()) {
      context.time().schedule(WakeFunctions.SLOW_NANOS, this::rescan);
      return;
    }
    synchronized (this) {
      rescanDue = false;
      nextRescanNanos = context.time().nanoTime() + RESCAN_NANOS;
      unscanned.putAll(terms);
    }
    scan();
  }

  /** Handles changes from the informer. */
  void changed(List<Change> changes) {
    Functions now = functions;
    if (now != null) {
      wakeKeysOf(changes, now, onChange);
    }
  }

  private void wakeKeysOf(
      List<Change> changes, Functions now, BiConsumer<Set<String>, String> wake) {
    Set<String> owned = new LinkedHashSet<>();
    for (Change change : changes) {
      if (context.spec().sources().isOwned(change.key())) {
        String name = change.key().name();
        owned.add(name);
        ControllerTerm<?> traced =
            change.traceparent().isEmpty() ? null : terms.get(context.spec().shardOf(name));
        if (traced != null) {
          traced.trace(List.of(name), change.traceparent());
        }
      }
    }
    wake.accept(owned, "");
    now.wakes().add(changes, wake, wake != onChange);
  }

  private void route(
      Map<Integer, ControllerTerm<?>> to, Collection<String> names, Lane lane, String traceparent) {
    Map<Integer, List<String>> byShard = new TreeMap<>();
    for (String name : names) {
      byShard.computeIfAbsent(context.spec().shardOf(name), shard -> new ArrayList<>()).add(name);
    }
    byShard.forEach(
        (shard, own) -> {
          ControllerTerm<?> term = to.get(shard);
          if (term != null) {
            term.trace(own, traceparent);
            term.add(own, lane);
          }
        });
  }

  void interruptHungSweep() {
    Optional.ofNullable(functions).flatMap(Functions::sweeper).ifPresent(Sweeper::detectHung);
  }

  List<Problem> problems() {
    Functions now = functions;
    return now == null ? List.of() : now.steps().problems();
  }
}
