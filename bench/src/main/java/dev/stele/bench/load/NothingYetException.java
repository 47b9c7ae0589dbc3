// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.load;

import java.io.IOException;

/** There is no figure because no operation completed in time; none failed, either. */
public final class NothingYetException extends IOException {
  private static final long serialVersionUID = 1L;

  /** With a message for people. */
  public NothingYetException(String message) {
    super(message);
  }
}
