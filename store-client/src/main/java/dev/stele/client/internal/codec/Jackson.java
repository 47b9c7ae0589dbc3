// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.codec;

import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.time.Month;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.Function;
import java.util.function.UnaryOperator;
import java.util.stream.IntStream;

/**
 * One major version of the application's Jackson, set up to behave like the other. Reflection keeps
 * Jackson optional.
 *
 * @param databind its package
 */
record Jackson(String databind, ClassLoader loader) {
  static final String V2 = "com.fasterxml.jackson.databind";
  static final String V3 = "tools.jackson.databind";
  private static final String SORT_MAPS = "ORDER_MAP_ENTRIES_BY_KEYS";

  /**
   * With these, both versions write the same bytes for equal values, and read what older and newer
   * versions of a type wrote. Each Jackson has only some of them.
   */
  private static final Map<String, Boolean> FEATURES =
      Map.ofEntries(
          Map.entry("ALLOW_FINAL_FIELDS_AS_MUTATORS", true),
          Map.entry("FAIL_ON_EMPTY_BEANS", false),
          Map.entry("STRIP_TRAILING_BIGDECIMAL_ZEROES", false),
          Map.entry("FAIL_ON_UNKNOWN_PROPERTIES", false),
          Map.entry("FAIL_ON_NULL_FOR_PRIMITIVES", false),
          Map.entry("FAIL_ON_TRAILING_TOKENS", true),
          Map.entry(SORT_MAPS, true),
          Map.entry("FAIL_ON_ORDER_MAP_BY_INCOMPARABLE_KEY", true),
          Map.entry("SORT_PROPERTIES_ALPHABETICALLY", true),
          Map.entry("SORT_CREATOR_PROPERTIES_FIRST", false),
          Map.entry("WRITE_DATES_AS_TIMESTAMPS", false),
          Map.entry("WRITE_DURATIONS_AS_TIMESTAMPS", false),
          Map.entry("WRITE_DATES_WITH_ZONE_ID", true),
          Map.entry("ADJUST_DATES_TO_CONTEXT_TIME_ZONE", false),
          Map.entry("READ_ENUMS_USING_TO_STRING", false),
          Map.entry("WRITE_ENUMS_USING_TO_STRING", false));

  private static final List<String> FEATURE_TYPES =
      List.of(
          "MapperFeature",
          "SerializationFeature",
          "DeserializationFeature",
          "cfg.EnumFeature",
          "cfg.JsonNodeFeature",
          "cfg.DateTimeFeature");

  /** A configured mapper. Thread-safe. */
  record Mapper(
      Object mapper, Object unsorted, Method writer, Method unsortedWriter, Method reader) {
    byte[] write(Object value) throws ReflectiveOperationException {
      try {
        return (byte[]) writer.invoke(mapper, value);
      } catch (InvocationTargetException e) {
        // Jackson cannot sort keys such as Locale, so sort their texts. Other failures recur here.
        byte[] json = (byte[]) unsortedWriter.invoke(unsorted, value);
        byte[] sorted = (byte[]) writer.invoke(mapper, read(json, Object.class));
        // Sorting must not respell a number: a BigDecimal would change its scale.
        return Arrays.equals(histogram(json), histogram(sorted)) ? sorted : json;
      }
    }

    private static int[] histogram(byte[] bytes) {
      int[] counts = new int[256];
      for (byte one : bytes) {
        counts[Byte.toUnsignedInt(one)]++;
      }
      return counts;
    }

    <T> T read(byte[] bytes, Class<T> type) throws ReflectiveOperationException {
      return type.cast(reader.invoke(mapper, bytes, type));
    }
  }

  boolean isPresent() {
    try {
      type("json.JsonMapper");
      return true;
    } catch (ClassNotFoundException absent) {
      return false;
    }
  }

  /** A mapper for one type, with {@code overrides} of the features. */
  Mapper mapper(TypeTraits traits, boolean omitsNulls, Map<String, Boolean> overrides)
      throws ReflectiveOperationException {
    Class<?> mapperType = type("json.JsonMapper");
    Object builder = mapperType.getMethod("builder").invoke(null);
    Map<String, Boolean> features = new HashMap<>(FEATURES);
    features.put("ACCEPT_CASE_INSENSITIVE_PROPERTIES", traits.hasAcronyms());
    features.put("USE_GETTERS_AS_SETTERS", traits.hasHiddenState());
    features.putAll(overrides);
    configure(builder, features);
    call(builder, "addModules", call(builder, "findModules", loader));
    call(builder, "addModule", scalars(traits));
    Object naming =
        type("introspect.DefaultAccessorNamingStrategy$Provider").getConstructor().newInstance();
    call(builder, "accessorNaming", call(naming, "withFirstCharAcceptance", true, true));
    if (omitsNulls) {
      omitNulls(builder);
    }
    Object mapper = call(builder, "build");
    Object sorting = type("SerializationFeature").getField(SORT_MAPS).get(null);
    return new Mapper(
        mapper,
        call(call(mapper, "writer"), "without", sorting),
        mapperType.getMethod("writeValueAsBytes", Object.class),
        type("ObjectWriter").getMethod("writeValueAsBytes", Object.class),
        mapperType.getMethod("readValue", byte[].class, Class.class));
  }

  private void configure(Object builder, Map<String, Boolean> features)
      throws ReflectiveOperationException {
    for (String featureType : FEATURE_TYPES) {
      // Outside of trees, this would turn every untyped Double into a BigDecimal.
      features.put("USE_BIG_DECIMAL_FOR_FLOATS", featureType.equals("cfg.JsonNodeFeature"));
      try {
        for (Object feature : type(featureType).getEnumConstants()) {
          Boolean enabled = features.get(((Enum<?>) feature).name());
          if (enabled != null) {
            call(builder, "configure", feature, enabled);
          }
        }
      } catch (ClassNotFoundException older) {
        // Its features are in the other types.
      }
    }
  }

  /** Null values of maps are data, and stay. */
  private void omitNulls(Object builder) throws ReflectiveOperationException {
    String annotation = "com.fasterxml.jackson.annotation.JsonInclude";
    Class<?> include = Class.forName(annotation + "$Include", true, loader);
    Object inclusion =
        Class.forName(annotation + "$Value", true, loader)
            .getMethod("construct", include, include)
            .invoke(
                null,
                include.getField("NON_ABSENT").get(null),
                include.getField("ALWAYS").get(null));
    if (databind.equals(V2)) {
      call(builder, "defaultPropertyInclusion", inclusion);
    } else {
      call(builder, "changeDefaultPropertyInclusion", (UnaryOperator<Object>) old -> inclusion);
    }
  }

  private Object scalars(TypeTraits traits) throws ReflectiveOperationException {
    Object module = type("module.SimpleModule").getConstructor(String.class).newInstance("stele");
    call(module, "addDeserializer", Number.class, fromText(Number.class, JsonScalars::number));
    call(module, "addDeserializer", Locale.class, fromText(Locale.class, JsonScalars::locale));
    if (!traits.formatsMonths()) {
      call(module, "addDeserializer", Month.class, fromText(Month.class, JsonScalars::month));
      call(
          module,
          "addSerializer",
          Month.class,
          type("ser.std.ToStringSerializer").getField("instance").get(null));
    }
    return module;
  }

  /** A deserializer that parses the exact text of a scalar. */
  private <T> Object fromText(Class<T> target, Function<String, T> parse)
      throws ReflectiveOperationException {
    Class<?> converter = type("util.Converter");
    InvocationHandler handler =
        (proxy, method, arguments) ->
            switch (method.getName()) {
              case "convert" -> parse.apply((String) arguments[arguments.length - 1]);
              case "getInputType" -> call(arguments[0], "constructType", String.class);
              case "getOutputType" -> call(arguments[0], "constructType", target);
              default -> method.invoke(parse, arguments);
            };
    boolean two = databind.equals(V2);
    // Jackson does not resolve the delegate when it reads a map's key.
    Object text =
        type(two ? "deser.std.StringDeserializer" : "deser.jdk.StringDeserializer")
            .getField("instance")
            .get(null);
    Object textType =
        type("type.SimpleType")
            .getMethod("constructUnsafe", Class.class)
            .invoke(null, String.class);
    return type(two ? "deser.std.StdDelegatingDeserializer" : "deser.std.StdConvertingDeserializer")
        .getConstructor(
            converter, type("JavaType"), type(two ? "JsonDeserializer" : "ValueDeserializer"))
        .newInstance(
            Proxy.newProxyInstance(loader, new Class<?>[] {converter}, handler), textType, text);
  }

  /** The mapper's {@code SerializerProvider}. Jackson 3 reveals it only to a visitor. */
  Object serializers(Mapper mapper) throws ReflectiveOperationException {
    Class<?> visitor = type("jsonFormatVisitors.JsonFormatVisitorWrapper");
    Object[] provider = new Object[1];
    InvocationHandler handler =
        (proxy, method, arguments) -> {
          if (method.getName().startsWith("set")) {
            provider[0] = arguments[0];
          }
          return null;
        };
    Object proxy = Proxy.newProxyInstance(loader, new Class<?>[] {visitor}, handler);
    call(mapper.mapper(), "acceptJsonFormatVisitor", String.class, proxy);
    return provider[0];
  }

  /** One of the annotations that both versions share, or this version's {@code JsonSerialize}. */
  Class<?> annotation(String name) throws ClassNotFoundException {
    return name.equals("JsonSerialize")
        ? type("annotation." + name)
        : Class.forName("com.fasterxml.jackson.annotation." + name, true, loader);
  }

  private Class<?> type(String name) throws ClassNotFoundException {
    return Class.forName(databind + "." + name, true, loader);
  }

  static Object call(Object target, String name, Object... arguments)
      throws ReflectiveOperationException {
    for (Method method : target.getClass().getMethods()) {
      Class<?>[] types = method.getParameterTypes();
      if (method.getName().equals(name)
          && types.length == arguments.length
          && IntStream.range(0, types.length)
              .allMatch(i ->
                  types[i].isPrimitive()
                      || arguments[i] == null
                      || types[i].isInstance(arguments[i]))) {
        return method.invoke(target, arguments);
      }
    }
    throw new NoSuchMethodException(target.getClass().getName() + "." + name);
  }
}
