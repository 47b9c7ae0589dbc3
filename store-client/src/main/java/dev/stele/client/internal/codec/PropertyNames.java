// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.codec;

import com.fasterxml.jackson.annotation.JsonFormat;
import com.fasterxml.jackson.annotation.JsonIgnoreProperties;
import com.fasterxml.jackson.annotation.JsonIncludeProperties;
import com.fasterxml.jackson.annotation.JsonProperty;
import com.fasterxml.jackson.annotation.JsonSubTypes;
import java.lang.reflect.Member;
import java.lang.reflect.Type;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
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
import tools.jackson.databind.cfg.ConstructorDetector;
import tools.jackson.databind.cfg.MapperConfig;
import tools.jackson.databind.deser.BeanDeserializerBuilder;
import tools.jackson.databind.deser.ValueDeserializerModifier;
import tools.jackson.databind.introspect.AccessorNamingStrategy;
import tools.jackson.databind.introspect.Annotated;
import tools.jackson.databind.introspect.AnnotatedClass;
import tools.jackson.databind.introspect.AnnotatedField;
import tools.jackson.databind.introspect.AnnotatedMember;
import tools.jackson.databind.introspect.AnnotatedMethod;
import tools.jackson.databind.module.SimpleModule;
import tools.jackson.databind.ser.bean.BeanSerializerBase;
import tools.jackson.databind.util.IgnorePropertiesUtil;

/**
 * Refuses a class whose properties Jackson 2 and Jackson 3 name differently, such as "etag" and
 * "eTag". Stored schemas require either name, and nothing here shows which. Each class also passes
 * {@link Constructors#check}. Thread-safe.
 */
final class PropertyNames {
  private final BodyMapper jackson2;
  private final BodyMapper jackson3;
  private final BodyMapper implicitConstructors;
  private final Set<JavaType> accepted = ConcurrentHashMap.newKeySet();

  /** A type, with the annotations by which a class or a property changes the type's JSON. */
  private record Use(
      JavaType type,
      @Nullable JsonIgnoreProperties ignored,
      @Nullable JsonIncludeProperties included,
      @Nullable JsonSubTypes subtypes) {
    static Use of(JavaType type, @Nullable Annotated place) {
      return place == null
          ? new Use(type, null, null, null)
          : new Use(
              type,
              place.getAnnotation(JsonIgnoreProperties.class),
              place.getAnnotation(JsonIncludeProperties.class),
              place.getAnnotation(JsonSubTypes.class));
    }

    boolean omits(String name) {
      return IgnorePropertiesUtil.shouldIgnore(
          name,
          JsonIgnoreProperties.Value.from(ignored).findIgnoredForSerialization(),
          JsonIncludeProperties.Value.from(included).getIncluded());
    }
  }

  PropertyNames(TypeTraits traits) {
    implicitConstructors =
        new BodyMapper(BodyMapper.builder(traits).constructorDetector(ConstructorDetector.DEFAULT));
    jackson3 = new BodyMapper(BodyMapper.builder(traits));
    jackson2 =
        new BodyMapper(
            BodyMapper.builder(traits)
                .disable(MapperFeature.FIX_FIELD_NAME_UPPER_CASE_PREFIX)
                .accessorNaming(new Jackson2Naming()));
  }

  /** Checks a class, its declared subtypes, and the types of their properties. */
  void checkAll(Type root) {
    SerializationContext context = jackson3.serializers();
    Set<Use> seen = new HashSet<>();
    checkAll(context.constructType(root), null, context, seen);
    seen.forEach(use -> accepted.add(use.type()));
  }

  private void checkAll(
      JavaType type,
      @Nullable AnnotatedMember holder,
      SerializationContext context,
      Set<Use> seen) {
    if (type.isEnumType()) {
      checkNumbers(context.introspectClassAnnotations(type), holder);
    }
    Use use = Use.of(type, holder);
    if (!seen.add(use)) {
      return;
    }
    if (type.getContentType() != null) {
      checkAll(type.getContentType(), holder, context, seen);
    }
    BeanSerializerBase bean = beanSerializer(type, context);
    if (bean != null) {
      if (type.isConcrete()) {
        checkNames(use);
        Constructors.check(
            jackson3.describeForReading(type), implicitConstructors.describeForReading(type));
      }
      bean.properties()
          .forEachRemaining(property -> {
            if (property.getAnnotation(JsonSerialize.class) == null) {
              checkAll(property.getType(), property.getMember(), context, seen);
            }
          });
    }
    context
        .getConfig()
        .getSubtypeResolver()
        .collectAndResolveSubtypesByClass(context.getConfig(), holder, type)
        .forEach(
            subtype -> checkAll(context.constructType(subtype.getType()), holder, context, seen));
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
                if (!accepted.contains(bean.getType())) {
                  checkAll(bean.getType());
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

  /** Jackson 2 writes an ordinal, which Jackson 3.2 reads as the constant that has it as a name. */
  private static void checkNumbers(AnnotatedClass type, @Nullable AnnotatedMember holder) {
    boolean numeric =
        Stream.<Annotated>concat(Stream.of(type), Stream.ofNullable(holder))
            .map(place -> JsonFormat.Value.from(place.getAnnotation(JsonFormat.class)).getShape())
            .anyMatch(shape -> shape.isNumeric() || shape == JsonFormat.Shape.ARRAY);
    if (!numeric) {
      return;
    }
    List<String> constants =
        Stream.of(type.getRawType().getEnumConstants()).map(it -> ((Enum<?>) it).name()).toList();
    for (AnnotatedField field : type.fields()) {
      JsonProperty name = field.getAnnotation(JsonProperty.class);
      if (name != null
          && IntStream.range(0, constants.size())
              .filter(ordinal -> !constants.get(ordinal).equals(field.getName()))
              .anyMatch(ordinal -> name.value().equals(Integer.toString(ordinal)))) {
        throw new IllegalStateException(
            type.getName()
                + " has an ambiguous number: "
                + name.value()
                + " is the name of "
                + field.getName()
                + " and the ordinal of another constant. Remove @JsonProperty from the constants."
                + " Unless your stored facts hold ordinals, return the numbers from a @JsonValue method");
      }
    }
  }

  private void checkNames(Use use) {
    JavaType type = use.type();
    Map<Member, String> old = written(jackson2, use);
    Map<Member, String> current = written(jackson3, use);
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
              + " and its field, or @JsonIgnore if they lack the property. If they have both"
              + " names, give Jackson 3's name to the getter and its setter, and the other name to"
              + " the field. For a new kind, choose either name");
    }
  }

  private static Stream<Member> unmatched(Map<Member, String> names, Map<Member, String> others) {
    return names.keySet().stream().filter(it -> !others.containsValue(names.get(it)));
  }

  private static String quoted(@Nullable String name) {
    return name == null ? "absent" : '"' + name + '"';
  }

  private static Map<Member, String> written(BodyMapper mapper, Use use) {
    BeanDescription bean = mapper.serializers().introspectBeanDescription(use.type());
    Use declared = Use.of(use.type(), bean.getClassInfo());
    Map<Member, String> names = new HashMap<>();
    bean.findProperties().stream()
        .filter(property -> property.getAccessor() != null)
        .filter(property -> !use.omits(property.getName()) && !declared.omits(property.getName()))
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
