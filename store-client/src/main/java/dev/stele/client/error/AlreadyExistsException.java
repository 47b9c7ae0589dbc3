// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.error;

import org.jspecify.annotations.Nullable;

/** The fact already exists. Read it before retrying. */
public final class AlreadyExistsException extends RefusedException {
  private static final long serialVersionUID = 1;

  private final long revision;

  public AlreadyExistsException(String message, @Nullable String field, long revision) {
    super(Reason.ALREADY_EXISTS, message, field, null);
    this.revision = revision;
  }

  /** The mod revision of the existing fact; 0 if unknown. */
  public long revision() {
    return revision;
  }
}
