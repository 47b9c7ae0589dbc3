// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.boot;

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonToken;
import com.fasterxml.jackson.core.io.JsonStringEncoder;
import java.io.IOException;
import java.util.HashMap;
import java.util.Map;
import java.util.StringJoiner;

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
    try (JsonParser json = new JsonFactory().createParser(text)) {
      if (json.nextToken() != JsonToken.START_OBJECT) {
        json.skipChildren();
        return fields;
      }
      for (String name = json.nextFieldName(); name != null; name = json.nextFieldName()) {
        JsonToken value = json.nextToken();
        if (value == JsonToken.VALUE_STRING) {
          fields.put(name, json.getText());
        } else if (value.isNumeric()) {
          fields.put(name, json.getNumberValue());
        } else if (value.isBoolean()) {
          fields.put(name, json.getBooleanValue());
        }
        json.skipChildren();
      }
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
    return '"' + new String(JsonStringEncoder.getInstance().quoteAsString(text)) + '"';
  }
}
