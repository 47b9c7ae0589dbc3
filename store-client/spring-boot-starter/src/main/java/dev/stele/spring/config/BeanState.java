// SPDX-License-Identifier: Apache-2.0
package dev.stele.spring.config;

import java.lang.reflect.Field;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.springframework.beans.BeanUtils;
import org.springframework.core.CollectionFactory;
import org.springframework.objenesis.ObjenesisStd;
import org.springframework.util.ClassUtils;
import org.springframework.util.ReflectionUtils;
import org.springframework.util.StringUtils;

/**
 * Copies and updates what the binder can change in a bean: its fields, their collections, and the
 * nested beans that have a getter.
 */
final class BeanState {
  private static final int MAX_DEPTH = 8;

  private BeanState() {}

  /** Throws if the bean's own fields are inaccessible. */
  static Object copy(Object bean) {
    return copy(bean, bean.getClass(), new IdentityHashMap<>(), 0);
  }

  @SuppressWarnings("unchecked") // A copy takes whatever elements the original has.
  private static Object copy(Object value, Class<?> type, Map<Object, Object> copies, int depth) {
    if (value instanceof Map<?, ?> map) {
      Object copy = empty(CollectionFactory.createApproximateMap(map, 0), value, type);
      ((Map<Object, Object>) copy).putAll(map);
      return copy;
    }
    if (value instanceof Collection<?> elements) {
      Object copy = empty(CollectionFactory.createApproximateCollection(elements, 0), value, type);
      ((Collection<Object>) copy).addAll(elements);
      return copy;
    }
    List<Field> fields = fields(value);
    Object copy = new ObjenesisStd(false).newInstance(value.getClass());
    copies.put(value, copy);
    for (Field field : fields) {
      Object part = ReflectionUtils.getField(field, value);
      if (copies.containsKey(part)) {
        part = copies.get(part);
      } else if (part != null) {
        part = detached(field, part, copies, depth);
      }
      ReflectionUtils.setField(field, copy, part);
    }
    return copy;
  }

  private static Object empty(Object approximate, Object value, Class<?> type) {
    return type.isInstance(approximate)
        ? approximate
        : BeanUtils.instantiateClass(value.getClass());
  }

  /** Makes those changes to a bean that lead from one of its copies to another. */
  static void update(Object bean, Object from, Object to) {
    update(bean, from, to, Collections.newSetFromMap(new IdentityHashMap<>()));
  }

  @SuppressWarnings("unchecked") // The three have the same declared type.
  private static void update(Object live, Object from, Object to, Set<Object> visited) {
    if (live instanceof Map<?, ?> map) {
      Map<?, ?> next = (Map<?, ?>) to;
      ((Map<Object, Object>) map).putAll(next);
      ((Map<?, ?>) from).keySet().stream().filter(it -> !next.containsKey(it)).forEach(map::remove);
    } else if (live instanceof Collection<?> elements) {
      elements.clear();
      ((Collection<Object>) elements).addAll((Collection<?>) to);
    } else if (visited.add(live)) {
      for (Field field : fields(live)) {
        Object before = ReflectionUtils.getField(field, from);
        Object after = ReflectionUtils.getField(field, to);
        if (!Objects.deepEquals(before, after)
            && !updateInPlace(live, field, before, after, visited)) {
          ReflectionUtils.setField(
              field,
              live,
              after == null ? null : detached(field, after, new IdentityHashMap<>(), 0));
        }
      }
    }
  }

  /** Returns a copy of a part that the binder would change in place, else the part itself. */
  private static Object detached(Field field, Object part, Map<Object, Object> copies, int depth) {
    try {
      return depth < MAX_DEPTH && (isContainer(part) || isNested(field, part))
          ? copy(part, field.getType(), copies, depth + 1)
          : part;
    } catch (RuntimeException opaque) {
      copies.remove(part);
      return part;
    }
  }

  /** Other beans may refer to the part, so it is replaced only if it must be. */
  private static boolean updateInPlace(
      Object bean, Field field, @Nullable Object from, @Nullable Object to, Set<Object> visited) {
    Object live = ReflectionUtils.getField(field, bean);
    if (live == null || from == null || to == null) {
      return false;
    }
    if (visited.contains(live)) {
      return true;
    }
    boolean sameClass = live.getClass() == from.getClass() && live.getClass() == to.getClass();
    try {
      if (isContainer(live)
          ? isContainer(from) && isContainer(to) && isExposed(bean, field, live)
          : sameClass && isNested(field, live)) {
        update(live, from, to, visited);
        return true;
      }
      return false;
    } catch (RuntimeException immutable) {
      return false;
    }
  }

  /** The binder replaces any other container, so its readers expect no change in place. */
  private static boolean isExposed(Object bean, Field field, Object container) {
    Method getter = ReflectionUtils.findMethod(bean.getClass(), getter(field));
    if (getter == null || Modifier.isFinal(field.getModifiers())) {
      return Modifier.isFinal(field.getModifiers());
    }
    ReflectionUtils.makeAccessible(getter);
    return ReflectionUtils.invokeMethod(getter, bean) == container;
  }

  private static String getter(Field field) {
    return "get" + StringUtils.capitalize(field.getName());
  }

  private static boolean isContainer(@Nullable Object value) {
    return value instanceof Map || value instanceof Collection;
  }

  /** An object without setters at any level is a value, which may be a shared constant. */
  private static boolean isNested(Field field, Object value) {
    return hasGetter(field) && hasSetters(value.getClass(), 0);
  }

  private static boolean hasGetter(Field field) {
    return ClassUtils.hasAtLeastOneMethodWithName(field.getDeclaringClass(), getter(field));
  }

  private static boolean hasSetters(Class<?> type, int depth) {
    if (Map.class.isAssignableFrom(type) || Collection.class.isAssignableFrom(type)) {
      return true;
    }
    if (type.getName().startsWith("java.") || type.isEnum() || type.isRecord() || depth > 2) {
      return false;
    }
    return Stream.of(type.getMethods()).anyMatch(it -> it.getName().startsWith("set"))
        || Stream.of(type.getDeclaredFields())
            .anyMatch(it -> hasGetter(it) && hasSetters(it.getType(), depth + 1));
  }

  private static List<Field> fields(Object bean) {
    List<Field> fields = new ArrayList<>();
    ReflectionUtils.doWithFields(
        bean.getClass(), fields::add, it -> !Modifier.isStatic(it.getModifiers()));
    fields.forEach(ReflectionUtils::makeAccessible);
    return fields;
  }
}
