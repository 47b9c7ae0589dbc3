// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.call;

import com.google.protobuf.ByteString;
import com.google.protobuf.CodedInputStream;
import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.Message;
import com.google.protobuf.UnsafeByteOperations;
import dev.stele.server.core.model.Reason;
import dev.stele.server.request.Failure;
import dev.stele.server.request.RefusedException;

/** Parses requests. */
public final class RequestBytes {
  private RequestBytes() {}

  /** The refusal of a request that is longer than {@code maxBytes}. */
  public static Failure tooLarge(int maxBytes) {
    return Failure.of(Reason.BODY_TOO_LARGE, "request", "more than " + maxBytes + " bytes");
  }

  /** As {@link #parse(Message, byte[], boolean)}, for a request of {@code rpc}. */
  @SuppressWarnings({"unchecked", "TypeParameterUnusedInFormals"}) // Its row has the same type.
  static <Q extends Message> Q parse(Rpc rpc, ByteString bytes, boolean aliasing) {
    return (Q) parse(rpc.prototype(), bytes, aliasing);
  }

  /**
   * Parses a request of the type of {@code prototype}.
   *
   * @param aliasing whether the result refers to {@code bytes} instead of copying them. Not for a
   *     pipeline: a small call that waits long would keep its whole batch in memory
   * @throws RefusedException if it is no such request
   */
  public static <Q extends Message> Q parse(Q prototype, byte[] bytes, boolean aliasing) {
    return parse(prototype, UnsafeByteOperations.unsafeWrap(bytes), aliasing);
  }

  @SuppressWarnings("unchecked") // A message's parser returns messages of its type.
  private static <Q extends Message> Q parse(Q prototype, ByteString bytes, boolean aliasing) {
    CodedInputStream input = bytes.newCodedInput();
    input.enableAliasing(aliasing);
    try {
      return (Q) prototype.getParserForType().parseFrom(input);
    } catch (InvalidProtocolBufferException e) {
      Descriptor type = prototype.getDescriptorForType();
      throw Utf8Check.find(type, bytes)
          .map(field -> new RefusedException(Reason.INVALID_FIELD, field, field + " is not UTF-8"))
          .orElseGet(() ->
              new RefusedException(
                  Reason.INVALID_FIELD,
                  "request",
                  "not a " + type.getFullName() + ": " + e.getMessage()));
    }
  }
}
