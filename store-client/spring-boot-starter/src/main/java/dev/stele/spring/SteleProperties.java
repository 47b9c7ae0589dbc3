// SPDX-License-Identifier: Apache-2.0
package dev.stele.spring;

import dev.stele.client.StoreClient;
import dev.stele.client.StoreClientBuilder;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.bind.DefaultValue;
import org.springframework.boot.context.properties.source.InvalidConfigurationPropertyValueException;

/**
 * The {@code stele.*} properties.
 *
 * @param endpoints Client addresses of the cluster's nodes, each host:port.
 * @param requestTimeout Timeout of a request including its retries, at most 60s.
 * @param connectTimeout Timeout for connecting to one node.
 * @param sessions Whether writes use a client session, which makes retrying them safe.
 * @param discovery Whether the client finds the leader and other nodes. Disable it if the nodes are
 *     reachable only through the configured endpoints.
 * @param tls Certificates for TLS.
 * @param token Access token or JWT. Requires TLS.
 * @param tokenFile File with an access token or JWT, which is reloaded when it changes. Requires
 *     TLS.
 * @param autoStartup Whether controllers and electors start with the application context.
 * @param startupTimeout How long startup waits for all controllers to be ready before it fails. By
 *     default it does not wait, so the application can start while the cluster is unavailable.
 * @param healthTimeout How long the health indicator waits for a node to respond.
 */
@ConfigurationProperties("stele")
public record SteleProperties(
    @DefaultValue("127.0.0.1:7400") List<String> endpoints,
    @DefaultValue("5s") Duration requestTimeout,
    @DefaultValue("1s") Duration connectTimeout,
    @DefaultValue("true") boolean sessions,
    @DefaultValue("true") boolean discovery,
    @DefaultValue Tls tls,
    @Nullable String token,
    @Nullable String tokenFile,
    @DefaultValue("true") boolean autoStartup,
    @Nullable Duration startupTimeout,
    @DefaultValue("3s") Duration healthTimeout) {

  /**
   * PEM files, which are reloaded when they change.
   *
   * @param ca File with the CA certificates to trust. Setting it enables TLS.
   * @param cert File with the client's certificate.
   * @param key File with the private key of the client's certificate.
   */
  public record Tls(@Nullable String ca, @Nullable String cert, @Nullable String key) {}

  /** A builder with these settings. An invalid value fails with the name of its property. */
  public StoreClientBuilder builder() {
    StoreClientBuilder client = StoreClient.builder().sessions(sessions).discovery(discovery);
    set("endpoints", endpoints, client::endpoints);
    set("request-timeout", requestTimeout, client::requestTimeout);
    set("connect-timeout", connectTimeout, client::connectTimeout);
    set(
        "tls.cert",
        tls.cert,
        cert ->
            require(
                tls.key != null && tls.ca != null,
                "stele.tls.key and stele.tls.ca must be set too"));
    set("tls.key", tls.key, key -> require(tls.cert != null, "stele.tls.cert must be set too"));
    if (tls.ca != null) {
      set("tls", tls, files -> applyTls(client));
    }
    set(
        "token-file",
        tokenFile,
        file -> {
          require(token == null, "stele.token is set too; remove one of them");
          require(tls.ca != null, "a token requires TLS; set stele.tls.ca");
          client.tokenFile(Path.of(file));
        });
    if (token != null) {
      set(
          "token",
          "(hidden)",
          hidden -> {
            require(tls.ca != null, "a token requires TLS; set stele.tls.ca");
            client.token(token);
          });
    }
    return client;
  }

  private void applyTls(StoreClientBuilder client) {
    if (tls.cert == null) {
      client.tls(Path.of(tls.ca));
    } else {
      client.tls(Path.of(tls.ca), Path.of(tls.cert), Path.of(tls.key));
    }
  }

  private static void require(boolean condition, String otherwise) {
    if (!condition) {
      throw new IllegalArgumentException(otherwise);
    }
  }

  private static <T> void set(String name, @Nullable T value, Consumer<T> setter) {
    try {
      if (value != null) {
        setter.accept(value);
      }
    } catch (IllegalArgumentException invalid) {
      throw new InvalidConfigurationPropertyValueException(
          "stele." + name, value, invalid.getMessage());
    }
  }

  /** Leaves out the token. */
  @Override
  public String toString() {
    return "SteleProperties" + endpoints;
  }
}
