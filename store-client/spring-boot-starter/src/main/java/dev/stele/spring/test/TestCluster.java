// SPDX-License-Identifier: Apache-2.0
package dev.stele.spring.test;

import dev.stele.server.testing.LocalCluster;
import dev.stele.spring.internal.WithoutCredentials;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import org.springframework.beans.factory.support.DefaultSingletonBeanRegistry;
import org.springframework.boot.context.properties.bind.Bindable;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.core.env.MapPropertySource;
import org.springframework.test.context.ContextConfigurationAttributes;
import org.springframework.test.context.ContextCustomizer;
import org.springframework.test.context.ContextCustomizerFactory;
import org.springframework.test.context.MergedContextConfiguration;
import org.springframework.test.context.TestContext;
import org.springframework.test.context.TestContextAnnotationUtils;
import org.springframework.test.context.TestExecutionListener;

/** Starts the cluster of {@link AutoConfigureStele}. As a record, it is part of the cache key. */
record TestCluster(int nodes, Map<String, String> settings) implements ContextCustomizer {
  private static final String BEAN = "steleCluster";

  @Override
  public void customizeContext(
      ConfigurableApplicationContext context, MergedContextConfiguration test) {
    LocalCluster cluster;
    try {
      cluster = LocalCluster.start(nodes, settings);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IllegalStateException("interrupted while starting the Stele cluster", e);
    }
    DefaultSingletonBeanRegistry beans = (DefaultSingletonBeanRegistry) context.getBeanFactory();
    beans.registerSingleton(BEAN, cluster);
    // Registered first, so destroyed last: clients can still release their leases.
    beans.registerDisposableBean(BEAN, cluster::close);
    if (settings.keySet().stream().noneMatch(key -> key.startsWith("tls."))) {
      context.getBeanFactory().addBeanPostProcessor(new WithoutCredentials(() -> true));
    }
    Map<String, Object> properties = new TreeMap<>();
    properties.put("stele.endpoints", String.join(",", cluster.endpoints()));
    properties.put("stele.embedded.enabled", "false");
    properties.put("stele.cloud.discovery.cache-dir", "");
    if (Binder.get(context.getEnvironment())
        .bind("stele.embedded", Bindable.mapOf(String.class, Object.class))
        .isBound()) {
      // A health group may include steleNode, which does not exist without the node.
      properties.put("management.endpoint.health.validate-group-membership", "false");
    }
    context.getEnvironment().getPropertySources().addFirst(new MapPropertySource(BEAN, properties));
  }

  static final class Factory implements ContextCustomizerFactory {
    @Override
    public @Nullable ContextCustomizer createContextCustomizer(
        Class<?> test, List<ContextConfigurationAttributes> attributes) {
      AutoConfigureStele wanted =
          TestContextAnnotationUtils.findMergedAnnotation(test, AutoConfigureStele.class);
      if (wanted == null) {
        return null;
      }
      Map<String, String> settings = new TreeMap<>();
      for (String setting : wanted.settings()) {
        String[] parts = setting.split("=", 2);
        if (parts.length != 2) {
          throw new IllegalArgumentException(
              "a setting of @AutoConfigureStele must be key=value, but is '" + setting + "'");
        }
        settings.put(parts[0].strip(), parts[1].strip());
      }
      return new TestCluster(wanted.nodes(), settings);
    }
  }

  /** Undoes a test's faults, because the next test may get the same cached context. */
  static final class Recovery implements TestExecutionListener {
    @Override
    public void afterTestMethod(TestContext test) throws InterruptedException {
      if (test.hasApplicationContext() && test.getApplicationContext().containsBean(BEAN)) {
        test.getApplicationContext().getBean(BEAN, LocalCluster.class).mend();
      }
    }
  }
}
