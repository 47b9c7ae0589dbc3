// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.error;

import org.jspecify.annotations.Nullable;

/**
 * The TLS handshake failed: one side does not accept the other's certificate, or the endpoint does
 * not use TLS. Nothing changed, and a retry fails again until a certificate or a setting changes.
 * Its reason is UNAUTHENTICATED.
 */
public final class TlsException extends UnavailableException {
  private static final long serialVersionUID = 1;

  public TlsException(String message, @Nullable Throwable cause) {
    super(Reason.UNAUTHENTICATED, message, null, cause);
  }
}
