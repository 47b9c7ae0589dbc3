// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.kind;

import java.util.Objects;

/**
 * A kind of facts and the codec of their bodies.
 *
 * <p>Bodies may be mutable, including arrays. A write takes the body as it is at the call, and each
 * read from a cache returns its own copy. Only the parsed settings of a live configuration are
 * shared, so make those immutable.
 *
 * @param name the first part of the keys: {@code [a-z][a-z0-9-]{0,31}}, checked by the server
 * @param codec the codec of the bodies
 * @param <T> the type of the bodies
 */
public record FactKind<T>(String name, BodyCodec<T> codec) {
  public FactKind {
    Objects.requireNonNull(name, "name");
    Objects.requireNonNull(codec, "codec");
  }

  @Override
  public String toString() {
    return name;
  }
}
