// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.kind;

/**
 * Encodes the bodies of facts as bytes and decodes them. Implementations must be thread-safe and
 * must not keep the arrays.
 *
 * @param <T> the type of the bodies
 */
public interface BodyCodec<T> {
  /** Returns the bytes to store. */
  byte[] encode(T body);

  /**
   * Returns the body that {@link #encode} turned into {@code bytes}.
   *
   * @throws IllegalArgumentException if {@code bytes} cannot be decoded
   */
  T decode(byte[] bytes);

  /** Turns a body into bytes, for {@link Kinds#of}. */
  @FunctionalInterface
  interface Encoder<T> {
    /** Returns the bytes to store. An exception becomes an IllegalArgumentException. */
    byte[] encode(T body) throws Exception;
  }

  /** Turns bytes into a body, for {@link Kinds#of}. */
  @FunctionalInterface
  interface Decoder<T> {
    /** Returns the body. An exception marks the fact as unreadable. */
    T decode(byte[] bytes) throws Exception;
  }
}
