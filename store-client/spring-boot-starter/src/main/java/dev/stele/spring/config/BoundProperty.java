// SPDX-License-Identifier: Apache-2.0
package dev.stele.spring.config;

import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.boot.context.properties.bind.BindContext;
import org.springframework.boot.context.properties.bind.BindHandler;
import org.springframework.boot.context.properties.bind.Bindable;
import org.springframework.boot.context.properties.source.ConfigurationPropertyName;
import org.springframework.boot.context.properties.source.ConfigurationPropertyName.Form;
import org.springframework.boot.context.properties.source.ConfigurationPropertySource;
import org.springframework.boot.context.properties.source.ConfigurationPropertyState;
import org.springframework.core.CollectionFactory;
import org.springframework.util.ReflectionUtils;

/** A property that the binder has set, and what its getter returned before. */
@SuppressWarnings("unchecked") // A container only gets back what it had.
final class BoundProperty {
  private static final Logger LOG = LoggerFactory.getLogger(BoundProperty.class);

  private final Object bean;
  private final int prefixLength;
  private final ConfigurationPropertyName name;
  private final Bindable<?> type;
  private @Nullable Object original;

  /** For a map, the keys that the binder has put, each with the value that it replaced. */
  private final Map<Object, Optional<Object>> entries = new HashMap<>();

  private BoundProperty(
      Object bean, int prefixLength, ConfigurationPropertyName name, Bindable<?> target) {
    this.bean = bean;
    this.prefixLength = prefixLength;
    this.name = name;
    this.type = Bindable.of(target.getType()).withSuppliedValue(() -> null);
  }

  /** Reads a property that is about to be bound; empty if its getter fails. */
  static Optional<BoundProperty> read(
      Object bean,
      int prefixLength,
      ConfigurationPropertyName name,
      Bindable<?> target,
      BindContext binding) {
    BoundProperty property = new BoundProperty(bean, prefixLength, name, target);
    try {
      Object value = target.getValue().get();
      property.original = value;
      if (property.isMap()) {
        Map<?, ?> map = value == null ? Map.of() : (Map<?, ?>) value;
        for (Object key : property.suppliedKeys(binding)) {
          property.entries.put(key, Optional.ofNullable(map.get(key)));
        }
      } else if (value instanceof Collection<?> elements && isContainer(target)) {
        property.original = copy(elements);
      }
      return Optional.of(property);
    } catch (RuntimeException unreadable) {
      return Optional.empty();
    }
  }

  static boolean isContainer(Bindable<?> target) {
    Class<?> type = target.getType().toClass();
    return Map.class.isAssignableFrom(type)
        || Collection.class.isAssignableFrom(type)
        || type.isArray();
  }

  static boolean isSupplied(ConfigurationPropertyName name, BindContext binding) {
    for (ConfigurationPropertySource source : binding.getSources()) {
      if (source.getConfigurationProperty(name) != null
          || source.containsDescendantOf(name) == ConfigurationPropertyState.PRESENT) {
        return true;
      }
    }
    return false;
  }

  BoundProperty boundAgain(BoundProperty later) {
    later.entries.forEach(entries::putIfAbsent);
    return this;
  }

  /** Resets whatever is no longer supplied, and returns whether that is the whole property. */
  boolean resetIfRemoved(BindContext binding) {
    if (!isSupplied(name, binding)) {
      reset();
      return true;
    }
    if (!entries.isEmpty()) {
      tryTo(() -> resetEntries(suppliedKeys(binding)));
    }
    return false;
  }

  void reset() {
    tryTo(
        () -> {
          Object current = get(name.getNumberOfElements());
          if (isMap() && original != null) {
            resetEntries(Set.of());
          } else if (!Objects.deepEquals(current, original)
              && !set(original)
              && isContainer(type)
              && current instanceof Collection<?> elements) {
            elements.clear();
            ((Collection<Object>) elements).addAll((Collection<?>) original);
          }
        });
  }

  /** A bean that rejects its own default is no reason to refuse a document. */
  private void tryTo(Runnable reset) {
    try {
      reset.run();
    } catch (RuntimeException e) {
      LOG.warn("cannot reset {} until a restart: {}", name, Refusal.reason(e));
    }
  }

  private void resetEntries(Set<?> supplied) {
    List<Object> removed = entries.keySet().stream().filter(it -> !supplied.contains(it)).toList();
    if (removed.isEmpty() || !(get(name.getNumberOfElements()) instanceof Map<?, ?> current)) {
      return;
    }
    Map<Object, Optional<Object>> before = new HashMap<>();
    removed.forEach(key -> before.put(key, entries.remove(key)));
    Consumer<Map<Object, Object>> restore =
        map ->
            before.forEach(
                (key, value) ->
                    value.ifPresentOrElse(it -> map.put(key, it), () -> map.remove(key)));
    // As the binder does: the map changes in place if it can, and the setter gets a copy.
    Map<Object, Object> copy;
    try {
      restore.accept((Map<Object, Object>) current);
      copy = CollectionFactory.createMap(current.getClass(), 0);
    } catch (UnsupportedOperationException | IllegalArgumentException unusual) {
      copy = CollectionFactory.createApproximateMap(current, 0);
    }
    copy.putAll(current);
    restore.accept(copy);
    set(copy);
  }

  boolean isMap() {
    return Map.class.isAssignableFrom(type.getType().toClass());
  }

  /** Binds the map with untyped values, so that no object of the application is created. */
  private Set<?> suppliedKeys(BindContext binding) {
    BindHandler untyped =
        new BindHandler() {
          @Override
          public <T> Bindable<T> onStart(
              ConfigurationPropertyName entry, Bindable<T> target, BindContext context) {
            if (context.getDepth() != 1) {
              return target;
            }
            for (ConfigurationPropertySource source : context.getSources()) {
              if (source.getConfigurationProperty(entry) != null) {
                return (Bindable<T>) Bindable.of(Object.class);
              }
            }
            return (Bindable<T>) Bindable.mapOf(String.class, Object.class);
          }
        };
    Object map = binding.getBinder().bind(name, type, untyped).orElse(null);
    return map == null ? Set.of() : ((Map<?, ?>) map).keySet();
  }

  private static Collection<Object> copy(Collection<?> elements) {
    Collection<Object> copy;
    try {
      copy = CollectionFactory.createCollection(elements.getClass(), 0);
    } catch (IllegalArgumentException noConstructor) {
      copy = CollectionFactory.createApproximateCollection(elements, 0);
    }
    copy.addAll(elements);
    return copy;
  }

  /** Follows the getters of the first {@code length} elements of the name. */
  private @Nullable Object get(int length) {
    Object value = bean;
    for (int i = prefixLength; i < length && value != null; i++) {
      Method getter = accessors(value, "(get|is)", i, 0).findFirst().orElseThrow();
      ReflectionUtils.makeAccessible(getter);
      value = ReflectionUtils.invokeMethod(getter, value);
    }
    return value;
  }

  /** Returns false if there is no setter. */
  private boolean set(@Nullable Object value) {
    int last = name.getNumberOfElements() - 1;
    Object owner = last < prefixLength ? null : get(last);
    Optional<Method> setter =
        Stream.ofNullable(owner)
            .flatMap(it -> accessors(it, "set", last, 1))
            .filter(it -> it.getParameterTypes()[0].isAssignableFrom(type.getType().toClass()))
            .findFirst();
    setter.ifPresent(ReflectionUtils::makeAccessible);
    setter.ifPresent(it -> ReflectionUtils.invokeMethod(it, owner, new Object[] {value}));
    return setter.isPresent();
  }

  private Stream<Method> accessors(Object owner, String verb, int element, int parameters) {
    String pattern = "(?i)" + verb + name.getElement(element, Form.UNIFORM);
    return Stream.of(ReflectionUtils.getAllDeclaredMethods(owner.getClass()))
        .filter(it -> (it.getModifiers() & (Modifier.PRIVATE | Modifier.STATIC)) == 0)
        .filter(it -> it.getParameterCount() == parameters)
        .filter(it -> it.getName().replace("_", "").matches(pattern));
  }
}
