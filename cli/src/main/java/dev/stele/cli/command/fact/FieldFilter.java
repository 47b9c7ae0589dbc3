// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.fact;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.JsonNode;
import dev.stele.cli.CliException;
import dev.stele.cli.output.BodyFormat;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** One {@code --where}: a field of a JSON value equals a text, or does not. */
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

  boolean hasField(JsonNode value) {
    return !find(value, path).isMissingNode();
  }

  boolean matches(JsonNode value) {
    return isWanted(find(value, path)) != isNegated;
  }

  private boolean isWanted(JsonNode field) {
    return wanted.equals(field.textValue())
        || FactValues.json(wanted.getBytes(UTF_8))
            .filter(json -> json.equals(BodyFormat::compareValues, field))
            .isPresent();
  }

  /** A name may have dots itself, as labels do. */
  private static JsonNode find(JsonNode node, String path) {
    JsonNode found = child(node, path);
    for (int dot = path.indexOf('.');
        dot >= 0 && found.isMissingNode() && node.isContainerNode();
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
