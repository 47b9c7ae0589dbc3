// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.request;

import dev.stele.server.core.auth.Principal;
import dev.stele.server.core.command.Refusal;
import dev.stele.server.core.model.Cause;
import dev.stele.server.core.model.Reason;
import dev.stele.server.memory.Account;
import java.time.Duration;
import java.util.Collections;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * Why a call failed.
 *
 * @param field the invalid request field, in the notation of its proto file ({@code
 *     then[3].put.key}); empty if there is none
 * @param message human-readable
 * @param details machine-readable; unmodifiable
 * @param retryAfter zero selects the default delay from the error table
 * @param deadlinePassed whether the call timed out
 */
public record Failure(
    Reason reason,
    String field,
    String message,
    SortedMap<String, String> details,
    Duration retryAfter,
    boolean deadlinePassed) {
  /** Key in {@link #details}: the oldest revision that can be read. */
  public static final String FLOOR = "floor";

  /** Key in {@link #details}: the leader. */
  public static final String LEADER = "leader";

  /** Key in {@link #details}: the leader's address for clients. */
  public static final String LEADER_ENDPOINT = "leaderEndpoint";

  /** Key in {@link #details}: the epoch of the node's cluster. */
  public static final String CLUSTER_EPOCH = "clusterEpoch";

  /** Ends a waiting call that its client has refreshed. A 1.2.0 client compares the message. */
  public static final Failure REPLACED =
      of(
              Reason.OUTCOME_UNKNOWN,
              "a retry with the same session and sequence number has replaced this call")
          .because(Cause.CALL_REPLACED);

  public Failure {
    details = Collections.unmodifiableSortedMap(details);
  }

  public static Failure of(Reason reason, String message) {
    return of(reason, "", message);
  }

  public static Failure of(Reason reason, String field, String message) {
    return new Failure(reason, field, message, Collections.emptySortedMap(), Duration.ZERO, false);
  }

  /** Counts a refusal for lack of memory in {@code account}, and returns it. */
  public static Failure noMemory(Account account) {
    return of(Reason.OVERLOADED, "this node has no memory left for this caller: retry with backoff")
        .retryAfter(account.rejected());
  }

  /** A refusal because no role of {@code caller} allows the call. */
  public static Failure missingPermission(Principal caller, String field, String message) {
    return of(Reason.FORBIDDEN, field, message).because(caller.permissionCause());
  }

  /** A refusal by the core. */
  public static Failure of(Refusal refusal) {
    return new Failure(
        refusal.reason(),
        refusal.field(),
        refusal.displayMessage(),
        refusal.details(),
        Duration.ZERO,
        false);
  }

  public Failure with(String key, String value) {
    SortedMap<String, String> more = new TreeMap<>(details);
    more.put(key, value);
    return new Failure(reason, field, message, more, retryAfter, deadlinePassed);
  }

  public Failure because(Cause cause) {
    return with(Cause.KEY, cause.name());
  }

  public Failure at(String otherField) {
    return new Failure(reason, otherField, message, details, retryAfter, deadlinePassed);
  }

  /** A copy with an explicit retry delay instead of the error table's default. */
  public Failure retryAfter(Duration delay) {
    return new Failure(reason, field, message, details, delay, deadlinePassed);
  }

  public Failure afterDeadline() {
    return new Failure(reason, field, message, details, retryAfter, true);
  }
}
