// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.controller;

import dev.stele.client.Fact;
import dev.stele.client.informer.Change;
import dev.stele.client.internal.codec.UnreadableException;
import dev.stele.client.kind.FactKind;
import java.util.function.BiPredicate;

/** The application's test of which updates of one kind need a reconciliation. */
record ChangeFilter<S>(FactKind<S> kind, BiPredicate<? super Fact<S>, ? super Fact<S>> relevant) {
  /** Only updates are filtered: neither creates nor deletes, nor a delete and a create together. */
  static boolean isUpdate(Change change) {
    return change.before().isPresent()
        && change.after().isPresent()
        && change.before().get().createRevision() == change.after().get().createRevision();
  }

  /** Tests a series of updates. Calls application code, so it may block or throw. */
  boolean accepts(Trigger updates) {
    try {
      Fact<S> now = UnreadableException.decode(updates.latest().after().orElseThrow(), kind);
      return updates.earlier().stream()
          .anyMatch(old -> relevant.test(UnreadableException.decode(old, kind), now));
    } catch (UnreadableException e) {
      // The reconciliation reports the fact.
      return true;
    }
  }
}
