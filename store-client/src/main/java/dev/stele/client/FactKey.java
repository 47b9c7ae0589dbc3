// SPDX-License-Identifier: Apache-2.0
package dev.stele.client;

import dev.stele.client.internal.check.Names;
import dev.stele.client.kind.FactKind;
import java.nio.charset.StandardCharsets;
import java.util.Objects;

/**
 * The key of a fact, {@code kind/name}, with the type of its body. The server checks the syntax.
 * Immutable; two keys are equal if their texts are. Reuse keys that you use often: each caches its
 * encoded bytes.
 *
 * @param <T> the type of the body
 */
public final class FactKey<T> {
  private final FactKind<T> kind;
  private final String text;
  private final byte[] utf8;

  private FactKey(FactKind<T> kind, String text) {
    this.kind = Objects.requireNonNull(kind, "kind");
    this.text = Objects.requireNonNull(text, "text");
    this.utf8 = Names.text("key", text).getBytes(StandardCharsets.UTF_8);
  }

  /**
   * Creates the key of {@code name} in {@code kind}.
   *
   * @throws IllegalArgumentException if the name is not well-formed Unicode
   */
  public static <T> FactKey<T> of(FactKind<T> kind, String name) {
    return new FactKey<>(kind, kind.name() + "/" + Objects.requireNonNull(name, "name"));
  }

  /**
   * Creates a key from its full text. The server validates the syntax.
   *
   * @throws IllegalArgumentException if the text is not well-formed Unicode
   */
  public static <T> FactKey<T> parse(FactKind<T> kind, String text) {
    return new FactKey<>(kind, text);
  }

  /** The kind, with the codec of the body. */
  public FactKind<T> kind() {
    return kind;
  }

  /** The full text, {@code kind/name}. */
  public String text() {
    return text;
  }

  /** The text after {@code kind/}; the full text if there is no slash. */
  public String name() {
    return text.substring(text.indexOf('/') + 1);
  }

  /** The text as UTF-8. This is the array itself, not a copy: do not change it. */
  public byte[] utf8() {
    return utf8;
  }

  @Override
  public boolean equals(Object other) {
    return other instanceof FactKey<?> that && text.equals(that.text);
  }

  @Override
  public int hashCode() {
    return text.hashCode();
  }

  @Override
  public String toString() {
    return text;
  }
}
