// SPDX-License-Identifier: Apache-2.0
package dev.stele.client;

import dev.stele.client.internal.facts.FactUpdates;
import dev.stele.client.kind.FactKind;
import dev.stele.client.kind.KindPolicy;
import java.time.Instant;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Function;

/**
 * Reads and writes facts. Thread-safe; no method blocks.
 *
 * <pre>{@code
 * Fact<DesiredState> web = facts.put(Keys.desired("prod/web"), DesiredState.replicas(3)).join();
 * facts.put(web.key(), DesiredState.replicas(5), Expect.unchanged(web)).join();
 * }</pre>
 *
 * <p><b>Failures.</b> A future fails with a {@link dev.stele.client.error.SteleException}. Its type
 * shows what to do next, and whether a write may have happened. Before failing, the client retries
 * at other endpoints, as far as the request timeout and the {@link RetryBudget} allow. It retries
 * reads, writes that never reached the log, and writes whose response was lost.
 *
 * <p><b>Exactly once.</b> A put, delete or transaction takes effect at most once, however often the
 * client retries it, across leader changes and restarts. If its future succeeds, it took effect
 * exactly once. If the outcome is still unknown at the timeout, the future fails with {@link
 * dev.stele.client.error.OutcomeUnknownException}; a longer {@link
 * StoreClientBuilder#requestTimeout} makes that rarer. Calling the method again is a new write, and
 * is not deduplicated. The guarantee holds for one client object and ends with the process.
 *
 * <p><b>Limits.</b> A client can have 4,096 writes in flight. Up to 8,192 more are queued, within
 * their timeout. Further writes are rejected with {@link
 * dev.stele.client.error.Reason#WINDOW_FULL}, and change nothing. A transaction that both reads and
 * writes can return at most 4 KiB; a larger one is rejected with {@link
 * dev.stele.client.error.Reason#REPLY_TOO_LARGE}, and changes nothing. Read-only transactions do
 * not have this limit.
 *
 * <p><b>Threads.</b> Futures complete on the client's own threads, unless you set a {@link
 * StoreClientBuilder#callbackExecutor}. Callbacks may block, and may wait for other requests: the
 * client starts more threads when all are busy.
 *
 * <p><b>Durability.</b> A successful write is on the disks of a quorum.
 *
 * <p>After a lost response, an error such as NOT_LEADER or OVERLOADED says nothing about the first
 * attempt, so the client reports OUTCOME_UNKNOWN. Only a rejection from the Raft log, such as
 * COMPARE_FAILED or FENCED, is final.
 */
public interface Facts {

  /**
   * Writes a fact, whether it exists or not. From feature level 9, this fails for a fact that is
   * bound to a lease: call {@link #update}, or pass {@link PutOptions#boundTo} or {@link
   * PutOptions#unbound}.
   */
  default <T> CompletableFuture<Fact<T>> put(FactKey<T> key, T body) {
    return put(key, body, PutOptions.none());
  }

  /** Writes a fact if {@code expect} holds. */
  default <T> CompletableFuture<Fact<T>> put(FactKey<T> key, T body, Expect expect) {
    return put(key, body, PutOptions.none().expect(expect));
  }

  /** Writes a fact, and completes with the fact as written. */
  <T> CompletableFuture<Fact<T>> put(FactKey<T> key, T body, PutOptions options);

  /**
   * Reads a fact. The read is linearizable: it reflects every write that succeeded before this
   * call.
   */
  default <T> CompletableFuture<Got<T>> get(FactKey<T> key) {
    return get(key, ReadMode.linearizable());
  }

  /** Reads a fact with the given consistency. */
  <T> CompletableFuture<Got<T>> get(FactKey<T> key, ReadMode mode);

  /**
   * Reads all facts of {@code kind} whose names begin with {@code namePrefix}, in key order and at
   * one revision. For more facts than fit in memory, use {@link #forEach}.
   */
  default <T> CompletableFuture<FactList<T>> list(FactKind<T> kind, String namePrefix) {
    return list(kind, namePrefix, ListOptions.defaults());
  }

  /**
   * Like {@link #list(FactKind, String)}, with options such as a {@linkplain ListOptions#where
   * filter}.
   *
   * @throws IllegalArgumentException if the options omit the bodies; use {@link RawFacts#list} for
   *     that
   */
  <T> CompletableFuture<FactList<T>> list(FactKind<T> kind, String namePrefix, ListOptions options);

  /** Reads one page of what {@link #list} returns. All pages have the revision of the first. */
  <T> CompletableFuture<Page<T>> page(FactKind<T> kind, String namePrefix, PageOptions options);

  /**
   * Reads all facts of {@code kind} whose names begin with {@code namePrefix}, at one revision, and
   * passes each to {@code visitor}. Only one page is in memory at a time. The visitor runs on the
   * threads that complete futures; an exception that it throws ends the iteration and fails the
   * future.
   */
  <T> CompletableFuture<Walked> forEach(
      FactKind<T> kind, String namePrefix, ListOptions options, Consumer<? super Fact<T>> visitor);

  /** Reads the changes of a key that are not compacted, newest first. */
  <T> CompletableFuture<FactHistory<T>> history(FactKey<T> key, HistoryOptions options);

  /**
   * Reads one page of what {@link #history} returns.
   *
   * @throws IllegalArgumentException if the options omit the bodies, or have a filter
   */
  <T> CompletableFuture<HistoryPage<T>> historyPage(FactKey<T> key, PageOptions options);

  /**
   * Finds the revision that was current at {@code time}, for {@link ReadMode#at} or a watch. Fails
   * with a {@link dev.stele.client.error.CompactedException} that names the oldest available time
   * if the retained history does not reach back that far. Needs feature level 6.
   */
  CompletableFuture<RevisionTime> revisionAt(Instant time);

  /** Finds the time of a revision that is not compacted. */
  CompletableFuture<RevisionTime> timeOf(long revision);

  /**
   * Performs a read-modify-write: reads the fact, applies {@code change} to its body, and writes
   * the result if the fact has not changed meanwhile. The function may change its argument and
   * return it. An unchanged body is not written. Stored fields that the type does not know are
   * kept; {@code put} removes them. If a list element has such a field and changes, it must keep a
   * unique {@code id}, {@code name} or {@code key}, or the update fails with {@link
   * dev.stele.client.error.InvalidRequestException}.
   *
   * <p>Conflicts are retried with jittered backoff until the request timeout. The future then fails
   * with {@link dev.stele.client.error.CompareFailedException}, and nothing was written. A write in
   * flight at that time is awaited.
   *
   * <p>A fact that is bound to a lease stays bound, which needs the permission to write that lease.
   * If the fact ends with its lease during the update, it is not created again: the write fails
   * with {@link dev.stele.client.error.FencedException}.
   *
   * <pre>{@code
   * facts.update(key, old -> DesiredState.replicas(old.map(DesiredState::replicas).orElse(0L) + 1));
   * }</pre>
   *
   * <p>A write with an unknown outcome is not repeated, because it may have taken effect.
   *
   * <p>One client's updates of a key are queued, so its threads do not conflict. The wait counts
   * toward the timeout. When one changes nothing, those behind it read in parallel. Beyond 12,288
   * pending updates, a call fails with WINDOW_FULL.
   *
   * <p>After a handover, keeping a binding also needs the permission to read the lease. If a bound
   * fact was already gone, the function receives an empty value: throw to avoid creating a
   * permanent fact.
   *
   * @param change receives the body, or empty if the fact does not exist. It may be called several
   *     times, on the threads that complete futures. An exception fails the future
   * @return the resulting fact
   */
  default <T> CompletableFuture<Fact<T>> update(
      FactKey<T> key, Function<? super Optional<T>, ? extends T> change) {
    return FactUpdates.standalone(this::get, this::put, key, change);
  }

  /**
   * Declares a kind whose schema is {@linkplain KindPolicy#of its Java type}, so that the server
   * rejects a body with a missing, misspelled or mistyped field. Every process can call this at
   * startup, also with another version of the type: see {@link #declare(FactKind, KindPolicy)}.
   *
   * @return the policy in effect
   * @throws IllegalArgumentException for a raw kind, and for one with a codec of your own
   */
  default CompletableFuture<KindPolicy> declare(FactKind<?> kind) {
    return declare(kind, KindPolicy.of(kind));
  }

  /**
   * Creates a kind with its limits and schema, unless it exists. Every process can call this at
   * startup.
   *
   * <p>An existing kind without a schema gets the declared one. If both the stored and the declared
   * schema come from {@link KindPolicy#of}, the stored one gains this type's subtypes, its enum
   * constants, and its new fields, as optional ones. A required field becomes optional if this type
   * marks it so. If this type lacks it, it stays required, and a warning is logged. A field whose
   * JSON type has changed fails the future with an {@link IllegalStateException}.
   *
   * <p>Higher size and count limits replace stored ones that have their default values. If the
   * policy was never changed, lower limits do so too, the policy gets the declared write budget,
   * and a handwritten schema replaces a derived one.
   *
   * <p>Nothing else in an existing policy is changed, so an older process cannot undo an upgrade or
   * an operator's change. A difference is logged, and a different body type fails the future with
   * an {@link IllegalStateException}. To change a policy, write the fact {@link Keys#kind}.
   *
   * @return the policy in effect
   */
  default CompletableFuture<KindPolicy> declare(FactKind<?> kind, KindPolicy policy) {
    return KindDeclaration.start(this, kind, Objects.requireNonNull(policy, "policy"));
  }

  /** Deletes a fact. Also succeeds if it does not exist. */
  CompletableFuture<Deleted> delete(FactKey<?> key);

  /** Deletes a fact if it has the expected mod revision. */
  CompletableFuture<Deleted> delete(FactKey<?> key, Expect.AtRevision expect);

  /** Deletes all selected facts at one revision. They must all be of one kind. */
  CompletableFuture<Deleted> deleteAll(Selector selector);

  /** Starts a transaction: several conditions and operations that take effect together. */
  Txn txn();

  /**
   * Returns a view that is guarded by leases: a write fails with {@link
   * dev.stele.client.error.FencedException} unless all these leases are held.
   */
  Facts guardedBy(LeaseRef... guards);

  /**
   * Returns a view that is guarded by a lease of this process: a write fails with {@link
   * dev.stele.client.error.FencedException} unless the lease is held. Once the handle is lost, the
   * client rejects writes without sending them.
   */
  Facts guardedBy(LeaseHandle lease);

  /** Returns a view with bodies as bytes, under the same guards. */
  RawFacts raw();

  /** The leases that guard this view's writes. */
  List<LeaseRef> guards();
}
