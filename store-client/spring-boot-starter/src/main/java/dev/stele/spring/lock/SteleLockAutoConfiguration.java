// SPDX-License-Identifier: Apache-2.0
package dev.stele.spring.lock;

import dev.stele.client.StoreClient;
import java.time.Duration;
import net.javacrumbs.shedlock.core.LockProvider;
import org.springframework.beans.factory.config.BeanFactoryPostProcessor;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingClass;
import org.springframework.boot.autoconfigure.condition.ConditionalOnProperty;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.EnableConfigurationProperties;
import org.springframework.boot.context.properties.bind.DefaultValue;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.integration.support.locks.LockRegistry;

/**
 * Creates ShedLock's lock provider and Spring Integration's lock registry. Each is off until its
 * property enables it, because the application may keep those locks elsewhere.
 */
@AutoConfiguration
@ConditionalOnProperty(name = "stele.enabled", matchIfMissing = true)
public class SteleLockAutoConfiguration {
  private static final String PROVIDER = "net.javacrumbs.shedlock.core.LockProvider";
  private static final String REGISTRY =
      "org.springframework.integration.support.locks.LockRegistry";
  private static final String PROVIDER_ENABLED = "stele.shedlock.enabled";
  private static final String REGISTRY_ENABLED = "stele.lock-registry.enabled";

  /**
   * The {@code stele.shedlock.*} properties.
   *
   * @param enabled Whether to create a ShedLock LockProvider.
   * @param namespace Applications with the same namespace share their locks.
   */
  @ConfigurationProperties(prefix = "stele.shedlock", ignoreUnknownFields = false)
  record ProviderProperties(boolean enabled, @DefaultValue("default") String namespace) {}

  /**
   * The {@code stele.lock-registry.*} properties.
   *
   * @param enabled Whether to create a Spring Integration LockRegistry.
   * @param prefix Start of the name of each lock. The registry's key follows it.
   * @param ttl How long a lock outlives a crashed holder, from 500ms to 24h.
   */
  @ConfigurationProperties(prefix = "stele.lock-registry", ignoreUnknownFields = false)
  record RegistryProperties(
      boolean enabled, @DefaultValue("locks/") String prefix, @DefaultValue("10s") Duration ttl) {}

  @Configuration(proxyBeanMethods = false)
  @ConditionalOnProperty(name = PROVIDER_ENABLED, havingValue = "true")
  @ConditionalOnClass(name = PROVIDER)
  @EnableConfigurationProperties(ProviderProperties.class)
  static class Provider {
    @Bean
    @ConditionalOnMissingBean(LockProvider.class)
    SteleLockProvider steleLockProvider(StoreClient store, ProviderProperties properties) {
      return new SteleLockProvider(store, properties.namespace());
    }
  }

  @Configuration(proxyBeanMethods = false)
  @ConditionalOnProperty(name = REGISTRY_ENABLED, havingValue = "true")
  @ConditionalOnClass(name = REGISTRY)
  @EnableConfigurationProperties(RegistryProperties.class)
  static class Registry {
    @Bean
    @ConditionalOnMissingBean(LockRegistry.class)
    SteleLockRegistry steleLockRegistry(StoreClient store, RegistryProperties properties) {
      return new SteleLockRegistry(store, properties.prefix(), properties.ttl());
    }
  }

  @Bean
  @ConditionalOnProperty(name = PROVIDER_ENABLED, havingValue = "true")
  @ConditionalOnMissingClass(PROVIDER)
  static BeanFactoryPostProcessor steleNeedsShedLock() {
    return missing(PROVIDER_ENABLED, "net.javacrumbs.shedlock:shedlock-spring");
  }

  @Bean
  @ConditionalOnProperty(name = REGISTRY_ENABLED, havingValue = "true")
  @ConditionalOnMissingClass(REGISTRY)
  static BeanFactoryPostProcessor steleNeedsSpringIntegration() {
    return missing(REGISTRY_ENABLED, "org.springframework.integration:spring-integration-core");
  }

  private static BeanFactoryPostProcessor missing(String property, String dependency) {
    return beans -> {
      throw new IllegalStateException(
          property + " is true, but its library is missing: add the dependency " + dependency);
    };
  }
}
