// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal;

import dev.stele.client.RetryBudget;
import dev.stele.client.internal.transport.TokenSource;
import dev.stele.tls.TlsContext;
import io.micrometer.observation.ObservationRegistry;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Executor;

/**
 * The validated settings of the builder.
 *
 * @param endpoints distinct {@code host:port} addresses, at least one
 * @param requestTimeout for a request, including its retries
 * @param connectTimeout for one connection
 * @param retryBudget shared by all requests
 * @param sessions whether writes belong to a session
 * @param discovery whether the client discovers the leader and additional nodes
 * @param callbackExecutor completes futures
 * @param watchExecutor runs watch listeners; empty for the client's own threads
 * @param observationRegistry records requests
 * @param tls certificates; empty for plaintext connections
 * @param token the access token that authenticates the client; only with {@code tls}
 */
public record ClientSettings(
    List<String> endpoints,
    Duration requestTimeout,
    Duration connectTimeout,
    RetryBudget retryBudget,
    boolean sessions,
    boolean discovery,
    Executor callbackExecutor,
    Optional<Executor> watchExecutor,
    ObservationRegistry observationRegistry,
    Optional<TlsContext> tls,
    Optional<TokenSource> token) {
  /** Settings without a token. */
  public ClientSettings(
      List<String> endpoints,
      Duration requestTimeout,
      Duration connectTimeout,
      RetryBudget retryBudget,
      boolean sessions,
      boolean discovery,
      Executor callbackExecutor,
      Optional<Executor> watchExecutor,
      ObservationRegistry observationRegistry,
      Optional<TlsContext> tls) {
    this(
        endpoints,
        requestTimeout,
        connectTimeout,
        retryBudget,
        sessions,
        discovery,
        callbackExecutor,
        watchExecutor,
        observationRegistry,
        tls,
        Optional.empty());
  }
}
