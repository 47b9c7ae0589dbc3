// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.codec;

import dev.stele.client.kind.BodyCodec;
import java.lang.reflect.Method;
import java.util.Arrays;
import java.util.List;
import java.util.Map;

/**
 * Codecs that use the application's Jackson 2 or 3. Reflection keeps Jackson optional, and finds it
 * in the class loader of the application's type.
 */
public final class JacksonCodecs {
  /** Version 3 comes first: an application that has both usually has 2 only for a library. */
  private static final List<String> PACKAGES =
      List.of("tools.jackson.databind", "com.fasterxml.jackson.databind");

  /**
   * With these, both versions write the same bytes for equal values, and read what older and newer
   * versions of a type wrote. Each Jackson has only some of them.
   */
  private static final Map<String, Boolean> FEATURES =
      Map.ofEntries(
          Map.entry("FAIL_ON_UNKNOWN_PROPERTIES", false),
          Map.entry("FAIL_ON_NULL_FOR_PRIMITIVES", false),
          Map.entry("FAIL_ON_TRAILING_TOKENS", true),
          Map.entry("ORDER_MAP_ENTRIES_BY_KEYS", true),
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
          "cfg.DateTimeFeature");

  private JacksonCodecs() {}

  /**
   * Returns the codec of {@code type}.
   *
   * @throws IllegalStateException if the application has no Jackson
   */
  public static <T> BodyCodec<T> of(String kind, Class<T> type) {
    ClassLoader[] loaders = {
      type.getClassLoader(),
      Thread.currentThread().getContextClassLoader(),
      JacksonCodecs.class.getClassLoader()
    };
    for (ClassLoader loader : loaders) {
      for (String databind : PACKAGES) {
        try {
          return of(kind, type, databind, loader);
        } catch (ClassNotFoundException absent) {
          // Another version or class loader may have it.
        } catch (ReflectiveOperationException e) {
          throw new IllegalStateException("cannot set up Jackson for the kind " + kind, e);
        }
      }
    }
    throw new IllegalStateException(
        "the kind "
            + kind
            + " needs Jackson to encode "
            + type.getName()
            + ": add the dependency tools.jackson.core:jackson-databind or"
            + " com.fasterxml.jackson.core:jackson-databind, and require it in your module-info if"
            + " you have one");
  }

  /** Uses the Jackson with this package. */
  static <T> BodyCodec<T> of(String kind, Class<T> type, String databind, ClassLoader loader)
      throws ReflectiveOperationException {
    Class<?> mapperType = Class.forName(databind + ".json.JsonMapper", true, loader);
    Object builder = mapperType.getMethod("builder").invoke(null);
    for (String features : FEATURE_TYPES) {
      try {
        configure(builder, Class.forName(databind + "." + features, true, loader));
      } catch (ClassNotFoundException older) {
        // Its features are in the other types.
      }
    }
    Class<?> builderType = builder.getClass();
    Object modules = builderType.getMethod("findModules", ClassLoader.class).invoke(null, loader);
    builderType.getMethod("addModules", Iterable.class).invoke(builder, modules);
    Object mapper = builderType.getMethod("build").invoke(builder);
    Method write = mapperType.getMethod("writeValueAsBytes", Object.class);
    Method read = mapperType.getMethod("readValue", byte[].class, Class.class);
    return new FunctionCodec<>(
        kind,
        body -> (byte[]) write.invoke(mapper, body),
        bytes -> type.cast(read.invoke(mapper, bytes, type)));
  }

  private static void configure(Object builder, Class<?> featureType)
      throws ReflectiveOperationException {
    for (Object feature : featureType.getEnumConstants()) {
      Boolean enabled = FEATURES.get(((Enum<?>) feature).name());
      if (enabled != null) {
        Arrays.stream(builder.getClass().getMethods())
            .filter(method -> method.getName().equals("configure"))
            .filter(method -> method.getParameterTypes()[0].isInstance(feature))
            .findAny()
            .orElseThrow(() -> new NoSuchMethodException("configure(" + featureType + ")"))
            .invoke(builder, feature, enabled);
      }
    }
  }
}
