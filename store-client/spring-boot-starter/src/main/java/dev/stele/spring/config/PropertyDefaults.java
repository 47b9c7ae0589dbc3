// SPDX-License-Identifier: Apache-2.0
package dev.stele.spring.config;

import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;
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
import org.springframework.boot.context.properties.source.ConfigurationPropertySource;
import org.springframework.boot.context.properties.source.ConfigurationPropertyState;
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

  /** The properties that are no longer supplied, but could not be reset. */
  Stream<String> kept() {
    return properties().filter(it -> it.kept).map(it -> it.step.name.toString());
  }

  private Stream<BoundProperty> properties() {
    return beans.values().stream().flatMap(it -> List.copyOf(it.bound.values()).stream());
  }

  private static boolean isSupplied(ConfigurationPropertyName name, BindContext binding) {
    for (ConfigurationPropertySource source : binding.getSources()) {
      if (source.getConfigurationProperty(name) != null
          || source.containsDescendantOf(name) == ConfigurationPropertyState.PRESENT) {
        return true;
      }
    }
    return false;
  }

  private static boolean hasValue(ConfigurationPropertyName name, BindContext binding) {
    for (ConfigurationPropertySource source : binding.getSources()) {
      if (source.getConfigurationProperty(name) != null) {
        return true;
      }
    }
    return false;
  }

  /** One binding of one bean. */
  private final class Binding extends AbstractBindHandler {
    /** The steps in progress, by depth. */
    private final Map<Integer, BindStep> steps = new HashMap<>();

    private @Nullable Bean bean;

    /** The binder calls a setter between the end of its step and the next event. */
    private @Nullable Runnable afterSetter;

    Binding(BindHandler parent) {
      super(parent);
    }

    @Override
    @SuppressWarnings("unchecked") // The step returns what the target's getter does.
    public <T> @Nullable Bindable<T> onStart(
        ConfigurationPropertyName name, Bindable<T> target, BindContext binding) {
      checkSetter();
      int depth = binding.getDepth();
      if (depth == 0) {
        begin(target, binding);
      }
      steps.remove(depth);
      BindStep parent = steps.get(depth - 1);
      // The binder recreates the parts of a list, map or write-only bean, so they need no reset.
      boolean lasts = parent != null && parent.hasGetter() && !BindStep.isContainer(parent.target);
      if (bean == null || (depth > 0 && !lasts)) {
        return super.onStart(name, target, binding);
      }
      BindStep step = new BindStep(parent, name, target);
      steps.put(depth, step);
      if (step.mergesMap() && isSupplied(name, binding)) {
        suppliedKeys(step, binding).forEach(key -> step.entries.put(key, Optional.empty()));
      }
      return super.onStart(
          name,
          step.hasGetter() ? target.withSuppliedValue(() -> (T) step.observe()) : target,
          binding);
    }

    /**
     * Resets come first, because a supplied property may be an alias of a removed one. They run in
     * reverse, because a setter may have changed the default of a later property.
     */
    @SuppressWarnings("ReferenceEquality") // Two beans may be equal.
    private void begin(Bindable<?> target, BindContext binding) {
      if (binder == null) {
        binder = binding.getBinder();
      }
      Object instance = target.getValue() == null ? null : target.getValue().get();
      bean = beans.values().stream().filter(it -> it.instance == instance).findAny().orElse(null);
      if (bean == null) {
        return;
      }
      List<BoundProperty> bound = new ArrayList<>(bean.bound.values());
      Collections.reverse(bound);
      for (BoundProperty property : bound) {
        if (!isSupplied(property.step.name, binding)
            && property.leaves.stream().noneMatch(leaf -> hasValue(leaf, binding))) {
          reset(bean, property, Set.of());
        } else if (property.step.mergesMap()) {
          reset(bean, property, suppliedKeys(property.step, binding));
        }
      }
    }

    private Set<?> suppliedKeys(BindStep step, BindContext binding) {
      try {
        return step.suppliedKeys(binding);
      } catch (RuntimeException invalid) {
        // The binder reports it.
        return Set.copyOf(step.entries.keySet());
      }
    }

    private void reset(Bean owner, BoundProperty property, Set<?> suppliedKeys) {
      property.reset(suppliedKeys, properties().anyMatch(property::overlaps));
      if (suppliedKeys.isEmpty() && !property.kept) {
        owner.bound.remove(property.step.name);
      }
    }

    @Override
    public @Nullable Object onFailure(
        ConfigurationPropertyName name, Bindable<?> target, BindContext binding, Exception error)
        throws Exception {
      afterSetter = null;
      Optional.ofNullable(steps.get(binding.getDepth())).ifPresent(BindStep::failed);
      return super.onFailure(name, target, binding, error);
    }

    @Override
    public void onFinish(
        ConfigurationPropertyName name,
        Bindable<?> target,
        BindContext binding,
        @Nullable Object result)
        throws Exception {
      checkSetter();
      BindStep step = steps.remove(binding.getDepth());
      if (bean != null && result != null && hasValue(name, binding)) {
        steps.values().forEach(above -> above.leaves.add(name));
      }
      if (bean != null && step != null) {
        BoundProperty known = bean.bound.get(name);
        if (result != null) {
          record(bean, step, result);
        } else if (known != null) {
          // An empty value counts as none, except for a string.
          reset(bean, known, Set.of());
        }
      }
      if (binding.getDepth() == 0) {
        checkSetter();
      }
      super.onFinish(name, target, binding, result);
    }

    private void record(Bean owner, BindStep step, Object result) {
      BoundProperty known = owner.bound.get(step.name);
      BoundProperty property;
      try {
        property = known == null ? new BoundProperty(step) : known;
      } catch (RuntimeException noOwner) {
        // The binder fails too, or passes the value to a constructor.
        return;
      }
      if (known != null || property.needsReset(result)) {
        owner.bound.put(step.name, property);
        step.entries.forEach(property.step.entries::putIfAbsent);
        property.leaves = List.copyOf(step.leaves);
        property.kept &= step.mergesMap();
        afterSetter = () -> property.afterSetter(result);
      }
    }

    private void checkSetter() {
      Optional.ofNullable(afterSetter).ifPresent(Runnable::run);
      afterSetter = null;
    }
  }
}
