// SPDX-License-Identifier: Apache-2.0
package dev.stele.tls;

import java.util.Optional;
import java.util.function.Consumer;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLSession;

/** The certificates of a listener. Thread-safe. */
public interface ServerTls {
  /**
   * Creates the server-side engine for an incoming connection. A client certificate is optional.
   *
   * @param application the allowed application protocols (ALPN); empty: any
   */
  SSLEngine serverEngine(String... application);

  /** The peer's verified identity; empty if it presented no certificate. */
  Optional<TlsContext.Peer> peer(SSLSession session);

  /**
   * Keeps checking the other side's certificate after the handshake of {@code engine}.
   *
   * @param close receives the reason once the certificate is no longer trusted. It must not block
   * @return ends the checks; run it when the connection has closed
   */
  Runnable monitor(SSLEngine engine, Consumer<String> close);
}
