// SPDX-License-Identifier: Apache-2.0
package dev.stele.client;

import java.time.Duration;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;

/**
 * A lease that this process holds. The client renews it every third of its TTL while the client is
 * open. Thread-safe; no method blocks.
 *
 * <p><b>Time.</b> The remaining time is measured on this machine's monotonic clock, from just
 * before the last acknowledged renewal was <em>sent</em>, less a margin of 1,000 ppm of the TTL
 * plus 100 ms. The handle therefore becomes LOST before the store grants the lease to another
 * holder. A lost handle never recovers.
 *
 * <p><b>Fencing.</b> A process can be paused between checking the lease and acting on it, and a
 * virtual machine can be paused together with its clock. Guard writes that must not happen twice
 * ({@link Facts#guardedBy(LeaseHandle)}), or pass the fencing token to a system that rejects older
 * ones. Unfenced effects are safe only if this process is not paused and its clock drifts by less
 * than the margin.
 *
 * <p><b>Failover.</b> If a node confirms no renewal for a sixth of the shortest TTL, normally at
 * most 2 s, the client tries another node.
 */
public interface LeaseHandle extends AutoCloseable {
  /** The name and the fencing token, for guards and for binding facts to the lease. */
  LeaseRef ref();

  /** The name without the kind. The store chose it if the lease is anonymous. */
  default String name() {
    return ref().name();
  }

  /** The fencing token. It increases with each holder. */
  default long token() {
    return ref().token();
  }

  /** The TTL, as last reported by the store. */
  Duration ttl();

  /**
   * The current status. It is computed from the clock, so it is correct even if timers are late.
   */
  LeaseStatus status();

  /** The state of {@link #status}. */
  default LeaseState state() {
    return status().state();
  }

  /** How long the lease is safely held if no further renewal succeeds; zero if it is lost. */
  Duration remaining();

  /** Adds a listener, which first receives the current status. */
  void addListener(LeaseListener listener);

  /**
   * Completes with the final status when the lease is lost. Like {@link #status}, its {@code
   * isDone} is computed from the clock, so you can poll it. Callbacks that were added before the
   * loss run on one of the client's own threads.
   */
  CompletableFuture<LeaseStatus> lost();

  /**
   * Runs {@code task} on a dedicated thread, and interrupts it when the lease is lost. A client
   * runs at most 1,000 such tasks at a time; further ones fail with {@link
   * dev.stele.client.error.LimitExceededException}.
   *
   * @return the task's result or exception; cancelled if the lease was lost before the task ended.
   *     The future completes only when the task has ended, however long that takes after the
   *     interrupt, so the next holder can wait for it. If you cancel the future, the task is
   *     interrupted and the future does not wait
   */
  <T> CompletableFuture<T> run(Callable<T> task);

  /**
   * Releases the lease. The handle becomes LOST immediately, so stop acting first. Once the store
   * has released the lease, bound facts follow their kind's policy. If the request fails, the lease
   * expires after its TTL. Later calls return the same result.
   */
  CompletableFuture<LeaseChange> release();

  /**
   * Stops renewing the lease without releasing it. The handle is LOST immediately, and the store
   * ends the lease when its TTL expires. Use it when work under the lease may still be running.
   */
  void stopRenewing();

  /**
   * Hands the lease over to another holder, with a new fencing token. Bound facts stay bound. The
   * handle becomes LOST immediately, so stop acting first. The new holder calls {@link
   * Leases#adopt}. If the request fails without taking effect, this process can adopt {@link #ref}
   * again.
   *
   * @param to the new holder, 1 to 256 bytes
   */
  CompletableFuture<LeaseChange> handOver(String to);

  /**
   * Like {@link #release}, but does not wait for the store. Closing the client and the JVM's exit
   * wait up to 3 s for the request, and so does this method in a shutdown hook. If the request
   * fails, the lease ends after its TTL.
   */
  @Override
  void close();
}
