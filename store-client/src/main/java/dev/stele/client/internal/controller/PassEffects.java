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
import java.util.Optional;

/** The effects of one reconciliation: each is recorded, run, and then recorded as done. */
final class PassEffects {
  private final EffectLog log;
  private final InformerView view;
  private final PassWrites writes;

  PassEffects(EffectLog log, InformerView view, PassWrites writes) {
    this.log = log;
    this.view = view;
    this.writes = writes;
  }

  /** Runs the effect unless it is done for this identity, and returns its id. */
  String run(Fact<?> fact, String action, EffectIdentity identity, Effect effect) throws Exception {
    FactKey<String> record = log.key(fact.key().name(), action);
    Optional<Entry> last = lastAttempt(record, action, effect);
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

  /** The record of the last attempt, for any identity. */
  private Optional<Entry> lastAttempt(FactKey<String> record, String action, Effect effect)
      throws Exception {
    Optional<Entry> stored =
        writes.get(record).map(it -> Entry.parse(new String(it.body(), StandardCharsets.UTF_8)));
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

  /** Deletes the records of a deleted fact. An OPEN record parks the key instead. */
  void forget(String name) throws InterruptedException {
    for (Fact<String> record : log.of(name, view)) {
      Entry entry = Entry.parse(record.body());
      if (entry.state() == State.OPEN && !log.isFinished(entry)) {
        String text = record.key().name();
        throw unknown(text.substring(text.lastIndexOf('/') + 1), entry);
      }
      writes.delete(record.key());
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
