// SPDX-License-Identifier: Apache-2.0
package dev.stele.client;

import dev.stele.client.internal.check.Names;

/**
 * Selects keys. Keys are ordered by their UTF-8 bytes. Text that is not well-formed Unicode is
 * rejected with an IllegalArgumentException.
 */
public sealed interface Selector {
  /** All facts. Not for deletes, which must stay within one kind. */
  static Selector all() {
    return All.INSTANCE;
  }

  /** Only this key. */
  static Selector key(FactKey<?> key) {
    // No key sorts between a key and that key followed by a NUL character.
    return new Range(key.text(), key.text() + '\0');
  }

  /** All keys that begin with this text, for example {@code desired/prod/}. */
  static Selector prefix(String prefix) {
    return new Prefix(prefix);
  }

  /** Keys from {@code from} (inclusive) to {@code to} (exclusive). */
  static Selector range(String from, String to) {
    return new Range(from, to);
  }

  /** See {@link #all}. */
  enum All implements Selector {
    INSTANCE
  }

  /** See {@link Selector#prefix}. */
  record Prefix(String prefix) implements Selector {
    public Prefix {
      Names.text("prefix", prefix);
    }
  }

  /** See {@link Selector#range}. */
  record Range(String from, String to) implements Selector {
    public Range {
      Names.text("from", from);
      Names.text("to", to);
    }
  }
}
