// SPDX-License-Identifier: Apache-2.0
package dev.stele.client;

import java.nio.charset.StandardCharsets;

/**
 * Encodes text for the wire. Text that UTF-8 cannot represent is rejected, because a replacement
 * character could turn it into another key.
 */
final class Utf8 {
  private Utf8() {}

  /**
   * Returns the text as UTF-8; throws IllegalArgumentException if it is not well-formed Unicode.
   */
  static byte[] encode(String what, String text) {
    check(what, text);
    return text.getBytes(StandardCharsets.UTF_8);
  }

  /** Throws IllegalArgumentException if the text is not well-formed Unicode. */
  static void check(String what, String text) {
    int i = 0;
    while (i < text.length()) {
      int codePoint = text.codePointAt(i);
      if (Character.MIN_SURROGATE <= codePoint && codePoint <= Character.MAX_SURROGATE) {
        throw new IllegalArgumentException(what + " is not well-formed Unicode: " + text);
      }
      i += Character.charCount(codePoint);
    }
  }
}
