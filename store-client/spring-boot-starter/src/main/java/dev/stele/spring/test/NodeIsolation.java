// SPDX-License-Identifier: Apache-2.0
package dev.stele.spring.test;

import java.util.List;
import java.util.Map;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.core.env.MapPropertySource;
import org.springframework.test.context.ContextConfigurationAttributes;
import org.springframework.test.context.ContextCustomizer;
import org.springframework.test.context.ContextCustomizerFactory;
import org.springframework.test.context.MergedContextConfiguration;

/**
 * Marks the environment of every Spring test, whose embedded node then runs in isolation. As a
 * record, it is the same in every cache key.
 */
record NodeIsolation() implements ContextCustomizerFactory, ContextCustomizer {
  @Override
  public ContextCustomizer createContextCustomizer(
      Class<?> test, List<ContextConfigurationAttributes> attributes) {
    return this;
  }

  @Override
  public void customizeContext(
      ConfigurableApplicationContext context, MergedContextConfiguration test) {
    context
        .getEnvironment()
        .getPropertySources()
        .addLast(new MapPropertySource("steleTestMarker", Map.of()));
  }
}
