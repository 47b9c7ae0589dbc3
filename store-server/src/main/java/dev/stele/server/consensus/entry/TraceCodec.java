// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.entry;

import com.google.protobuf.CodedInputStream;
import com.google.protobuf.CodedOutputStream;
import dev.stele.server.port.TraceContext;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.Map;
import java.util.TreeMap;

/**
 * Format 3 of an entry, which wraps one of format 1 or 2 and adds trace contexts.
 *
 * <p>As in {@link CallerCodec}, the outer fields are those of a message. Field 1 is the format.
 * Field 6 has, for each traced command, its index (4 bytes), the trace id (16) and the span id (8),
 * big-endian. Field 5 is the wrapped entry.
 */
public final class TraceCodec {
  private static final int CONTEXT_BYTES = 28;

  /** An upper bound on the bytes that one context adds to an entry, with the outer fields. */
  public static final int MAX_BYTES = CONTEXT_BYTES + 14;

  private static final int FORMAT = 3;
  private static final int FORMAT_FIELD = 1;
  private static final int ENTRY_FIELD = 5;
  private static final int TRACES_FIELD = 6;

  private TraceCodec() {}

  /**
   * Returns {@code entry} itself if there are no traces.
   *
   * @param traces by the index of the command
   */
  public static byte[] wrap(byte[] entry, Map<Integer, TraceContext> traces) {
    if (traces.isEmpty()) {
      return entry;
    }
    byte[] contexts = new byte[CONTEXT_BYTES * traces.size()];
    ByteBuffer buffer = ByteBuffer.wrap(contexts);
    new TreeMap<>(traces)
        .forEach((index, trace) ->
            buffer
                .putInt(index)
                .putLong(trace.traceHigh())
                .putLong(trace.traceLow())
                .putLong(trace.span()));
    int size =
        CodedOutputStream.computeUInt32Size(FORMAT_FIELD, FORMAT)
            + CodedOutputStream.computeByteArraySize(TRACES_FIELD, contexts)
            + CodedOutputStream.computeByteArraySize(ENTRY_FIELD, entry);
    byte[] encoded = new byte[size];
    CodedOutputStream out = CodedOutputStream.newInstance(encoded);
    try {
      out.writeUInt32(FORMAT_FIELD, FORMAT);
      out.writeByteArray(TRACES_FIELD, contexts);
      out.writeByteArray(ENTRY_FIELD, entry);
    } catch (IOException e) {
      throw new IllegalStateException("an array does not fail", e);
    }
    return encoded;
  }

  static boolean isWrapped(byte[] array, int offset, int length) {
    return length >= 2 && array[offset] == FORMAT_FIELD << 3 && array[offset + 1] == FORMAT;
  }

  /** Decodes an entry that {@link #isWrapped}. */
  static DecodedEntry read(byte[] array, int offset, int length) {
    CodedInputStream in = CodedInputStream.newInstance(array, offset, length);
    try {
      in.skipField(in.readTag());
      CallerCodec.requireField(TRACES_FIELD, in);
      ByteBuffer contexts = ByteBuffer.wrap(in.readByteArray());
      CallerCodec.requireField(ENTRY_FIELD, in);
      int size = in.readRawVarint32();
      int start = in.getTotalBytesRead();
      if (size != length - start || contexts.remaining() % CONTEXT_BYTES != 0) {
        throw new CorruptEntryException("its commands or trace contexts have the wrong size");
      }
      Map<Integer, TraceContext> traces = new HashMap<>();
      while (contexts.hasRemaining()) {
        traces.put(
            contexts.getInt(),
            new TraceContext(contexts.getLong(), contexts.getLong(), contexts.getLong()));
      }
      DecodedEntry inner = EntryCodec.decodeUntraced(array, offset + start, size);
      return new DecodedEntry(inner.stamp(), inner.commands(), traces);
    } catch (IOException e) {
      throw new CorruptEntryException(String.valueOf(e.getMessage()), e);
    }
  }
}
