// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.error;

import org.jspecify.annotations.Nullable;

/**
 * A precondition failed, such as the fact's expected revision. {@link
 * dev.stele.client.Facts#update} rereads the fact and retries. A transaction can read it atomically
 * in its {@code else} branch.
 *
 * <p>The exception does not include the fact, because a caller that can write a key may not be
 * allowed to read it.
 */
public final class CompareFailedException extends RefusedException {
  private static final long serialVersionUID = 1;

  private final long revision;

  public CompareFailedException(String message, @Nullable String field, long revision) {
    super(Reason.COMPARE_FAILED, message, field, null);
    this.revision = revision;
  }

  /** The fact's mod revision; 0 if the fact does not exist, or if unknown. */
  public long revision() {
    return revision;
  }
}
