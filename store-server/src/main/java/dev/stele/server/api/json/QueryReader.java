// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.json;

import com.google.common.collect.ImmutableSet;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Message;
import dev.stele.proto.v1.JsonForm;
import dev.stele.server.api.json.Scalars.BadValue;
import dev.stele.server.request.RefusedException;
import dev.stele.server.transport.http.RequestHead;
import java.nio.CharBuffer;
import java.util.BitSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Reads the request of a GET from its query, such as {@code key=desired/web&read.atLeast=7}. A
 * repeated field takes one parameter for each element. A whole message is given as JSON, and an
 * empty one or a true flag by its name alone: {@code read.local}.
 */
final class QueryReader {
  private static final ImmutableSet<String> BASE64_PARAMETERS =
      ImmutableSet.of("pageToken", "page_token", "header.session.id");

  private final Message.Builder message;
  private final BitSet seen = new BitSet();

  /** The readers of the messages whose fields were given one by one. */
  private final Map<FieldDescriptor, QueryReader> inner = new HashMap<>();

  private QueryReader(Message.Builder message) {
    this.message = message;
  }

  /**
   * @throws RefusedException with INVALID_FIELD and the parameter's name
   */
  static Message read(Message prototype, Map<String, List<String>> query) {
    QueryReader reader = new QueryReader(prototype.newBuilderForType());
    query.forEach((name, values) -> {
      String path = FieldPaths.shortened(name);
      try {
        for (String value : values) {
          reader.set(name, value, path);
        }
      } catch (BadValue e) {
        throw FieldPaths.invalid(path, e.getMessage());
      }
    });
    return reader.build();
  }

  /**
   * Refuses a + in a key that was not encoded. A form encoder writes a space as +, but also escapes
   * every slash. Beside a bare slash, the + was typed by hand and probably stands for itself.
   */
  static void refuseAmbiguousPlus(RequestHead head) {
    int start = head.target().indexOf('?') + 1;
    for (String parameter :
        start == 0 ? new String[0] : head.target().substring(start).split("&", -1)) {
      String name = FieldPaths.shortened(parameter.split("=", 2)[0]);
      if (parameter.contains("+") && parameter.contains("/") && !BASE64_PARAMETERS.contains(name)) {
        throw FieldPaths.invalid(
            name, "has a +, which is ambiguous: write a plus as %2B, and a space as %20");
      }
    }
  }

  private void set(String name, String text, String path) throws BadValue {
    String[] steps = name.split("\\.", 2);
    FieldDescriptor field = FieldPaths.field(message.getDescriptorForType(), steps[0]);
    if (steps.length == 2) {
      inner(field).set(steps[1], text, path);
    } else if (field.isRepeated()) {
      message.addRepeatedField(field, value(field, text, path));
    } else {
      MessageReader.requireFirst(field, seen);
      message.setField(field, value(field, text, path));
    }
  }

  private QueryReader inner(FieldDescriptor field) throws BadValue {
    if (field.getType() != FieldDescriptor.Type.MESSAGE || field.isRepeated()) {
      throw new BadValue("is not a parameter: set " + field.getJsonName() + " as a whole");
    }
    if (!inner.containsKey(field)) {
      MessageReader.requireFirst(field, seen);
      inner.put(field, new QueryReader(message.newBuilderForField(field)));
    }
    return inner.get(field);
  }

  private Object value(FieldDescriptor field, String text, String path) throws BadValue {
    if (field.getType() == FieldDescriptor.Type.MESSAGE) {
      return MessageReader.read(
          message.newBuilderForField(field), CharBuffer.wrap(text.toCharArray()), path);
    }
    if (field.getType() == FieldDescriptor.Type.BOOL && text.isEmpty()) {
      return true;
    }
    boolean isBase64 =
        field.getType() == FieldDescriptor.Type.BYTES
            && Scalars.form(field) == JsonForm.JSON_FORM_BASE64;
    // A page token that was pasted into a URL has spaces for its plus signs.
    return Scalars.parse(field, isBase64 ? text.replace(' ', '+') : text);
  }

  private Message build() {
    inner.forEach((field, reader) -> message.setField(field, reader.build()));
    return KeyFields.build(message);
  }
}
