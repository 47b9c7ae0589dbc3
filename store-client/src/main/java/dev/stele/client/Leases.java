// SPDX-License-Identifier: Apache-2.0
package dev.stele.client;

import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/**
 * Leases: named locks that expire unless they are renewed. Each holder gets a fencing token that is
 * greater than all earlier ones, so that writes from a former holder can be rejected.
 *
 * <pre>{@code
 * LeaseHandle lease = leases.acquire("controllers/scheduler", LeaseOptions.ttl(Duration.ofSeconds(10))).join();
 * client.facts().guardedBy(lease).put(key, body).join(); // rejected once the lease changes hands
 * }</pre>
 *
 * <p>An acquisition takes effect at most once, however often the client retries it. If it fails
 * with {@link dev.stele.client.error.OutcomeUnknownException}, the lease may be held without being
 * renewed; it then expires after its TTL.
 *
 * <p>Thread-safe; no method blocks. {@link Facts} describes failures, retries and threads.
 */
public interface Leases {
  /**
   * The maximum number of leases that one client renews. Further ones are rejected with
   * LIMIT_REACHED.
   */
  int MAX_HELD = 100_000;

  /**
   * Acquires a lease and renews it until it is released. If the lease is held, the request is
   * queued for up to {@link LeaseOptions#waitingUpTo}, in order of arrival and across leader
   * changes. After that, or immediately if no wait is set, it fails with {@link
   * dev.stele.client.error.LeaseHeldException}.
   *
   * <p>The request leaves the queue if you cancel the future or a stage derived from it, if {@code
   * orTimeout} ends either, or if a thread is interrupted while it waits for either. If the lease
   * was granted anyway, the client releases it, unless the request has timed out by then: that
   * grant expires after its TTL. After {@code get(timeout)} has timed out you can wait again; a
   * lease that you do not collect within 5 s of its grant is released. The same holds for every
   * request for a lease, a claim or a registration.
   *
   * <p>Cancelling a stage that is derived from the future releases the lease, unless your code has
   * already received it. Your code receives it from {@code get} or {@code join}, in another branch,
   * or when a {@code thenAccept}, {@code thenRun} or {@code thenCompose} starts. A stage of two
   * futures, such as {@code thenCombine}, also counts as receiving it. A {@code get(timeout)} on a
   * derived stage does not cancel that stage, so use {@code orTimeout} there.
   *
   * <p>The client cannot see through {@code copy()}, {@code allOf}, or a future that you return
   * from {@code thenCompose}, so cancelling those leaves the request running. In the last two
   * cases, pass a {@code copy()} of the future, so that the client knows that your code may have
   * the lease.
   *
   * @param name without the kind, such as {@code controllers/scheduler}
   */
  CompletableFuture<LeaseHandle> acquire(String name, LeaseOptions options);

  /**
   * Acquires a lease with a name that the store generates. Use it when only the process's liveness
   * matters.
   */
  CompletableFuture<LeaseHandle> acquireAnonymous(LeaseOptions options);

  /**
   * Takes over a lease that was acquired elsewhere, or handed over to this process, and renews it
   * from now on. Completes after the first renewal. Fails with {@link
   * dev.stele.client.error.FencedException} if the lease is not held with this token.
   */
  CompletableFuture<LeaseHandle> adopt(LeaseRef lease);

  /**
   * Acquires a lease like {@link #acquire}, but does not renew it. The recipient of the token must
   * do that.
   */
  CompletableFuture<LeaseGrant> grant(String name, LeaseOptions options);

  /**
   * Renews a lease once. This writes nothing to the log.
   *
   * @return the TTL, which counts from some time after this call started
   */
  CompletableFuture<Duration> renew(LeaseRef lease);

  /**
   * Releases a lease. Fails with {@link dev.stele.client.error.FencedException} if it is not held
   * with this token.
   */
  CompletableFuture<LeaseChange> release(LeaseRef lease);

  /**
   * Hands a lease over to the holder {@code to}, under a new token. Fails with {@link
   * dev.stele.client.error.FencedException} if it is not held with this one.
   */
  CompletableFuture<LeaseChange> handOver(LeaseRef lease, String to);

  /** Returns the lease and its holder; empty if it is not held. */
  CompletableFuture<Optional<LeaseInfo>> get(String name);

  /**
   * Reads all held leases whose names begin with {@code prefix}, in name order. Above 1,000 leases,
   * the result may omit or include a lease that is acquired or released during the call.
   */
  CompletableFuture<List<LeaseInfo>> list(String prefix);

  /**
   * Reads one page of what {@link #list} returns.
   *
   * @param limit at most 1,000; 0: a full page
   * @param after only names after this one; empty: from the start
   */
  CompletableFuture<LeasePage> page(String prefix, int limit, String after);
}
