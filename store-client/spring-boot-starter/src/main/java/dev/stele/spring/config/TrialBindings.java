// SPDX-License-Identifier: Apache-2.0
package dev.stele.spring.config;

import java.util.ArrayList;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.beans.BeanUtils;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.ConfigurationPropertiesBean;
import org.springframework.boot.context.properties.ConfigurationPropertiesBindingPostProcessor;
import org.springframework.boot.context.properties.ConstructorBound;
import org.springframework.boot.context.properties.bind.BindMethod;
import org.springframework.boot.context.properties.bind.Bindable;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.util.ClassUtils;
import org.springframework.validation.Validator;
import org.springframework.validation.annotation.Validated;

/**
 * Binds throwaway copies of {@code ConfigurationProperties} beans. Rebinding is no test of a
 * document: it skips constructor-bound beans, which would fail the next start, and validates the
 * others only after it has changed them.
 */
final class TrialBindings {
  private static final Logger LOG = LoggerFactory.getLogger(TrialBindings.class);

  private TrialBindings() {}

  /** Returns the trials that pass now, so that a failure after a change is due to that change. */
  static List<Runnable> passing(ConfigurableApplicationContext context) {
    List<Runnable> trials = new ArrayList<>();
    for (String name : context.getBeanNamesForAnnotation(ConfigurationProperties.class)) {
      try {
        if (context.getBeanFactory().containsSingleton(name)) {
          bindCopy(context, name);
          trials.add(() -> bindCopy(context, name));
        }
      } catch (RuntimeException e) {
        LOG.debug("cannot test new configuration on a copy of the bean {}", name, e);
      }
    }
    return trials;
  }

  private static void bindCopy(ConfigurableApplicationContext context, String name) {
    Object bean = context.getBean(name);
    Class<?> type = ClassUtils.getUserClass(bean);
    Bindable<?> target = ConfigurationPropertiesBean.get(context, bean, name).asBindTarget();
    if (target.getBindMethod() == BindMethod.VALUE_OBJECT) {
      ConstructorBound.from(context.getBeanFactory(), name, type);
    } else if (bean instanceof Validator || target.getAnnotation(Validated.class) != null) {
      context
          .getBean(ConfigurationPropertiesBindingPostProcessor.class)
          .postProcessBeforeInitialization(BeanUtils.instantiateClass(type), name);
    }
  }
}
