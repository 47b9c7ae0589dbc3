// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.boot;

import java.io.IOException;
import java.util.HashMap;
import java.util.Map;
import java.util.StringJoiner;
import tools.jackson.core.JacksonException;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonToken;
import tools.jackson.core.ObjectReadContext;
import tools.jackson.core.io.JsonStringEncoder;
import tools.jackson.core.json.JsonFactory;

/**
 * JSON objects of strings, numbers and booleans. An {@code ObjectMapper} would load 500 classes.
 */
final class FlatJson {
  private FlatJson() {}

  /**
   * Skips fields of other types. Returns no fields if {@code text} is not an object.
   *
   * @throws IOException if it is not valid JSON
   */
  static Map<String, Object> parse(String text) throws IOException {
    Map<String, Object> fields = new HashMap<>();
    try (JsonParser json = new JsonFactory().createParser(ObjectReadContext.empty(), text)) {
      if (json.nextToken() != JsonToken.START_OBJECT) {
        json.skipChildren();
        return fields;
      }
      for (String name = json.nextName(); name != null; name = json.nextName()) {
        JsonToken value = json.nextToken();
        if (value == JsonToken.VALUE_STRING) {
          fields.put(name, json.getString());
        } else if (value.isNumeric()) {
          fields.put(name, json.getNumberValue());
        } else if (value.isBoolean()) {
          fields.put(name, json.getBooleanValue());
        }
        json.skipChildren();
      }
    } catch (JacksonException e) {
      throw new IOException(e.getMessage(), e);
    }
    return fields;
  }

  /** Writes one field per line. */
  static String format(Map<String, Object> fields) {
    StringJoiner json = new StringJoiner(",\n", "{\n", "\n}\n");
    fields.forEach((name, value) ->
        json.add("  " + quote(name) + " : " + (value instanceof String it ? quote(it) : value)));
    return json.toString();
  }

  private static String quote(String text) {
    StringBuilder quoted = new StringBuilder("\"");
    JsonStringEncoder.getInstance().quoteAsString(text, quoted);
    return quoted.append('"').toString();
  }
}
