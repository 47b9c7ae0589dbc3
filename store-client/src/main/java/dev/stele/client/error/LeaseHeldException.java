// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.error;

import org.jspecify.annotations.Nullable;

/** Another holder has the lease. Wait, or check {@link #holder}. */
public final class LeaseHeldException extends RefusedException {
  private static final long serialVersionUID = 1;

  private final String holder;
  private final long token;

  public LeaseHeldException(String message, @Nullable String field, String holder, long token) {
    super(Reason.LEASE_HELD, message, field, null);
    this.holder = holder;
    this.token = token;
  }

  /** The holder's name; empty if unknown. */
  public String holder() {
    return holder;
  }

  /** The holder's fencing token; 0 if unknown. */
  public long token() {
    return token;
  }
}
