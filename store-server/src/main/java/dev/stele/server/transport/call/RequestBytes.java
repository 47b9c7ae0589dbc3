// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.call;

import com.google.protobuf.CodedInputStream;
import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.Message;
import com.google.protobuf.UnsafeByteOperations;
import dev.stele.server.core.model.Reason;
import dev.stele.server.request.Failure;
import dev.stele.server.request.RefusedException;
import io.grpc.MethodDescriptor;
import java.io.ByteArrayInputStream;
import java.io.InputStream;
import org.jspecify.annotations.Nullable;

/**
 * A request before it is parsed, or the reason why the transport could not read it. The method
 * refuses an unreadable request, so that the refusal passes the interceptors like any other. It is
 * a stream only because gRPC's marshallers take one.
 */
public final class RequestBytes extends ByteArrayInputStream {
  private final @Nullable Failure failure;

  public RequestBytes(byte[] bytes) {
    super(bytes);
    failure = null;
  }

  public RequestBytes(Failure failure) {
    super(new byte[0]);
    this.failure = failure;
  }

  /** The refusal of a request that is longer than {@code maxBytes}. */
  public static Failure tooLarge(int maxBytes) {
    return Failure.of(Reason.BODY_TOO_LARGE, "request", "more than " + maxBytes + " bytes");
  }

  /**
   * The bytes, which must not be changed.
   *
   * @throws RefusedException if the request was unreadable
   */
  byte[] bytes() {
    if (failure != null) {
      throw new RefusedException(failure);
    }
    return buf;
  }

  /** As {@link #parse(Message, byte[], boolean)}; also refuses an unreadable request. */
  public <Q extends Message> Q parse(Q prototype, boolean aliasing) {
    return parse(prototype, bytes(), aliasing);
  }

  /**
   * Parses a request of the type of {@code prototype}.
   *
   * @param aliasing whether the result refers to {@code bytes} instead of copying them. Not for a
   *     batch: a small part that waits long would keep all of it in memory
   * @throws RefusedException if it is no such request
   */
  @SuppressWarnings("unchecked") // A message's parser returns messages of its type.
  static <Q extends Message> Q parse(Q prototype, byte[] bytes, boolean aliasing) {
    CodedInputStream input = UnsafeByteOperations.unsafeWrap(bytes).newCodedInput();
    input.enableAliasing(aliasing);
    try {
      return (Q) prototype.getParserForType().parseFrom(input);
    } catch (InvalidProtocolBufferException e) {
      Descriptor type = prototype.getDescriptorForType();
      throw Utf8Check.find(type, UnsafeByteOperations.unsafeWrap(bytes))
          .map(field -> new RefusedException(Reason.INVALID_FIELD, field, field + " is not UTF-8"))
          .orElseGet(
              () ->
                  new RefusedException(
                      Reason.INVALID_FIELD,
                      "request",
                      "not a " + type.getFullName() + ": " + e.getMessage()));
    }
  }

  /** Passes requests of {@code type} on unparsed. */
  public record Marshaller(Descriptor type) implements MethodDescriptor.Marshaller<RequestBytes> {
    @Override
    public InputStream stream(RequestBytes request) {
      return request;
    }

    @Override
    public RequestBytes parse(InputStream request) {
      return (RequestBytes) request;
    }
  }
}
