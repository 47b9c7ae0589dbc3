// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.json;

import com.google.protobuf.ByteString;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Message;
import dev.stele.proto.v1.KeyRange;
import dev.stele.server.api.json.Scalars.BadValue;
import dev.stele.server.api.text.KeyText;

/** Applies {@link KeyText} to the fields of a request. */
final class KeyFields {
  private KeyFields() {}

  /** The value of a field whose form is text. */
  static ByteString parse(FieldDescriptor field, String text) throws BadValue {
    String message = field.getContainingType().getName();
    if (message.startsWith("Delete") && field.getName().equals("prefix") && text.equals("/")) {
      // This is what "$PREFIX/" becomes if the variable is unset.
      throw new BadValue("is only a slash: to delete all etcd keys below it, write etcd:/");
    }
    boolean isKey = !field.getName().equals("delimiter") && !message.equals("KeyRange");
    return ByteString.copyFromUtf8(isKey ? KeyText.stored(text) : text);
  }

  /**
   * Builds the message. Any bytes can bound a range, so its bounds are etcd keys only if both have
   * the same form: no fact lies between such bounds.
   */
  static Message build(Message.Builder message) {
    if (message instanceof KeyRange.Builder range
        && isEtcd(range.getFrom())
        && isEtcd(range.getTo())
        && range.getFrom().byteAt(0) == range.getTo().byteAt(0)) {
      range.setFrom(stored(range.getFrom())).setTo(stored(range.getTo()));
    }
    return message.build();
  }

  private static boolean isEtcd(ByteString bound) {
    return bound.isValidUtf8() && KeyText.isEtcd(bound.toStringUtf8());
  }

  private static ByteString stored(ByteString bound) {
    return ByteString.copyFromUtf8(KeyText.stored(bound.toStringUtf8()));
  }
}
