// SPDX-License-Identifier: Apache-2.0
package dev.stele.spring.config;

import org.springframework.beans.factory.support.AbstractBeanDefinition;
import org.springframework.beans.factory.support.BeanDefinitionRegistryPostProcessor;
import org.springframework.cloud.context.properties.ConfigurationPropertiesBeans;
import org.springframework.cloud.context.properties.ConfigurationPropertiesRebinder;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;

/**
 * Rebinds beans without resetting them, as the early releases of Spring Cloud 2025.1 do, so that
 * {@link PropertyDefaults} resets them. SpringCloudVersionsIT runs such a release.
 */
public class EarlyCloudRebinding {
  @Bean
  static BeanDefinitionRegistryPostProcessor steleResetsBeans(
      ConfigurableApplicationContext context) {
    return registry ->
        ((AbstractBeanDefinition) registry.getBeanDefinition("stelePropertyDefaults"))
            .setInstanceSupplier(() -> new PropertyDefaults(context, true));
  }

  @Bean
  ConfigurationPropertiesRebinder rebinder(
      ConfigurationPropertiesBeans beans, ConfigurableApplicationContext context) {
    return new ConfigurationPropertiesRebinder(beans) {
      @Override
      public void rebind() {
        for (String name : beans.getBeanNames()) {
          Object bean = context.getBean(name);
          context.getBeanFactory().destroyBean(bean);
          context.getBeanFactory().initializeBean(bean, name);
        }
      }
    };
  }
}
