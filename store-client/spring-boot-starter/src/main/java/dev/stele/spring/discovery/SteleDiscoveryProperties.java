// SPDX-License-Identifier: Apache-2.0
package dev.stele.spring.discovery;

import dev.stele.client.Registration;
import dev.stele.client.kind.Endpoint;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.bind.Bindable;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.boot.context.properties.bind.DefaultValue;
import org.springframework.boot.context.properties.source.InvalidConfigurationPropertyValueException;
import org.springframework.core.env.Environment;
import org.springframework.util.StringUtils;

/**
 * The {@code stele.cloud.discovery.*} properties.
 *
 * @param enabled Whether Spring Cloud discovers services through Stele.
 * @param register Whether this instance registers itself.
 * @param service Service to register. By default spring.application.name.
 * @param instanceId Name of this instance, unique within the service. By default host:port.
 * @param host Host to register. By default server.address, or else the first non-loopback address.
 * @param port Port to register. By default that of the web server.
 * @param secure Whether callers use HTTPS. By default whether server.ssl is configured.
 * @param metadata Labels of the endpoint.
 * @param ttl How long a crashed instance stays registered.
 * @param shutdownDelay How long the web server keeps running after the instance has deregistered.
 * @param cacheDir Directory for a copy of all services, from which discovery starts while the store
 *     is unavailable.
 */
@ConfigurationProperties(SteleDiscoveryProperties.PREFIX)
public record SteleDiscoveryProperties(
    @DefaultValue("false") boolean enabled,
    @DefaultValue("true") boolean register,
    @Nullable String service,
    @Nullable String instanceId,
    @Nullable String host,
    @Nullable Integer port,
    @Nullable Boolean secure,
    @DefaultValue Map<String, String> metadata,
    @DefaultValue("10s") Duration ttl,
    @DefaultValue("0s") Duration shutdownDelay,
    @Nullable String cacheDir) {
  static final String PREFIX = "stele.cloud.discovery";

  /** Empty without a port. Call it after the web server has started. */
  Optional<Registration> registration(Environment environment, Supplier<String> localHost) {
    // Unlike the web server's events, this property needs no dependency on a web module.
    int ownPort = port != null ? port : environment.getProperty("local.server.port", int.class, -1);
    if (port == null && ownPort < 0) {
      return Optional.empty();
    }
    if (ownPort < 1 || ownPort > 65_535) {
      throw new InvalidConfigurationPropertyValueException(
          PREFIX + ".port", port, "it must be between 1 and 65535");
    }
    String name =
        service != null ? service : environment.getProperty("spring.application.name", "");
    if (name.isBlank()) {
      throw new InvalidConfigurationPropertyValueException(
          PREFIX + ".service",
          service,
          "set it or spring.application.name, or set " + PREFIX + ".register=false");
    }
    String address = ownHost(environment, localHost) + ":" + ownPort;
    String instance = StringUtils.hasText(instanceId) ? instanceId : address;
    Map<String, String> labels = new HashMap<>(metadata);
    if (secure != null ? secure : usesTls(Binder.get(environment))) {
      labels.put(ServiceCache.SECURE, "true");
    }
    return Optional.of(
        Registration.of(name + "/" + instance, address)
            .withTtl(ttl)
            .withEndpoint(instance, new Endpoint(name, address, 1, labels)));
  }

  private String ownHost(Environment environment, Supplier<String> localHost) {
    String own = StringUtils.hasText(host) ? host : environment.getProperty("server.address", "");
    // Unset, or a wildcard address.
    if (own.matches("[0.:\\[\\]]*")) {
      own = localHost.get();
    }
    return own.contains(":") && !own.startsWith("[") ? "[" + own + "]" : own;
  }

  private static boolean usesTls(Binder binder) {
    return binder.bind("server.ssl", Bindable.mapOf(String.class, Object.class)).isBound()
        && binder.bind("server.ssl.enabled", Boolean.class).orElse(true);
  }
}
