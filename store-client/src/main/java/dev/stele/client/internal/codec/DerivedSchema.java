// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.codec;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.stele.client.kind.FactKind;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** The JSON Schema of a kind's Java type, as the text of a policy. Thread-safe. */
public final class DerivedSchema {
  /** Stored in policies, so never reword it. Only schemas with this comment are widened. */
  private static final String MARK = "Derived from a Java type, and widened by Facts.declare.";

  private static final String COMMENT = "$comment";

  private final String kind;
  private final Class<?> type;
  private final BodyMapper mapper;

  DerivedSchema(String kind, Class<?> type, BodyMapper mapper) {
    this.kind = kind;
    this.type = type;
    this.mapper = mapper;
  }

  /**
   * A stored schema that has been widened by a declared one.
   *
   * @param schema the stored text itself, if nothing has changed
   * @param relaxed the paths at which the stored schema rejected the declared one's bodies
   * @param stricter the paths at which it still does
   */
  public record Widened(String schema, List<String> relaxed, List<String> stricter) {}

  /** The step that changes a kind's schema and keeps its limits. */
  public static String howToReplace(String kind) {
    return "replace the schema once all writers have this type: facts.update(Keys.kind(\""
        + kind
        + "\"), old -> old.orElseThrow().withJsonSchema(KindPolicy.of(kind).jsonSchema()))";
  }

  public static boolean isDerived(String schema) {
    return schema.contains(MARK);
  }

  /** Empty unless the kind stores a Java type as JSON. */
  public static Optional<DerivedSchema> of(FactKind<?> kind) {
    return kind.codec() instanceof FunctionCodec.Json<?> json
        ? Optional.of(json.schema)
        : Optional.empty();
  }

  public String text() {
    try {
      Map<String, Object> schema = new TypeSchema(mapper).derive(type);
      schema.put(COMMENT, MARK);
      return new String(mapper.write(schema), UTF_8);
    } catch (RuntimeException e) {
      throw failure("derive", e);
    }
  }

  /**
   * Empty unless both schemas were derived from types.
   *
   * @throws IllegalStateException if a field has incompatible types in them
   */
  public Optional<Widened> widen(String stored, String declared) {
    if (!isDerived(stored) || !isDerived(declared)) {
      return Optional.empty();
    }
    Map<String, Object> schema = parse(stored);
    SchemaWidening widening = new SchemaWidening(kind);
    widening.widen("", schema, parse(declared));
    String text = schema.equals(parse(stored)) ? stored : new String(mapper.write(schema), UTF_8);
    return Optional.of(new Widened(text, widening.relaxed(), widening.stricter()));
  }

  @SuppressWarnings("unchecked") // the names in a JSON object are strings
  private Map<String, Object> parse(String schema) {
    try {
      return mapper.read(schema.getBytes(UTF_8), Map.class);
    } catch (RuntimeException e) {
      throw failure("widen", e);
    }
  }

  private IllegalArgumentException failure(String verb, RuntimeException cause) {
    return new IllegalArgumentException(
        "cannot "
            + verb
            + " the schema of "
            + type.getName()
            + " for the kind "
            + kind
            + ": "
            + cause,
        cause);
  }
}
