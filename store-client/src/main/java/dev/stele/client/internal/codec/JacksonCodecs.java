// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.codec;

import dev.stele.client.kind.BodyCodec;
import java.lang.reflect.InvocationTargetException;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/**
 * Codecs that use the application's Jackson 2 or 3. Reflection keeps Jackson optional, and finds it
 * in the class loader of the application's type.
 */
public final class JacksonCodecs {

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
      // Version 3 comes first: an application that has both usually has 2 only for a library.
      List<Jackson> present =
          Stream.of(new Jackson(Jackson.V3, loader), new Jackson(Jackson.V2, loader))
              .filter(Jackson::isPresent)
              .toList();
      if (!present.isEmpty()) {
        try {
          return of(kind, type, present);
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

  /** Uses the first of these versions whose own annotations the type has, or else the first. */
  static <T> BodyCodec<T> of(String kind, Class<T> type, List<Jackson> versions)
      throws ReflectiveOperationException {
    TypeTraits traits = new TypeTraits(type);
    Jackson first = versions.get(0);
    Jackson chosen =
        versions.stream().filter(it -> traits.uses(it.databind())).findFirst().orElse(first);
    LosslessJson<T> json = new LosslessJson<>(type, traits, chosen);
    DerivedSchema schema = new DerivedSchema(kind, type, chosen, json.plain());
    if (chosen.equals(first)) {
      return new FunctionCodec.Json<>(kind, schema, json::encode, json::decode);
    }
    // Release 0.5.0 wrote such a type with the first version, which ignored its annotations.
    Map<String, Boolean> exact =
        Map.of("FAIL_ON_UNKNOWN_PROPERTIES", true, "ACCEPT_FLOAT_AS_INT", false);
    List<Jackson.Mapper> readers =
        List.of(chosen.mapper(traits, false, exact), first.mapper(traits, false, exact));
    return new FunctionCodec.Json<>(
        kind,
        schema,
        json::encode,
        bytes -> {
          for (Jackson.Mapper reader : readers) {
            try {
              return reader.read(bytes, type);
            } catch (InvocationTargetException mismatch) {
              // The last attempt reports the error.
            }
          }
          return json.decode(bytes);
        });
  }
}
