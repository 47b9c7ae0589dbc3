// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.load;

import java.io.IOException;

/** There is no result because no operation completed or failed in time. */
public final class NothingYetException extends IOException {
  private static final long serialVersionUID = 1L;

  /** The message is shown to the user. */
  public NothingYetException(String message) {
    super(message);
  }
}
