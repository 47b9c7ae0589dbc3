// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.fact;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.protobuf.Descriptors.EnumValueDescriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import dev.stele.cli.CliException;
import dev.stele.cli.output.BodyFormat;
import java.util.List;
import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.BooleanNode;
import tools.jackson.databind.node.LongNode;
import tools.jackson.databind.node.NullNode;

/** One {@code --where}: a field of a value equals a text, or does not. */
record FieldFilter(String path, String wanted, boolean isNegated) {
  static FieldFilter parse(String given) {
    Matcher form = Pattern.compile("(?s)\\.?([^=!<>]+)(!=|==?)(.*)").matcher(given);
    if (!form.matches()) {
      throw CliException.badInput(
          "--where", "must be FIELD=VALUE or FIELD!=VALUE, but is '" + given + "'");
    }
    return new FieldFilter(
        form.group(1).strip(), form.group(3).strip(), form.group(2).equals("!="));
  }

  /**
   * This filter with the field and the value spelled as the messages of {@code kind} print them.
   *
   * @throws CliException if the field cannot have the value
   */
  FieldFilter forKind(String kind) {
    FieldDescriptor field =
        BodyFormat.fieldsOf(kind).stream()
            .filter(it -> it.getJsonName().equals(path) || it.getName().equals(path))
            .findFirst()
            .orElse(null);
    if (field == null) {
      return this;
    }
    List<String> values =
        switch (field.getJavaType()) {
          case BOOLEAN -> List.of("true", "false");
          case ENUM ->
              field.getEnumType().getValues().stream().map(EnumValueDescriptor::getName).toList();
          default -> List.of();
        };
    if (values.isEmpty()) {
      return new FieldFilter(field.getJsonName(), wanted, isNegated);
    }
    // Some enums' values start with their name, which users omit.
    String prefix = values.get(0).replaceFirst("[^_]*$", "");
    String name = wanted.replace("\"", "").replace('-', '_');
    return values.stream()
        .filter(it -> it.equalsIgnoreCase(name) || it.equalsIgnoreCase(prefix + name))
        .findFirst()
        .map(it -> new FieldFilter(field.getJsonName(), it, isNegated))
        .orElseThrow(() ->
            CliException.badInput(
                "--where",
                "the field %s of kind %s cannot be '%s'; its values are %s"
                    .formatted(path, kind, wanted, String.join(", ", values))));
  }

  boolean hasField(Document value) {
    return !find(value.fields(), path).isMissingNode();
  }

  /** Whether the value has the field or surely lacks it. A list's items or prose may mention it. */
  boolean canJudge(Document value) {
    if (hasField(value)) {
      return true;
    }
    JsonNode node = value.fields();
    for (String name : path.split("\\.", -1)) {
      if (node.isArray() && !node.isEmpty() && !name.matches("\\d{1,9}")) {
        return false;
      }
      node = child(node, name);
    }
    return value.fields().isContainer() && !value.mayBeProse();
  }

  boolean matches(Document value) {
    JsonNode field = find(value.fields(), path);
    return (isWanted(field) || (field instanceof Document.Untyped && isWanted(typed(field))))
        != isNegated;
  }

  private boolean isWanted(JsonNode field) {
    return wanted.equals(field.stringValue(null))
        || FactValues.json(wanted.getBytes(UTF_8))
            .filter(json -> json.equals(BodyFormat::compareValues, field))
            .isPresent();
  }

  /** What YAML and Spring take a text for, if it is a boolean, null or a whole number. */
  private static JsonNode typed(JsonNode field) {
    String text = field.isString() ? field.stringValue().toLowerCase(Locale.ROOT) : "?";
    return switch (text) {
      case "true", "yes", "on" -> BooleanNode.TRUE;
      case "false", "no", "off" -> BooleanNode.FALSE;
      case "null", "~" -> NullNode.getInstance();
      default -> text.matches("-?\\d{1,18}") ? LongNode.valueOf(Long.parseLong(text)) : field;
    };
  }

  /** A name may have dots itself, as labels do. */
  private static JsonNode find(JsonNode node, String path) {
    JsonNode found = child(node, path);
    for (int dot = path.indexOf('.');
        dot >= 0 && found.isMissingNode() && node.isContainer();
        dot = path.indexOf('.', dot + 1)) {
      found = find(child(node, path.substring(0, dot)), path.substring(dot + 1));
    }
    return found;
  }

  private static JsonNode child(JsonNode node, String name) {
    return node.isArray() && name.matches("\\d{1,9}")
        ? node.path(Integer.parseInt(name))
        : node.path(name);
  }
}
