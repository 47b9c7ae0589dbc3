// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.controller;

import dev.stele.client.controller.Elector.ElectorStatus;
import dev.stele.client.error.UnavailableException;
import dev.stele.client.internal.controller.Readiness;
import java.time.Duration;
import java.util.List;
import java.util.Optional;

/**
 * Calls a {@link Reconciler} for each key that has changed, in one process at a time. Start the
 * same one in as many processes as you like: one leads, the others follow the facts and take over
 * at once when it stops.
 *
 * <pre>{@code
 * Controller web = store.controller("web")
 *     .of(Kinds.DESIRED, "prod/")
 *     .owns(RUNNING, "prod/")
 *     .start(pass -> {
 *       FactKey<String> running = FactKey.of(RUNNING, pass.key().name());
 *       if (pass.fact().isEmpty()) {
 *         pass.delete(running);
 *       } else {
 *         pass.put(running, "{\"replicas\":" + pass.fact().get().body().replicas() + "}");
 *       }
 *       return Next.done();
 *     });
 * }</pre>
 *
 * <p>Thread-safe.
 */
public interface Controller extends AutoCloseable {
  /** Where it stands, and which keys give it trouble. */
  ControllerStatus status();

  /**
   * Waits until the controller is {@linkplain ControllerStatus#ready ready}: its cache is loaded
   * and up to date, and it leads or can take over at once. It does not wait for reconciliations.
   *
   * @throws UnavailableException if it is not ready within {@code atMost}, is closed, or the thread
   *     is interrupted, which stays set; the message says why it is not ready
   */
  default void awaitReady(Duration atMost) {
    Readiness.await(this, atMost);
  }

  /**
   * Wakes a key from outside, for instance when another system has called.
   *
   * @param name without the kind
   * @param atLeast the pass sees a state of this revision or a later one; 0 when it does not matter
   */
  void wake(String name, long atLeast);

  /**
   * Tells what became of an effect of which nobody knew, so that its key goes on. Any process may,
   * also one that does not lead.
   *
   * @param name of the key, without the kind
   * @param action of {@link Pass#once}
   * @return false when no such effect is open
   * @throws IllegalArgumentException when {@code seen} is UNKNOWN
   * @throws IllegalStateException without {@link ControllerBuilder#effects}
   */
  boolean settle(String name, String action, Effect.Seen seen) throws InterruptedException;

  /**
   * Begins no more passes and waits up to 30 s for those that run, then interrupts them. The lease
   * is released once all have returned; if one does not, the lease is no longer renewed and
   * expires.
   */
  @Override
  void close();

  /**
   * How a controller stands.
   *
   * @param election whether it leads; LEADING for one that runs everywhere
   * @param cacheAge how old is what passes see; empty before there is anything
   * @param changes keys that wait because something has changed
   * @param bulk keys that wait for another reason, see {@link WorkQueue.Lane#BULK}
   * @param running passes that run now
   * @param failing keys that have failed {@link #FAILING} times in a row or more, at most {@link
   *     #MAX_LISTED}
   * @param stuck keys that wait for a change because a pass said so, or because their fact can't be
   *     read; at most {@link #MAX_LISTED}
   * @param ready whether the cache is loaded and up to date, and the controller leads or can take
   *     over at once
   * @param problems background steps that are failing now, and application code that hangs
   */
  record ControllerStatus(
      ElectorStatus election,
      Optional<Duration> cacheAge,
      int changes,
      int bulk,
      int running,
      List<Trouble> failing,
      List<Trouble> stuck,
      boolean ready,
      List<Problem> problems) {
    /** Failures in a row that make a key one that is failing. */
    public static final int FAILING = 10;

    /** Keys in each list. */
    public static final int MAX_LISTED = 100;

    public ControllerStatus {
      failing = List.copyOf(failing);
      stuck = List.copyOf(stuck);
      problems = List.copyOf(problems);
    }

    /** A status without problems, which is ready if there is a cache. */
    public ControllerStatus(
        ElectorStatus election,
        Optional<Duration> cacheAge,
        int changes,
        int bulk,
        int running,
        List<Trouble> failing,
        List<Trouble> stuck) {
      this(
          election,
          cacheAge,
          changes,
          bulk,
          running,
          failing,
          stuck,
          cacheAge.isPresent(),
          List.of());
    }
  }

  /**
   * What is wrong with a key.
   *
   * @param name of the key
   * @param failures in a row
   * @param reason for people
   */
  record Trouble(String name, int failures, String reason) {}
}
