// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.json;

import com.google.common.base.CharMatcher;
import com.google.common.collect.ImmutableSet;
import com.google.protobuf.ByteString;
import com.google.protobuf.Descriptors.EnumDescriptor;
import com.google.protobuf.Descriptors.EnumValueDescriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.UnsafeByteOperations;
import dev.stele.proto.v1.JsonForm;
import dev.stele.proto.v1.JsonOptions;
import java.time.Duration;
import java.util.Arrays;
import java.util.Base64;
import java.util.HexFormat;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/** Parses the value of a field that is not a message, from a JSON token or a query parameter. */
final class Scalars {
  private static final Pattern DURATION = Pattern.compile("([1-9][0-9]{0,7})(ms|s|m)");

  /** The {@code bytes} fields that people expect to take text. */
  private static final ImmutableSet<String> MISTAKEN_FOR_TEXT =
      ImmutableSet.of("document", "metadata");

  /** Plain text of this length is very unlikely to have only the characters of base64. */
  private static final int UNMISTAKABLE_CHARS = 64;

  private Scalars() {}

  /** A value that its field cannot have. The message follows the field's path. */
  static final class BadValue extends Exception {
    private static final long serialVersionUID = 1L;

    BadValue(String message) {
      super(message, null, false, false);
    }
  }

  static JsonForm form(FieldDescriptor field) {
    return field.getOptions().getExtension(JsonOptions.jsonForm);
  }

  /** The value for {@code Message.Builder.setField}. */
  static Object parse(FieldDescriptor field, String text) throws BadValue {
    try {
      return switch (field.getType()) {
        case STRING -> unicode(text);
        case BYTES ->
            form(field) == JsonForm.JSON_FORM_TEXT
                ? KeyFields.parse(field, unicode(text))
                : bytes(field, text);
        case BOOL -> bool(field, text);
        case ENUM -> constant(field, text);
        case INT32 -> Integer.parseInt(ascii(text));
        case UINT32 -> Integer.parseUnsignedInt(ascii(text));
        case UINT64 -> Long.parseUnsignedLong(ascii(text));
        case FIXED32 -> HexFormat.fromHexDigits(text);
        case FIXED64 -> HexFormat.fromHexDigitsToLong(text);
        default -> throw new UnsupportedOperationException("no JSON form for " + field);
      };
    } catch (IllegalArgumentException e) {
      throw mismatch(field, quoted(text));
    }
  }

  /** Says what {@code field} expects, and that it got {@code actual}. */
  static BadValue mismatch(FieldDescriptor field, String actual) {
    String expected =
        switch (field.getType()) {
          case STRING -> "a string";
          case BYTES ->
              form(field) == JsonForm.JSON_FORM_TEXT
                  ? "a string"
                  : "a base64 string, such as \"aGk=\" for hi";
          case BOOL -> "true or false";
          case ENUM -> "one of " + names(field.getEnumType());
          case UINT32 -> "an integer from 0 to 2^32-1, such as 100";
          case UINT64 -> "an integer from 0 to 2^64-1, such as 10000";
          case FIXED32, FIXED64 -> "a hexadecimal string";
          case MESSAGE -> "an object";
          default -> "an integer, such as 3";
        };
    return new BadValue("must be " + expected + ", but is " + actual);
  }

  /** Parses the header or parameter {@code name}. */
  static Duration duration(String name, String text) {
    Matcher parts = DURATION.matcher(text);
    if (!parts.matches()) {
      throw FieldPaths.invalid(
          name, "must be a duration such as 500ms, 5s or 1m, but is " + quoted(text));
    }
    long amount = Long.parseLong(parts.group(1));
    return switch (parts.group(2)) {
      case "ms" -> Duration.ofMillis(amount);
      case "s" -> Duration.ofSeconds(amount);
      default -> Duration.ofMinutes(amount);
    };
  }

  /** A word such as "yes" or "my-value" is valid in a variant of base64, and would be altered. */
  private static ByteString bytes(FieldDescriptor field, String text) {
    ByteString bytes = base64(text);
    if (MISTAKEN_FOR_TEXT.contains(field.getName())
        && text.length() < UNMISTAKABLE_CHARS
        && !bytes.isValidUtf8()
        && !Base64.getEncoder().encodeToString(bytes.toByteArray()).equals(text)) {
      throw new IllegalArgumentException("probably plain text");
    }
    return bytes;
  }

  /** Accepts the standard and the URL-safe alphabet, with or without padding and line breaks. */
  static ByteString base64(String text) {
    String standard = text.replace('-', '+').replace('_', '/').replace("\r", "").replace("\n", "");
    byte[] bytes = Base64.getDecoder().decode(standard);
    // The decoder drops the spare bits of the last character, which every encoder sets to zero.
    byte[] tail = Arrays.copyOfRange(bytes, bytes.length - bytes.length % 3, bytes.length);
    String ending = Base64.getEncoder().withoutPadding().encodeToString(tail);
    if (!CharMatcher.is('=').trimTrailingFrom(standard).endsWith(ending)) {
      throw new IllegalArgumentException(
          "no encoder writes this ending; encode plain text first, as \"aGk=\" for hi");
    }
    return UnsafeByteOperations.unsafeWrap(bytes);
  }

  /** JSON can name half of a surrogate pair, which UTF-8 would turn into a question mark. */
  static String unicode(String text) throws BadValue {
    for (int i = 0; i < text.length(); ) {
      int point = text.codePointAt(i);
      if (point >= Character.MIN_SURROGATE && point <= Character.MAX_SURROGATE) {
        throw new BadValue("has an unpaired surrogate, which is not valid Unicode");
      }
      i += Character.charCount(point);
    }
    return text;
  }

  static String quoted(String text) {
    return "\"" + FieldPaths.shortened(text) + "\"";
  }

  /** Java would also parse the digits of other scripts. */
  private static String ascii(String number) {
    for (int i = 0; i < number.length(); i++) {
      if (number.charAt(i) > '9') {
        throw new NumberFormatException();
      }
    }
    return number;
  }

  private static boolean bool(FieldDescriptor field, String text) throws BadValue {
    return switch (text) {
      case "true" -> true;
      case "false" -> false;
      default -> throw mismatch(field, quoted(text));
    };
  }

  /** A number may be a constant of a newer release; the service decides whether to accept it. */
  private static EnumValueDescriptor constant(FieldDescriptor field, String text) {
    EnumValueDescriptor named = field.getEnumType().findValueByName(text);
    return named != null
        ? named
        : field.getEnumType().findValueByNumberCreatingIfUnknown(Integer.parseInt(ascii(text)));
  }

  private static String names(EnumDescriptor type) {
    return type.getValues().stream()
        .map(EnumValueDescriptor::getName)
        .collect(Collectors.joining(", "));
  }
}
