// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.output;

import java.io.Reader;
import java.math.BigDecimal;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonToken;
import tools.jackson.core.ObjectReadContext;
import tools.jackson.core.StreamReadConstraints;
import tools.jackson.core.StreamReadFeature;
import tools.jackson.core.exc.StreamReadException;
import tools.jackson.core.json.JsonFactory;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.DecimalNode;
import tools.jackson.databind.node.JsonNodeFactory;
import tools.jackson.databind.node.ObjectNode;
import tools.jackson.databind.util.RawValue;

/**
 * Reads JSON into trees whose numbers keep their spelling. Jackson's own trees turn {@code 1200.0}
 * into {@code 1.2E+3} and {@code -0} into {@code 0}, which changes a body.
 */
public final class JsonTrees {
  /** Twice Jackson's default, because exports and raw kinds can hold such documents. */
  static final int MAX_DEPTH = 1_000;

  private static final JsonNodeFactory NODES = JsonNodeFactory.instance;
  private static final JsonFactory FACTORY =
      JsonFactory.builder()
          .enable(StreamReadFeature.STRICT_DUPLICATE_DETECTION)
          .streamReadConstraints(
              StreamReadConstraints.builder()
                  .maxNameLength(1 << 20)
                  .maxNestingDepth(MAX_DEPTH)
                  .build())
          .build();

  private JsonTrees() {}

  /** A parser that rejects a name that occurs twice in an object. */
  public static JsonParser parser(Reader text) {
    return FACTORY.createParser(ObjectReadContext.empty(), text);
  }

  /** Reads the value that starts at the parser's current token. */
  public static JsonNode read(JsonParser parser) {
    return switch (parser.currentToken()) {
      case START_OBJECT -> object(parser);
      case START_ARRAY -> array(parser);
      case VALUE_STRING -> NODES.stringNode(parser.getString());
      case VALUE_NUMBER_INT, VALUE_NUMBER_FLOAT -> number(parser);
      case VALUE_TRUE, VALUE_FALSE -> NODES.booleanNode(parser.getBooleanValue());
      case VALUE_NULL -> NODES.nullNode();
      default -> throw new StreamReadException(parser, "expected a value");
    };
  }

  private static JsonNode object(JsonParser parser) {
    ObjectNode object = NODES.objectNode();
    while (parser.nextToken() != JsonToken.END_OBJECT) {
      String name = parser.currentName();
      parser.nextToken();
      object.set(name, read(parser));
    }
    return object;
  }

  private static JsonNode array(JsonParser parser) {
    ArrayNode array = NODES.arrayNode();
    while (parser.nextToken() != JsonToken.END_ARRAY) {
      array.add(read(parser));
    }
    return array;
  }

  private static JsonNode number(JsonParser parser) {
    String text = parser.getString();
    if (parser.currentToken() == JsonToken.VALUE_NUMBER_INT && !text.equals("-0")) {
      return switch (parser.getNumberType()) {
        case INT -> NODES.numberNode(parser.getIntValue());
        case LONG -> NODES.numberNode(parser.getLongValue());
        default -> NODES.numberNode(parser.getBigIntegerValue());
      };
    }
    try {
      return new Spelled(text);
    } catch (NumberFormatException hugeExponent) {
      return NODES.rawValueNode(new RawValue(text));
    }
  }

  /** A number with the text that it was read from, which {@link Json#write} writes. */
  static final class Spelled extends DecimalNode {
    private static final long serialVersionUID = 1L;

    private final String text;

    Spelled(String text) {
      super(new BigDecimal(text));
      this.text = text;
    }

    @Override
    public String _asString() {
      return text;
    }

    /** {@code 1.0} equals {@code 1.00}, whereas Jackson also compares the scales. */
    @Override
    public boolean equals(@Nullable Object other) {
      return other instanceof DecimalNode number && _value.compareTo(number.decimalValue()) == 0;
    }

    @Override
    public int hashCode() {
      return Double.hashCode(_value.doubleValue());
    }
  }
}
