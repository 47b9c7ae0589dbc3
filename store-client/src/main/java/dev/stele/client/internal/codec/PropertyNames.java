// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.codec;

import java.lang.reflect.Member;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.BeanDescription;
import tools.jackson.databind.DeserializationConfig;
import tools.jackson.databind.JacksonModule;
import tools.jackson.databind.JavaType;
import tools.jackson.databind.MapperFeature;
import tools.jackson.databind.SerializationContext;
import tools.jackson.databind.annotation.JsonSerialize;
import tools.jackson.databind.cfg.MapperConfig;
import tools.jackson.databind.deser.BeanDeserializerBuilder;
import tools.jackson.databind.deser.ValueDeserializerModifier;
import tools.jackson.databind.introspect.AccessorNamingStrategy;
import tools.jackson.databind.introspect.AnnotatedClass;
import tools.jackson.databind.introspect.AnnotatedField;
import tools.jackson.databind.introspect.AnnotatedMethod;
import tools.jackson.databind.module.SimpleModule;
import tools.jackson.databind.ser.bean.BeanSerializerBase;

/**
 * Refuses a class whose properties Jackson 2 and Jackson 3 name differently, such as "etag" and
 * "eTag". Stored schemas require either name, and nothing here shows which. Thread-safe.
 */
final class PropertyNames {
  private final BodyMapper jackson2;
  private final BodyMapper jackson3;

  PropertyNames(TypeTraits traits) {
    jackson3 = new BodyMapper(BodyMapper.builder(traits));
    jackson2 =
        new BodyMapper(
            BodyMapper.builder(traits)
                .disable(MapperFeature.FIX_FIELD_NAME_UPPER_CASE_PREFIX)
                .accessorNaming(new Jackson2Naming()));
  }

  /** Checks a class, its declared subtypes, and the types of their properties. */
  void checkAll(Class<?> root) {
    SerializationContext context = jackson3.serializers();
    checkAll(context.constructType(root), context, new HashSet<>());
  }

  private void checkAll(JavaType type, SerializationContext context, Set<JavaType> seen) {
    if (!seen.add(type)) {
      return;
    }
    if (type.getContentType() != null) {
      checkAll(type.getContentType(), context, seen);
    }
    BeanSerializerBase bean = beanSerializer(type, context);
    if (bean != null) {
      check(type);
      bean.properties()
          .forEachRemaining(property -> {
            if (property.getAnnotation(JsonSerialize.class) == null) {
              checkAll(property.getType(), context, seen);
            }
          });
    }
    context
        .getConfig()
        .getSubtypeResolver()
        .collectAndResolveSubtypesByClass(
            context.getConfig(), context.introspectClassAnnotations(type))
        .forEach(subtype -> checkAll(context.constructType(subtype.getType()), context, seen));
  }

  /** Checks the subtypes that only a body names. Every write is read back, and so is checked. */
  JacksonModule checkOnRead() {
    return new SimpleModule("stele-names")
        .setDeserializerModifier(
            new ValueDeserializerModifier() {
              private static final long serialVersionUID = 1L;

              @Override
              public BeanDeserializerBuilder updateBuilder(
                  DeserializationConfig config,
                  BeanDescription.Supplier bean,
                  BeanDeserializerBuilder builder) {
                if (beanSerializer(bean.getType(), jackson3.serializers()) != null) {
                  check(bean.getType());
                }
                return builder;
              }
            });
  }

  /** Null unless Jackson writes the type as its properties. */
  private static @Nullable BeanSerializerBase beanSerializer(
      JavaType type, SerializationContext context) {
    try {
      return context.findValueSerializer(type) instanceof BeanSerializerBase bean ? bean : null;
    } catch (JacksonException _) {
      // The type cannot be written, which a write reports.
      return null;
    }
  }

  private void check(JavaType type) {
    if (!type.isConcrete()) {
      return;
    }
    Map<Member, String> old = written(jackson2, type);
    Map<Member, String> current = written(jackson3, type);
    Set<String> problems = new TreeSet<>();
    Stream.concat(unmatched(old, current), unmatched(current, old))
        .forEach(it ->
            problems.add(
                "%s is %s in Jackson 2 and %s in Jackson 3"
                    .formatted(it.getName(), quoted(old.get(it)), quoted(current.get(it)))));
    if (problems.isEmpty()) {
      Set<String> lost = readable(jackson2, type);
      readable(jackson3, type).forEach(lost::remove);
      current.forEach((getter, name) -> {
        if (lost.contains(name)) {
          problems.add(
              "only Jackson 2 finds the field of " + getter.getName() + ", " + quoted(name));
        }
      });
    }
    if (!problems.isEmpty()) {
      throw new IllegalStateException(
          type.getRawClass().getName()
              + " has an ambiguous property name: "
              + String.join("; ", problems)
              + ". Add @JsonProperty with the name that your stored facts have to both the getter"
              + " and its field, or @JsonIgnore if they lack the property. For a new kind, choose"
              + " either name");
    }
  }

  private static Stream<Member> unmatched(Map<Member, String> names, Map<Member, String> others) {
    return names.keySet().stream().filter(it -> !others.containsValue(names.get(it)));
  }

  private static String quoted(@Nullable String name) {
    return name == null ? "absent" : '"' + name + '"';
  }

  private static Map<Member, String> written(BodyMapper mapper, JavaType type) {
    Map<Member, String> names = new HashMap<>();
    mapper.serializers().introspectBeanDescription(type).findProperties().stream()
        .filter(property -> property.getAccessor() != null)
        .forEach(property -> names.put(property.getAccessor().getMember(), property.getName()));
    return names;
  }

  /** Reading ignores the case in types whose names can differ. */
  private static Set<String> readable(BodyMapper mapper, JavaType type) {
    Set<String> names = new TreeSet<>(String.CASE_INSENSITIVE_ORDER);
    mapper.describeForReading(type).findProperties().stream()
        .filter(property -> property.getMutator() != null)
        .forEach(property -> names.add(property.getName()));
    return names;
  }

  private static final class Jackson2Naming extends AccessorNamingStrategy.Provider {
    private static final long serialVersionUID = 1L;

    @Override
    public AccessorNamingStrategy forPOJO(MapperConfig<?> config, AnnotatedClass type) {
      return new LowerCasePrefix(BodyMapper.ACCESSORS.forPOJO(config, type));
    }

    @Override
    public AccessorNamingStrategy forRecord(MapperConfig<?> config, AnnotatedClass type) {
      return new LowerCasePrefix(BodyMapper.ACCESSORS.forRecord(config, type));
    }

    @Override
    public AccessorNamingStrategy forBuilder(
        MapperConfig<?> config, AnnotatedClass builder, BeanDescription type) {
      return new LowerCasePrefix(BodyMapper.ACCESSORS.forBuilder(config, builder, type));
    }
  }

  /** Jackson 2 lowers all leading capitals of a name that follows "get", "is" or "set". */
  private static final class LowerCasePrefix extends AccessorNamingStrategy {
    private static final Pattern CAPITALS = Pattern.compile("^\\p{Lu}+");

    private final AccessorNamingStrategy standard;

    LowerCasePrefix(AccessorNamingStrategy standard) {
      this.standard = standard;
    }

    @Override
    public @Nullable String findNameForIsGetter(AnnotatedMethod method, String name) {
      return lower(standard.findNameForIsGetter(method, name), name);
    }

    @Override
    public @Nullable String findNameForRegularGetter(AnnotatedMethod method, String name) {
      return lower(standard.findNameForRegularGetter(method, name), name);
    }

    @Override
    public @Nullable String findNameForMutator(AnnotatedMethod method, String name) {
      return lower(standard.findNameForMutator(method, name), name);
    }

    @Override
    public String modifyFieldName(AnnotatedField field, String name) {
      return name;
    }

    /** A record's accessor has no prefix, and keeps its name. */
    private static @Nullable String lower(@Nullable String property, String method) {
      return property == null || property.equals(method)
          ? property
          : CAPITALS.matcher(property).replaceFirst(it -> it.group().toLowerCase(Locale.ROOT));
    }
  }
}
