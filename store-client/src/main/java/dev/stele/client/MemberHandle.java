// SPDX-License-Identifier: Apache-2.0
package dev.stele.client;

import dev.stele.client.kind.Member;
import java.util.Map;
import java.util.concurrent.CompletableFuture;

/**
 * A registered member that this process keeps alive. Thread-safe; no method blocks. When its {@link
 * #lease} is lost, the registration has ended: stop acting, and register again to continue.
 */
public interface MemberHandle extends AutoCloseable {
  /** The member's name, without the kind. */
  String name();

  /** The number of this registration. It increases each time the member registers. */
  long incarnation();

  /** The lease of this registration. Take claims and guard writes with it. */
  LeaseHandle lease();

  /** Reports the health of this member. */
  CompletableFuture<ReportOutcome> report(Member.Health health);

  /** Reports the free capacity of this member. */
  CompletableFuture<ReportOutcome> report(Map<String, Long> capacity);

  /** Reports health and capacity together. */
  CompletableFuture<ReportOutcome> report(Member.Health health, Map<String, Long> capacity);

  /** Deregisters the member. Its lease handle becomes LOST immediately, so stop acting first. */
  CompletableFuture<LeaseChange> deregister();

  /**
   * Like {@link #deregister}, but does not wait for the store. Closing the client and the JVM's
   * exit wait up to 3 s for the request, and so does this method in a shutdown hook. If the request
   * fails, the registration ends after its TTL.
   */
  @Override
  void close();
}
