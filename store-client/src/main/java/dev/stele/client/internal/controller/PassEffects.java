// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.controller;

import dev.stele.client.Fact;
import dev.stele.client.FactKey;
import dev.stele.client.controller.Effect;
import dev.stele.client.controller.Effect.Seen;
import dev.stele.client.informer.InformerView;
import dev.stele.client.internal.controller.EffectLog.Entry;
import dev.stele.client.internal.controller.EffectLog.State;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Optional;

/** The effects of one reconciliation: each is recorded, run, and then recorded as done. */
final class PassEffects {
  private final EffectLog log;
  private final InformerView view;
  private final PassWrites writes;

  /** The records are those of a deleted fact of the same name, which has had no cleanup. */
  static final class RecreatedException extends RuntimeException {
    private static final long serialVersionUID = 1;

    RecreatedException(FactKey<?> key) {
      super(key + " was deleted and created again, so the deleted fact is reconciled first");
    }
  }

  PassEffects(EffectLog log, InformerView view, PassWrites writes) {
    this.log = log;
    this.view = view;
    this.writes = writes;
  }

  /** Runs the effect unless it is done for this identity, and returns its id. */
  String run(Fact<?> fact, String action, EffectIdentity identity, Effect effect) throws Exception {
    FactKey<String> record = log.key(fact.key().name(), action);
    Optional<Entry> last = lastAttempt(record, action, effect);
    if (identity.needsCleanup() && isRecreated(fact, last)) {
      if (last.isPresent()) {
        writes.put(record, last.get().body());
      }
      throw new RecreatedException(fact.key());
    }
    Optional<Entry> same = last.filter(entry -> identity.matches(entry, fact));
    if (same.isPresent() && same.get().state() == State.DONE) {
      return same.get().id();
    }
    String id = same.map(Entry::id).orElseGet(() -> identity.newId(view, fact, action, last));
    Entry open = new Entry(State.OPEN, same.map(Entry::revision).orElse(fact.modRevision()), id);
    // Once the fact is deleted, only the record can tell that the effect needs no settling.
    writes.put(
        record, (effect instanceof RepeatableEffect ? open.as(State.NOT_DONE) : open).body());
    effect.run(id);
    log.finished(open);
    writes.put(record, open.as(State.DONE).body());
    log.recorded(open);
    return id;
  }

  private Optional<Entry> entry(FactKey<String> record) {
    return writes.get(record).map(it -> Entry.parse(new String(it.body(), StandardCharsets.UTF_8)));
  }

  /**
   * Whether an earlier fact has left records that a cleanup would delete. Once this fact has one of
   * its own, a cleanup would release its resources too.
   */
  private boolean isRecreated(Fact<?> fact, Optional<Entry> last) {
    List<Entry> all =
        records(fact.key().name()).stream().flatMap(it -> entry(it).stream()).toList();
    return all.stream().noneMatch(entry -> EffectIdentity.FACT.matches(entry, fact))
        && (last.isPresent() || all.stream().anyMatch(entry -> entry.state() != State.OPEN));
  }

  private List<FactKey<String>> records(String name) {
    String prefix = log.prefix() + name + "/";
    return writes.list(ControlKind.KIND.name(), prefix).keySet().stream()
        .filter(action -> !action.contains("/"))
        .map(action -> FactKey.of(ControlKind.KIND, prefix + action))
        .toList();
  }

  /** The record of the last attempt, for any identity. */
  private Optional<Entry> lastAttempt(FactKey<String> record, String action, Effect effect)
      throws Exception {
    Optional<Entry> stored = entry(record);
    if (stored.isEmpty() || stored.get().state() != State.OPEN) {
      return stored;
    }
    Entry entry = stored.get();
    Seen seen = log.isFinished(entry) ? Seen.DONE : effect.look(entry.id());
    if (seen == Seen.UNKNOWN) {
      throw unknown(action, entry);
    }
    Entry known = entry.as(seen == Seen.DONE ? State.DONE : State.NOT_DONE);
    if (seen == Seen.DONE) {
      writes.put(record, known.body());
      log.recorded(entry);
    }
    return Optional.of(known);
  }

  /**
   * Deletes the records of a deleted fact, except those of unknown outcome.
   *
   * @param recreated whether a new fact will determine those outcomes; otherwise the key is parked
   */
  void forget(String name, boolean recreated) throws InterruptedException {
    for (FactKey<String> record : records(name)) {
      Entry entry = entry(record).orElseThrow();
      if (entry.state() != State.OPEN || log.isFinished(entry)) {
        writes.delete(record);
      } else if (!recreated) {
        throw unknown(record.name().substring(record.name().lastIndexOf('/') + 1), entry);
      }
    }
  }

  private static ParkedException unknown(String action, Entry entry) {
    return new ParkedException(
        "the outcome of the effect "
            + action
            + " with id "
            + entry.id()
            + " is unknown: check it, then call Controller.settle");
  }
}
