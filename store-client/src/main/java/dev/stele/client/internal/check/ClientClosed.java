// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.check;

import dev.stele.client.error.Reason;
import dev.stele.client.error.UnavailableException;

/** The failure of whatever is started on a closed client. */
public final class ClientClosed {
  private ClientClosed() {}

  public static UnavailableException exception() {
    return new UnavailableException(Reason.NO_QUORUM, "the client is closed", null, null);
  }
}
