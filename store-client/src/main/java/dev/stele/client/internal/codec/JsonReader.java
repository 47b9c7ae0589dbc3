// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.codec;

import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.DeserializationFeature;
import tools.jackson.databind.MapperFeature;
import tools.jackson.databind.json.JsonMapper;

/**
 * Reads JSON without truncating a number or emptying a collection. A getter without a field of its
 * name returns either hidden state, which must be filled, or a derived collection, which must not.
 * Only the result shows which. Thread-safe.
 */
final class JsonReader<T> {
  private final Class<T> type;
  private final Mappers direct;
  private final @Nullable Mappers throughGetters;

  /**
   * Mappers that differ only in these ways.
   *
   * @param strict omits nulls, and reads no decimal into an integer
   */
  record Mappers(BodyMapper strict, BodyMapper plain) {
    static Mappers of(TypeTraits traits, PropertyNames names, boolean fillsGetters) {
      return new Mappers(
          new BodyMapper(
              BodyMapper.omittingNulls(builder(traits, names, fillsGetters))
                  .disable(DeserializationFeature.ACCEPT_FLOAT_AS_INT)),
          new BodyMapper(builder(traits, names, fillsGetters)));
    }

    private static JsonMapper.Builder builder(
        TypeTraits traits, PropertyNames names, boolean fillsGetters) {
      return BodyMapper.builder(traits)
          .addModule(names.checkOnRead())
          .configure(MapperFeature.USE_GETTERS_AS_SETTERS, fillsGetters);
    }
  }

  /** {@code throughGetters} is null for a type without hidden state. */
  JsonReader(Class<T> type, Mappers direct, @Nullable Mappers throughGetters) {
    this.type = type;
    this.direct = direct;
    this.throughGetters = throughGetters;
  }

  T read(byte[] bytes) {
    if (throughGetters == null) {
      return read(direct, bytes);
    }
    T value;
    Object again;
    try {
      value = read(direct, bytes);
      again = untyped(value);
    } catch (RuntimeException incomplete) {
      return read(throughGetters, bytes);
    }
    Object stored = direct.plain().read(bytes, Object.class);
    if (!lacks(again, stored, /* wholly= */ false)) {
      return value;
    }
    if (lacks(again, stored, /* wholly= */ true)) {
      return read(throughGetters, bytes);
    }
    try {
      T filled = read(throughGetters, bytes);
      return repeats(untyped(filled), stored) ? value : filled;
    } catch (RuntimeException derived) {
      return value;
    }
  }

  private Object untyped(T value) {
    return direct.plain().read(direct.plain().write(value), Object.class);
  }

  /** Whether a list has grown, because it was filled through a second getter. */
  private static boolean repeats(@Nullable Object json, @Nullable Object stored) {
    if (json instanceof Map<?, ?> map && stored instanceof Map<?, ?> all) {
      return all.keySet().stream().anyMatch(name -> repeats(map.get(name), all.get(name)));
    }
    return json instanceof List<?> list
        && stored instanceof List<?> all
        && (list.size() > all.size()
            || IntStream.range(0, list.size()).anyMatch(i -> repeats(list.get(i), all.get(i))));
  }

  private T read(Mappers mappers, byte[] bytes) {
    BodyMapper plain = mappers.plain();
    try {
      return mappers.strict().read(bytes, type);
    } catch (RuntimeException e) {
      // Jackson rejects 2.0 like 1.5, although an integer can hold it.
      var _ =
          mappers
              .strict()
              .read(plain.write(JsonScalars.withIntegers(plain.read(bytes, Object.class))), type);
      return plain.read(bytes, type);
    }
  }

  /**
   * Whether untyped JSON lacks some of what was stored.
   *
   * @param wholly only a collection that has become empty counts, so that unknown properties and
   *     the order of a set do not
   */
  private static boolean lacks(@Nullable Object json, @Nullable Object stored, boolean wholly) {
    if (json instanceof Map<?, ?> map && stored instanceof Map<?, ?> all) {
      return (map.isEmpty() && !all.isEmpty())
          || all.keySet().stream().anyMatch(name -> lacks(map.get(name), all.get(name), wholly));
    }
    if (json instanceof List<?> list && stored instanceof List<?> all) {
      return list.size() != all.size()
          ? !wholly || list.isEmpty()
          : IntStream.range(0, all.size()).anyMatch(i -> lacks(list.get(i), all.get(i), wholly));
    }
    return !wholly && stored != null && !Objects.equals(json, stored);
  }
}
