// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.transport.call;

import com.google.protobuf.ByteString;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Message;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.EtcdKeys;
import dev.stele.server.core.model.KindNames;
import java.util.Set;

/** Finds the first key of a request by the names of its fields. Too slow for every call. */
public final class RequestKeys {
  /** A rejected request can have a key of any length. */
  static final int MAX_BYTES = 1_024;

  private RequestKeys() {}

  /** The first key or prefix in the form of a fact's key; empty if there is none. */
  public static Bytes first(Message request) {
    for (FieldDescriptor field : request.getDescriptorForType().getFields()) {
      Bytes key = Bytes.EMPTY;
      if (!field.isRepeated() && request.hasField(field)) {
        key = key(field, request.getField(field));
      } else if (field.isRepeated() && request.getRepeatedFieldCount(field) > 0) {
        key = key(field, request.getRepeatedField(field, 0));
      }
      if (key.length() > 0) {
        return key;
      }
    }
    return Bytes.EMPTY;
  }

  private static Bytes key(FieldDescriptor field, Object value) {
    if (value instanceof Message inner) {
      return first(inner);
    }
    if (value instanceof ByteString bytes
        && Set.of("key", "prefix", "from").contains(field.getName())) {
      boolean isEtcd = !field.getFile().getPackage().startsWith("stele.");
      return isEtcd ? EtcdKeys.encode(cut(bytes)).bytes() : cut(bytes);
    }
    String type = field.getContainingType().getName();
    String kind =
        switch (field.getName()) {
          case "pool" -> KindNames.POOL;
          case "claim" -> KindNames.CLAIM;
          case "name", "prefix" ->
              type.contains("Lease")
                  ? KindNames.LEASE
                  : type.contains("Member") ? KindNames.MEMBER : "";
          default -> "";
        };
    return value instanceof String name && !kind.isEmpty()
        ? cut(ByteString.copyFromUtf8(kind + "/" + name))
        : Bytes.EMPTY;
  }

  private static Bytes cut(ByteString key) {
    return Bytes.wrap(key.substring(0, Math.min(key.size(), MAX_BYTES)).toByteArray());
  }
}
