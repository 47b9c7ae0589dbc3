// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.output;

import com.google.protobuf.CodedOutputStream;
import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.Message;
import com.google.protobuf.util.JsonFormat;
import dev.stele.proto.v1.Claim;
import dev.stele.proto.v1.ConfigDocument;
import dev.stele.proto.v1.DesiredState;
import dev.stele.proto.v1.Endpoint;
import dev.stele.proto.v1.Failover;
import dev.stele.proto.v1.KindPolicy;
import dev.stele.proto.v1.LeaseHolding;
import dev.stele.proto.v1.Member;
import dev.stele.proto.v1.Pool;
import dev.stele.proto.v1.Rollout;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.Base64;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.StringNode;

/**
 * Converts bodies to and from their human-readable form. A body of a built-in kind is a Protobuf
 * message, shown as Protobuf JSON with all fields (including zero and empty ones) and with 64-bit
 * integers as numbers. Permissions are text. For other kinds, a JSON body is shown unchanged, and
 * any other body as {@code {"base64": …}}.
 */
public final class BodyFormat {
  private static final Set<String> BUILT_IN =
      Set.of(
          "desired",
          "member",
          "endpoint",
          "claim",
          "pool",
          "failover",
          "rollout",
          "config",
          "lease",
          "kind");

  /** The kind whose bodies are lines of text. */
  public static final String PERMISSIONS = "stele-auth";

  private BodyFormat() {}

  /** The part of the key before its first {@code /}; the whole key when there is none. */
  public static String kindOf(String key) {
    int end = key.indexOf('/');
    return end < 0 ? key : key.substring(0, end);
  }

  /** Whether the bodies of {@code kind} are messages that are known here. */
  public static boolean isBuiltIn(String kind) {
    return BUILT_IN.contains(kind);
  }

  /** Names of the kinds whose bodies are checked here, sorted. */
  public static List<String> builtInKinds() {
    return BUILT_IN.stream().sorted().toList();
  }

  /**
   * The bytes to store for a body that was written as JSON.
   *
   * @throws BadBodyException when it is no JSON, or not of the kind's type
   */
  public static byte[] encode(String kind, String json) throws BadBodyException {
    Message type = type(kind);
    try {
      JsonNode read = Json.read(json);
      if (read.isMissingNode()) {
        throw new BadBodyException("the body is empty: expected JSON");
      }
      if (type == null) {
        return json.getBytes(StandardCharsets.UTF_8);
      }
      if (!read.isObject()) {
        throw new BadBodyException("the body of kind " + kind + " must be a JSON object");
      }
      Message.Builder message = type.newBuilderForType();
      JsonFormat.parser().merge(json, message);
      // As in the JSON API: weight 0 means no calls, which the writer must ask for.
      if (message instanceof Endpoint.Builder endpoint && !read.hasNonNull("weight")) {
        endpoint.setWeight(1);
      }
      return bytes(message.build());
    } catch (JacksonException notJson) {
      throw new BadBodyException(Json.problem(notJson));
    } catch (InvalidProtocolBufferException wrongType) {
      throw new BadBodyException(
          "invalid body for kind "
              + kind
              + ": "
              + wrongType.getMessage()
              + "; "
              + fields(type.getDescriptorForType()));
    }
  }

  /** A body of kind {@code desired} that asks for this many replicas. */
  public static byte[] replicas(int replicas) {
    return DesiredState.newBuilder().setReplicas(replicas).build().toByteArray();
  }

  /** A generated type, because only those write equal maps as equal bytes. */
  private static @Nullable Message type(String kind) {
    return switch (kind) {
      case "desired" -> DesiredState.getDefaultInstance();
      case "member" -> Member.getDefaultInstance();
      case "endpoint" -> Endpoint.getDefaultInstance();
      case "claim" -> Claim.getDefaultInstance();
      case "pool" -> Pool.getDefaultInstance();
      case "failover" -> Failover.getDefaultInstance();
      case "rollout" -> Rollout.getDefaultInstance();
      case "config" -> ConfigDocument.getDefaultInstance();
      case "lease" -> LeaseHolding.getDefaultInstance();
      case "kind" -> KindPolicy.getDefaultInstance();
      default -> null;
    };
  }

  /**
   * The body as JSON. A body that cannot be parsed as its kind's type is shown as {@code {"base64":
   * …}}.
   */
  public static JsonNode decode(String kind, byte[] body) {
    try {
      if (kind.equals(PERMISSIONS)) {
        return StringNode.valueOf(text(body));
      }
      JsonNode message = MessageJson.of(kind, body);
      return message != null ? message : asJson(body);
    } catch (InvalidProtocolBufferException | CharacterCodingException notOfThisType) {
      return base64(body);
    }
  }

  /**
   * Whether two bodies of {@code kind} are equivalent. For JSON, whitespace and field order are
   * ignored.
   */
  public static boolean isSame(String kind, byte[] one, byte[] other) {
    return Arrays.equals(one, other)
        || decode(kind, one).equals(BodyFormat::compareValues, decode(kind, other));
  }

  /** Zero if two scalars are equal, however a number is spelled. */
  private static int compareValues(JsonNode one, JsonNode other) {
    if (one.isNumber() && other.isNumber()) {
      return one.decimalValue().compareTo(other.decimalValue());
    }
    return one.equals(other) ? 0 : 1;
  }

  /** A body that is neither a message nor JSON: {@code {"base64": …}}. */
  public static JsonNode base64(byte[] body) {
    return Json.object().put("base64", Base64.getEncoder().encodeToString(body));
  }

  private static String text(byte[] body) throws CharacterCodingException {
    return StandardCharsets.UTF_8.newDecoder().decode(ByteBuffer.wrap(body)).toString();
  }

  private static JsonNode asJson(byte[] body) {
    try {
      JsonNode node = Json.read(text(body));
      return node.isMissingNode() ? base64(body) : node;
    } catch (CharacterCodingException | JacksonException notJson) {
      return base64(body);
    }
  }

  private static byte[] bytes(Message message) {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream(message.getSerializedSize());
    try {
      CodedOutputStream out = CodedOutputStream.newInstance(bytes);
      // Bodies are compared byte by byte: equal maps must give equal bytes.
      out.useDeterministicSerialization();
      message.writeTo(out);
      out.flush();
    } catch (IOException impossible) {
      throw new UncheckedIOException(impossible);
    }
    return bytes.toByteArray();
  }

  private static String fields(Descriptor type) {
    return type.getFields().stream()
        .map(field -> field.getJsonName())
        .collect(Collectors.joining(", ", "its fields are ", ""));
  }
}
