// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.grpc.parse;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnsafeByteOperations;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.Key;
import dev.stele.server.request.RefusedException;

/** Translates the bodies of a snapshot file, which has them as callers see them. */
public final class SavedBodies {
  private SavedBodies() {}

  /**
   * The bytes that the store keeps for {@code body}. The array must not be changed afterwards.
   *
   * @throws RefusedException if the core must interpret the body, but cannot
   */
  public static Bytes stored(Key key, byte[] body) {
    // Other bodies were checked by the rules of the release that stored them.
    return BodyCodec.includes(key.kind())
        ? BodyValidator.body(key, UnsafeByteOperations.unsafeWrap(body), "body")
        : Bytes.wrap(body);
  }

  /** The reverse of {@link #stored}. The array must not be changed. */
  public static byte[] saved(Key key, Bytes stored) {
    return BodyCodec.message(key, stored)
        .map(ByteString::toByteArray)
        .orElseGet(stored::unsafeArray);
  }
}
