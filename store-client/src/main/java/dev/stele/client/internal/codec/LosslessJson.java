// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.codec;

import dev.stele.client.internal.codec.JsonReader.Mappers;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Writes only JSON that reads back as the same value, and never truncates a number. Thread-safe.
 */
final class LosslessJson<T> {
  private final Class<T> type;
  private final BodyMapper strict;
  private final BodyMapper plain;
  private final JsonReader<T> reader;

  LosslessJson(Class<T> type, TypeTraits traits) {
    PropertyNames names = new PropertyNames(traits);
    names.checkAll(type);
    Mappers direct = Mappers.of(traits, names, false);
    this.type = type;
    this.strict = direct.strict();
    this.plain = direct.plain();
    this.reader =
        new JsonReader<>(
            type, direct, traits.hasHiddenState() ? Mappers.of(traits, names, true) : null);
  }

  BodyMapper plain() {
    return plain;
  }

  /** Nulls are written only if they matter, for example because a field has another default. */
  byte[] encode(T body) throws ReflectiveOperationException {
    String problem = null;
    for (boolean nullIsEmpty : new boolean[] {false, true}) {
      for (BodyMapper mapper : List.of(strict, plain)) {
        byte[] bytes = mapper.write(body);
        problem = problem(body, bytes, new RoundTrip(plain, nullIsEmpty));
        if (problem == null) {
          return bytes;
        }
      }
    }
    throw new IllegalArgumentException(problem);
  }

  private @Nullable String problem(T body, byte[] bytes, RoundTrip trip)
      throws ReflectiveOperationException {
    T copy;
    try {
      copy = decode(bytes);
    } catch (RuntimeException e) {
      return type.getName()
          + " cannot be read back. A class needs a default constructor or @JsonCreator, an"
          + " interface needs @JsonTypeInfo and @JsonSubTypes, and a getter of a derived collection may need @JsonIgnore: "
          + e;
    }
    if (body.equals(copy)) {
      return null;
    }
    // The original's getters have run, and may have filled caches.
    var _ = plain.write(copy);
    String path = trip.difference(type.getSimpleName(), body, copy);
    return path == null
        ? null
        : path
            + " would be read back with another value. Give it a getter and its exact type,"
            + " store it as a String, or exclude it with transient or @JsonIgnore";
  }

  T decode(byte[] bytes) {
    return reader.read(bytes);
  }
}
