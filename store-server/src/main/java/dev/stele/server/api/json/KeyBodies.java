// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.json;

import com.google.common.base.Ascii;
import com.google.protobuf.ByteString;
import com.google.protobuf.Message;
import com.google.protobuf.UnsafeByteOperations;
import dev.stele.proto.v1.ConfigDocument;
import dev.stele.proto.v1.Fact;
import dev.stele.server.api.grpc.parse.BodyTypes;
import dev.stele.server.api.text.Values;
import dev.stele.server.request.RefusedException;
import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.nio.CharBuffer;
import java.util.Optional;
import java.util.Set;

/** A fact's body as the whole body of a PUT, or of the response to a GET with {@code raw}. */
final class KeyBodies {
  private static final String JSON = "application/json";
  private static final String CONFIG = "config";

  /** The content types that clients send by default. */
  private static final Set<String> UNSPECIFIED = Set.of("", "application/x-www-form-urlencoded");

  private KeyBodies() {}

  /** The bytes to store. As in {@link JsonBodies}, they never depend on the kind's policy. */
  static ByteString read(KeyRequest request, byte[] sent) {
    String kind = JsonBodies.kindOf(request.key());
    String given = request.head().header("content-type").orElse("");
    String type = Ascii.toLowerCase(given.split(";", 2)[0].strip());
    boolean isRaw = request.flag("raw") || !(type.equals(JSON) || UNSPECIFIED.contains(type));
    ByteString bytes = UnsafeByteOperations.unsafeWrap(sent);
    if (bytes.isEmpty()) {
      JsonBodies.refuseIfNeeded(kind, "body");
    }
    if (isRaw && kind.equals(CONFIG)) {
      return Values.toBody(request.key(), bytes, UNSPECIFIED.contains(type) ? "" : given);
    }
    try {
      if (BodyTypes.prototype(kind).isPresent()) {
        return message(kind, sent);
      }
      Optional<CharBuffer> json = isRaw ? Optional.empty() : JsonBodies.asJson(bytes);
      ByteString body = json.isPresent() ? JsonBodies.read(kind, json.get(), "body") : bytes;
      return JsonBodies.withStoredRules(request.key(), body, "body");
    } catch (IOException e) {
      throw new UncheckedIOException("cannot read JSON from memory", e);
    }
  }

  private static ByteString message(String kind, byte[] sent) throws IOException {
    try {
      CharBuffer text = JsonSyntax.request(sent, "body");
      if (text.toString().isBlank()) {
        JsonBodies.refuseIfNeeded(kind, "body");
      }
      return JsonBodies.isOneValue(text)
          ? JsonBodies.read(kind, text, "body")
          : JsonBodies.readMessage(kind, text, "body");
    } catch (RefusedException e) {
      String hint = kind.equals(CONFIG) ? "; to store it as the document, add ?raw" : "";
      throw new RefusedException(
          e.failure().reason(), e.failure().field(), e.failure().message() + hint);
    }
  }

  /** The type is never the stored one, which could make a browser run the body. */
  static String contentType(Fact fact) {
    Optional<Message> message = message(fact);
    if (message.isPresent() && !(message.get() instanceof ConfigDocument)) {
      return JSON;
    }
    return bytes(fact, message).isValidUtf8()
        ? "text/plain; charset=utf-8"
        : "application/octet-stream";
  }

  /** Writes a config's document, the JSON of another built-in kind, or else the stored bytes. */
  static void write(Fact fact, MessageWriter writer, boolean pretty, OutputStream out)
      throws IOException {
    Optional<Message> message = message(fact);
    if (message.isPresent() && !(message.get() instanceof ConfigDocument)) {
      writer.write(message.get(), pretty, out);
    } else {
      bytes(fact, message).writeTo(out);
    }
  }

  private static Optional<Message> message(Fact fact) {
    return BodyTypes.prototype(JsonBodies.kindOf(fact))
        .flatMap(type -> JsonBodies.asMessage(type, fact.getBody()));
  }

  private static ByteString bytes(Fact fact, Optional<Message> message) {
    return message.orElse(null) instanceof ConfigDocument config
        ? config.getDocument()
        : fact.getBody();
  }
}
