// SPDX-License-Identifier: Apache-2.0
package dev.stele.client;

import dev.stele.client.internal.ClientSettings;
import dev.stele.client.internal.DefaultStoreClient;
import dev.stele.client.internal.concurrent.ListenerExecutor;
import dev.stele.client.internal.transport.HostPort;
import dev.stele.client.internal.transport.TokenSource;
import dev.stele.tls.CertificateProblem;
import dev.stele.tls.TlsContext;
import dev.stele.tls.TlsFiles;
import io.micrometer.observation.ObservationRegistry;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Executor;

/** The settings of a {@link StoreClient}. Not thread-safe. */
public final class StoreClientBuilder {
  /** The longest {@link #requestTimeout}. */
  public static final Duration MAX_REQUEST_TIMEOUT = Duration.ofSeconds(60);

  /** The greatest number of {@link #endpoints}. */
  public static final int MAX_ENDPOINTS = 64;

  private List<String> endpoints = List.of();
  private Duration requestTimeout = Duration.ofSeconds(5);
  private Duration connectTimeout = Duration.ofSeconds(1);
  private RetryBudget retryBudget = RetryBudget.standard();
  private boolean sessions = true;
  private boolean discovery = true;
  private boolean shortLived;
  private Optional<Executor> callbackExecutor = Optional.empty();
  private Optional<Executor> watchExecutor = Optional.empty();
  private ObservationRegistry observationRegistry = ObservationRegistry.NOOP;

  private Optional<TlsContext> tls = Optional.empty();
  private Optional<TokenSource> token = Optional.empty();

  StoreClientBuilder() {}

  /**
   * Sets the addresses of the cluster's nodes: {@code host:port}, separated by commas, at least one
   * and at most 64.
   *
   * @throws IllegalArgumentException if one of them is not an endpoint
   */
  public StoreClientBuilder endpoints(String commaSeparated) {
    return endpoints(List.of(commaSeparated.split(",")));
  }

  /**
   * Sets the addresses of the cluster's nodes: {@code host:port}, at least one and at most 64.
   *
   * @throws IllegalArgumentException if one of them is not an endpoint
   */
  public StoreClientBuilder endpoints(List<String> hostAndPort) {
    Set<String> checked = new LinkedHashSet<>();
    for (String endpoint : hostAndPort) {
      // Generated lists may have a comma too many.
      if (!endpoint.isBlank()) {
        checked.add(HostPort.endpoint(endpoint));
      }
    }
    if (checked.isEmpty() || checked.size() > MAX_ENDPOINTS) {
      throw new IllegalArgumentException(
          checked.size() + " endpoints, 1 to " + MAX_ENDPOINTS + " are allowed");
    }
    endpoints = new ArrayList<>(checked);
    return this;
  }

  /**
   * Sets how long a request may take, with all its retries: above zero, at most 60 s; 5 s by
   * default. Make it longer than an election: until then the client finds out what became of a
   * write whose answer was lost.
   */
  public StoreClientBuilder requestTimeout(Duration timeout) {
    requestTimeout = checkTimeout("requestTimeout", timeout);
    return this;
  }

  /** Sets how long it may take to connect to a node: above zero, at most 60 s; 1 s by default. */
  public StoreClientBuilder connectTimeout(Duration timeout) {
    connectTimeout = checkTimeout("connectTimeout", timeout);
    return this;
  }

  private static Duration checkTimeout(String name, Duration timeout) {
    if (timeout.isNegative() || timeout.isZero() || timeout.compareTo(MAX_REQUEST_TIMEOUT) > 0) {
      throw new IllegalArgumentException(
          name
              + " is "
              + timeout
              + ", above zero and up to "
              + MAX_REQUEST_TIMEOUT
              + " is allowed");
    }
    return timeout;
  }

  /**
   * Limits the retries that all requests make together; {@link RetryBudget#standard} by default.
   */
  public StoreClientBuilder retryBudget(RetryBudget budget) {
    retryBudget = Objects.requireNonNull(budget, "budget");
    return this;
  }

  /**
   * Sets whether writes belong to a client session; true by default. A write under a session takes
   * effect once, however often it is sent. So the client can send it again when the answer is lost,
   * until {@link #requestTimeout} is over.
   *
   * <p>Without sessions the first write needs no request before it, and the store keeps no answers
   * for this client. But a write whose answer is lost fails with {@link
   * dev.stele.client.error.OutcomeUnknownException} at once and is never sent again, and a write to
   * a silent node waits for that node until its time is over.
   */
  public StoreClientBuilder sessions(boolean on) {
    sessions = on;
    return this;
  }

  /**
   * Sets whether the client looks for the leader and for further nodes; true by default. Without
   * it, the client uses only the {@link #endpoints}, one after the other, and a node that does not
   * lead forwards what only the leader can answer, which costs one more hop. Turn it off if the
   * client reaches the nodes only by these addresses (through a forwarded port or a proxy), or is
   * to stay at one node.
   */
  public StoreClientBuilder discovery(boolean on) {
    discovery = on;
    return this;
  }

  /**
   * Sets whether this client is for a process that makes a few requests and ends; false by default.
   * Then each request has a thread of its own and uses a blocking socket. That takes a fraction of
   * the processor time until the first answer, and more for each further request, so only the first
   * 64 are made in this way. Watches and leases are as ever.
   */
  public StoreClientBuilder shortLived(boolean on) {
    shortLived = on;
    return this;
  }

  /**
   * Sets the executor that completes futures and runs the visitors of lists. By default the client
   * uses its own threads, and starts more while callbacks block. The client does not shut down your
   * executor.
   *
   * <p>With {@code Runnable::run} callbacks run on the transport thread, which saves a hand-over.
   * Then no callback may ever block: it would stop the whole client, timeouts included.
   */
  public StoreClientBuilder callbackExecutor(Executor executor) {
    callbackExecutor = Optional.of(executor);
    return this;
  }

  /**
   * Sets the executor that runs the listeners of watches. By default the client uses its own
   * threads: one for each processor, and more while listeners block. The client does not shut down
   * your executor.
   */
  public StoreClientBuilder watchExecutor(Executor executor) {
    watchExecutor = Optional.of(executor);
    return this;
  }

  /**
   * Records each request as a Micrometer observation {@code stele.client.requests} with the keys
   * {@code method} and {@code outcome}.
   */
  public StoreClientBuilder observationRegistry(ObservationRegistry registry) {
    observationRegistry = Objects.requireNonNull(registry, "registry");
    return this;
  }

  /**
   * Encrypts all connections with TLS. The client believes nodes whose certificate is for the host
   * of their endpoint. It reads the files again when they change.
   *
   * @param authorities file with the certificates of the cluster's authorities (PEM)
   * @throws IllegalArgumentException if the file can't be used; the message says why
   */
  public StoreClientBuilder tls(Path authorities) {
    return tls(new TlsFiles(authorities, Optional.empty(), Optional.empty(), Optional.empty()));
  }

  /**
   * The same, and shows the nodes who this client is.
   *
   * @param certificate file with the client's certificate (PEM)
   * @param key file with the certificate's private key (PEM)
   */
  public StoreClientBuilder tls(Path authorities, Path certificate, Path key) {
    return tls(
        new TlsFiles(authorities, Optional.of(certificate), Optional.of(key), Optional.empty()));
  }

  private StoreClientBuilder tls(TlsFiles files) {
    try {
      tls = Optional.of(TlsContext.ofClient(files));
      return this;
    } catch (CertificateProblem e) {
      throw new IllegalArgumentException(e.getMessage(), e);
    }
  }

  /**
   * Shows the nodes who this client is by a token or a JWT, in place of a certificate. It is sent
   * only over TLS, and only to nodes whose certificate was checked.
   *
   * @throws IllegalArgumentException if {@code text} can't be a token
   */
  public StoreClientBuilder token(String text) {
    token = Optional.of(TokenSource.of(text));
    return this;
  }

  /**
   * The same with a token in a file, which may be replaced: the client reads it again every 10 s.
   *
   * @param file with the token as its only line
   * @throws IllegalArgumentException if there is no token in the file; the message says why
   */
  public StoreClientBuilder tokenFile(Path file) {
    token = Optional.of(TokenSource.in(file, System::nanoTime));
    return this;
  }

  /**
   * Makes the client. It connects at its first request.
   *
   * @throws IllegalStateException if no endpoints were given, or a token without {@link #tls}
   */
  public StoreClient build() {
    if (endpoints.isEmpty()) {
      throw new IllegalStateException("no endpoints");
    }
    if (token.isPresent() && tls.isEmpty()) {
      throw new IllegalStateException("a token is sent over TLS only: call tls(…) too");
    }
    ClientSettings settings =
        new ClientSettings(
            List.copyOf(endpoints),
            requestTimeout,
            connectTimeout,
            retryBudget,
            sessions,
            discovery,
            callbackExecutor.orElseGet(() -> new ListenerExecutor("stele-client-callback-")),
            watchExecutor,
            observationRegistry,
            tls,
            token);
    return DefaultStoreClient.open(settings, shortLived);
  }
}
