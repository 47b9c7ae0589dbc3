// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.output;

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonGenerator;
import com.fasterxml.jackson.core.JsonParseException;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.core.PrettyPrinter;
import com.fasterxml.jackson.core.util.DefaultIndenter;
import com.fasterxml.jackson.core.util.DefaultPrettyPrinter;
import com.fasterxml.jackson.core.util.Separators;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.BaseJsonNode;
import com.fasterxml.jackson.databind.node.BigIntegerNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.LongNode;
import com.fasterxml.jackson.databind.node.MissingNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.stele.client.LeaseRef;
import java.io.IOException;
import java.io.StringReader;
import java.io.StringWriter;
import java.io.UncheckedIOException;
import java.math.BigInteger;
import java.util.Collection;
import java.util.Map;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** Reads and writes the JSON of the command line. Fields keep the order in which they were set. */
public final class Json {
  private static final JsonFactory FACTORY = new JsonFactory();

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
   * @throws JsonProcessingException unless the text is exactly one document; {@link #problem} gives
   *     a short description
   */
  public static JsonNode read(String text) throws JsonProcessingException {
    try (JsonParser parser = JsonTrees.parser(new StringReader(text))) {
      JsonNode document =
          parser.nextToken() == null ? MissingNode.getInstance() : JsonTrees.read(parser);
      if (parser.nextToken() != null) {
        throw new JsonParseException(parser, "Trailing token after the document");
      }
      return document;
    } catch (JsonProcessingException notJson) {
      throw notJson;
    } catch (IOException impossible) {
      throw new UncheckedIOException(impossible);
    }
  }

  /** One line, without a line end. */
  public static String write(JsonNode node) {
    return text(node, null);
  }

  /** Indented, with a line end. */
  public static String pretty(JsonNode node) {
    Separators separators =
        Separators.createDefaultInstance().withObjectFieldValueSpacing(Separators.Spacing.AFTER);
    DefaultIndenter lines = new DefaultIndenter("  ", "\n");
    return text(
            node,
            new DefaultPrettyPrinter(separators).withObjectIndenter(lines).withArrayIndenter(lines))
        + "\n";
  }

  private static String text(JsonNode node, @Nullable PrettyPrinter layout) {
    StringWriter text = new StringWriter();
    try (JsonGenerator generator = FACTORY.createGenerator(text)) {
      write(node, generator.setPrettyPrinter(layout));
    } catch (IOException impossible) {
      throw new UncheckedIOException(impossible);
    }
    return escapeLoneSurrogates(text.toString());
  }

  /** JSON can escape lone surrogates, but UTF-8 would turn them into question marks. */
  private static String escapeLoneSurrogates(String json) {
    StringBuilder escaped = new StringBuilder(json.length());
    for (int at = 0; at < json.length(); at = json.offsetByCodePoints(at, 1)) {
      int point = json.codePointAt(at);
      if (point >= Character.MIN_SURROGATE && point <= Character.MAX_SURROGATE) {
        escaped.append("\\u").append(Integer.toHexString(point));
      } else {
        escaped.appendCodePoint(point);
      }
    }
    return escaped.toString();
  }

  /** Equivalent to the node's {@code toString}, which would load Jackson's whole mapper first. */
  private static void write(JsonNode node, JsonGenerator to) throws IOException {
    if (node instanceof ObjectNode object) {
      to.writeStartObject();
      for (Map.Entry<String, JsonNode> field : object.properties()) {
        to.writeFieldName(field.getKey());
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
      to.writeNumber(node.asText());
    } else {
      ((BaseJsonNode) node).serialize(to, null);
    }
  }

  /** What is wrong and where, on one line. */
  public static String problem(JsonProcessingException problem) {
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
