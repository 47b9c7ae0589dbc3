// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.core.command;

import dev.stele.server.core.model.Cause;
import dev.stele.server.core.model.Reason;
import dev.stele.server.core.model.RefusalWording;
import dev.stele.server.core.view.TenantAccounts;
import java.util.Collections;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * The result of a command that was refused. Nothing changed. Every replica produces the same
 * refusal.
 *
 * @param field the request field at fault, as a Protobuf path ({@code then[3].put.key}); may be
 *     empty
 * @param message human-readable. Sessions store it, so it is replicated state: a new wording is a
 *     new rule and needs a new feature level
 * @param details machine-readable, for instance the current revision of a fact; unmodifiable
 */
public record Refusal(
    Reason reason, String field, String message, SortedMap<String, String> details)
    implements Result {
  /** In {@link #details}: the current revision of the fact. */
  public static final String REVISION = "revision";

  /** In {@link #details}: who holds the lease. */
  public static final String HOLDER = "holder";

  /** In {@link #details}: the current fencing token of the lease. */
  public static final String TOKEN = "token";

  /** In {@link #details}: the current epoch of the claim. */
  public static final String EPOCH = "epoch";

  /** In {@link #details}: the tenant whose quota is exhausted. */
  public static final String TENANT = TenantAccounts.Excess.TENANT;

  /** In {@link #details}: about how many keys a delete may cover while disk space is low. */
  public static final String MAX_KEYS = "maxKeys";

  public Refusal {
    details = Collections.unmodifiableSortedMap(details);
  }

  public static Refusal of(Reason reason, String field, String message) {
    return new Refusal(reason, field, message, Collections.emptySortedMap());
  }

  /** A copy with a cause. Not for a released rule, whose details are replicated state. */
  public Refusal because(Cause cause) {
    SortedMap<String, String> more = new TreeMap<>(details);
    more.put(Cause.KEY, cause.name());
    return new Refusal(reason, field, message, more);
  }

  /** The text for a response. {@link #message} is replicated state, and cannot be reworded. */
  public String displayMessage() {
    return RefusalWording.of(message);
  }

  static Refusal at(Reason reason, String field, String message, long revision) {
    SortedMap<String, String> details = new TreeMap<>();
    details.put(REVISION, Long.toString(revision));
    return new Refusal(reason, field, message, details);
  }
}
