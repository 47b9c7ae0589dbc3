// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.fact;

import dev.stele.cli.CliException;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;
import tools.jackson.databind.JsonNode;

/**
 * A location in a JSON document, for error messages.
 *
 * @param path for instance {@code then[0].put.body}; empty for the root
 * @param name its last segment
 */
record JsonPath(String path, String name, JsonNode node) {
  static JsonPath root(JsonNode node) {
    return new JsonPath("", "", node);
  }

  /** An error at this location. */
  CliException wrong(String message) {
    String place = path.isEmpty() ? "the document" : path;
    return CliException.badInput(place, place + ": " + message);
  }

  /** Rejects unknown fields. */
  void only(Set<String> known) {
    if (!node.isObject()) {
      throw wrong("expected an object");
    }
    node.propertyNames()
        .forEach(field -> {
          if (!known.contains(field)) {
            throw at(field).wrong("unknown field; expected " + listed(known));
          }
        });
  }

  Optional<JsonPath> optional(String field) {
    return node.has(field) ? Optional.of(at(field)) : Optional.empty();
  }

  JsonPath required(String field) {
    return optional(field).orElseThrow(() -> at(field).wrong("is missing"));
  }

  /** The one field of {@code choices} that is present; only {@code others} may accompany it. */
  JsonPath exactlyOne(Set<String> choices, Set<String> others) {
    Set<String> known = new TreeSet<>(choices);
    known.addAll(others);
    only(known);
    List<String> found = choices.stream().filter(node::has).sorted().toList();
    if (found.size() != 1) {
      throw wrong(
          "expected exactly one of " + listed(choices) + (found.isEmpty() ? "" : ", not " + found));
    }
    return at(found.get(0));
  }

  /** The elements of the array with this name; empty if it is absent. */
  List<JsonPath> items(String field) {
    if (!node.has(field)) {
      return List.of();
    }
    JsonPath array = at(field);
    if (!array.node.isArray()) {
      throw array.wrong("expected an array");
    }
    List<JsonPath> items = new ArrayList<>();
    for (int i = 0; i < array.node.size(); i++) {
      String item = array.path + "[" + i + "]";
      items.add(new JsonPath(item, field, array.node.get(i)));
    }
    return items;
  }

  String text() {
    if (!node.isString()) {
      throw wrong("expected a string");
    }
    return node.stringValue();
  }

  /** A non-negative integer. */
  long number() {
    if (!node.isIntegralNumber() || !node.canConvertToLong() || node.longValue() < 0) {
      throw wrong("expected a whole number, 0 or more");
    }
    return node.longValue();
  }

  boolean flag() {
    if (!node.isBoolean()) {
      throw wrong("expected true or false");
    }
    return node.booleanValue();
  }

  <E extends Enum<E>> E oneOf(Class<E> type) {
    String text = text();
    return Stream.of(type.getEnumConstants())
        .filter(constant -> constant.name().equals(text.toUpperCase(Locale.ROOT)))
        .findFirst()
        .orElseThrow(() -> wrong("expected one of " + List.of(type.getEnumConstants())));
  }

  private JsonPath at(String field) {
    JsonNode child = node.path(field);
    return new JsonPath(path.isEmpty() ? field : path + "." + field, field, child);
  }

  private static String listed(Set<String> names) {
    return String.join(", ", new TreeSet<>(names));
  }
}
