// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.call;

import com.google.protobuf.CodedInputStream;
import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.WireFormat;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/**
 * Counts the fields of a message before it is parsed. An empty message takes two bytes on the wire,
 * and dozens in memory.
 */
public final class FieldCount {
  /** Maximum fields per message, including those of nested messages. */
  public static final int MAX = 1 << 19;

  /** Protobuf's parser rejects deeper messages. etcd's transactions can nest without limit. */
  private static final int MAX_DEPTH = 100;

  /** This many packed numbers take about as much memory as one field. */
  private static final int PACKED_PER_FIELD = 8;

  private int count;

  private FieldCount() {}

  /**
   * Counts until the end, an error, or beyond {@link #MAX}.
   *
   * @param type null if unknown
   */
  public static int of(CodedInputStream message, @Nullable Descriptor type) {
    FieldCount fields = new FieldCount();
    try {
      fields.add(type, message, MAX_DEPTH);
    } catch (IOException e) {
      // The parser fails at the same point, and reports the error.
    }
    return fields.count;
  }

  private void add(@Nullable Descriptor type, CodedInputStream input, int depth)
      throws IOException {
    for (int tag = input.readTag(); tag != 0 && count <= MAX; tag = input.readTag()) {
      count++;
      int wireType = WireFormat.getTagWireType(tag);
      FieldDescriptor field =
          type == null || wireType != WireFormat.WIRETYPE_LENGTH_DELIMITED
              ? null
              : type.findFieldByNumber(WireFormat.getTagFieldNumber(tag));
      if (field != null && field.getJavaType() == FieldDescriptor.JavaType.MESSAGE && depth > 0) {
        int outer = input.pushLimit(input.readRawVarint32());
        add(field.getMessageType(), input, depth - 1);
        input.popLimit(outer);
        continue;
      }
      int start = input.getTotalBytesRead();
      input.skipField(tag);
      int length = input.getTotalBytesRead() - start;
      if (wireType == WireFormat.WIRETYPE_START_GROUP) {
        count += length;
      } else if (field != null && field.isPackable()) {
        count += length / PACKED_PER_FIELD;
      }
    }
  }
}
