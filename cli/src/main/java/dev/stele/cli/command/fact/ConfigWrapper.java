// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.fact;

import com.fasterxml.jackson.databind.JsonNode;
import dev.stele.cli.CliException;
import dev.stele.cli.output.BadBodyException;
import dev.stele.cli.output.BodyFormat;
import dev.stele.cli.output.Json;
import java.util.Base64;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Tells a config's wrapper from a JSON document that only has some of its field names. */
final class ConfigWrapper {
  private static final Set<String> FIELDS =
      Set.of("contentType", "content_type", "document", "sha256");
  private static final String INSTEAD =
      "; to store it as the document, pipe it to 'stele put KEY -'";

  private ConfigWrapper() {}

  /**
   * The body, if {@code json} is a wrapper.
   *
   * @param option {@code --file}, or {@code --json}, which is documented as the body
   */
  static Optional<byte[]> body(JsonNode json, String option, Consumer<String> warning) {
    boolean hasType = json.has("contentType") || json.has("content_type");
    if (json.properties().stream().allMatch(field -> FIELDS.contains(field.getKey()))) {
      boolean isDeclared = hasType && option.equals("--json");
      try {
        if (isDeclared || hasEncodedDocument(json, hasType)) {
          byte[] body = BodyFormat.encode(FactValues.CONFIG, Json.write(json));
          if (!hasType) {
            warning.accept(option + " is read as a config's wrapper" + INSTEAD);
          }
          return Optional.of(body);
        }
      } catch (BadBodyException bad) {
        if (isDeclared) {
          throw CliException.badInput(option, bad.getMessage() + INSTEAD);
        }
      }
    }
    if (hasType || json.has("document")) {
      warning.accept(option + " is not a config's wrapper, so all of it is the document");
    }
    return Optional.empty();
  }

  /** Many words are valid base64, so that alone is no evidence. */
  private static boolean hasEncodedDocument(JsonNode json, boolean hasType) {
    String given = json.path("document").textValue();
    byte[] document = decode(given).orElse(null);
    if (document == null) {
      return false;
    }
    String type = json.path(json.has("contentType") ? "contentType" : "content_type").asText();
    boolean isAsPrinted = hasType && json.has("sha256");
    boolean isCanonical = Base64.getEncoder().encodeToString(document).equals(given);
    boolean isText =
        FactValues.text(document).filter(it -> it.matches("[\\P{C}\\s\ufeff]+")).isPresent();
    boolean isChecked =
        decode(json.path("sha256").textValue()).filter(sum -> sum.length == 32).isPresent();
    return isChecked
        || (isText && (isCanonical || type.contains("/")))
        || (isCanonical && (isAsPrinted || type.contains("/")));
  }

  /** Protobuf's JSON takes both alphabets. */
  private static Optional<byte[]> decode(@Nullable String base64) {
    try {
      return Optional.ofNullable(base64)
          .map(text -> Base64.getDecoder().decode(text.replace('-', '+').replace('_', '/')));
    } catch (IllegalArgumentException otherText) {
      return Optional.empty();
    }
  }
}
