// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.codec;

import dev.stele.client.kind.BodyCodec;
import dev.stele.client.kind.FactKind;
import java.util.Objects;

/**
 * Keeps the application's objects apart from the bytes that the client caches or has yet to send. A
 * body may be, or wrap, the array of its codec, and the application may change it at any time.
 */
public final class Bodies {
  private Bodies() {}

  /** Returns bytes that later changes of {@code body} do not affect. */
  public static <T> byte[] encode(FactKind<T> kind, T body) {
    return isolated(kind.codec(), kind.codec().encode(Objects.requireNonNull(body, "body")));
  }

  /** Returns a body whose changes do not affect {@code bytes}. */
  public static <T> T decode(FactKind<T> kind, byte[] bytes) {
    return kind.codec().decode(isolated(kind.codec(), bytes));
  }

  private static byte[] isolated(BodyCodec<?> codec, byte[] bytes) {
    return codec instanceof Copying ? bytes : bytes.clone();
  }

  /** Marks a codec whose bodies never share memory with its arrays, so that it needs no copy. */
  interface Copying {}
}
