// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.testing;

import static org.awaitility.Awaitility.await;

import java.time.Duration;
import java.util.concurrent.Callable;

/**
 * A node gives its peers only seconds to report their status or hash. On a busy machine a healthy
 * peer can miss that, above all on a new connection.
 */
public final class PeerAnswers {
  private PeerAnswers() {}

  /** The first result of {@code query} for which no peer was late, whatever else it says. */
  public static <R> R answered(Callable<R> query) {
    return await().pollDelay(Duration.ZERO).until(query, result -> !isLate(result));
  }

  /** Whether a response or a refusal names a peer that was late. */
  public static boolean isLate(Object result) {
    return result.toString().contains("did not answer within");
  }
}
