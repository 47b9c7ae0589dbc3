// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.controller;

import dev.stele.client.Fact;
import dev.stele.client.kind.FactKind;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.Executor;
import java.util.function.Function;
import java.util.function.Supplier;

/**
 * A controller to be. Not thread-safe.
 *
 * @param <T> the type of the bodies of the controller's kind
 */
public interface ControllerBuilder<T> {
  /** {@link #workers} where nothing else is said. */
  int DEFAULT_WORKERS = 8;

  /** The most {@link #workers}. */
  int MAX_WORKERS = 1_000;

  /** A controller that has a name and no kind yet. */
  interface Named {
    /**
     * Reconciles the facts of {@code kind} whose names begin with {@code namePrefix}; with the
     * empty text all of them.
     */
    <T> ControllerBuilder<T> of(FactKind<T> kind, String namePrefix);
  }

  /**
   * Facts that the reconciler writes: a change of one wakes the key of the same name, also when
   * that is gone. So what is left of a deleted key is found and removed, after a restart too.
   */
  ControllerBuilder<T> owns(FactKind<?> kind, String namePrefix);

  /**
   * Facts that others write and this controller reads. A change wakes the keys that {@code names}
   * finds for the fact as it was and as it is.
   *
   * @param names the names of keys, without their kind; null counts as none. It should be fast. If
   *     it throws or blocks, the status lists a problem and only this fact's keys are not woken
   */
  <S> ControllerBuilder<T> wakes(
      FactKind<S> kind, String namePrefix, Function<? super Fact<S>, Set<String>> names);

  /**
   * Wakes what exists outside the store, now and then, so that what has no fact any more is found.
   *
   * @param every at least a second
   * @param names the names of keys. It may block. If it throws, the status lists a problem and it
   *     is retried with backoff
   */
  ControllerBuilder<T> sweep(Duration every, Supplier<Set<String>> names);

  /**
   * Lets passes do things outside the store {@link Pass#once}. They are recorded as facts of the
   * kind {@code control}, which is made if it is missing.
   */
  ControllerBuilder<T> effects();

  /**
   * Reports as this watcher which changes of the controller's own kind are reconciled: {@code stele
   * applied} and {@link dev.stele.client.Cluster#awaitApplied} tell. It has applied all that came
   * before the first change of a key that is not done, and refuses one that is stuck. One process
   * at a time has a name, so give each its own, and where one of them leads, ask for one.
   *
   * @param watcher 1 to 120 letters, digits, {@code -}, {@code _}, {@code .} and {@code /}
   * @throws IllegalArgumentException when it is none
   */
  ControllerBuilder<T> named(String watcher);

  /**
   * How many keys are reconciled at a time: 1 to {@link #MAX_WORKERS}; 8 by default.
   *
   * @throws IllegalArgumentException when it is out of that range
   */
  ControllerBuilder<T> workers(int atOnce);

  /** The least time between two passes of one key; none by default. */
  ControllerBuilder<T> pause(Duration least);

  /**
   * How long the leader's lease lives without a renewal: see {@link ElectorBuilder#ttl}.
   *
   * @throws IllegalArgumentException when it is out of range
   */
  ControllerBuilder<T> ttl(Duration ttl);

  /**
   * Runs in each process, without a lease: for what each process does for itself. It goes on while
   * the store is away, until what it sees is older than {@code maxAge}.
   */
  ControllerBuilder<T> everywhere(Duration maxAge);

  /**
   * Where passes run, one thread for each. By default on virtual threads where the JVM has them,
   * and on daemons otherwise. The executor stays yours; it is not shut down.
   */
  ControllerBuilder<T> executor(Executor executor);

  /**
   * Starts it. Returns at once. Unless it runs {@link #everywhere}, it takes part in the election
   * for the lease {@code controllers/NAME}, and reconciles while it has it.
   */
  Controller start(Reconciler<T> reconciler);
}
