// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.grpc.parse;

import static dev.stele.server.api.grpc.parse.RequestFields.invalid;

import com.google.protobuf.ByteString;
import com.google.protobuf.CodedInputStream;
import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.EnumValueDescriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Message;
import dev.stele.proto.v1.Claim;
import dev.stele.proto.v1.ConfigDocument;
import dev.stele.proto.v1.Endpoint;
import dev.stele.proto.v1.Failover;
import dev.stele.proto.v1.LeaseHolding;
import dev.stele.proto.v1.Member;
import dev.stele.proto.v1.Pool;
import dev.stele.proto.v1.Rollout;
import dev.stele.server.api.grpc.parse.BodyCodec.ClaimBody;
import dev.stele.server.api.grpc.parse.BodyCodec.LeaseBody;
import dev.stele.server.api.grpc.parse.BodyCodec.PolicyBody;
import dev.stele.server.api.grpc.parse.BodyCodec.PoolBody;
import dev.stele.server.core.auth.Permissions;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.KindNames;
import dev.stele.server.core.model.Limits;
import dev.stele.server.core.model.Reason;
import dev.stele.server.request.JwtVerifier;
import dev.stele.server.request.RefusedException;
import dev.stele.server.transport.call.Utf8Check;
import java.io.IOException;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Validates the bodies of facts. The core stores a body as bytes, so this has to happen before
 * consensus. The body of a built-in kind must be that kind's message type, and must have no fields
 * unknown to this release: a stored body must mean the same to every reader. The rules of a kind's
 * policy are checked in {@code admission}, at the leader.
 */
final class BodyValidator {
  private static final int SHA256_BYTES = 32;

  /** Bounded by the number of message types that bodies have. */
  private static final Map<Descriptor, List<FieldDescriptor>> CHECKED = new ConcurrentHashMap<>();

  private BodyValidator() {}

  /** The bytes to store for {@code body}, the body of {@code key}. */
  static Bytes body(Key key, ByteString body, String field) {
    checkSize(body, field);
    if (key.kind().equals(KindNames.AUTH)) {
      checkIssuer(key, body, field);
    }
    Optional<Message> prototype = BodyTypes.prototype(key.kind());
    if (prototype.isEmpty()) {
      return RequestFields.bytes(body);
    }
    Message message = parse(prototype.get(), body, field);
    checkKnown(message, field);
    checkValues(key, message, field);
    return stored(key, message, field).orElseGet(() -> RequestFields.bytes(body));
  }

  /** The core validates such a body except for its keys, which would require a library. */
  private static void checkIssuer(Key key, ByteString body, String field) {
    if (!key.name().startsWith(Permissions.ISSUER)) {
      return;
    }
    int number = 0;
    for (String line : body.toStringUtf8().lines().toList()) {
      number++;
      if (line.startsWith(Permissions.ISSUER_KEY)) {
        Optional<String> violation =
            JwtVerifier.keyViolation(line.substring(Permissions.ISSUER_KEY.length()));
        if (violation.isPresent()) {
          throw invalid(field, "line " + number + " " + violation.get());
        }
      }
    }
  }

  /**
   * The core's encoding of {@code message}, the body of {@code key}; empty if the store keeps the
   * message's own bytes.
   */
  private static Optional<Bytes> stored(Key key, Message message, String field) {
    if (message instanceof dev.stele.proto.v1.KindPolicy policy) {
      return Optional.of(PolicyBody.stored(key.name(), policy, field));
    }
    if (message instanceof Member member) {
      return Optional.of(MemberBody.stored(member, field));
    }
    if (message instanceof Claim claim) {
      return Optional.of(ClaimBody.stored(claim, field));
    }
    if (message instanceof Pool pool) {
      return Optional.of(PoolBody.stored(pool, field));
    }
    if (message instanceof LeaseHolding lease) {
      return Optional.of(LeaseBody.stored(lease));
    }
    return Optional.empty();
  }

  /** The bytes to compare with a stored body: those that the store would keep for this one. */
  static Bytes compared(Key key, ByteString body, String field) {
    if (BodyCodec.includes(key.kind())) {
      return body(key, body, field);
    }
    checkSize(body, field);
    return RequestFields.bytes(body);
  }

  private static void checkSize(ByteString body, String field) {
    if (body.size() > Limits.BODY_MAX_BYTES) {
      throw new RefusedException(
          Reason.BODY_TOO_LARGE,
          field,
          String.format(
              Locale.ROOT,
              "%s has %d bytes, at most %d are allowed",
              field,
              body.size(),
              Limits.BODY_MAX_BYTES));
    }
  }

  private static Message parse(Message prototype, ByteString body, String field) {
    try {
      // The message is only checked and then dropped, so its fields need no copies.
      CodedInputStream input = body.newCodedInput();
      input.enableAliasing(true);
      Message message = prototype.getParserForType().parseFrom(input);
      input.checkLastTagWas(0);
      return message;
    } catch (IOException e) {
      throw Utf8Check.find(prototype.getDescriptorForType(), body)
          .map(path -> invalid(field + "." + path, "is not UTF-8"))
          .orElseGet(() ->
              invalid(
                  field,
                  "is not a %s: %s"
                      .formatted(prototype.getDescriptorForType().getFullName(), e.getMessage())));
    }
  }

  /**
   * Refuses unknown fields and constants, and numbers beyond Java's range, also in the messages
   * inside of {@code message}.
   */
  static void checkKnown(Message message, String path) {
    if (!message.getUnknownFields().isEmpty()) {
      throw invalid(
          path,
          "has fields that %s does not: %s"
              .formatted(
                  message.getDescriptorForType().getFullName(),
                  message.getUnknownFields().asMap().keySet()));
    }
    List<FieldDescriptor> checked =
        CHECKED.computeIfAbsent(message.getDescriptorForType(), BodyValidator::checked);
    for (int i = 0; i < checked.size(); i++) {
      checkKnown(message, checked.get(i), path);
    }
  }

  private static void checkKnown(Message message, FieldDescriptor type, String path) {
    String field = path + "." + type.getName();
    if (!type.isRepeated()) {
      if (message.hasField(type)) {
        checkKnown(type, message.getField(type), field);
      }
      return;
    }
    for (int i = 0; i < message.getRepeatedFieldCount(type); i++) {
      checkKnown(type, message.getRepeatedField(type, i), field + "[" + i + "]");
    }
  }

  /** The fields of {@code type} that have to be checked, in the order of their numbers. */
  private static List<FieldDescriptor> checked(Descriptor type) {
    return type.getFields().stream()
        .filter(field ->
            switch (field.getType()) {
              case MESSAGE, ENUM, UINT64, UINT32 -> true;
              default -> false;
            })
        .sorted()
        .toList();
  }

  private static void checkKnown(FieldDescriptor type, Object value, String field) {
    if (value instanceof Message inner) {
      checkKnown(inner, field);
    } else if (value instanceof EnumValueDescriptor constant && constant.getIndex() < 0) {
      throw invalid(field, "is " + constant.getNumber() + ", which is not known");
    } else if (type.getType() == FieldDescriptor.Type.UINT64) {
      RequestFields.revision((Long) value, field);
    } else if (type.getType() == FieldDescriptor.Type.UINT32 && (Integer) value < 0) {
      throw invalid(
          field, "is " + Integer.toUnsignedString((Integer) value) + ", at most 2^31-1 is allowed");
    }
  }

  private static void checkValues(Key key, Message message, String field) {
    if (message instanceof Rollout rollout && rollout.getPercent() > 100) {
      throw invalid(field + ".percent", "is " + rollout.getPercent() + ", 0 to 100 are allowed");
    }
    if (message instanceof ConfigDocument config && !config.getSha256().isEmpty()) {
      checkSha256(config, field + ".sha256");
    }
    if (message instanceof Endpoint endpoint) {
      EndpointBody.check(key, endpoint, field);
    }
    if (message instanceof Failover decision) {
      FailoverBody.check(decision, field);
    }
  }

  private static void checkSha256(ConfigDocument config, String field) {
    if (config.getSha256().size() != SHA256_BYTES) {
      throw invalid(
          field, "has " + config.getSha256().size() + " bytes, a SHA-256 has " + SHA256_BYTES);
    }
    byte[] actual = sha256().digest(config.getDocument().toByteArray());
    if (!MessageDigest.isEqual(actual, config.getSha256().toByteArray())) {
      throw invalid(field, "is not the SHA-256 of the document");
    }
  }

  private static MessageDigest sha256() {
    try {
      return MessageDigest.getInstance("SHA-256");
    } catch (NoSuchAlgorithmException e) {
      throw new LinkageError("every JDK has SHA-256", e);
    }
  }

  /** The bodies of kind {@code endpoint}, each under {@code endpoint/<service>/<instance>}. */
  static final class EndpointBody {
    private EndpointBody() {}

    /** Refuses an endpoint that clients could not find or reach. */
    static void check(Key key, Endpoint endpoint, String field) {
      if (endpoint.getService().isEmpty()) {
        throw invalid(field + ".service", "is not set");
      }
      if (!key.name().startsWith(endpoint.getService() + "/")) {
        throw invalid(field + ".service", "does not match the key: endpoint/<service>/<instance>");
      }
      AddressParser.require(endpoint.getAddress(), field + ".address");
    }
  }

  /** The bodies of kind {@code failover}. */
  static final class FailoverBody {
    private FailoverBody() {}

    /** Refuses a decision that does not name its claim and its new owner. */
    static void check(Failover decision, String field) {
      Key claim = RequestFields.key(decision.getClaimBytes(), field + ".claim");
      if (!claim.kind().equals(KindNames.CLAIM)) {
        throw invalid(field + ".claim", "is not the key of a claim");
      }
      if (decision.getTo().isEmpty()) {
        throw invalid(field + ".to", "is not set");
      }
    }
  }
}
