// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.codec;

import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Changes a stored schema so that it also accepts the bodies of another version of its type. What
 * it accepts in the end does not depend on the order of the versions. Keywords that no type yields,
 * such as an operator's {@code minimum}, stay. Single use.
 */
final class SchemaWidening {
  private static final String NULL = "null";

  private final String kind;
  private final Set<String> relaxed = new LinkedHashSet<>();

  SchemaWidening(String kind) {
    this.kind = kind;
  }

  /** The paths at which the stored schema rejected some bodies of the declared one. */
  List<String> relaxed() {
    return List.copyOf(relaxed);
  }

  static void allowNull(Map<String, Object> schema) {
    add(schema, "type", List.of(NULL));
    add(schema, "enum", Collections.singleton(null));
  }

  /**
   * Changes {@code stored} in place.
   *
   * @throws IllegalStateException if the versions could not read each other's values
   */
  void widen(String path, Map<String, Object> stored, Map<String, Object> declared) {
    boolean changed = widenType(path, stored, declared);
    changed |=
        declared.containsKey("enum")
            ? add(stored, "enum", values(declared.get("enum")))
            : stored.remove("enum") != null;
    for (String keyword : List.of("items", "additionalProperties")) {
      if (stored.get(keyword) instanceof Map) {
        widen(path + "/*", child(stored, keyword), child(declared, keyword));
      }
    }
    if (stored.get("properties") instanceof Map) {
      widenProperties(path, stored, declared);
    }
    if (changed) {
      relaxed.add(path.isEmpty() ? "/" : path);
    }
  }

  private boolean widenType(String path, Map<String, Object> stored, Map<String, Object> declared) {
    if (!stored.containsKey("type") || !declared.containsKey("type")) {
      return stored.remove("type") != null;
    }
    Set<@Nullable Object> had = values(stored.get("type"));
    Set<@Nullable Object> needs = values(declared.get("type"));
    for (Object type : needs) {
      if (!had.contains(type) && !NULL.equals(type)) {
        had.remove(NULL);
        throw new IllegalStateException(
            "the schema of the kind "
                + kind
                + " has the type "
                + had
                + " at "
                + (path.isEmpty() ? "/" : path)
                + ", but this program declares ["
                + type
                + "]; use a new field, or replace the schema by putting KindPolicy.of(kind) at"
                + " kind/"
                + kind);
      }
    }
    return add(stored, "type", needs);
  }

  private void widenProperties(
      String path, Map<String, Object> stored, Map<String, Object> declared) {
    Set<@Nullable Object> required = values(stored.get("required"));
    for (Object name : List.copyOf(required)) {
      if (!values(declared.get("required")).contains(name)) {
        required.remove(name);
        stored.put("required", new ArrayList<>(required));
        relaxed.add(path + "/" + name);
      }
    }
    Map<String, Object> known = child(stored, "properties");
    Map<String, Object> own = child(declared, "properties");
    Set<String> names = new LinkedHashSet<>(known.keySet());
    names.addAll(own.keySet());
    for (String name : names) {
      if (!known.containsKey(name)) {
        known.put(name, own.get(name));
      } else if (own.containsKey(name) || !declared.containsKey("properties")) {
        // Without properties, the declared value is a map or anything.
        Map<String, Object> value =
            own.containsKey(name) ? child(own, name) : child(declared, "additionalProperties");
        widen(path + "/" + name, child(known, name), value);
      }
      if (!required.contains(name)) {
        // A program that reads a fact without the field may write it back as null.
        allowNull(child(known, name));
      }
    }
  }

  /** Adds to the values that a keyword allows. Without the keyword, all are allowed already. */
  private static boolean add(
      Map<String, Object> schema, String keyword, Collection<? extends @Nullable Object> more) {
    Set<@Nullable Object> all = values(schema.get(keyword));
    if (all.isEmpty() || !all.addAll(more)) {
      return false;
    }
    schema.put(keyword, new ArrayList<>(all));
    return true;
  }

  private static Set<@Nullable Object> values(@Nullable Object oneOrList) {
    return new LinkedHashSet<>(
        oneOrList instanceof List<?> list
            ? list
            : oneOrList == null ? List.of() : List.of(oneOrList));
  }

  /** An empty schema, which accepts everything, if there is none. */
  @SuppressWarnings("unchecked") // the names in a JSON object are strings
  private static Map<String, Object> child(Map<String, Object> parent, String name) {
    return parent.get(name) instanceof Map<?, ?> map
        ? (Map<String, Object>) map
        : Collections.emptyMap();
  }
}
