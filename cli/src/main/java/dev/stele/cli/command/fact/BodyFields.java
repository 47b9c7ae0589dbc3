// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.fact;

import com.google.protobuf.ByteString;
import dev.stele.cli.output.BadBodyException;
import dev.stele.cli.output.BodyFormat;
import dev.stele.cli.output.Json;
import dev.stele.server.api.text.KeyText;
import dev.stele.server.api.text.Values;
import dev.stele.server.boot.config.SavedText;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.Base64;
import java.util.Set;
import java.util.function.Predicate;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/**
 * The ways to give a body inside a JSON document. {@code body} is what 'stele get -o json' shows;
 * {@code text} and {@code base64} are the stored bytes themselves.
 */
final class BodyFields {
  static final Set<String> NAMES = Set.of("body", "text", "base64");

  private static final String BASE64 = "base64";

  private BodyFields() {}

  /** Adds the most readable field from which {@link #bytes} returns exactly {@code body}. */
  static void addExact(ObjectNode to, String kind, byte[] body) {
    JsonNode shown = BodyFormat.decode(kind, body);
    if (!isWrapped(shown) && isExact(kind, shown, body)) {
      to.set("body", shown);
    } else if (!BodyFormat.isBuiltIn(kind) && isText(body)) {
      to.put("text", new String(body, StandardCharsets.UTF_8));
    } else {
      to.put(BASE64, Base64.getEncoder().encodeToString(body));
    }
  }

  private static boolean isExact(String kind, JsonNode shown, byte[] body) {
    try {
      return Arrays.equals(encode(kind, shown), body);
    } catch (BadBodyException notReadBack) {
      return false;
    }
  }

  private static boolean isText(byte[] body) {
    return SavedText.isPlain(body)
        && new String(body, StandardCharsets.UTF_8)
            .chars()
            .allMatch(each -> !Character.isISOControl(each) || Character.isWhitespace(each));
  }

  /** Whether it has the form in which bytes are shown: {@code {"base64": "…"}}. */
  static boolean isWrapped(JsonNode body) {
    return body.size() == 1 && body.path(BASE64).isString();
  }

  /**
   * The bytes that one of the fields stands for.
   *
   * @param given the key in any form
   * @param isBytes whether a kind is of type bytes; asked only if the answer matters
   */
  static byte[] bytes(String given, JsonPath field, Predicate<String> isBytes) {
    String key = KeyText.stored(given);
    byte[] body =
        asGiven(BodyFormat.kindOf(key), field, kind -> KeyText.isEtcd(given) || isBytes.test(kind));
    try {
      return Values.withStoredRules(key, ByteString.copyFrom(body)).toByteArray();
    } catch (IllegalArgumentException typo) {
      throw field.wrong(String.valueOf(typo.getMessage()));
    }
  }

  private static byte[] asGiven(String kind, JsonPath field, Predicate<String> isBytes) {
    if (field.name().equals(BASE64)) {
      return base64(field);
    }
    if (field.name().equals("text")) {
      if (!StandardCharsets.UTF_8.newEncoder().canEncode(field.text())) {
        throw field.wrong("has an unpaired surrogate; use base64 for such bytes");
      }
      return field.text().getBytes(StandardCharsets.UTF_8);
    }
    if (isWrapped(field.node()) && (BodyFormat.isBuiltIn(kind) || isBytes.test(kind))) {
      return base64(field.required(BASE64));
    }
    try {
      return encode(kind, field.node());
    } catch (BadBodyException bad) {
      throw field.wrong(String.valueOf(bad.getMessage()));
    }
  }

  private static byte[] encode(String kind, JsonNode body) throws BadBodyException {
    return kind.equals(BodyFormat.PERMISSIONS) && body.isString()
        ? body.stringValue().getBytes(StandardCharsets.UTF_8)
        : BodyFormat.encode(kind, Json.write(body));
  }

  private static byte[] base64(JsonPath field) {
    try {
      // base64(1) wraps its output lines.
      return Base64.getDecoder().decode(field.text().replaceAll("[\\r\\n]", ""));
    } catch (IllegalArgumentException notBase64) {
      throw field.wrong("is not Base64: " + notBase64.getMessage());
    }
  }
}
