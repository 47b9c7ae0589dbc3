// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.controller;

import dev.stele.client.Fact;
import dev.stele.client.FactFilter;
import dev.stele.client.informer.Index;
import dev.stele.client.informer.InformerView;
import dev.stele.client.kind.FactKind;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.Executor;
import java.util.function.BiFunction;
import java.util.function.BiPredicate;
import java.util.function.Function;
import java.util.function.Supplier;

/**
 * Configures and starts a {@link Controller}. Not thread-safe.
 *
 * @param <T> the type of the bodies of the controller's kind
 */
public interface ControllerBuilder<T> {
  /** The default number of {@link #workers}. */
  int DEFAULT_WORKERS = 8;

  /** The maximum number of {@link #workers}. */
  int MAX_WORKERS = 1_000;

  /** The maximum number of {@link #shards}. */
  int MAX_SHARDS = 256;

  /** The first step of the builder, which selects the controller's kind. */
  interface Named {
    /**
     * Reconciles the facts of {@code kind} whose names begin with {@code namePrefix}. An empty
     * prefix selects all of them.
     */
    <T> ControllerBuilder<T> of(FactKind<T> kind, String namePrefix);
  }

  /**
   * Reconciles only the keys whose facts match {@code filter}, such as the instances of one host.
   * The server evaluates it, for every selection of the controller's kind. Several calls are
   * combined with "and".
   *
   * <p>Controllers with the same name and different filters share the keys, and each filter has a
   * leader of its own. A key that stops matching is <b>handed over</b>, and not cleaned up: the
   * controller whose filter now matches continues with the key's children, owned facts, effects and
   * resources. That controller waits until this one has released the key, or else for at least
   * {@link #ttl} and until this one has no lease. So if two filters match a fact, the second
   * controller lists the key as stuck.
   *
   * <p>If no controller takes the key, this one checks every 30 s whether it has been deleted, and
   * then cleans it up. A fact on which the filter cannot be evaluated is neither reconciled nor
   * handed over, and the status lists a problem.
   *
   * <p>It cannot be combined with {@link #withoutCleanup} or {@link #everywhere}. The controller
   * needs the permissions to read and write the leases that begin with {@code controllers/NAME/},
   * and to read the lease {@code controllers/NAME}.
   */
  ControllerBuilder<T> where(FactFilter filter);

  /**
   * Caches only the matching facts of a kind that {@link #owns} or {@link #wakes} selects. Without
   * it, each process caches those facts for all keys. The other facts are absent from {@link
   * Pass#view}, but a key can still write its own owned fact.
   *
   * @param kind not a kind of {@link #children}. An owned kind needs a filter for the keys too
   */
  ControllerBuilder<T> where(FactKind<?> kind, FactFilter filter);

  /** Stops what a process does for a key that belongs to another filter. */
  @FunctionalInterface
  interface HandOverAction {
    /** Returns once the work is done, or throws to be called again. */
    void run(String name) throws Exception;
  }

  /**
   * Sets what to do when a key stops matching {@link #where(FactFilter)}, such as stopping a local
   * process. The next controller waits until {@code action} has returned, unless this controller
   * loses its lease. To catch up after that, the controller needs a {@link #sweep} that lists the
   * local keys, or {@link #start} fails.
   *
   * @param action also runs for a key of another filter that {@link #sweep}, {@link #wakes} or
   *     {@link Controller#wake} names, or that leaves before this controller has taken it. So it
   *     must succeed if there is nothing to stop
   */
  ControllerBuilder<T> onHandOver(HandOverAction action);

  /**
   * Selects facts that the reconciler writes under the name of their key, such as a status. A
   * change to one queues the key with the same name. After the key's cleanup, the client deletes
   * its owned facts.
   *
   * <p>For several facts per key, use {@link #children}. A put under another name throws, unless
   * {@link #wakes} selects that fact too.
   */
  ControllerBuilder<T> owns(FactKind<?> kind, String namePrefix);

  /**
   * Lets each key have children of this kind, which the reconciler states with {@link
   * Pass#setChildren}. A change to a child queues its owner. Once the cleanup of a deleted owner
   * has returned {@link Next#done}, its children are deleted. The owner's resources remain until
   * the controllers of those children have finished their own cleanups.
   *
   * <p>The fact {@code control/children/OWNER/KIND} reserves the children's names for one
   * controller, so that no other deletes them.
   *
   * @param kind neither the controller's own kind nor one that it {@link #owns}
   */
  ControllerBuilder<T> children(FactKind<?> kind);

  /**
   * Like {@link #children}, but the children remain when their owner is deleted, and an owner of
   * the same name adopts them. Only {@link Pass#setChildren} deletes them.
   */
  ControllerBuilder<T> retainedChildren(FactKind<?> kind);

  /**
   * Lets each key have external resources of a type, which the reconciler states with {@link
   * Pass#resource} or {@link Pass#setResources}.
   *
   * @param type 1 to 100 letters, digits, {@code -}, {@code _} and {@code .}
   * @param delete deletes a resource, in the reverse order of a key's creations. It must succeed if
   *     the resource does not exist. If a call to create the resource has failed within the last
   *     minute, it is called again after that minute, in case that call arrives late
   * @throws IllegalStateException if the type is already declared
   */
  ControllerBuilder<T> resource(String type, Resource.Action delete);

  /**
   * Takes over the keys that this controller reconciled under another name, with their children,
   * effects and resources. Keys wait while a process still leads under that name, so the controller
   * needs the permission to read the lease {@code controllers/NAME}.
   */
  ControllerBuilder<T> formerly(String name);

  /**
   * States that a deleted key needs no cleanup. The controller then keeps no record of its keys,
   * and needs no permission for the kind {@code control}. It can have no children, resources or
   * effects, and it misses a delete between two terms unless the key has left an owned fact.
   */
  ControllerBuilder<T> withoutCleanup();

  /**
   * Ignores the updates of a selected kind for which {@code relevant} returns false, such as those
   * that change only a status. Creates and deletes always queue their keys.
   *
   * @param relevant receives the old and the new fact. It should be fast. If it throws, the update
   *     counts as relevant, and the status lists a problem
   * @throws IllegalStateException if the kind already has a filter
   */
  <S> ControllerBuilder<T> filter(
      FactKind<S> kind, BiPredicate<? super Fact<S>, ? super Fact<S>> relevant);

  /** Adds an index of a selected kind, for {@code pass.view().by(index, value)}. */
  ControllerBuilder<T> index(Index<?> index);

  /**
   * Selects facts that this controller reads but does not write. A change queues the keys that
   * {@code names} returns for the old and the new fact.
   *
   * @param names maps a fact to key names, without their kind; null counts as none. It should be
   *     fast. If it throws or blocks, the status lists a problem, and only this fact's keys wait. A
   *     call that threw is retried with backoff
   */
  <S> ControllerBuilder<T> wakes(
      FactKind<S> kind, String namePrefix, Function<? super Fact<S>, Set<String>> names);

  /**
   * The same, for a function that reads other selected facts, for example by an {@link #index}. Its
   * view is at least as new as the change.
   */
  <S> ControllerBuilder<T> wakes(
      FactKind<S> kind,
      String namePrefix,
      BiFunction<? super Fact<S>, InformerView, Set<String>> names);

  /**
   * Periodically queues the keys of resources outside the store, so that orphans whose fact is gone
   * are found.
   *
   * @param every at least a second
   * @param names lists the key names. It may block. If it throws, the status lists a problem and it
   *     is retried with backoff
   */
  ControllerBuilder<T> sweep(Duration every, Supplier<Set<String>> names);

  /**
   * Enables external effects with {@link Pass#oncePerFact}. The controller then also reads and
   * migrates the records under {@code control/effects/NAME/}, which releases up to 1.2.0 wrote.
   */
  ControllerBuilder<T> effects();

  /**
   * Reports reconciled changes of the controller's own kind under this watcher name, for {@code
   * stele applied} and {@link dev.stele.client.Cluster#awaitApplied}. A revision counts as applied
   * when it and all earlier changes are reconciled, and as refused when its key is stuck. Give each
   * controller in each process its own name. Controllers of one client that share a name report
   * nothing, and list a problem. With leader election, wait for one watcher only. With a {@link
   * #sweep}, a term reports no revision as applied until a sweep has succeeded.
   *
   * <p>With {@link #shards}, give all processes the same name. Each shard reports as {@code
   * WATCHER/SHARD}, from 0 on, so wait for all of these names: {@code --expect $(seq -s, -f web/%g
   * 0 31)}. A count also includes other watchers, and so can succeed too early.
   *
   * <p>A term reports no revision as applied until it has reconciled its initial keys. A stuck key
   * counts as a refusal, which also fails every later revision. The controller withdraws it when it
   * learns that the key has changed. A writer that asks right after its repair can still get the
   * old refusal, so ask again before you roll back.
   *
   * @param watcher 1 to 120 letters, digits, {@code -}, {@code _}, {@code .} and {@code /}
   * @throws IllegalArgumentException if the name is invalid
   */
  ControllerBuilder<T> named(String watcher);

  /**
   * Sets the number of concurrent reconciliations: 1 to {@link #MAX_WORKERS}; 8 by default.
   *
   * @throws IllegalArgumentException if it is out of range
   */
  ControllerBuilder<T> workers(int atOnce);

  /**
   * Spreads the keys over all processes that run this controller. Each shard has its own lease and
   * terms, and the processes own equal numbers of shards. All guarantees hold for each key, but
   * {@linkplain Pass#token fencing tokens} of different shards cannot be compared. The shards of a
   * process share its cache and its {@link #workers}.
   *
   * <p>The count can change in a rolling deployment. A process with another count, or none, is a
   * ready standby that lists a problem. It starts one TTL after the last process with the old count
   * has stopped.
   *
   * <p>The count is stored in the lease {@code controllers/NAME}, which the processes renew
   * together, and which ends one TTL after the last has stopped. {@code workers} and {@code ttl}
   * can change in a rolling deployment. Once all processes have the new {@code ttl}, they hand over
   * all shards, replace that lease, and begin new terms. Until then they list a problem, and the
   * shorter TTL limits the outage that a term survives. If a reconciliation blocks the change for
   * 10 s, the other shards resume, and the change is retried with backoff.
   *
   * <p><b>Hand-over.</b> Shares differ by at most one shard; processes without a shard stand by,
   * and are ready. The old owner starts no more reconciliations in a moving shard, and releases it
   * when the running ones have returned. The new owner reconciles all of its keys. If a
   * reconciliation has run for 5 s, an owner that is not closing cancels the hand-over, lists a
   * problem, and continues with the other keys. When that reconciliation returns, it tries again,
   * and waits up to twice that duration, but at most a minute.
   *
   * <p>A process that cannot take one of its shards for 10 s, for example because work under a lost
   * lease hangs, is not ready, and leaves all shards to the others for at least a minute. If there
   * are none, it serves the shards that it can.
   *
   * @param count 1 to {@link #MAX_SHARDS}; several times the number of processes spreads them
   *     evenly
   * @throws IllegalArgumentException if it is out of range
   */
  ControllerBuilder<T> shards(int count);

  /** Sets the minimum time between two reconciliations of one key; none by default. */
  ControllerBuilder<T> pause(Duration least);

  /**
   * Sets the TTL of the leader's lease: see {@link ElectorBuilder#ttl}.
   *
   * @throws IllegalArgumentException if it is out of range
   */
  ControllerBuilder<T> ttl(Duration ttl);

  /**
   * Runs in every process, without leader election, for process-local work. It continues while the
   * store is unavailable, until its cache is older than {@code maxAge}. Each process must see a
   * delete itself, so this implies {@link #withoutCleanup}, unless the controller has children,
   * resources or effects.
   */
  ControllerBuilder<T> everywhere(Duration maxAge);

  /**
   * Sets the executor for reconciliations, each of which occupies one thread. The default is daemon
   * platform threads, so that one that computes cannot stop the others. The controller steps down
   * while your executor runs none of its work, and does not shut the executor down.
   *
   * <p>If it rejects or never starts reconciliations, or the client's {@code callbackExecutor} is
   * blocked, the leader gives up its lease after about the TTL. It campaigns again when they work.
   *
   * <p>Controllers and workers can share an {@code executor}, and may then wait up to 90 s for each
   * other's work. If your own tasks use it too, prefer a {@code ThreadPoolExecutor}: the leader
   * keeps waiting while that completes tasks. The client cannot tell whether any other executor is
   * busy or blocked. So the leader steps down once its work has waited longer than {@code ttl}, and
   * allows twice that wait from then on.
   */
  ControllerBuilder<T> executor(Executor executor);

  /**
   * Starts the controller and returns immediately. Unless it runs {@link #everywhere}, it campaigns
   * for the lease {@code controllers/NAME}, and reconciles while it holds the lease, or those of
   * its {@link #shards}. A {@linkplain #where(FactFilter) filter} adds {@code /filters/} and its
   * digest to the name.
   *
   * @throws IllegalStateException if options conflict, such as shards and everywhere
   */
  Controller start(Reconciler<T> reconciler);
}
