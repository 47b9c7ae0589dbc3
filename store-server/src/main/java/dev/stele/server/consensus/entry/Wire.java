// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.entry;

import com.google.protobuf.CodedInputStream;
import com.google.protobuf.CodedOutputStream;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.WireFormat;
import dev.stele.server.core.model.Bytes;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/**
 * Fields in Protobuf's wire format, for the messages that every node handles for most writes. Their
 * generated classes allocate five times the size of a small put. The bytes are the same, so a field
 * with its default value is omitted.
 *
 * <p>A method that writes returns the size of its field, and only measures it if {@code out} is
 * null.
 */
final class Wire {
  /** A tag is a field's number times this, plus its type. */
  static final int FIELD = 8;

  static final int NUMBER = WireFormat.WIRETYPE_VARINT;
  static final int SIZED = WireFormat.WIRETYPE_LENGTH_DELIMITED;

  private Wire() {}

  static int number(@Nullable CodedOutputStream out, int field, long value) throws IOException {
    if (value == 0) {
      return 0;
    }
    if (out != null) {
      out.writeInt64(field, value);
    }
    return CodedOutputStream.computeInt64Size(field, value);
  }

  static int flag(@Nullable CodedOutputStream out, int field, boolean value) throws IOException {
    return number(out, field, value ? 1 : 0);
  }

  static int bytes(@Nullable CodedOutputStream out, int field, Bytes value) throws IOException {
    if (value.length() == 0) {
      return 0;
    }
    if (out != null) {
      out.writeByteArray(field, value.unsafeArray());
    }
    return CodedOutputStream.computeByteArraySize(field, value.unsafeArray());
  }

  /** Writes the fields of a message. */
  @FunctionalInterface
  interface Fields<T> {
    int write(@Nullable CodedOutputStream out, T value) throws IOException;
  }

  static <T> int message(@Nullable CodedOutputStream out, int field, T value, Fields<T> fields)
      throws IOException {
    int size = fields.write(null, value);
    if (out != null) {
      out.writeTag(field, SIZED);
      out.writeUInt32NoTag(size);
      fields.write(out, value);
    }
    return CodedOutputStream.computeTagSize(field)
        + CodedOutputStream.computeUInt32SizeNoTag(size)
        + size;
  }

  static Bytes readBytes(CodedInputStream in) throws IOException {
    return Bytes.wrap(in.readByteArray());
  }

  /** Starts to read a nested message. Pass the result to {@link #leave}. */
  static int enter(CodedInputStream in) throws IOException {
    return in.pushLimit(in.readRawVarint32());
  }

  static void leave(CodedInputStream in, int outerLimit) throws IOException {
    if (in.getBytesUntilLimit() != 0) {
      throw new InvalidProtocolBufferException("a message is truncated");
    }
    in.popLimit(outerLimit);
  }
}
