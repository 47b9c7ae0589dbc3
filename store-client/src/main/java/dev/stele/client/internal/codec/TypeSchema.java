// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.codec;

import static dev.stele.client.internal.codec.Jackson.call;

import java.lang.annotation.Annotation;
import java.lang.reflect.AnnotatedElement;
import java.lang.reflect.Field;
import java.lang.reflect.Member;
import java.lang.reflect.Method;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.net.URI;
import java.time.Year;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalDouble;
import java.util.OptionalInt;
import java.util.OptionalLong;
import java.util.Set;
import java.util.TreeMap;
import java.util.UUID;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Derives a JSON Schema from the serializers that write a type, so that both agree on names and
 * annotations. A value whose form is not certain may be any JSON: the schema must not reject what
 * the codec writes. Single use.
 */
final class TypeSchema {
  private static final Map<String, Set<Class<?>>> SCALARS =
      Map.of(
          "boolean",
          Set.of(boolean.class, Boolean.class),
          "integer",
          Set.of(
              byte.class,
              short.class,
              int.class,
              long.class,
              Byte.class,
              Short.class,
              Integer.class,
              Long.class,
              BigInteger.class,
              OptionalInt.class,
              OptionalLong.class),
          "number",
          Set.of(
              float.class,
              double.class,
              Float.class,
              Double.class,
              BigDecimal.class,
              Number.class,
              OptionalDouble.class),
          "string",
          Set.of(
              char.class,
              Character.class,
              String.class,
              char[].class,
              byte[].class,
              UUID.class,
              URI.class));

  /** A larger integer would make the fact unreadable. */
  private static final Map<Long, Set<Class<?>>> MAXIMUMS =
      Map.of(
          (long) Byte.MAX_VALUE,
          Set.of(byte.class, Byte.class),
          (long) Short.MAX_VALUE,
          Set.of(short.class, Short.class),
          (long) Integer.MAX_VALUE,
          Set.of(int.class, Integer.class, OptionalInt.class),
          Long.MAX_VALUE,
          Set.of(long.class, Long.class, OptionalLong.class));

  private static final Set<Class<?>> OPTIONALS =
      Set.of(Optional.class, OptionalInt.class, OptionalLong.class, OptionalDouble.class);

  /** On a property, these annotations can change the form of its value. */
  private static final List<String> CUSTOM_FORMS =
      List.of(
          "JsonFilter",
          "JsonFormat",
          "JsonIdentityInfo",
          "JsonIgnoreProperties",
          "JsonIncludeProperties",
          "JsonRawValue",
          "JsonSerialize",
          "JsonTypeInfo");

  private final Jackson jackson;
  private final Jackson.Mapper mapper;
  private final Object serializers;

  /** The classes that contain the current one. A recursive type is checked until it recurs. */
  private final Set<Class<?>> enclosing = new HashSet<>();

  TypeSchema(Jackson jackson, Jackson.Mapper mapper) throws ReflectiveOperationException {
    this.jackson = jackson;
    this.mapper = mapper;
    this.serializers = jackson.serializers(mapper);
  }

  Map<String, Object> derive(Class<?> type) throws ReflectiveOperationException {
    return schema(call(serializers, "constructType", type));
  }

  /** {@code type} is Jackson's {@code JavaType}. */
  private Map<String, Object> schema(Object type) throws ReflectiveOperationException {
    Class<?> raw = (Class<?>) call(type, "getRawClass");
    if (raw == Optional.class) {
      return element(call(type, "containedTypeOrUnknown", 0));
    }
    Map<String, Object> schema = new TreeMap<>();
    Object serializer = call(serializers, "findPrimaryPropertySerializer", type, null);
    if (call(serializers, "findTypeSerializer", type) != null
        || (boolean) call(serializer, "usesObjectId")) {
      return schema;
    }
    String form = serializer.getClass().getSimpleName();
    Object content = call(type, "getContentType");
    if (form.equals("BeanSerializer") || form.equals("UnrolledBeanSerializer")) {
      if (enclosing.add(raw)) {
        addProperties(schema, (Iterator<?>) call(serializer, "properties"));
        enclosing.remove(raw);
      }
    } else if (raw.isEnum()) {
      addConstants(schema, raw);
    } else if (scalar(raw) != null) {
      schema.put("type", scalar(raw));
      MAXIMUMS.forEach((maximum, types) -> {
        if (types.contains(raw)) {
          schema.putAll(Map.of("minimum", -maximum - 1, "maximum", maximum));
        }
      });
    } else if (content != null && (raw.isArray() || TypeTraits.isLibrary(raw))) {
      if (raw.isArray() || Collection.class.isAssignableFrom(raw)) {
        schema.putAll(Map.of("type", "array", "items", element(content)));
      } else if (Map.class.isAssignableFrom(raw)) {
        schema.putAll(Map.of("type", "object", "additionalProperties", element(content)));
      }
    }
    return schema;
  }

  /** Jackson writes a {@code Year} as a string or a number, depending on its version. */
  private static @Nullable String scalar(Class<?> raw) {
    if (raw.getPackageName().equals("java.time") && !raw.isArray() && raw != Year.class) {
      return "string";
    }
    return SCALARS.keySet().stream()
        .filter(name -> SCALARS.get(name).contains(raw))
        .findAny()
        .orElse(null);
  }

  private Map<String, Object> element(Object type) throws ReflectiveOperationException {
    Map<String, Object> schema = schema(type);
    if (!(boolean) call(type, "isPrimitive")) {
      SchemaWidening.allowNull(schema);
    }
    return schema;
  }

  private void addConstants(Map<String, Object> schema, Class<?> type)
      throws ReflectiveOperationException {
    List<?> written = mapper.read(mapper.write(type.getEnumConstants()), List.class);
    if (!written.isEmpty() && written.stream().allMatch(String.class::isInstance)) {
      schema.putAll(Map.of("type", "string", "enum", written.stream().distinct().toList()));
    }
  }

  private void addProperties(Map<String, Object> schema, Iterator<?> writers)
      throws ReflectiveOperationException {
    Map<String, Object> properties = new TreeMap<>();
    List<String> required = new ArrayList<>();
    while (writers.hasNext()) {
      Object writer = writers.next();
      Object accessor = call(call(writer, "getMember"), "getMember");
      Field field = accessor instanceof Member member ? field(member) : null;
      // Derived properties are not read, and the others do not appear under their own names.
      if (field == null
          || (boolean) call(writer, "isUnwrapping")
          || writer.getClass().getSimpleName().equals("AnyGetterWriter")) {
        continue;
      }
      String name = (String) call(writer, "getName");
      Map<String, Object> property =
          hasCustomForm(writer) ? new TreeMap<>() : schema(call(writer, "getType"));
      if (isNullable(field)
          || (accessor instanceof Method getter && isNullable(getter))
          || mayBeOmitted(writer, field)) {
        SchemaWidening.allowNull(property);
      } else {
        required.add(name);
      }
      properties.put(name, property);
    }
    schema.put("type", "object");
    schema.put("properties", properties);
    schema.put("required", required.stream().sorted().toList());
  }

  /** The field that stores a property; null if the property is computed. */
  private static @Nullable Field field(Member member) {
    for (Class<?> owner = member.getDeclaringClass();
        owner != null;
        owner = owner.getSuperclass()) {
      for (Field field : owner.getDeclaredFields()) {
        if (TypeTraits.isState(field)
            && Stream.of("", "get", "is")
                .anyMatch(prefix -> member.getName().equalsIgnoreCase(prefix + field.getName()))) {
          return field;
        }
      }
    }
    return null;
  }

  private boolean hasCustomForm(Object writer) throws ReflectiveOperationException {
    for (String name : CUSTOM_FORMS) {
      if (call(writer, "getAnnotation", jackson.annotation(name)) != null) {
        return true;
      }
    }
    return false;
  }

  private static boolean isNullable(Field field) {
    return OPTIONALS.contains(field.getType()) || hasNullable(field, field.getAnnotatedType());
  }

  private static boolean isNullable(Method getter) {
    return OPTIONALS.contains(getter.getReturnType())
        || hasNullable(getter, getter.getAnnotatedReturnType());
  }

  /** Any library's {@code @Nullable} counts, if it is retained at run time. */
  private static boolean hasNullable(AnnotatedElement member, AnnotatedElement type) {
    return Stream.of(member.getAnnotations(), type.getAnnotations())
        .flatMap(Stream::of)
        .anyMatch(it -> it.annotationType().getSimpleName().equals("Nullable"));
  }

  private boolean mayBeOmitted(Object writer, Field field) throws ReflectiveOperationException {
    Class<?> include = jackson.annotation("JsonInclude");
    for (String scope : List.of("getAnnotation", "getContextAnnotation")) {
      if (call(writer, scope, include) instanceof Annotation annotation) {
        String rule = String.valueOf(TypeTraits.element(annotation, "value"));
        if (!rule.equals("USE_DEFAULTS")) {
          boolean keepsPrimitives = !rule.equals("NON_DEFAULT") && !rule.equals("CUSTOM");
          return !rule.equals("ALWAYS") && !(keepsPrimitives && field.getType().isPrimitive());
        }
      }
    }
    return false;
  }
}
