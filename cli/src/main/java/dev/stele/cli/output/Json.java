// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.output;

import dev.stele.client.LeaseRef;
import java.io.StringReader;
import java.io.StringWriter;
import java.math.BigInteger;
import java.nio.charset.StandardCharsets;
import java.util.Collection;
import java.util.Map;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;
import tools.jackson.core.JsonGenerator;
import tools.jackson.core.JsonParser;
import tools.jackson.core.ObjectWriteContext;
import tools.jackson.core.PrettyPrinter;
import tools.jackson.core.StreamWriteConstraints;
import tools.jackson.core.exc.StreamReadException;
import tools.jackson.core.json.JsonFactory;
import tools.jackson.core.util.DefaultIndenter;
import tools.jackson.core.util.DefaultPrettyPrinter;
import tools.jackson.core.util.Separators;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.BaseJsonNode;
import tools.jackson.databind.node.BigIntegerNode;
import tools.jackson.databind.node.JsonNodeFactory;
import tools.jackson.databind.node.LongNode;
import tools.jackson.databind.node.MissingNode;
import tools.jackson.databind.node.ObjectNode;

/** Reads and writes the JSON of the command line. Fields keep the order in which they were set. */
public final class Json {
  private static final JsonFactory FACTORY =
      JsonFactory.builder()
          .streamWriteConstraints(
              StreamWriteConstraints.builder().maxNestingDepth(JsonTrees.MAX_DEPTH).build())
          .build();

  private Json() {}

  /** An object without fields. */
  public static ObjectNode object() {
    return JsonNodeFactory.instance.objectNode();
  }

  /** An unsigned 64-bit number. */
  public static JsonNode unsigned(long bits) {
    return bits < 0
        ? BigIntegerNode.valueOf(new BigInteger(Long.toUnsignedString(bits)))
        : LongNode.valueOf(bits);
  }

  /**
   * Parses one document.
   *
   * @throws JacksonException unless the text is exactly one document; {@link #problem} gives a
   *     short description
   */
  public static JsonNode read(String text) {
    try (JsonParser parser = JsonTrees.parser(new StringReader(text))) {
      JsonNode document =
          parser.nextToken() == null ? MissingNode.getInstance() : JsonTrees.read(parser);
      if (parser.nextToken() != null) {
        throw new StreamReadException(parser, "Trailing token after the document");
      }
      return document;
    }
  }

  /** One line, without a line end. */
  public static String write(JsonNode node) {
    return text(node, null);
  }

  /** Indented, with a line end. */
  public static String pretty(JsonNode node) {
    Separators separators =
        Separators.createDefaultInstance().withObjectNameValueSpacing(Separators.Spacing.AFTER);
    DefaultIndenter lines = new DefaultIndenter("  ", "\n");
    return text(
            node,
            new DefaultPrettyPrinter(separators).withObjectIndenter(lines).withArrayIndenter(lines))
        + "\n";
  }

  private static String text(JsonNode node, @Nullable PrettyPrinter layout) {
    StringWriter text = new StringWriter();
    ObjectWriteContext context =
        new ObjectWriteContext.Base() {
          @Override
          public @Nullable PrettyPrinter getPrettyPrinter() {
            return layout;
          }
        };
    try (JsonGenerator generator = FACTORY.createGenerator(context, text)) {
      write(node, generator);
    }
    return escapeLoneSurrogates(text.toString());
  }

  /** JSON can escape lone surrogates, but UTF-8 would turn them into question marks. */
  private static String escapeLoneSurrogates(String json) {
    if (new String(json.getBytes(StandardCharsets.UTF_8), StandardCharsets.UTF_8).equals(json)) {
      return json;
    }
    StringBuilder escaped = new StringBuilder(json.length());
    for (int point : json.codePoints().toArray()) {
      if (point >= Character.MIN_SURROGATE && point <= Character.MAX_SURROGATE) {
        escaped.append("\\u").append(Integer.toHexString(point));
      } else {
        escaped.appendCodePoint(point);
      }
    }
    return escaped.toString();
  }

  /** Equivalent to the node's {@code toString}, which would load Jackson's whole mapper first. */
  private static void write(JsonNode node, JsonGenerator to) {
    if (node instanceof ObjectNode object) {
      to.writeStartObject();
      for (Map.Entry<String, JsonNode> field : object.properties()) {
        to.writeName(field.getKey());
        write(field.getValue(), to);
      }
      to.writeEndObject();
    } else if (node instanceof ArrayNode items) {
      to.writeStartArray();
      for (JsonNode item : items) {
        write(item, to);
      }
      to.writeEndArray();
    } else if (node.isNull()) {
      to.writeNull();
    } else if (node instanceof JsonTrees.Spelled) {
      to.writeNumber(node.asString(""));
    } else {
      ((BaseJsonNode) node).serialize(to, null);
    }
  }

  /** What is wrong and where, on one line. */
  public static String problem(JacksonException problem) {
    var place = problem.getLocation();
    String where =
        place == null ? "" : " at line " + place.getLineNr() + ", column " + place.getColumnNr();
    return "not valid JSON" + where + ": " + problem.getOriginalMessage();
  }

  /** An array with one element for each item. */
  public static <T> ArrayNode array(Collection<T> items, Function<T, JsonNode> element) {
    return JsonNodeFactory.instance.arrayNode().addAll(items.stream().map(element).toList());
  }

  /** A lease reference, as every command shows it. */
  public static ObjectNode lease(LeaseRef lease) {
    return object().put("name", lease.name()).put("token", lease.token());
  }
}
