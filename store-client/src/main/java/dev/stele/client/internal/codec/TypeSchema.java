// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.codec;

import com.fasterxml.jackson.annotation.JsonFilter;
import com.fasterxml.jackson.annotation.JsonFormat;
import com.fasterxml.jackson.annotation.JsonIdentityInfo;
import com.fasterxml.jackson.annotation.JsonIgnoreProperties;
import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonInclude.Include;
import com.fasterxml.jackson.annotation.JsonIncludeProperties;
import com.fasterxml.jackson.annotation.JsonRawValue;
import com.fasterxml.jackson.annotation.JsonTypeInfo;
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
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalDouble;
import java.util.OptionalInt;
import java.util.OptionalLong;
import java.util.Set;
import java.util.TreeMap;
import java.util.UUID;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JavaType;
import tools.jackson.databind.SerializationContext;
import tools.jackson.databind.ValueSerializer;
import tools.jackson.databind.annotation.JsonSerialize;
import tools.jackson.databind.ser.AnyGetterWriter;
import tools.jackson.databind.ser.BeanPropertyWriter;
import tools.jackson.databind.ser.BeanSerializer;
import tools.jackson.databind.ser.PropertyWriter;
import tools.jackson.databind.ser.UnrolledBeanSerializer;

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
  private static final List<Class<? extends Annotation>> CUSTOM_FORMS =
      List.of(
          JsonFilter.class,
          JsonFormat.class,
          JsonIdentityInfo.class,
          JsonIgnoreProperties.class,
          JsonIncludeProperties.class,
          JsonRawValue.class,
          JsonSerialize.class,
          JsonTypeInfo.class);

  private final BodyMapper mapper;
  private final SerializationContext serializers;

  /** The classes that contain the current one. A recursive type is checked until it recurs. */
  private final Set<Class<?>> enclosing = new HashSet<>();

  TypeSchema(BodyMapper mapper) {
    this.mapper = mapper;
    this.serializers = mapper.serializers();
  }

  Map<String, Object> derive(Class<?> type) {
    return schema(serializers.constructType(type));
  }

  private Map<String, Object> schema(JavaType type) {
    Class<?> raw = type.getRawClass();
    if (raw == Optional.class) {
      return element(type.containedTypeOrUnknown(0));
    }
    Map<String, Object> schema = new TreeMap<>();
    ValueSerializer<?> serializer = serializers.findPrimaryPropertySerializer(type, null);
    if (serializers.findTypeSerializer(type) != null || serializer.usesObjectId()) {
      return schema;
    }
    Class<?> form = serializer.getClass();
    JavaType content = type.getContentType();
    if (form == BeanSerializer.class || form == UnrolledBeanSerializer.class) {
      if (enclosing.add(raw)) {
        addProperties(schema, serializer.properties());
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

  /** A stored {@code Year} may be a string or a number. */
  private static @Nullable String scalar(Class<?> raw) {
    if (raw.getPackageName().equals("java.time") && !raw.isArray() && raw != Year.class) {
      return "string";
    }
    return SCALARS.keySet().stream()
        .filter(name -> SCALARS.get(name).contains(raw))
        .findAny()
        .orElse(null);
  }

  private Map<String, Object> element(JavaType type) {
    Map<String, Object> schema = schema(type);
    if (!type.isPrimitive()) {
      SchemaWidening.allowNull(schema);
    }
    return schema;
  }

  private void addConstants(Map<String, Object> schema, Class<?> type) {
    List<?> written = mapper.read(mapper.write(type.getEnumConstants()), List.class);
    if (!written.isEmpty() && written.stream().allMatch(String.class::isInstance)) {
      schema.putAll(Map.of("type", "string", "enum", written.stream().distinct().toList()));
    }
  }

  private void addProperties(Map<String, Object> schema, Iterator<PropertyWriter> writers) {
    Map<String, Object> properties = new TreeMap<>();
    List<String> required = new ArrayList<>();
    while (writers.hasNext()) {
      if (!(writers.next() instanceof BeanPropertyWriter writer)) {
        continue;
      }
      Member accessor = writer.getMember().getMember();
      Field field = accessor == null ? null : field(accessor);
      // Derived properties are not read, and the others do not appear under their own names.
      if (field == null || writer.isUnwrapping() || writer instanceof AnyGetterWriter) {
        continue;
      }
      String name = writer.getName();
      Map<String, Object> property =
          hasCustomForm(writer) ? new TreeMap<>() : schema(writer.getType());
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

  private static boolean hasCustomForm(BeanPropertyWriter writer) {
    return CUSTOM_FORMS.stream().anyMatch(type -> writer.getAnnotation(type) != null);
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

  private static boolean mayBeOmitted(BeanPropertyWriter writer, Field field) {
    Include rule =
        Stream.of(
                writer.getAnnotation(JsonInclude.class),
                writer.getContextAnnotation(JsonInclude.class))
            .filter(Objects::nonNull)
            .map(JsonInclude::value)
            .filter(it -> it != Include.USE_DEFAULTS)
            .findFirst()
            .orElse(Include.ALWAYS);
    boolean keepsPrimitives = rule != Include.NON_DEFAULT && rule != Include.CUSTOM;
    return rule != Include.ALWAYS && !(keepsPrimitives && field.getType().isPrimitive());
  }
}
