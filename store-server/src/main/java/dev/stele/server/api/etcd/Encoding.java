// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.etcd;

import com.google.protobuf.CodedOutputStream;
import com.google.protobuf.Message;
import com.google.protobuf.WireFormat;
import dev.stele.server.core.model.BinaryWriter;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.port.StateStore;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The Protobuf encoding of a response whose keys and values have not been read yet. Its exact size
 * is known, because gRPC sends that first.
 */
final class Encoding {
  private final List<Part> parts = new ArrayList<>();
  private long sizeBytes;

  /** Consecutive bytes of a response. */
  sealed interface Part permits Literal, KeyChunk {
    int sizeBytes();

    /** The heap that the part occupies until it is sent, approximately. */
    long retainedBytes();

    /** The bytes, if they need no snapshot. {@link #retainedBytes} need not include them. */
    @Nullable Bytes preloaded();

    /** Returns exactly {@link #sizeBytes} bytes, from any snapshot that has the history. */
    Bytes read(StateStore.Snapshot snapshot);
  }

  /** Bytes that are known already. */
  record Literal(Bytes bytes) implements Part {
    @Override
    public int sizeBytes() {
      return bytes.length();
    }

    @Override
    public long retainedBytes() {
      return bytes.length();
    }

    @Override
    public Bytes read(StateStore.Snapshot snapshot) {
      return bytes;
    }

    @Override
    public Bytes preloaded() {
      return bytes;
    }
  }

  /** The size of a length-delimited field with {@code length} bytes of content. */
  static int fieldBytes(int field, int length) {
    return CodedOutputStream.computeTagSize(field)
        + CodedOutputStream.computeUInt32SizeNoTag(length)
        + length;
  }

  /** Encodes {@code message} as the field with the number {@code field}. */
  static Bytes field(int field, Message message) {
    byte[] bytes = new byte[fieldBytes(field, message.getSerializedSize())];
    try {
      CodedOutputStream.newInstance(bytes).writeMessage(field, message);
    } catch (IOException e) {
      throw new AssertionError("the array has the right size", e);
    }
    return Bytes.wrap(bytes);
  }

  Encoding add(Part part) {
    if (part.sizeBytes() > 0) {
      parts.add(part);
      sizeBytes += part.sizeBytes();
    }
    return this;
  }

  Encoding addAll(List<? extends Part> more) {
    more.forEach(this::add);
    return this;
  }

  /** Appends the fields that are set in {@code fields}, a message of the type being encoded. */
  Encoding add(Message fields) {
    return add(new Literal(Bytes.wrap(fields.toByteArray())));
  }

  /** Appends {@code message} as the field with the number {@code field}. */
  Encoding addField(int field, Encoding message) {
    BinaryWriter prefix = new BinaryWriter(8);
    prefix.putVarint((field << 3) | WireFormat.WIRETYPE_LENGTH_DELIMITED);
    prefix.putVarint(message.sizeBytes);
    return add(new Literal(Bytes.wrap(prefix.finish()))).addAll(message.parts);
  }

  long sizeBytes() {
    return sizeBytes;
  }

  long retainedBytes() {
    return parts.stream().mapToLong(Part::retainedBytes).sum();
  }

  /** The heap of the preloaded keys among {@code parts}. */
  static long preloadedBytes(List<? extends Part> parts) {
    long bytes = 0;
    for (Part part : parts) {
      bytes += part instanceof KeyChunk && part.preloaded() != null ? part.sizeBytes() : 0;
    }
    return bytes;
  }

  void unload() {
    for (Part part : parts) {
      if (part instanceof KeyChunk keys) {
        keys.unload();
      }
    }
  }

  List<Part> parts() {
    return parts;
  }

  /** The whole message. Only for a small one. */
  Bytes read(StateStore.Snapshot snapshot) {
    return join(part -> part.read(snapshot));
  }

  /** The whole message, which must have no keys to read. */
  Bytes literal() {
    return join(part -> ((Literal) part).bytes());
  }

  private Bytes join(Function<Part, Bytes> content) {
    BinaryWriter out = new BinaryWriter(Math.toIntExact(sizeBytes));
    parts.forEach(part -> out.putBytes(content.apply(part).unsafeArray()));
    return Bytes.wrap(out.finish());
  }
}
