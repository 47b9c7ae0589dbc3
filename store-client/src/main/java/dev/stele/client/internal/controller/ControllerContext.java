// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.controller;

import dev.stele.client.Facts;
import dev.stele.client.controller.Reconciler;
import dev.stele.client.informer.Informer;
import dev.stele.client.internal.concurrent.Scheduler;
import dev.stele.client.kind.FactKind;
import io.micrometer.observation.ObservationRegistry;
import java.time.Duration;
import java.util.Optional;
import java.util.Set;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

/**
 * What all terms of a controller share.
 *
 * @param facts without a guard
 * @param queues makes the queue of a term
 * @param lastRevision the highest that any answer to this client has told
 * @param watcher makes the named watch that reports what is reconciled; empty without a name
 */
record ControllerContext<T>(
    Spec<T> spec,
    Reconciler<T> reconciler,
    Informer informer,
    Facts facts,
    Scheduler time,
    WorkThreads threads,
    Supplier<KeyQueue<String>> queues,
    LongSupplier lastRevision,
    Optional<ReconcileReports.Watches> watcher,
    ObservationRegistry observations) {
  /**
   * What the application has said.
   *
   * @param sources what wakes which key
   * @param workers passes at a time
   * @param pause between two passes of one key
   * @param sweep what exists outside; empty when nobody looks for that
   * @param effects where they are recorded; empty when there are none
   */
  record Spec<T>(
      String name,
      FactKind<T> kind,
      KeySources sources,
      int workers,
      Duration pause,
      Optional<Sweep> sweep,
      Optional<EffectLog> effects) {}

  /** The subject of log lines. */
  String owner() {
    return "controller " + spec.name();
  }

  /** Names of what exists outside, looked for now and then. */
  record Sweep(Duration every, Supplier<Set<String>> names) {}
}
