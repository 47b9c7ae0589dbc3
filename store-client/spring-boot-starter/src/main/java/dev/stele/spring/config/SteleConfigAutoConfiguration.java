// SPDX-License-Identifier: Apache-2.0
package dev.stele.spring.config;

import dev.stele.client.StoreClient;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.springframework.beans.factory.config.BeanDefinition;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnProperty;
import org.springframework.boot.context.properties.EnableConfigurationProperties;
import org.springframework.boot.logging.LoggingSystem;
import org.springframework.cloud.context.environment.EnvironmentChangeEvent;
import org.springframework.cloud.context.properties.ConfigurationPropertiesRebinder;
import org.springframework.cloud.context.scope.refresh.RefreshScope;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Condition;
import org.springframework.context.annotation.ConditionContext;
import org.springframework.context.annotation.Conditional;
import org.springframework.core.env.ConfigurableEnvironment;
import org.springframework.core.type.AnnotatedTypeMetadata;
import org.springframework.util.ClassUtils;

/** Keeps the documents of {@code spring.config.import=stele:NAME} up to date. */
@AutoConfiguration
@ConditionalOnProperty(name = "stele.enabled", matchIfMissing = true)
@Conditional(SteleConfigAutoConfiguration.AnyImport.class)
@EnableConfigurationProperties(SteleConfigProperties.class)
public class SteleConfigAutoConfiguration {
  static final class AnyImport implements Condition {
    @Override
    public boolean matches(ConditionContext context, AnnotatedTypeMetadata metadata) {
      return context.getEnvironment() instanceof ConfigurableEnvironment environment
          && !ImportLocation.in(environment).isEmpty();
    }
  }

  @Bean
  static PropertyDefaults stelePropertyDefaults(ConfigurableApplicationContext context) {
    return new PropertyDefaults(context, hasCloud(context) && !CloudBeans.cloudResetsBeans());
  }

  @Bean
  ConfigRefresher steleConfigRefresher(
      StoreClient client,
      SteleConfigProperties properties,
      ConfigurableApplicationContext context,
      PropertyDefaults defaults) {
    return new ConfigRefresher(
        client,
        properties,
        context,
        defaults::binder,
        hasCloud(context) ? new CloudBeans(context, defaults) : new ConfigRefresher.Beans() {});
  }

  private static boolean hasCloud(ConfigurableApplicationContext context) {
    return ClassUtils.isPresent(
        "org.springframework.cloud.context.scope.refresh.RefreshScope", context.getClassLoader());
  }

  /** Loaded only with spring-cloud-context. */
  private static final class CloudBeans implements ConfigRefresher.Beans {
    private final ConfigurableApplicationContext context;
    private final PropertyDefaults defaults;
    private final LogLevels levels;

    CloudBeans(ConfigurableApplicationContext context, PropertyDefaults defaults) {
      this.context = context;
      this.defaults = defaults;
      this.levels =
          new LogLevels(
              context.getEnvironment(), LoggingSystem.get(LoggingSystem.class.getClassLoader()));
    }

    /**
     * Recent versions of Spring Cloud copy a freshly bound instance into the bean before they
     * rebind it. {@link PropertyDefaults} would take those values for the defaults.
     */
    static boolean cloudResetsBeans() {
      return Stream.of(ConfigurationPropertiesRebinder.class.getDeclaredMethods())
          .anyMatch(method -> method.getName().equals("resetBeanToDefaults"));
    }

    @Override
    public void beforeChange() {
      levels.beforeChange();
    }

    @Override
    public Set<String> kept() {
      return new TreeSet<>(Stream.concat(defaults.kept(), levels.kept()).toList());
    }

    @Override
    public void refresh(Set<String> changed) {
      levels.beforeRefresh();
      context.publishEvent(new EnvironmentChangeEvent(context, changed));
      context.getBeanProvider(RefreshScope.class).ifAvailable(RefreshScope::refreshAll);
      // Creates the beans now, so that a bad value fails the refresh instead of later requests.
      for (String name : context.getBeanDefinitionNames()) {
        BeanDefinition bean = context.getBeanFactory().getBeanDefinition(name);
        if ("refresh".equals(bean.getScope()) && !bean.isLazyInit()) {
          context.getBean(name);
        }
      }
    }
  }
}
