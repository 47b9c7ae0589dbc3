// SPDX-License-Identifier: Apache-2.0
package dev.stele.tls;

import java.util.Optional;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLSession;

/** The certificates of a listener. Thread-safe. */
public interface ServerTls {
  /**
   * The end of a connection that a client has made, who may present a certificate.
   *
   * @param application protocols that may be spoken inside (ALPN); any if there are none
   */
  SSLEngine serverEngine(String... application);

  /** Who is at the other end, which was checked; empty for one without a certificate. */
  Optional<TlsContext.Peer> peer(SSLSession session);
}
