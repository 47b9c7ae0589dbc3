// SPDX-License-Identifier: Apache-2.0
package dev.stele.client;

import dev.stele.client.controller.Problem;
import dev.stele.client.kind.Member;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/**
 * A member that the client {@linkplain Members#keepRegistered keeps registered} until it is closed.
 * Changes are written in the background, retried until they succeed, and carried into each later
 * incarnation. After {@link #close}, a change throws {@link IllegalStateException}.
 *
 * <p>Thread-safe; only {@link #close} blocks.
 *
 * <p>A new incarnation has the latest health, capacity and endpoints that this process set. A
 * health that an operator reported is not kept. If the member's fact is deleted, the client
 * registers again at its next report. After a restore, your other requests still fail until you
 * call {@link StoreClient#forgetEpoch}.
 *
 * <p>If the store rejects a change, {@code registered()} fails. Correct the change, or the store
 * will reject the next incarnation too.
 */
public interface KeptMember extends AutoCloseable {
  /**
   * One registration of the member.
   *
   * @param number increases each time the member registers
   * @param lease take claims and guard writes with it. They end with this incarnation
   */
  record Incarnation(long number, LeaseHandle lease) {}

  /** The member's name, without the kind. */
  String name();

  /** The registration, with the latest health, capacity and endpoints that this process set. */
  Registration registration();

  /** The incarnation whose lease this process holds now; empty if there is none. */
  Optional<Incarnation> current();

  /**
   * Completes when the member is registered and the store has accepted all changes made before this
   * call. It waits through an outage; add a timeout with {@code orTimeout} if you need one.
   *
   * <p>Fails if the member is closed, or if the store rejects a request, for example with {@link
   * dev.stele.client.error.ForbiddenException}. The client still retries a rejected request.
   */
  CompletableFuture<Incarnation> registered();

  /**
   * Adds a listener, which receives the current incarnation, if any, and each later one. Calls are
   * made one at a time and may block; a slow listener skips incarnations that have been replaced.
   * After an exception, the call is repeated with backoff until it succeeds or the incarnation
   * ends.
   */
  void addListener(Consumer<? super Incarnation> listener);

  /** Why the member is not registered or a change not written, and listeners that fail or hang. */
  List<Problem> problems();

  /**
   * Sets the member's health.
   *
   * @throws IllegalArgumentException if it is LOST or UNRECOGNIZED
   */
  void report(Member.Health health);

  /**
   * Replaces the member's free capacity. The store writes only significant changes.
   *
   * @throws IllegalArgumentException if a value is negative
   */
  void report(Map<String, Long> capacity);

  /**
   * Replaces the member's endpoints in one revision, without a new incarnation. Requires permission
   * to read them, as well as to write them.
   *
   * @throws IllegalArgumentException if an endpoint is invalid or repeated, or there are over 64
   */
  void setEndpoints(List<RegisteredEndpoint> endpoints);

  /**
   * Deregisters the member, and waits up to 3 s for the store. If the request fails, the
   * registration ends after its TTL. Closing the client does the same.
   */
  @Override
  void close();
}
