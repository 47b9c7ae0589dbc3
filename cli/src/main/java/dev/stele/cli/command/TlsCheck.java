// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command;

import dev.stele.client.StoreClient;
import dev.stele.client.error.TlsException;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import org.jspecify.annotations.Nullable;

/** Streams reconnect forever. A command that waits for one uses this to report TLS failures. */
public final class TlsCheck {
  /** How often a waiting command should check. */
  public static final Duration EVERY = Duration.ofMillis(100);

  private final StoreClient client;
  private @Nullable CompletableFuture<?> probe;

  public TlsCheck(StoreClient client) {
    this.client = client;
  }

  /**
   * Throws once it is known that TLS fails at every reachable endpoint. A stream's failure concerns
   * only one endpoint, so a request finds that out. Never blocks.
   *
   * @param troubled whether the stream has failed
   */
  public void poll(boolean troubled) {
    if (probe == null && troubled) {
      probe = client.cluster().status();
    }
    if (probe != null && probe.isCompletedExceptionally()) {
      try {
        probe.join();
      } catch (CompletionException e) {
        if (e.getCause() instanceof TlsException everywhere) {
          throw everywhere;
        }
      }
    }
  }
}
