// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.json;

import com.google.protobuf.ByteString;
import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.EnumValueDescriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Message;
import dev.stele.proto.v1.Fact;
import dev.stele.proto.v1.FindResponse;
import dev.stele.proto.v1.JsonForm;
import dev.stele.proto.v1.ListResponse;
import dev.stele.proto.v1.OperationResult;
import dev.stele.proto.v1.WatchProblem;
import dev.stele.server.api.grpc.parse.BodyTypes;
import dev.stele.server.core.model.KindNames;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Predicate;
import tools.jackson.core.JsonGenerator;
import tools.jackson.core.exc.JacksonIOException;
import tools.jackson.core.io.SerializedString;

/**
 * Writes a message as one line of JSON, by its descriptor. Zeros and empty lists are written too,
 * so callers need not know the defaults; only a field that can be unset is ever missing.
 */
public final class MessageWriter {
  private static final Map<Descriptor, List<Field>> FIELDS = new ConcurrentHashMap<>();

  private final Predicate<String> hasRawBodies;

  /** What a descriptor takes too long to tell for each fact of a list. */
  private record Field(
      FieldDescriptor descriptor, SerializedString name, boolean optional, JsonForm form) {
    Field(FieldDescriptor field) {
      this(
          field,
          new SerializedString(field.getJsonName()),
          field.hasPresence(),
          Scalars.form(field));
    }

    static List<Field> of(Descriptor type) {
      return FIELDS.computeIfAbsent(type, _ -> type.getFields().stream().map(Field::new).toList());
    }
  }

  /**
   * @param hasRawBodies whether a kind's body type is BYTES. Its bodies must not look like JSON
   *     just because they happen to be valid JSON
   */
  public MessageWriter(Predicate<String> hasRawBodies) {
    this.hasRawBodies = hasRawBodies;
  }

  /** Writes the JSON of {@code message} in UTF-8, and a line feed. */
  public void writeLine(Message message, OutputStream bytes) throws IOException {
    write(message, false, bytes);
  }

  /** The same, on many lines if {@code pretty}. */
  void write(Message message, boolean pretty, OutputStream bytes) throws IOException {
    try (JsonGenerator out = JsonSyntax.generator(bytes, pretty)) {
      message(message, false, out);
      out.writeRaw('\n');
    } catch (JacksonIOException e) {
      throw e.getCause();
    }
  }

  /** The same as text, without the line feed. */
  public String text(Message message) {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    try {
      writeLine(message, bytes);
    } catch (IOException e) {
      throw new UncheckedIOException("cannot write JSON to memory", e);
    }
    return bytes.toString(StandardCharsets.UTF_8).stripTrailing();
  }

  private void message(Message given, boolean keysOnly, JsonGenerator out) {
    Message message = given instanceof WatchProblem problem ? withJsonNames(problem) : given;
    boolean listsKeys =
        (message instanceof ListResponse page && page.getKeysOnly())
            || (message instanceof FindResponse found && found.getKeysOnly())
            || (message instanceof OperationResult.List step && step.getKeysOnly());
    out.writeStartObject();
    for (Field field : Field.of(message.getDescriptorForType())) {
      if (field.optional() && !message.hasField(field.descriptor())) {
        continue;
      }
      Object value = get(message, field.descriptor());
      if (value instanceof ByteString body && field.form() == JsonForm.JSON_FORM_BODY) {
        if (!lacksBody(message, keysOnly)) {
          out.writeName(field.name());
          body(JsonBodies.kindOf(message), body, out);
        }
      } else {
        out.writeName(field.name());
        field(field, value, listsKeys, out);
      }
    }
    out.writeEndObject();
  }

  /** Reflection would take a fifth of a list's time. */
  private static Object get(Message message, FieldDescriptor field) {
    if (!(message instanceof Fact fact)) {
      return message.getField(field);
    }
    return switch (field.getNumber()) {
      case Fact.KEY_FIELD_NUMBER -> fact.getKey();
      case Fact.BODY_FIELD_NUMBER -> fact.getBody();
      case Fact.CREATE_REVISION_FIELD_NUMBER -> fact.getCreateRevision();
      case Fact.MOD_REVISION_FIELD_NUMBER -> fact.getModRevision();
      case Fact.VERSION_FIELD_NUMBER -> fact.getVersion();
      case Fact.BY_FIELD_NUMBER -> fact.getBy();
      case Fact.TIME_MILLIS_FIELD_NUMBER -> fact.getTimeMillis();
      default -> fact.getField(field);
    };
  }

  private static WatchProblem withJsonNames(WatchProblem problem) {
    return problem.toBuilder()
        .setField(FieldPaths.inJson(problem.getField()))
        .setMessage(JsonErrors.translate(problem.getMessage(), problem.getField()))
        .build();
  }

  /**
   * A deleted fact and one in a list of keys have no body. An empty body would be shown as a
   * message of zeros, such as a desired state without replicas.
   */
  private static boolean lacksBody(Message message, boolean keysOnly) {
    return message instanceof Fact fact
        && fact.getBody().isEmpty()
        && (keysOnly || fact.getVersion() == 0);
  }

  private void field(Field field, Object value, boolean keysOnly, JsonGenerator out) {
    if (field.descriptor().isMapField()) {
      FieldDescriptor key = field.descriptor().getMessageType().findFieldByName("key");
      FieldDescriptor mapped = field.descriptor().getMessageType().findFieldByName("value");
      out.writeStartObject();
      for (Object entry : (List<?>) value) {
        out.writeName((String) ((Message) entry).getField(key));
        value(new Field(mapped), ((Message) entry).getField(mapped), keysOnly, out);
      }
      out.writeEndObject();
    } else if (field.descriptor().isRepeated()) {
      out.writeStartArray();
      for (Object element : (List<?>) value) {
        value(field, element, keysOnly, out);
      }
      out.writeEndArray();
    } else {
      value(field, value, keysOnly, out);
    }
  }

  private void value(Field field, Object value, boolean keysOnly, JsonGenerator out) {
    switch (field.descriptor().getType()) {
      case MESSAGE -> message((Message) value, keysOnly, out);
      case STRING -> out.writeString((String) value);
      case BYTES -> bytes(field, (ByteString) value, out);
      case BOOL -> out.writeBoolean((Boolean) value);
      case ENUM -> constant((EnumValueDescriptor) value, out);
      case INT32 -> out.writeNumber((Integer) value);
      case UINT32 -> out.writeNumber(Integer.toUnsignedLong((Integer) value));
      case UINT64 -> unsigned((Long) value, out);
      // Hashes, which use all of their bits. JavaScript would round them as numbers.
      case FIXED32 -> out.writeString(HexFormat.of().toHexDigits((Integer) value));
      case FIXED64 -> out.writeString(HexFormat.of().toHexDigits((Long) value));
      default -> throw new UnsupportedOperationException("no JSON form for " + field.descriptor());
    }
  }

  private static void unsigned(long number, JsonGenerator out) {
    if (number >= 0) {
      out.writeNumber(number);
    } else {
      out.writeNumber(Long.toUnsignedString(number));
    }
  }

  private static void constant(EnumValueDescriptor constant, JsonGenerator out) {
    if (constant.getIndex() < 0) {
      out.writeNumber(constant.getNumber());
    } else {
      out.writeString(constant.getName());
    }
  }

  private static void bytes(Field field, ByteString bytes, JsonGenerator out) {
    if (field.form() == JsonForm.JSON_FORM_TEXT) {
      utf8(bytes, out);
    } else {
      out.writeBinary(bytes.toByteArray());
    }
  }

  private static void utf8(ByteString text, JsonGenerator out) {
    if (text.isValidUtf8()) {
      out.writeString(text.toStringUtf8());
    } else {
      wrapped(text, out);
    }
  }

  private void body(String kind, ByteString body, JsonGenerator out) {
    if (kind.equals(KindNames.AUTH)) {
      utf8(body, out);
      return;
    }
    Optional<Message> type = BodyTypes.prototype(kind);
    Optional<Message> message = type.flatMap(known -> JsonBodies.asMessage(known, body));
    Optional<String> document =
        type.isPresent() || hasRawBodies.test(kind)
            ? Optional.empty()
            : JsonBodies.asDocument(body);
    if (message.isPresent()) {
      message(message.get(), false, out);
    } else if (document.isPresent()) {
      out.writeRawValue(document.get());
    } else {
      wrapped(body, out);
    }
  }

  private static void wrapped(ByteString bytes, JsonGenerator out) {
    out.writeStartObject();
    out.writeBinaryProperty(JsonBodies.BASE64, bytes.toByteArray());
    out.writeEndObject();
  }
}
