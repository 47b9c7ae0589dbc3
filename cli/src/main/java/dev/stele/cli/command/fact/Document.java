// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.fact;

import dev.stele.cli.output.Json;
import dev.stele.client.Fact;
import java.io.IOException;
import java.io.StringReader;
import java.util.Locale;
import java.util.Optional;
import java.util.Properties;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.regex.Pattern;
import org.yaml.snakeyaml.LoaderOptions;
import org.yaml.snakeyaml.Yaml;
import org.yaml.snakeyaml.error.YAMLException;
import org.yaml.snakeyaml.nodes.MappingNode;
import org.yaml.snakeyaml.nodes.Node;
import org.yaml.snakeyaml.nodes.NodeTuple;
import org.yaml.snakeyaml.nodes.ScalarNode;
import org.yaml.snakeyaml.nodes.SequenceNode;
import org.yaml.snakeyaml.nodes.Tag;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;
import tools.jackson.databind.node.StringNode;

/**
 * The fields of a value in JSON, YAML or Java properties.
 *
 * @param mayBeProse whether it is only guessed to be YAML, as any line with a colon can be
 */
record Document(JsonNode fields, boolean mayBeProse) {
  /** Aliases let a short YAML document stand for a huge or endless tree. */
  private static final int MAX_NODES = 1_000_000;

  private static final int MAX_DEPTH = 100;

  /**
   * Without quotes or a comment, which .env, INI and TOML files would not keep as part of the
   * value.
   */
  private static final Pattern PROPERTY =
      Pattern.compile("\\s*([#!].*|[\\w.\\[\\]-]+\\s*=(?!.*\\s[#;])[^\"']*)?");

  /** A text that may also stand for a boolean, null or a number. */
  static final class Untyped extends StringNode {
    private static final long serialVersionUID = 1;

    Untyped(String text) {
      super(text);
    }
  }

  enum Format {
    JSON,
    YAML,
    PROPERTIES,
    UNKNOWN;

    /** As a config's content type or else the key's extension declares it. */
    static Format of(Fact<byte[]> fact) {
      Format typed = named(FactValues.contentType(fact).replaceFirst("\\s*;.*", ""));
      return typed == UNKNOWN
          ? named(fact.key().text().replaceFirst(".*?(\\.\\w+)?$", "$1"))
          : typed;
    }

    private static Format named(String name) {
      String end = name.toLowerCase(Locale.ROOT).replaceFirst(".*[./+-]", "");
      return switch (end) {
        case "json" -> JSON;
        case "yaml", "yml" -> YAML;
        case "properties" -> PROPERTIES;
        default -> UNKNOWN;
      };
    }
  }

  /** Empty if the value is in none of the formats, so that its fields are unknown. */
  static Optional<Document> of(Fact<byte[]> fact) {
    byte[] value = FactValues.of(fact);
    Optional<JsonNode> json = FactValues.json(value);
    if (json.isPresent()) {
      boolean isDamaged =
          FactValues.isMessage(fact.key().text()) && BodyFields.isWrapped(json.get());
      return json.filter(any -> !isDamaged).map(fields -> new Document(fields, false));
    }
    Format format = Format.of(fact);
    String text = FactValues.text(value).orElse("").replaceFirst("^\ufeff", "");
    Format used = format == Format.UNKNOWN ? guess(text) : format;
    return parse(text, used)
        .filter(fields -> !fields.isEmpty())
        .map(fields -> new Document(fields, used != format && used == Format.YAML));
  }

  private static Format guess(String text) {
    if (text.lines().allMatch(PROPERTY.asMatchPredicate())) {
      return Format.PROPERTIES;
    }
    // YAML would find other fields in broken JSON, or in a file that is partly properties.
    return text.matches("(?s)\\s*[{\\[].*")
            || text.lines().anyMatch(line -> line.matches("[\\w.-][\\w. -]*=.*"))
        ? Format.UNKNOWN
        : Format.YAML;
  }

  private static Optional<JsonNode> parse(String text, Format format) {
    try {
      return switch (format) {
        case YAML -> yaml(text);
        case PROPERTIES -> Optional.of(properties(text));
        case JSON, UNKNOWN -> Optional.empty();
      };
    } catch (YAMLException | IOException | IllegalArgumentException malformed) {
      return Optional.empty();
    }
  }

  private static JsonNode properties(String text) throws IOException {
    Properties read = new Properties();
    read.load(new StringReader(text));
    ObjectNode fields = Json.object();
    read.stringPropertyNames()
        .forEach(name -> fields.set(name, new Untyped(read.getProperty(name).strip())));
    return fields;
  }

  private static Optional<JsonNode> yaml(String text) {
    LoaderOptions options = new LoaderOptions();
    options.setMergeOnCompose(true);
    Node root = new Yaml(options).compose(new StringReader(text));
    if (root == null) {
      return Optional.of(Json.object());
    }
    // Any prose is a scalar.
    return Optional.of(tree(root, 0, new AtomicInteger())).filter(JsonNode::isContainer);
  }

  /** Scalars keep their spelling, so that version 1.10 is not 1.1. */
  private static JsonNode tree(Node node, int depth, AtomicInteger count) {
    if (depth > MAX_DEPTH || count.incrementAndGet() > MAX_NODES) {
      throw new YAMLException("too large");
    }
    if (node instanceof MappingNode mapping) {
      ObjectNode fields = Json.object();
      for (NodeTuple field : mapping.getValue()) {
        if (!(field.getKeyNode() instanceof ScalarNode name) || fields.has(name.getValue())) {
          throw new YAMLException("ambiguous key");
        }
        fields.set(name.getValue(), tree(field.getValueNode(), depth + 1, count));
      }
      return fields;
    }
    if (node instanceof SequenceNode items) {
      return Json.array(items.getValue(), item -> tree(item, depth + 1, count));
    }
    String text = ((ScalarNode) node).getValue();
    return node.getTag().equals(Tag.STR) ? StringNode.valueOf(text) : new Untyped(text);
  }
}
