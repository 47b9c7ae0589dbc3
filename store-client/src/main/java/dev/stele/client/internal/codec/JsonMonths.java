// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.codec;

import com.fasterxml.jackson.annotation.JsonFormat;
import java.time.Month;
import java.time.format.DateTimeFormatter;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JsonGenerator;
import tools.jackson.core.JsonParser;
import tools.jackson.databind.BeanProperty;
import tools.jackson.databind.DatabindContext;
import tools.jackson.databind.DeserializationContext;
import tools.jackson.databind.SerializationContext;
import tools.jackson.databind.ValueDeserializer;
import tools.jackson.databind.ValueSerializer;
import tools.jackson.databind.deser.jdk.StringDeserializer;
import tools.jackson.databind.deser.std.StdScalarDeserializer;
import tools.jackson.databind.ser.std.StdScalarSerializer;

/**
 * The form of a property's months. Jackson 2 stored the name, or the ordinal if the property's
 * shape is numeric. Jackson 3 stored a number from 1 to 12, or used the property's pattern.
 */
record JsonMonths(boolean isOrdinal, Optional<DateTimeFormatter> pattern) {
  static final JsonMonths NAMES = new JsonMonths(false, Optional.empty());

  private static JsonMonths of(DatabindContext context, @Nullable BeanProperty property) {
    if (property == null) {
      return NAMES;
    }
    JsonFormat.Value format = property.findPropertyFormat(context.getConfig(), Month.class);
    return new JsonMonths(
        format.getShape().isNumeric(),
        format.hasPattern()
            ? Optional.of(
                DateTimeFormatter.ofPattern(
                    format.getPattern(),
                    format.hasLocale() ? format.getLocale() : context.getLocale()))
            : Optional.empty());
  }

  private Month parse(String text) {
    for (Month month : Month.values()) {
      if (month.name().equals(text)) {
        return month;
      }
    }
    return isOrdinal || pattern.isEmpty()
        ? Month.of(Integer.parseInt(text) + (isOrdinal ? 1 : 0))
        : pattern.get().parse(text, Month::from);
  }

  ValueSerializer<Month> serializer() {
    return new StdScalarSerializer<>(Month.class) {
      @Override
      public ValueSerializer<?> createContextual(
          SerializationContext context, @Nullable BeanProperty property) {
        return of(context, property).serializer();
      }

      @Override
      public void serialize(Month month, JsonGenerator out, SerializationContext context) {
        if (isOrdinal) {
          out.writeNumber(month.getValue() - 1);
        } else {
          out.writeString(pattern.map(it -> it.format(month)).orElse(month.name()));
        }
      }
    };
  }

  ValueDeserializer<Month> deserializer() {
    return new StdScalarDeserializer<>(Month.class) {
      @Override
      public ValueDeserializer<?> createContextual(
          DeserializationContext context, @Nullable BeanProperty property) {
        return of(context, property).deserializer();
      }

      @Override
      public Month deserialize(JsonParser in, DeserializationContext context) {
        return parse(StringDeserializer.instance.deserialize(in, context));
      }
    };
  }
}
