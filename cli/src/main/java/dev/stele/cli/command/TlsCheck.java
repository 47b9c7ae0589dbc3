// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command;

import dev.stele.client.StoreClient;
import dev.stele.client.error.TlsException;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletionException;

/** Streams reconnect forever. A command that waits for one uses this to report TLS failures. */
final class TlsCheck {
  /** How often a waiting command should check. */
  static final Duration EVERY = Duration.ofMillis(100);

  private TlsCheck() {}

  /**
   * Returns normally unless TLS fails at every endpoint that can be reached.
   *
   * @param cause why the stream last failed, which concerns only one endpoint
   */
  static void failIfNoNodeIsUsable(StoreClient client, Optional<? extends Throwable> cause) {
    if (cause.orElse(null) instanceof TlsException) {
      try {
        client.cluster().status().join();
      } catch (CompletionException e) {
        if (e.getCause() instanceof TlsException everywhere) {
          throw everywhere;
        }
      }
    }
  }
}
