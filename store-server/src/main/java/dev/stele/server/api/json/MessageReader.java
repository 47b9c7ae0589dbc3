// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.json;

import com.google.protobuf.ByteString;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Descriptors.OneofDescriptor;
import com.google.protobuf.Message;
import dev.stele.proto.v1.Endpoint;
import dev.stele.proto.v1.JsonForm;
import dev.stele.proto.v1.Operation;
import dev.stele.proto.v1.PutRequest;
import dev.stele.server.api.json.Scalars.BadValue;
import dev.stele.server.request.RefusedException;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.CharBuffer;
import java.util.BitSet;
import tools.jackson.core.JacksonException;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonToken;
import tools.jackson.core.TokenStreamLocation;
import tools.jackson.core.exc.StreamConstraintsException;

/**
 * Reads a message from JSON by its descriptor, without building a tree. It is stricter than
 * Protobuf's own parser: a field that is unknown, repeated or null is refused, because ignoring it
 * could turn a conditional write into an unconditional one.
 */
public final class MessageReader {
  /**
   * Maximum elements in all arrays and maps together. An empty object takes dozens of bytes in
   * memory.
   */
  static final int MAX_ELEMENTS = 100_000;

  private final CharBuffer text;
  private final JsonParser parser;
  private final String root;
  private int elements;

  private MessageReader(CharBuffer text, JsonParser parser, String root) {
    this.text = text;
    this.parser = parser;
    this.root = root;
  }

  /**
   * Reads a message of the type of {@code prototype}. No JSON at all is an empty message.
   *
   * @throws RefusedException with INVALID_FIELD and the field's path
   */
  public static Message read(Message prototype, byte[] json) {
    return read(prototype.newBuilderForType(), JsonSyntax.request(json, ""), "");
  }

  /** The same for a part of a request, whose path is {@code root}. */
  static Message read(Message.Builder message, CharBuffer text, String root) {
    try (JsonParser parser = JsonSyntax.parser(text)) {
      return new MessageReader(text, parser, root).document(message);
    } catch (IOException e) {
      throw new UncheckedIOException("cannot read JSON from memory", e);
    }
  }

  private Message document(Message.Builder message) throws IOException {
    try {
      if (parser.nextToken() == null) {
        return message.build();
      }
      Message read = message(message);
      if (parser.nextToken() != null) {
        throw FieldPaths.invalid(root, "has more JSON after the end of its object");
      }
      return read;
    } catch (BadValue e) {
      throw FieldPaths.invalid(path(), e.getMessage());
    } catch (StreamConstraintsException e) {
      throw FieldPaths.invalid(root, "is beyond a limit of JSON: " + withoutSource(e));
    } catch (JacksonException e) {
      TokenStreamLocation at = parser.currentLocation();
      throw FieldPaths.invalid(
          path(),
          "is not valid JSON at line "
              + at.getLineNr()
              + ", column "
              + at.getColumnNr()
              + ": "
              + withoutSource(e));
    }
  }

  /** Jackson's message without the parts that name its own classes. */
  private static String withoutSource(JacksonException e) {
    return e.getOriginalMessage()
        .replaceAll(", from `[^`]*`|: enable `.*| \\((start marker|for \\w+ starting) at .*", "");
  }

  private String path() {
    return FieldPaths.of(root, parser.streamReadContext());
  }

  private Message message(Message.Builder message) throws IOException, BadValue {
    require(JsonToken.START_OBJECT, "an object");
    if (message instanceof Endpoint.Builder endpoint) {
      // Weight 0 means no calls, which the writer must ask for.
      endpoint.setWeight(1);
    }
    BitSet seen = new BitSet();
    FieldDescriptor bodyField = null;
    CharBuffer body = null;
    while (parser.nextToken() != JsonToken.END_OBJECT) {
      FieldDescriptor field =
          FieldPaths.field(message.getDescriptorForType(), parser.currentName());
      requireFirst(field, seen);
      parser.nextToken();
      if (Scalars.form(field) == JsonForm.JSON_FORM_BODY) {
        // Its form depends on the key, which may follow it.
        bodyField = field;
        body = skipValue();
      } else if (field.isMapField()) {
        entries(message, field);
      } else if (field.isRepeated()) {
        elements(message, field);
      } else {
        message.setField(field, value(message, field));
      }
    }
    if (bodyField != null) {
      String path = FieldPaths.child(path(), bodyField.getJsonName());
      ByteString bytes = JsonBodies.read(JsonBodies.kindOf(message), body, path);
      message.setField(
          bodyField, JsonBodies.withStoredRules(JsonBodies.keyOf(message), bytes, path));
    } else if (message instanceof PutRequest.Builder || message instanceof Operation.Put.Builder) {
      JsonBodies.refuseIfNeeded(JsonBodies.kindOf(message), FieldPaths.child(path(), "body"));
    }
    return KeyFields.build(message);
  }

  /** Adds {@code field} to {@code seen}, unless it or another field of its oneof is there. */
  static void requireFirst(FieldDescriptor field, BitSet seen) throws BadValue {
    if (seen.get(field.getIndex())) {
      throw new BadValue("is given twice");
    }
    OneofDescriptor choice = field.getRealContainingOneof();
    if (choice != null) {
      for (FieldDescriptor other : choice.getFields()) {
        if (seen.get(other.getIndex())) {
          throw new BadValue("cannot be combined with " + other.getJsonName());
        }
      }
    }
    seen.set(field.getIndex());
  }

  private void elements(Message.Builder message, FieldDescriptor field)
      throws IOException, BadValue {
    require(JsonToken.START_ARRAY, "an array");
    while (parser.nextToken() != JsonToken.END_ARRAY) {
      count();
      message.addRepeatedField(field, value(message, field));
    }
  }

  private void entries(Message.Builder message, FieldDescriptor map) throws IOException, BadValue {
    require(JsonToken.START_OBJECT, "an object");
    FieldDescriptor key = map.getMessageType().findFieldByName("key");
    FieldDescriptor value = map.getMessageType().findFieldByName("value");
    while (parser.nextToken() != JsonToken.END_OBJECT) {
      count();
      Message.Builder entry = message.newBuilderForField(map);
      entry.setField(key, Scalars.parse(key, parser.currentName()));
      parser.nextToken();
      message.addRepeatedField(map, entry.setField(value, value(entry, value)).build());
    }
  }

  private void count() throws BadValue {
    if (++elements > MAX_ELEMENTS) {
      throw new BadValue("is beyond the " + MAX_ELEMENTS + " elements that a request may have");
    }
  }

  private Object value(Message.Builder parent, FieldDescriptor field) throws IOException, BadValue {
    JsonToken token = parser.currentToken();
    if (field.getType() == FieldDescriptor.Type.MESSAGE) {
      return message(parent.newBuilderForField(field));
    }
    if (token == JsonToken.START_OBJECT && Scalars.form(field) == JsonForm.JSON_FORM_TEXT) {
      // The bounds of a range need not be UTF-8.
      return JsonBodies.unwrap(skipValue()).orElseThrow(() -> Scalars.mismatch(field, "an object"));
    }
    boolean fits =
        switch (field.getType()) {
          case BOOL -> token.isBoolean();
          case INT32, UINT32, UINT64, ENUM ->
              token == JsonToken.VALUE_NUMBER_INT || token == JsonToken.VALUE_STRING;
          default -> token == JsonToken.VALUE_STRING;
        };
    if (!fits) {
      throw Scalars.mismatch(field, actual());
    }
    return Scalars.parse(field, parser.getString());
  }

  private void require(JsonToken token, String expected) throws BadValue {
    if (parser.currentToken() != token) {
      throw new BadValue("must be " + expected + ", but is " + actual());
    }
  }

  private String actual() {
    return switch (parser.currentToken()) {
      case START_OBJECT -> "an object";
      case START_ARRAY -> "an array";
      case VALUE_STRING -> Scalars.quoted(parser.getString());
      case VALUE_NULL -> "null: omit a field to leave it unset";
      default -> FieldPaths.shortened(parser.getString());
    };
  }

  /** Checks the syntax of the current value, and returns its text. */
  private CharBuffer skipValue() {
    int start = (int) parser.currentTokenLocation().getCharOffset();
    if (parser.currentToken().isNumeric()) {
      return text.slice(start, parser.getStringLength());
    }
    parser.skipChildren().finishToken();
    return text.slice(start, (int) parser.currentLocation().getCharOffset() - start);
  }
}
