// SPDX-License-Identifier: Apache-2.0
package dev.stele.client;

import java.time.Duration;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;

/**
 * A lease that this process holds. The client renews it every third of its TTL for as long as the
 * client is open. Thread-safe; no method blocks.
 *
 * <p><b>Time.</b> The remaining time counts on this machine's monotonic clock, from a moment before
 * the last acknowledged renewal was <em>sent</em>, less a margin of 1,000 ppm of the TTL and 100
 * ms. So the lease is LOST here before the store gives it to anybody else. A lost handle never
 * recovers.
 *
 * <p><b>What a lease cannot do.</b> A process can be paused between its look at the lease and what
 * it does next; a virtual machine can be paused together with its clock. So write what must not
 * happen twice under a guard ({@link Facts#guardedBy(LeaseHandle)}), or pass the token to a system
 * that refuses older ones. Effects without such a check are safe only if this process is not paused
 * and its clock drifts by less than the margin.
 */
public interface LeaseHandle extends AutoCloseable {
  /** The name and the token, for guards and for facts that are bound to the lease. */
  LeaseRef ref();

  /** The name without the kind. The store chose it if the lease is anonymous. */
  default String name() {
    return ref().name();
  }

  /** The fencing token. It grows with each holder. */
  default long token() {
    return ref().token();
  }

  /** How long the lease lives without a renewal, as the store said last. */
  Duration ttl();

  /**
   * The status at this moment. It is computed from the clock, so it is right even if timers are
   * late.
   */
  LeaseStatus status();

  /** The state of {@link #status}. */
  default LeaseState state() {
    return status().state();
  }

  /** How long the lease is safely held if no further renewal succeeds; zero if it is lost. */
  Duration remaining();

  /** Adds a listener. It is told the current status first. */
  void addListener(LeaseListener listener);

  /** Completes with the final status when the lease is lost, on one of the client's own threads. */
  CompletableFuture<LeaseStatus> lost();

  /**
   * Runs {@code task} on a thread of its own and interrupts it when the lease is lost. A client
   * runs at most 1,000 such tasks at a time: further ones fail with {@link
   * dev.stele.client.error.LimitExceededException}.
   *
   * @return what the task returns or throws; cancelled if the lease was lost before the task ended.
   *     The future always waits for the end of the task, however long that takes after the
   *     interrupt, so the next holder can wait for it. If you cancel the future, the task is
   *     interrupted and the future does not wait
   */
  <T> CompletableFuture<T> run(Callable<T> task);

  /**
   * Releases the lease. The handle is LOST at once, so stop acting first. Facts that are bound to
   * the lease are treated as their kind's policy says, when the store has released it. If the
   * request fails, the store ends the lease after its TTL. Later calls get the same answer.
   */
  CompletableFuture<LeaseChange> release();

  /**
   * Stops renewing the lease without releasing it. The handle is LOST at once, and the store ends
   * the lease when its TTL expires. Use it when work under the lease may still be running.
   */
  default void stopRenewing() {
    throw new UnsupportedOperationException("this lease can only be released");
  }

  /**
   * Hands the lease over to another holder, under a new token. Facts that are bound to the lease
   * stay bound. The handle is LOST at once, so stop acting first. The new holder takes the lease
   * over with {@link Leases#adopt}. If the request fails and nothing happened, this process can do
   * the same with {@link #ref}.
   *
   * @param to the next holder, 1 to 256 bytes
   */
  CompletableFuture<LeaseChange> handOver(String to);

  /**
   * Like {@link #release}, but does not wait for the store. If the request fails, the lease ends
   * after its TTL.
   */
  @Override
  void close();
}
