// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.fact;

import dev.stele.cli.CliException;
import dev.stele.cli.output.BadBodyException;
import dev.stele.cli.output.BodyFormat;
import dev.stele.cli.output.Json;
import java.util.Arrays;
import java.util.Base64;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;

/** Tells a config's wrapper from a JSON document that only has some of its field names. */
final class ConfigWrapper {
  private static final Set<String> FIELDS =
      Set.of("contentType", "content_type", "document", "sha256");
  private static final String INSTEAD =
      "; to store it as the document, pipe it to 'stele put KEY -'";

  private static final Pattern TEXT_TYPE =
      Pattern.compile("(?i)text/.*|.*(json|ya?ml|xml|toml|properties|script).*");

  /** Padded, or too long and varied for a name or a hex digest. */
  private static final Pattern ENCODED = Pattern.compile(".*=|(?=.*[A-Z])(?=.*[a-z]).{64,}");

  /** That a file is a wrapper. */
  private enum Evidence {
    NONE,
    LIKELY,
    CLEAR
  }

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
      Evidence evidence = isDeclared ? Evidence.CLEAR : evidence(json, hasType);
      try {
        if (evidence != Evidence.NONE) {
          byte[] body = BodyFormat.encode(FactValues.CONFIG, Json.write(json));
          if (evidence == Evidence.LIKELY) {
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

  /** Many words, paths and ids are valid base64, so that alone is no evidence. */
  private static Evidence evidence(JsonNode json, boolean hasType) {
    String given = json.path("document").asString("");
    byte[] document = decode(json.path("document").stringValue(null)).orElse(null);
    byte[] digest = decode(json.path("sha256").asString("")).orElse(null);
    if (document == null || digest == null || (digest.length != 0 && digest.length != 32)) {
      return Evidence.NONE;
    }
    if (Arrays.equals(digest, KeyState.sha256(document))) {
      return Evidence.CLEAR;
    }
    String type = json.path(json.has("contentType") ? "contentType" : "content_type").asString("");
    boolean isCanonical = Base64.getEncoder().encodeToString(document).equals(given);
    boolean isAsPrinted =
        isCanonical && hasType && "".equals(json.path("sha256").stringValue(null));
    boolean fitsText = type.isEmpty() || TEXT_TYPE.matcher(type).matches();
    boolean isText =
        FactValues.text(document).filter(it -> it.matches("[\\P{C}\\s\ufeff]+")).isPresent();
    // A short word may decode to text by chance.
    if (isText && (given.endsWith("=") || given.length() >= 12 || isAsPrinted)) {
      return hasType && fitsText && digest.length == 0 ? Evidence.CLEAR : Evidence.LIKELY;
    }
    boolean isBinary = hasType && isCanonical && ENCODED.matcher(given).matches();
    return isAsPrinted || isBinary || (isText && fitsText && isCanonical && digest.length == 0)
        ? Evidence.LIKELY
        : Evidence.NONE;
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
