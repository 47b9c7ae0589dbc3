// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.call;

import com.google.protobuf.ByteString;
import com.google.protobuf.CodedInputStream;
import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.Message;
import com.google.protobuf.UnsafeByteOperations;
import com.google.protobuf.WireFormat;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.Reason;
import dev.stele.server.request.Failure;
import dev.stele.server.request.RefusedException;
import dev.stele.server.transport.ApiSettings;
import io.grpc.Drainable;
import io.grpc.KnownLength;
import io.grpc.MethodDescriptor;
import io.grpc.StatusRuntimeException;
import io.grpc.protobuf.ProtoUtils;
import java.io.ByteArrayInputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.util.List;
import java.util.OptionalInt;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Passes requests and responses to and from gRPC as bytes, and parses requests. */
public final class MessageBytes {
  private MessageBytes() {}

  /**
   * Stands for a request that a transport could not read. The method refuses it with {@code
   * failure}, so the refusal passes the interceptors like any other.
   */
  public static InputStream unreadable(Failure failure) {
    return new Unreadable(failure);
  }

  private static final class Unreadable extends InputStream {
    private final Failure failure;

    Unreadable(Failure failure) {
      this.failure = failure;
    }

    @Override
    public int read() throws IOException {
      throw new IOException(failure.message());
    }

    @Override
    public int read(byte[] target, int from, int length) throws IOException {
      return read();
    }
  }

  /** gRPC would copy an ordinary stream through a new buffer of 8 KiB. */
  static InputStream drainable(Bytes message) {
    return new PartsStream(List.of(message), message.length(), OptionalInt.empty());
  }

  /** The length of the message that {@code response} is a piece of. Empty for a whole message. */
  public static OptionalInt pieceOf(InputStream response) {
    return response instanceof PartsStream parts ? parts.pieceOf : OptionalInt.empty();
  }

  /** Whether {@code message} would take too much memory when it is parsed. */
  public static boolean hasTooManyFields(ByteString message, Descriptor type) {
    return FieldCount.isBeyondMax(message, type);
  }

  /** The refusal of a request that is longer than {@code maxBytes}. */
  public static Failure tooLarge(int maxBytes) {
    return Failure.of(Reason.BODY_TOO_LARGE, "request", "more than " + maxBytes + " bytes");
  }

  /**
   * A request as gRPC delivers it. gRPC itself does not parse it: its callers would get no reason
   * for an error, and a request that is forwarded is not parsed at all.
   */
  static final class RequestBytes {
    static final MethodDescriptor.Marshaller<RequestBytes> MARSHALLER =
        new MethodDescriptor.Marshaller<>() {
          @Override
          public InputStream stream(RequestBytes value) {
            return new ByteArrayInputStream(value.bytes == null ? new byte[0] : value.bytes);
          }

          @Override
          public RequestBytes parse(InputStream stream) {
            return read(stream);
          }
        };

    private final byte @Nullable [] bytes;
    private final @Nullable Failure failure;

    private RequestBytes(byte @Nullable [] bytes) {
      this.bytes = bytes;
      this.failure = null;
    }

    private RequestBytes(Failure failure) {
      this.bytes = null;
      this.failure = failure;
    }

    /** Why {@link #bytes} is null. */
    Failure failure() {
      return failure == null ? tooLarge(ApiSettings.REQUEST_MAX_BYTES) : failure;
    }

    /** The request, which must not be changed; null if it is too long or unreadable. */
    byte @Nullable [] bytes() {
      return bytes;
    }

    private static RequestBytes read(InputStream stream) {
      if (stream instanceof Unreadable unreadable) {
        return new RequestBytes(unreadable.failure);
      }
      try {
        int most = ApiSettings.REQUEST_MAX_BYTES + 1;
        byte[] bytes =
            stream instanceof KnownLength
                ? exactly(Math.min(stream.available(), most), stream)
                : stream.readNBytes(most);
        return new RequestBytes(bytes.length > ApiSettings.REQUEST_MAX_BYTES ? null : bytes);
      } catch (StatusRuntimeException e) {
        // A compressed request, which is longer than gRPC's limit when it is uncompressed.
        return new RequestBytes(tooLarge(ApiSettings.REQUEST_MAX_BYTES));
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    }

    /** Reads into one array. Without the length, this would need buffers and another copy. */
    private static byte[] exactly(int length, InputStream stream) throws IOException {
      byte[] bytes = new byte[length];
      int read = stream.readNBytes(bytes, 0, length);
      if (read < length) {
        throw new EOFException("a request of " + length + " bytes ends after " + read);
      }
      return bytes;
    }
  }

  /** A response as gRPC sends it: a message of this node, or the bytes of another node's. */
  record ResponseBytes(int sizeBytes, Supplier<InputStream> stream) {
    static final MethodDescriptor.Marshaller<ResponseBytes> MARSHALLER =
        new MethodDescriptor.Marshaller<>() {
          @Override
          public InputStream stream(ResponseBytes reply) {
            return reply.stream().get();
          }

          @Override
          public ResponseBytes parse(InputStream stream) {
            throw new UnsupportedOperationException("a server sends replies");
          }
        };

    static <R extends Message> ResponseBytes of(R message) {
      // gRPC writes this stream without another copy.
      @SuppressWarnings("unchecked")
      R prototype = (R) message.getDefaultInstanceForType();
      return new ResponseBytes(
          message.getSerializedSize(), () -> ProtoUtils.marshaller(prototype).stream(message));
    }

    /** A message that consists of {@code parts}. */
    static ResponseBytes of(List<Bytes> parts) {
      int size = parts.stream().mapToInt(Bytes::length).sum();
      return new ResponseBytes(size, () -> new PartsStream(parts, size, OptionalInt.empty()));
    }

    /** The next piece of a message of {@code totalBytes}. */
    static ResponseBytes piece(List<Bytes> parts, int totalBytes) {
      int size = parts.stream().mapToInt(Bytes::length).sum();
      return new ResponseBytes(
          size, () -> new PartsStream(parts, size, OptionalInt.of(totalBytes)));
    }

    static ResponseBytes of(Bytes message) {
      return new ResponseBytes(message.length(), () -> drainable(message));
    }
  }

  /**
   * Reads a message of several parts, some of which belong to other messages too. gRPC writes the
   * parts to its buffers one by one, so they need not be joined before.
   */
  static final class PartsStream extends InputStream implements Drainable, KnownLength {
    private final List<Bytes> parts;
    private final OptionalInt pieceOf;
    private int part;
    private int offset;
    private int rest;

    PartsStream(List<Bytes> parts, int size, OptionalInt pieceOf) {
      this.parts = parts;
      this.pieceOf = pieceOf;
      this.rest = size;
    }

    @Override
    public int drainTo(OutputStream target) throws IOException {
      int drained = rest;
      for (; part < parts.size(); part++, offset = 0) {
        byte[] bytes = parts.get(part).unsafeArray();
        target.write(bytes, offset, bytes.length - offset);
      }
      rest = 0;
      return drained;
    }

    @Override
    public int available() {
      return rest;
    }

    @Override
    public int read() {
      byte[] one = new byte[1];
      return read(one, 0, 1) < 0 ? -1 : one[0] & 0xff;
    }

    @Override
    public int read(byte[] target, int from, int length) {
      if (length > 0 && rest == 0) {
        return -1;
      }
      int copied = 0;
      while (copied < length && rest > 0) {
        byte[] bytes = parts.get(part).unsafeArray();
        int count = Math.min(length - copied, bytes.length - offset);
        System.arraycopy(bytes, offset, target, from + copied, count);
        copied += count;
        offset += count;
        rest -= count;
        if (offset == bytes.length) {
          part++;
          offset = 0;
        }
      }
      return copied;
    }
  }

  /**
   * Parses requests.
   *
   * @param prototype an empty request
   * @param aliasing whether the parsed request refers to the bytes that arrived, instead of copying
   *     them. Not for a batch: a small part that waits long would keep all of it in memory
   * @param <Q> the request
   */
  record Parsing<Q extends Message>(Q prototype, boolean aliasing) {
    /**
     * Parses one request.
     *
     * @throws RefusedException if {@code bytes} are not a request of this type
     */
    Q parse(byte[] bytes) {
      if (FieldCount.isBeyondMax(bytes, prototype.getDescriptorForType())) {
        throw new RefusedException(
            Reason.INVALID_FIELD, "request", "has more than " + FieldCount.MAX + " fields");
      }
      ByteString wrapped = UnsafeByteOperations.unsafeWrap(bytes);
      CodedInputStream input = wrapped.newCodedInput();
      input.enableAliasing(aliasing);
      try {
        @SuppressWarnings("unchecked")
        Q request = (Q) prototype.getParserForType().parseFrom(input);
        return request;
      } catch (InvalidProtocolBufferException e) {
        throw new RefusedException(
            Utf8Check.find(prototype.getDescriptorForType(), wrapped)
                .map(field -> Failure.of(Reason.INVALID_FIELD, field, field + " is not UTF-8"))
                .orElseGet(() -> notAMessage(e)));
      }
    }

    private Failure notAMessage(IOException e) {
      return Failure.of(
          Reason.INVALID_FIELD,
          "request",
          "not a " + prototype.getDescriptorForType().getFullName() + ": " + e.getMessage());
    }
  }

  /**
   * Counts the fields of a request before it is parsed. An empty message takes two bytes in the
   * request, and dozens in memory.
   */
  static final class FieldCount {
    /** Fields of one request, including those of the messages inside of it. */
    static final int MAX = 1 << 19;

    private static final int LEAST_BYTES = 2;

    /** Protobuf's parser rejects deeper messages. etcd's transactions can nest without end. */
    private static final int MAX_DEPTH = 100;

    private int count;

    private FieldCount() {}

    /** Whether {@code request} has more fields than allowed. */
    static boolean isBeyondMax(byte[] request, Descriptor type) {
      return isBeyondMax(UnsafeByteOperations.unsafeWrap(request), type);
    }

    static boolean isBeyondMax(ByteString request, Descriptor type) {
      if (request.size() <= LEAST_BYTES * MAX) {
        return false;
      }
      FieldCount fields = new FieldCount();
      try {
        fields.add(type, request.newCodedInput(), MAX_DEPTH);
      } catch (IOException e) {
        // The parser will find the error and report it.
        return false;
      }
      return fields.count > MAX;
    }

    private void add(Descriptor type, CodedInputStream input, int depth) throws IOException {
      for (int tag = input.readTag(); tag != 0 && count <= MAX; tag = input.readTag()) {
        count++;
        FieldDescriptor field = type.findFieldByNumber(WireFormat.getTagFieldNumber(tag));
        boolean isMessage =
            field != null
                && field.getJavaType() == FieldDescriptor.JavaType.MESSAGE
                && WireFormat.getTagWireType(tag) == WireFormat.WIRETYPE_LENGTH_DELIMITED;
        if (isMessage && depth > 0) {
          int outer = input.pushLimit(input.readRawVarint32());
          add(field.getMessageType(), input, depth - 1);
          input.popLimit(outer);
        } else {
          input.skipField(tag);
        }
      }
    }
  }
}
