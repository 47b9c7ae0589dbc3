// SPDX-License-Identifier: Apache-2.0
package dev.stele.spring.config;

import java.lang.reflect.Field;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.net.URL;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.boot.context.properties.source.ConfigurationPropertyName;
import org.springframework.core.CollectionFactory;
import org.springframework.util.ReflectionUtils;

/** A property that the binder has set, and the default that its field had before. */
@SuppressWarnings("unchecked") // A container only gets back what it had.
final class BoundProperty {
  private static final Logger LOG = LoggerFactory.getLogger(BoundProperty.class);

  final BindStep step;

  /** Whether the bean has a value that is no longer supplied. */
  volatile boolean kept;

  /** The {@link BindStep#leaves} of the last binding. */
  volatile List<ConfigurationPropertyName> leaves = List.of();

  private final @Nullable Object owner;
  private final @Nullable Method setter;
  private final @Nullable Field field;
  private final @Nullable Object original;
  private final @Nullable List<Object> elements;
  private final Map<Field, @Nullable Object> otherFields = new HashMap<>();
  private boolean derivesState;
  private boolean doubtful;
  private boolean changedInPlace;

  /** Reads the default just before the setter runs. */
  BoundProperty(BindStep step) {
    this.step = step;
    setter = step.setter();
    owner = setter == null || step.parent == null ? null : step.parent.instance();
    field = setter == null || owner == null ? null : step.field(owner, setter);
    original = field == null ? step.seen : value();
    if (original instanceof Collection<?> collection && BindStep.isContainer(step.target)) {
      // The binder has already refilled a collection that the getter exposes.
      boolean exposed = step.elements != null && same(original, step.seen);
      elements = exposed ? step.elements : new ArrayList<>(collection);
    } else {
      elements = null;
    }
    if (owner != null && field != null && original == null) {
      ReflectionUtils.doWithFields(
          owner.getClass(),
          other -> otherFields.put(other, other.get(owner)),
          other ->
              !other.equals(field)
                  && !Modifier.isStatic(other.getModifiers())
                  && other.trySetAccessible());
    }
  }

  /** A nested bean that stays in place needs no reset, apart from its properties. */
  boolean needsReset(Object bound) {
    return BindStep.isContainer(step.target)
        ? setter != null || step.hasGetter()
        : setter != null && (bound != step.seen || bound != original);
  }

  /** A field that does not follow the setter is not the property's. */
  void afterSetter(Object bound) {
    // A new start never passes null to the setter, so what it would derive from null is wrong.
    derivesState |= otherFields.entrySet().stream().anyMatch(this::hasChanged);
    otherFields.clear();
    doubtful =
        derivesState
            || (field != null && !step.mergesMap() && isDefault(value()) && !isDefault(bound));
    changedInPlace |=
        (step.mergesMap() && original instanceof Map<?, ?> map)
            ? step.entries.entrySet().stream()
                .anyMatch(it -> !Objects.equals(map.get(it.getKey()), it.getValue().orElse(null)))
            : elements != null && !isDefault(original);
  }

  private boolean hasChanged(Map.Entry<Field, @Nullable Object> before) {
    Object now = ReflectionUtils.getField(before.getKey(), owner);
    return before.getKey().getType().isPrimitive()
        ? !Objects.equals(now, before.getValue())
        : now != before.getValue();
  }

  /** Whether a reset of one property would also change the other. */
  boolean overlaps(BoundProperty other) {
    return other != this
        && ((field != null && owner == other.owner && field.equals(other.field))
            || (original == other.original && (changedInPlace || other.changedInPlace)));
  }

  /** Resets all but these keys of a map, or the whole property. Sets {@link #kept} if it cannot. */
  void reset(Set<?> supplied, boolean shared) {
    boolean done = false;
    try {
      BindStep parent = step.parent;
      if ((!supplied.isEmpty() && supplied.containsAll(step.entries.keySet()))
          || (parent != null && parent.isGone())) {
        done = true;
      } else if (!shared && !doubtful && (parent == null || parent.isCurrent())) {
        boolean unset = supplied.isEmpty() && field != null && original == null;
        done = (step.mergesMap() && !unset) ? resetEntries(supplied) : resetValue();
      }
    } catch (RuntimeException e) {
      // A bean that rejects its own default is no reason to refuse a document.
      LOG.debug("cannot reset {}: {}", step.name, Refusal.reason(e));
      doubtful = true;
    }
    kept = !done;
  }

  private boolean resetValue() {
    if (field == null) {
      return setter == null && step.get() == original && refill();
    }
    Object before = value();
    if (!isDefault(before)) {
      try {
        set(elements == null ? original : copyOfDefault(elements));
      } catch (RuntimeException rejected) {
        // It may have closed something first.
        try {
          set(before);
        } finally {
          store(before);
        }
        throw rejected;
      }
      refill();
      // The setter may have transformed or ignored the default.
      store(original);
    }
    return isDefault(value());
  }

  private boolean refill() {
    if (elements != null && original instanceof Collection<?> collection && !isDefault(original)) {
      collection.clear();
      ((Collection<Object>) collection).addAll(elements);
    }
    return elements != null;
  }

  private Collection<Object> copyOfDefault(List<Object> defaults) {
    Class<?> type = step.target.getType().toClass();
    Collection<Object> copy = CollectionFactory.createApproximateCollection(original, 0);
    if (!type.isInstance(copy)) {
      copy = CollectionFactory.createCollection(type, 0);
    }
    copy.addAll(defaults);
    return copy;
  }

  private boolean resetEntries(Set<?> supplied) {
    if (!(step.get() instanceof Map<?, ?> current)) {
      return false;
    }
    Map<Object, Optional<Object>> before = new HashMap<>(step.entries);
    before.keySet().removeAll(supplied);
    Consumer<Map<Object, Object>> restore =
        map ->
            before.forEach((key, value) ->
                value.ifPresentOrElse(it -> map.put(key, it), () -> map.remove(key)));
    // As the binder does: the map changes in place if it can, and the setter gets a copy.
    Map<Object, Object> copy;
    try {
      restore.accept((Map<Object, Object>) current);
      copy =
          original instanceof SortedMap<?, ?> sorted && sorted.comparator() != null
              ? CollectionFactory.createApproximateMap(sorted, 0)
              : CollectionFactory.createMap(current.getClass(), 0);
    } catch (UnsupportedOperationException | IllegalArgumentException unusual) {
      copy = CollectionFactory.createApproximateMap(current, 0);
    }
    copy.putAll(current);
    restore.accept(copy);
    set(copy);
    if (step.get() instanceof Map<?, ?> after) {
      before.forEach((key, value) -> {
        if (Objects.equals(after.get(key), value.orElse(null))) {
          step.entries.remove(key);
        }
      });
    }
    return supplied.containsAll(step.entries.keySet());
  }

  private boolean isDefault(@Nullable Object value) {
    return same(value, elements == null ? original : elements);
  }

  private static boolean same(@Nullable Object a, @Nullable Object b) {
    if (a instanceof URL && b instanceof URL) {
      // URL.equals would resolve the hosts.
      return a.toString().equals(b.toString());
    }
    if (a instanceof HashSet<?> set
        && !(a instanceof LinkedHashSet)
        && b instanceof Collection<?> other) {
      return set.size() == other.size() && set.containsAll(other);
    }
    return (a instanceof Collection<?> first && b instanceof Collection<?> second)
        ? Objects.deepEquals(first.toArray(), second.toArray())
        : Objects.deepEquals(a, b);
  }

  private @Nullable Object value() {
    return ReflectionUtils.getField(Objects.requireNonNull(field), owner);
  }

  private void store(@Nullable Object value) {
    if (field != null && !Modifier.isFinal(field.getModifiers())) {
      ReflectionUtils.setField(field, owner, value);
    }
  }

  private void set(@Nullable Object value) {
    if (setter != null) {
      ReflectionUtils.makeAccessible(setter);
      ReflectionUtils.invokeMethod(setter, owner, new Object[] {value});
    }
  }
}
