// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.etcd;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnsafeByteOperations;
import dev.stele.proto.etcd.KeyValue;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.EtcdHead;
import dev.stele.server.core.model.EtcdKeys;
import dev.stele.server.core.model.Fact;

/** Converts between the facts of etcd keys and etcd's messages. */
public final class KeyValues {
  private KeyValues() {}

  /** The message of {@code fact}, which shares its body. */
  public static KeyValue of(Fact fact) {
    return of(EtcdHead.of(fact), fact.body());
  }

  public static KeyValue of(EtcdHead head, Bytes value) {
    return KeyValue.newBuilder()
        .setKey(wire(EtcdKeys.decode(head.key())))
        .setCreateRevision(head.createRevision())
        .setModRevision(head.modRevision())
        .setVersion(head.version())
        .setValue(wire(value))
        .setLease(head.lease())
        .build();
  }

  /** The encoded size of the message for {@code head}, without reading its value. */
  static int sizeBytes(EtcdHead head, boolean withValue) {
    int size = of(head, Bytes.EMPTY).getSerializedSize();
    return withValue && head.bodyLength() > 0
        ? size + Encoding.fieldBytes(KeyValue.VALUE_FIELD_NUMBER, head.bodyLength())
        : size;
  }

  /** Shares the array. */
  public static ByteString wire(Bytes bytes) {
    return UnsafeByteOperations.unsafeWrap(bytes.unsafeArray());
  }

  /** Copies, so that the result does not keep the whole request in memory. */
  public static Bytes bytes(ByteString wire) {
    return Bytes.wrap(wire.toByteArray());
  }
}
