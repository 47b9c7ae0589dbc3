// SPDX-License-Identifier: Apache-2.0
package dev.stele.spring.config;

import java.util.Collections;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.boot.context.properties.ConfigurationPropertiesBean;
import org.springframework.boot.context.properties.ConfigurationPropertiesBindHandlerAdvisor;
import org.springframework.boot.context.properties.bind.AbstractBindHandler;
import org.springframework.boot.context.properties.bind.BindContext;
import org.springframework.boot.context.properties.bind.BindHandler;
import org.springframework.boot.context.properties.bind.Bindable;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.boot.context.properties.source.ConfigurationPropertyName;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.core.PriorityOrdered;

/**
 * Watches Spring's binder, so that rebinding a singleton resets the properties that are no longer
 * supplied. That also undoes a refused document.
 */
final class PropertyDefaults
    implements BeanPostProcessor, PriorityOrdered, ConfigurationPropertiesBindHandlerAdvisor {
  private record Bean(Object instance, Map<ConfigurationPropertyName, BoundProperty> bound) {}

  private final ConfigurableApplicationContext context;
  private final boolean rebinds;
  private final Map<String, Bean> beans = new ConcurrentHashMap<>();
  private volatile @Nullable Binder binder;

  PropertyDefaults(ConfigurableApplicationContext context, boolean rebinds) {
    this.context = context;
    this.rebinds = rebinds;
  }

  /** The binder that has the application's converters. */
  Binder binder() {
    Binder seen = binder;
    return seen == null ? Binder.get(context.getEnvironment()) : seen;
  }

  /** Just before Spring binds the bean. */
  @Override
  public int getOrder() {
    return HIGHEST_PRECEDENCE;
  }

  @Override
  public Object postProcessBeforeInitialization(Object bean, String name) {
    var factory = context.getBeanFactory();
    if (rebinds
        && factory.containsBeanDefinition(name)
        && factory.isCurrentlyInCreation(name)
        && factory.getMergedBeanDefinition(name).isSingleton()
        && ConfigurationPropertiesBean.get(context, bean, name) != null) {
      beans.put(name, new Bean(bean, Collections.synchronizedMap(new LinkedHashMap<>())));
    }
    return bean;
  }

  @Override
  public BindHandler apply(BindHandler parent) {
    return new Binding(parent);
  }

  /** One binding of one bean. */
  private final class Binding extends AbstractBindHandler {
    private final Map<ConfigurationPropertyName, BoundProperty> started = new HashMap<>();
    private @Nullable Bean bean;
    private int prefixLength;

    /**
     * The binder creates the parts of this list, map or write-only bean anew, so they need no
     * reset.
     */
    private @Nullable ConfigurationPropertyName container;

    Binding(BindHandler parent) {
      super(parent);
    }

    @Override
    public <T> Bindable<T> onStart(
        ConfigurationPropertyName name, Bindable<T> target, BindContext binding) {
      if (binding.getDepth() == 0) {
        begin(name, target, binding);
      }
      if (bean != null && (container == null || !container.isAncestorOf(name))) {
        container = BoundProperty.isContainer(target) || target.getValue() == null ? name : null;
        BoundProperty known = bean.bound.get(name);
        if (known != null && !known.isMap()) {
          started.put(name, known);
        } else if (target.getValue() != null && BoundProperty.isSupplied(name, binding)) {
          BoundProperty.read(bean.instance, prefixLength, name, target, binding)
              .ifPresent(it -> started.put(name, it));
        }
      }
      return super.onStart(name, target, binding);
    }

    /** Resets come first, because a supplied property may be an alias of a removed one. */
    private void begin(ConfigurationPropertyName prefix, Bindable<?> target, BindContext binding) {
      if (binder == null) {
        binder = binding.getBinder();
      }
      Object instance = target.getValue() == null ? null : target.getValue().get();
      prefixLength = prefix.getNumberOfElements();
      bean = beans.values().stream().filter(it -> it.instance == instance).findAny().orElse(null);
      if (bean != null) {
        bean.bound.values().removeIf(it -> it.resetIfRemoved(binding));
      }
    }

    @Override
    public void onFinish(
        ConfigurationPropertyName name,
        Bindable<?> target,
        BindContext binding,
        @Nullable Object result)
        throws Exception {
      BoundProperty property = started.remove(name);
      if (bean != null && property != null) {
        if (result != null) {
          bean.bound.merge(name, property, BoundProperty::boundAgain);
        } else {
          // An empty value counts as none, except for a string.
          Optional.ofNullable(bean.bound.remove(name)).ifPresent(BoundProperty::reset);
        }
      }
      super.onFinish(name, target, binding, result);
    }
  }
}
