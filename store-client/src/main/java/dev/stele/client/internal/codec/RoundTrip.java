// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.codec;

import java.lang.annotation.Annotation;
import java.lang.reflect.AnnotatedElement;
import java.lang.reflect.Field;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.Collections;
import java.util.HashSet;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.atomic.AtomicReference;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Compares a value with the copy that was read from its JSON. Most beans have no {@code equals}, so
 * unequal objects are compared field by field. Not thread-safe.
 */
final class RoundTrip {
  /** With these annotations, the application itself decides what is stored. */
  private static final Set<String> CUSTOM =
      Set.of("JsonFormat", "JsonSerialize", "JsonRawValue", "JsonSetter");

  private static final Set<String> IGNORED =
      Set.of("JsonIgnore", "JsonIgnoreType", "JsonBackReference", "JacksonInject");

  /** The fields of each class that are not compared. */
  private static final ClassValue<Set<Field>> EXEMPT =
      new ClassValue<>() {
        @Override
        protected Set<Field> computeValue(Class<?> owner) {
          return Stream.<Class<?>>iterate(
                  owner, type -> !TypeTraits.isLibrary(type), Class::getSuperclass)
              .flatMap(type -> Stream.of(type.getDeclaredFields()))
              .filter(field ->
                  annotations(owner, field)
                      .anyMatch(it ->
                          ignores(it, field)
                              || CUSTOM.contains(it.annotationType().getSimpleName())))
              .collect(Collectors.toSet());
        }
      };

  private final BodyMapper mapper;
  private final boolean nullIsEmpty;
  private final Set<Object> ancestors = Collections.newSetFromMap(new IdentityHashMap<>());

  RoundTrip(BodyMapper mapper, boolean nullIsEmpty) {
    this.mapper = mapper;
    this.nullIsEmpty = nullIsEmpty;
  }

  /** The path of the first value that differs; null if none does. Values may be secret. */
  @Nullable String difference(String path, @Nullable Object value, @Nullable Object copy)
      throws ReflectiveOperationException {
    if (value == null || copy == null) {
      return value == copy || (nullIsEmpty && isEmpty(value == null ? copy : value)) ? null : path;
    }
    if (Objects.deepEquals(value, copy) || !ancestors.add(value)) {
      return null;
    }
    try {
      return inContent(path, value, copy);
    } finally {
      ancestors.remove(value);
    }
  }

  private boolean isEmpty(Object value) {
    return (TypeTraits.isLibrary(value.getClass()) || value instanceof Object[])
        && Set.of("null", "[]", "{}", "\"\"").contains(json(value));
  }

  private String json(Object value) {
    return new String(mapper.write(value), StandardCharsets.UTF_8);
  }

  private @Nullable String inContent(String path, Object value, Object copy)
      throws ReflectiveOperationException {
    if (value instanceof Optional<?> one && copy instanceof Optional<?> other) {
      return difference(path, one.orElse(null), other.orElse(null));
    }
    if (value instanceof AtomicReference<?> one && copy instanceof AtomicReference<?> other) {
      return difference(path, one.get(), other.get());
    }
    if (value instanceof Map<?, ?> one && copy instanceof Map<?, ?> other) {
      return inMap(path, one, other);
    }
    if (value instanceof Map.Entry<?, ?> one && copy instanceof Map.Entry<?, ?> other) {
      return difference(
          path,
          Arrays.asList(one.getKey(), one.getValue()),
          Arrays.asList(other.getKey(), other.getValue()));
    }
    if (value instanceof Object[] one) {
      return difference(
          path, Arrays.asList(one), copy instanceof Object[] other ? Arrays.asList(other) : copy);
    }
    if (value instanceof Collection<?> one && copy instanceof Collection<?> other) {
      return inElements(path, one, other);
    }
    if (TypeTraits.isLibrary(value.getClass())) {
      return isSameInLibrary(value, copy) ? null : path;
    }
    Class<?> type =
        value.getClass().isAnonymousClass() ? value.getClass().getSuperclass() : value.getClass();
    return type == copy.getClass() && !type.isEnum() ? inFields(path, value, copy) : path;
  }

  private boolean isSameInLibrary(Object value, Object copy) throws ReflectiveOperationException {
    if (!LibraryValues.mayBeSame(value, copy)) {
      return false;
    }
    try {
      return Objects.equals(untyped(value), untyped(copy));
    } catch (RuntimeException noJson) {
      // An object without JSON and without equals, such as an executor, is no data.
      return value.getClass() == copy.getClass() && !LibraryValues.hasEquals(value);
    }
  }

  private @Nullable Object untyped(Object value) {
    return JsonScalars.withIntegers(mapper.read(mapper.write(value), Object.class));
  }

  private @Nullable String inMap(String path, Map<?, ?> value, Map<?, ?> copy)
      throws ReflectiveOperationException {
    if (!new HashSet<>(value.keySet()).equals(new HashSet<>(copy.keySet()))) {
      return inElements(path, value.entrySet(), copy.entrySet());
    }
    for (Map.Entry<?, ?> entry : value.entrySet()) {
      String found =
          difference(path + "." + entry.getKey(), entry.getValue(), copy.get(entry.getKey()));
      if (found != null) {
        return found;
      }
    }
    return null;
  }

  private @Nullable String inElements(String path, Collection<?> value, Collection<?> copy)
      throws ReflectiveOperationException {
    if (value.size() != copy.size()) {
      return path;
    }
    List<?> unmatched = new ArrayList<>(copy);
    int matched = 0;
    for (Object element : value) {
      int candidate = matched;
      String found;
      while ((found = difference(path + "[" + matched + "]", element, unmatched.get(candidate)))
          != null) {
        if (value instanceof List || ++candidate == unmatched.size()) {
          return found;
        }
      }
      Collections.swap(unmatched, matched++, candidate);
    }
    return null;
  }

  private @Nullable String inFields(String path, Object value, Object copy)
      throws ReflectiveOperationException {
    for (Class<?> type = copy.getClass();
        !TypeTraits.isLibrary(type);
        type = type.getSuperclass()) {
      for (Field field : type.getDeclaredFields()) {
        if (!TypeTraits.isState(field)) {
          continue;
        }
        if (!field.trySetAccessible()) {
          return json(value).equals(json(copy)) ? null : path;
        }
        String found =
            EXEMPT.get(copy.getClass()).contains(field)
                ? null
                : difference(path + "." + field.getName(), field.get(value), field.get(copy));
        if (found != null) {
          return found;
        }
      }
    }
    return null;
  }

  static boolean isIgnored(Field field) {
    return annotations(field.getDeclaringClass(), field).anyMatch(it -> ignores(it, field));
  }

  private static boolean ignores(Annotation annotation, Field field) {
    String name = annotation.annotationType().getSimpleName();
    return switch (name) {
      case "JsonProperty" ->
          String.valueOf(TypeTraits.element(annotation, "access")).endsWith("_ONLY");
      case "JsonIgnoreProperties" -> lists(annotation, field);
      case "JsonIncludeProperties" -> !lists(annotation, field);
      default -> IGNORED.contains(name);
    };
  }

  private static boolean lists(Annotation annotation, Field field) {
    return TypeTraits.element(annotation, "value") instanceof String[] names
        && List.of(names).contains(field.getName());
  }

  /** Those of the field, its accessors and its owner, and {@code JsonIgnoreType} on its type. */
  private static Stream<Annotation> annotations(Class<?> owner, Field field) {
    Pattern accessor = Pattern.compile("(?iu)(get|is|set)?" + Pattern.quote(field.getName()));
    Stream<AnnotatedElement> places =
        Stream.concat(
            Stream.<AnnotatedElement>of(field, owner, field.getDeclaringClass()),
            Stream.of(owner.getMethods()).filter(it -> accessor.matcher(it.getName()).matches()));
    return Stream.concat(
        places.flatMap(it -> Stream.of(it.getAnnotations())),
        Stream.of(field.getType().getAnnotations())
            .filter(it -> IGNORED.contains(it.annotationType().getSimpleName())));
  }
}
