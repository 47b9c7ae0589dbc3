// SPDX-License-Identifier: Apache-2.0
package dev.stele.spring;

import dev.stele.spring.internal.TestProperties;
import java.util.HashMap;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.core.env.ConfigurableEnvironment;
import org.springframework.core.env.MapPropertySource;

/** Points an isolated test's properties at its node, and away from the application's caches. */
final class TestOverrides extends MapPropertySource {
  private static final String ENDPOINTS = "stele.endpoints";

  private final ConfigurableListableBeanFactory beans;
  private volatile @Nullable String address;

  private TestOverrides(ConfigurableListableBeanFactory beans) {
    super(TestProperties.OVERRIDES, new HashMap<>());
    this.beans = beans;
  }

  static void add(ConfigurableListableBeanFactory beans, ConfigurableEnvironment environment) {
    if (!TestNode.isWanted(environment)) {
      return;
    }
    TestOverrides overrides = new TestOverrides(beans);
    for (String cache : List.of("stele.config.cache-file", "stele.cloud.discovery.cache-dir")) {
      if (TestProperties.mayReplace(cache, environment)) {
        overrides.source.put(cache, "");
      }
    }
    if (!TestNode.hasOwnEndpoints(environment)) {
      overrides.source.put(ENDPOINTS, "");
    }
    environment.getPropertySources().addFirst(overrides);
  }

  /** Starts the node if need be, because a bean that reads the endpoints may not depend on it. */
  @Override
  public @Nullable Object getProperty(String name) {
    if (!name.equals(ENDPOINTS) || !containsProperty(name)) {
      return super.getProperty(name);
    }
    if (address == null && canStartNode()) {
      address = beans.getBean(SteleNode.class).server().apiAddress().toString();
    }
    return address;
  }

  /** The node's own properties may refer to the endpoints. */
  private boolean canStartNode() {
    return beans.isConfigurationFrozen()
        && Stream.of(SteleNode.class, SteleEmbeddedProperties.class)
            .flatMap(type -> Stream.of(beans.getBeanNamesForType(type, true, false)))
            .noneMatch(beans::isCurrentlyInCreation);
  }
}
