// SPDX-License-Identifier: Apache-2.0
package dev.stele.spring.config;

import java.lang.reflect.Field;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.springframework.beans.BeanUtils;
import org.springframework.boot.context.properties.bind.BindContext;
import org.springframework.boot.context.properties.bind.BindHandler;
import org.springframework.boot.context.properties.bind.Bindable;
import org.springframework.boot.context.properties.source.ConfigurationPropertyName;
import org.springframework.boot.context.properties.source.ConfigurationPropertyName.Form;
import org.springframework.boot.context.properties.source.ConfigurationPropertySource;
import org.springframework.util.ClassUtils;
import org.springframework.util.ReflectionUtils;

/**
 * A bean or property that the binder visits. A getter may cache, compute or mask its result, so
 * this only notes what the binder's own calls return.
 */
final class BindStep {
  final @Nullable BindStep parent;
  final ConfigurationPropertyName name;
  final Bindable<?> target;

  /** The getter's first result, and its elements before the binder replaced them. */
  @Nullable Object seen;

  @Nullable List<Object> elements;

  /** For a map, the supplied keys, each with the value that it replaces. */
  final Map<Object, Optional<Object>> entries = new HashMap<>();

  /** The values that were bound below this name. A source that lists no names may have them. */
  final List<ConfigurationPropertyName> leaves = new ArrayList<>();

  private boolean called;
  private @Nullable Object instance;

  BindStep(@Nullable BindStep parent, ConfigurationPropertyName name, Bindable<?> target) {
    this.parent = parent;
    this.name = name;
    this.target = target;
  }

  static boolean isContainer(Bindable<?> target) {
    Class<?> type = target.getType().toClass();
    return Map.class.isAssignableFrom(type)
        || Collection.class.isAssignableFrom(type)
        || type.isArray();
  }

  boolean hasGetter() {
    return target.getValue() != null;
  }

  /** Whether the binder adds to a map, instead of replacing it. */
  boolean mergesMap() {
    return hasGetter() && Map.class.isAssignableFrom(target.getType().toClass());
  }

  /** The getter, as the binder is to call it. */
  @Nullable Object observe() {
    if (instance != null) {
      return instance;
    }
    if (parent != null) {
      parent.instance();
    }
    Object value = get();
    if (!called) {
      called = true;
      seen = value;
      if (value instanceof Map<?, ?> map) {
        entries.replaceAll((key, none) -> Optional.ofNullable(map.get(key)));
      } else if (value instanceof Collection<?> collection && isContainer(target)) {
        elements = new ArrayList<>(collection);
      }
    }
    return value;
  }

  /** Only for the getters that the binder calls: those of nested beans, maps and collections. */
  @Nullable Object get() {
    Supplier<?> getter = target.getValue();
    return getter == null ? null : getter.get();
  }

  /** The bean to bind. A missing one is created just before the binder would, and handed to it. */
  Object instance() {
    if (instance == null) {
      Object value = observe();
      instance = value == null ? BeanUtils.instantiateClass(target.getType().toClass()) : value;
    }
    return instance;
  }

  /** Keeps a half-bound new bean from a binder that ignores invalid fields. */
  void failed() {
    if (seen == null) {
      instance = null;
    }
  }

  /** Whether this nested bean, or one that holds it, has become null. */
  boolean isGone() {
    return parent != null && (parent.isGone() || get() == null);
  }

  /** Whether the getters still lead to the bean that was bound. */
  boolean isCurrent() {
    return parent == null || (parent.isCurrent() && get() == instance);
  }

  @Nullable Method setter() {
    if (parent == null) {
      return null;
    }
    Class<?> owner =
        parent.seen == null ? parent.target.getType().toClass() : parent.seen.getClass();
    Class<?> type = target.getType().toClass();
    return Stream.of(ReflectionUtils.getAllDeclaredMethods(owner))
        .filter(it -> (it.getModifiers() & (Modifier.PRIVATE | Modifier.STATIC)) == 0)
        .filter(it -> it.getParameterCount() == 1 && isNamed("set", it.getName()))
        .filter(it -> it.getParameterTypes()[0].isAssignableFrom(type))
        .reduce((first, next) -> next.getParameterTypes()[0] == type ? next : first)
        .orElse(null);
  }

  /** The field with the property's name, if the setter accepts its type. */
  @Nullable Field field(Object owner, Method setter) {
    for (Class<?> type = owner.getClass(); type != null; type = type.getSuperclass()) {
      for (Field field : type.getDeclaredFields()) {
        if (isNamed("", field.getName())
            && !Modifier.isStatic(field.getModifiers())
            && ClassUtils.isAssignable(setter.getParameterTypes()[0], field.getType())
            && field.trySetAccessible()) {
          return field;
        }
      }
    }
    return null;
  }

  private boolean isNamed(String verb, String member) {
    return member.replace("_", "").equalsIgnoreCase(verb + name.getLastElement(Form.UNIFORM));
  }

  /** Binds the map with untyped values, so that no object of the application is created. */
  @SuppressWarnings("unchecked")
  Set<?> suppliedKeys(BindContext binding) {
    BindHandler untyped =
        new BindHandler() {
          @Override
          public <T> Bindable<T> onStart(
              ConfigurationPropertyName entry, Bindable<T> value, BindContext context) {
            if (context.getDepth() != 1) {
              return value;
            }
            for (ConfigurationPropertySource source : context.getSources()) {
              if (source.getConfigurationProperty(entry) != null) {
                return (Bindable<T>) Bindable.of(Object.class);
              }
            }
            return (Bindable<T>) Bindable.mapOf(String.class, Object.class);
          }
        };
    Bindable<?> type = Bindable.of(target.getType()).withSuppliedValue(() -> null);
    Object map = binding.getBinder().bind(name, type, untyped).orElse(null);
    return map == null ? Set.of() : ((Map<?, ?>) map).keySet();
  }
}
