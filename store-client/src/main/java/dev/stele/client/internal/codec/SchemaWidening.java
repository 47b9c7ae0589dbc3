// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.codec;

import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Adds what another version of a type states to a stored schema: new fields, enum constants, and
 * that a field is optional. What the version does not know stays checked, because other versions
 * rely on it. A rolling deployment needs no more, since an added field is never required. Single
 * use.
 */
final class SchemaWidening {
  private static final String NULL = "null";

  private final String kind;
  private final Set<String> relaxed = new LinkedHashSet<>();
  private final Set<String> stricter = new LinkedHashSet<>();

  SchemaWidening(String kind) {
    this.kind = kind;
  }

  /** The paths at which the stored schema rejected some bodies of the declared one. */
  List<String> relaxed() {
    return List.copyOf(relaxed);
  }

  /** The paths at which the stored schema still rejects some bodies of the declared one. */
  List<String> stricter() {
    return List.copyOf(stricter);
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
    String place = path.isEmpty() ? "/" : path;
    boolean changed = widenType(place, stored, declared);
    changed |= add(stored, "enum", values(declared.get("enum")));
    if (Stream.of("type", "enum", "maximum").anyMatch(it -> exceeds(declared, stored, it))) {
      stricter.add(place);
    }
    for (String keyword : List.of("items", "additionalProperties")) {
      if (stored.get(keyword) instanceof Map) {
        widen(path + "/*", child(stored, keyword), child(declared, keyword));
      }
    }
    if (stored.get("properties") instanceof Map) {
      widenProperties(path, stored, declared);
    }
    if (changed) {
      relaxed.add(place);
    }
  }

  private static boolean exceeds(
      Map<String, Object> declared, Map<String, Object> stored, String keyword) {
    if (declared.get(keyword) instanceof Number own
        && stored.get(keyword) instanceof Number limit) {
      return own.doubleValue() > limit.doubleValue();
    }
    return stored.containsKey(keyword) && !declared.containsKey(keyword);
  }

  private boolean widenType(String path, Map<String, Object> stored, Map<String, Object> declared) {
    Set<@Nullable Object> had = values(stored.get("type"));
    Set<@Nullable Object> needs = values(declared.get("type"));
    for (Object type : needs) {
      if (!had.isEmpty() && !had.contains(type) && !NULL.equals(type)) {
        had.remove(NULL);
        throw new IllegalStateException(
            "the schema of the kind "
                + kind
                + " has the type "
                + had
                + " at "
                + path
                + ", but this program declares ["
                + type
                + "]; use a new field, or "
                + DerivedSchema.howToReplace(kind));
      }
    }
    return add(stored, "type", needs);
  }

  private void widenProperties(
      String path, Map<String, Object> stored, Map<String, Object> declared) {
    Set<@Nullable Object> required = values(stored.get("required"));
    Map<String, Object> known = child(stored, "properties");
    Map<String, Object> own = child(declared, "properties");
    for (Object name : List.copyOf(required)) {
      if (!own.containsKey(name)) {
        stricter.add(path + "/" + name);
      } else if (!values(declared.get("required")).contains(name)) {
        required.remove(name);
        stored.put("required", new ArrayList<>(required));
        relaxed.add(path + "/" + name);
      }
    }
    for (String name : own.keySet()) {
      if (known.containsKey(name)) {
        widen(path + "/" + name, child(known, name), child(own, name));
      } else {
        known.put(name, own.get(name));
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
