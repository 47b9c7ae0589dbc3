// SPDX-License-Identifier: Apache-2.0
package dev.stele.spring.config;

import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.beans.BeanUtils;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.ConfigurationPropertiesBean;
import org.springframework.boot.context.properties.ConfigurationPropertiesBindingPostProcessor;
import org.springframework.boot.context.properties.ConstructorBound;
import org.springframework.boot.context.properties.bind.BindMethod;
import org.springframework.boot.context.properties.bind.Bindable;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.core.PriorityOrdered;
import org.springframework.util.ClassUtils;
import org.springframework.validation.Validator;
import org.springframework.validation.annotation.Validated;

/**
 * Binds copies of {@code ConfigurationProperties} beans as a new start would. Rebinding is no test
 * of a document: it skips constructor-bound beans, fails only after it has changed the others, and
 * keeps the value of a removed property.
 */
final class TrialBindings implements BeanPostProcessor, PriorityOrdered {
  private static final Logger LOG = LoggerFactory.getLogger(TrialBindings.class);

  private final ConfigurableApplicationContext context;
  private final boolean copiesBeans;

  /** Each bean with setters, as it was before its first binding. */
  private final Map<String, Object> unbound = new ConcurrentHashMap<>();

  /** What to do to each bean if the refresh in progress rebinds it. */
  private final Map<String, Consumer<Object>> updates = new ConcurrentHashMap<>();

  TrialBindings(ConfigurableApplicationContext context, boolean copiesBeans) {
    this.context = context;
    this.copiesBeans = copiesBeans;
  }

  /** Just before Spring binds the bean. */
  @Override
  public int getOrder() {
    return HIGHEST_PRECEDENCE;
  }

  @Override
  public Object postProcessBeforeInitialization(Object bean, String name) {
    Consumer<Object> update = updates.remove(name);
    if (update != null) {
      update.accept(bean);
    } else if (copiesBeans && context.getBeanFactory().isCurrentlyInCreation(name)) {
      try {
        ConfigurationPropertiesBean properties =
            ConfigurationPropertiesBean.get(context, bean, name);
        if (properties != null
            && properties.asBindTarget().getBindMethod() != BindMethod.VALUE_OBJECT
            && context.getBeanFactory().getMergedBeanDefinition(name).isSingleton()) {
          unbound.put(name, BeanState.copy(bean));
        }
      } catch (RuntimeException e) {
        LOG.debug("cannot copy the bean {}", name, e);
      }
    }
    return bean;
  }

  /**
   * Changes the environment and the beans, or throws and leaves both as they were. A bean that
   * cannot be bound before the change has no say in it.
   */
  void change(Runnable apply, Runnable revert, Runnable refreshBeans) {
    Map<String, Object> before = bindPassingCopies();
    Map<String, Object> after = new HashMap<>();
    apply.run();
    try {
      before.keySet().forEach(name -> after.put(name, bindCopy(name)));
    } catch (RuntimeException refused) {
      revert.run();
      // A setter may have passed its value on, for example to a static field.
      bindPassingCopies();
      throw refused;
    }
    try {
      refresh(before, after, refreshBeans);
    } catch (RuntimeException refused) {
      revert.run();
      refresh(after, before, refreshBeans);
      throw refused;
    }
  }

  private void refresh(Map<String, Object> from, Map<String, Object> to, Runnable refreshBeans) {
    to.forEach(
        (name, next) -> {
          Object previous = from.get(name);
          if (previous != null && unbound.containsKey(name)) {
            updates.put(
                name,
                bean -> {
                  // A post-processor may have replaced the bean with a wrapper.
                  if (bean.getClass() == next.getClass()) {
                    BeanState.update(bean, previous, next);
                  }
                });
          }
        });
    try {
      refreshBeans.run();
    } finally {
      updates.clear();
    }
  }

  private Map<String, Object> bindPassingCopies() {
    Map<String, Object> copies = new LinkedHashMap<>();
    for (String name : context.getBeanNamesForAnnotation(ConfigurationProperties.class)) {
      try {
        if (context.getBeanFactory().containsSingleton(name)) {
          copies.put(name, bindCopy(name));
        }
      } catch (RuntimeException e) {
        LOG.debug("cannot test new configuration on a copy of the bean {}", name, e);
      }
    }
    return copies;
  }

  /** Returns the bean itself if it is not tested. */
  private Object bindCopy(String name) {
    Object bean = context.getBean(name);
    Class<?> type = ClassUtils.getUserClass(bean);
    Bindable<?> target = ConfigurationPropertiesBean.get(context, bean, name).asBindTarget();
    if (target.getBindMethod() == BindMethod.VALUE_OBJECT) {
      return ConstructorBound.from(context.getBeanFactory(), name, type);
    }
    Object template = unbound.get(name);
    if (template == null
        && !(bean instanceof Validator)
        && target.getAnnotation(Validated.class) == null) {
      return bean;
    }
    Object copy = template == null ? BeanUtils.instantiateClass(type) : BeanState.copy(template);
    context
        .getBean(ConfigurationPropertiesBindingPostProcessor.class)
        .postProcessBeforeInitialization(copy, name);
    return copy;
  }
}
