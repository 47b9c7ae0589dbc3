// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.json;

import com.google.protobuf.ByteString;
import com.google.protobuf.CodedOutputStream;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.Message;
import com.google.protobuf.MessageOrBuilder;
import com.google.protobuf.UnsafeByteOperations;
import dev.stele.proto.v1.Fact;
import dev.stele.server.api.grpc.parse.BodyTypes;
import dev.stele.server.api.json.Scalars.BadValue;
import dev.stele.server.api.text.Values;
import dev.stele.server.core.model.KindNames;
import java.io.IOException;
import java.nio.CharBuffer;
import java.util.Optional;
import tools.jackson.core.JacksonException;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonToken;

/**
 * The forms of a body in JSON: a built-in kind's message, the text of a permission, or a JSON
 * document as stored. {@code {"base64": "…"}} stands for raw bytes in every kind.
 *
 * <p>Reading never depends on a kind's policy. A follower may not have applied the policy yet, and
 * would pass other bytes to the leader than the caller meant.
 */
final class JsonBodies {
  static final String BASE64 = "base64";

  private JsonBodies() {}

  /** The kind of the key beside a body. */
  static String kindOf(MessageOrBuilder message) {
    return kindOf(keyOf(message));
  }

  static String kindOf(String key) {
    return key.substring(0, Math.max(0, key.indexOf('/')));
  }

  static String keyOf(MessageOrBuilder message) {
    if (message instanceof Fact fact) {
      return fact.getKey().toStringUtf8();
    }
    FieldDescriptor key = message.getDescriptorForType().findFieldByName("key");
    return ((ByteString) message.getField(key)).toStringUtf8();
  }

  /** Translates the keys in a role's rules. */
  static ByteString withStoredRules(String key, ByteString body, String path) {
    try {
      return Values.withStoredRules(key, body);
    } catch (IllegalArgumentException e) {
      throw FieldPaths.invalid(path, "has a rule that " + e.getMessage());
    }
  }

  /** The bytes that the JSON value {@code json} stands for, as a body of {@code kind}. */
  static ByteString read(String kind, CharBuffer json, String path) throws IOException {
    try {
      Optional<ByteString> raw = unwrap(json);
      if (raw.isPresent()) {
        return raw.get();
      }
      if (kind.equals(KindNames.AUTH)) {
        return ByteString.copyFromUtf8(string(json));
      }
    } catch (BadValue e) {
      throw FieldPaths.invalid(path, String.valueOf(e.getMessage()));
    }
    return BodyTypes.prototype(kind).isPresent()
        ? readMessage(kind, json, path)
        : ByteString.copyFromUtf8(json.toString());
  }

  /** The same for a built-in kind. {@code text} may be invalid JSON. */
  static ByteString readMessage(String kind, CharBuffer text, String path) throws IOException {
    return serialize(
        MessageReader.read(
            BodyTypes.prototype(kind).orElseThrow().newBuilderForType(), text, path));
  }

  /** Refuses a put without a body if that would write a message of zeros, such as no replicas. */
  static void refuseIfNeeded(String kind, String path) {
    BodyTypes.prototype(kind)
        .ifPresent(type -> {
          String example = new MessageWriter(any -> false).text(type);
          throw FieldPaths.invalid(
              path, "is missing: a fact of kind " + kind + " needs one, such as " + example);
        });
  }

  /** The bytes in {@code {"base64": "…"}}; empty if {@code json} has another form. */
  static Optional<ByteString> unwrap(CharBuffer json) throws BadValue {
    try {
      return wrapped(json).map(Scalars::base64);
    } catch (IllegalArgumentException e) {
      throw new BadValue("is not valid base64: " + e.getMessage());
    }
  }

  private static Optional<String> wrapped(CharBuffer json) {
    try (JsonParser parser = JsonSyntax.parser(json)) {
      if (parser.nextToken() != JsonToken.START_OBJECT || !BASE64.equals(parser.nextName())) {
        return Optional.empty();
      }
      String text = parser.nextStringValue();
      return Optional.ofNullable(parser.nextToken() == JsonToken.END_OBJECT ? text : null);
    }
  }

  private static String string(CharBuffer json) throws BadValue {
    try (JsonParser parser = JsonSyntax.parser(json)) {
      String text = parser.nextStringValue();
      if (text == null) {
        throw new BadValue("must be a string in kind " + KindNames.AUTH);
      }
      return Scalars.unicode(text);
    }
  }

  /** Bodies are compared byte by byte, so equal maps must give equal bytes. */
  private static ByteString serialize(Message message) throws IOException {
    byte[] bytes = new byte[message.getSerializedSize()];
    CodedOutputStream out = CodedOutputStream.newInstance(bytes);
    out.useDeterministicSerialization();
    message.writeTo(out);
    return UnsafeByteOperations.unsafeWrap(bytes);
  }

  /** Empty unless all of {@code body} is a message of this type: JSON must lose nothing of it. */
  static Optional<Message> asMessage(Message prototype, ByteString body) {
    try {
      return Optional.<Message>of(prototype.getParserForType().parseFrom(body))
          .filter(JsonBodies::isKnown);
    } catch (InvalidProtocolBufferException e) {
      return Optional.empty();
    }
  }

  private static boolean isKnown(Message message) {
    for (FieldDescriptor field : message.getDescriptorForType().getFields()) {
      if (field.getType() == FieldDescriptor.Type.MESSAGE
          && !field.isRepeated()
          && message.hasField(field)
          && !isKnown((Message) message.getField(field))) {
        return false;
      }
    }
    return message.getUnknownFields().isEmpty();
  }

  /** The document on one line; empty if {@code body} is not JSON, or would be read as base64. */
  static Optional<String> asDocument(ByteString body) {
    if (!body.isValidUtf8()) {
      return Optional.empty();
    }
    String text = body.toStringUtf8();
    CharBuffer json = CharBuffer.wrap(text.toCharArray());
    if (!isOneValue(json)) {
      return Optional.empty();
    }
    // Few documents need the second parser. An escape could hide the name.
    if ((text.contains(BASE64) || text.contains("\\u")) && wrapped(json).isPresent()) {
      return Optional.empty();
    }
    // Valid JSON has line breaks only between its tokens.
    return Optional.of(text.trim().replace('\n', ' ').replace('\r', ' '));
  }

  /** The text of {@code body}; empty unless it is one JSON value. */
  static Optional<CharBuffer> asJson(ByteString body) {
    Optional<CharBuffer> text = JsonSyntax.decode(body.asReadOnlyByteBuffer());
    return text.isPresent() && isOneValue(text.get()) ? text : Optional.empty();
  }

  static boolean isOneValue(CharBuffer text) {
    try (JsonParser parser = JsonSyntax.parser(text)) {
      return parser.nextToken() != null && parser.skipChildren().nextToken() == null;
    } catch (JacksonException e) {
      return false;
    }
  }
}
