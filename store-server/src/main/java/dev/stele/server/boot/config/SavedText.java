// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.boot.config;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.CharBuffer;
import java.nio.charset.CharsetDecoder;
import java.nio.charset.CoderResult;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.Locale;

/**
 * Text as editors save it: UTF-8, with or without a byte-order mark. Other encodings are rejected,
 * and named in the error if they can be detected.
 */
public final class SavedText {
  private static final char BYTE_ORDER_MARK = '\uFEFF';

  private SavedText() {}

  /**
   * The text without its byte-order mark.
   *
   * @throws IOException that says which encoding it has instead, or where it is not UTF-8
   */
  public static String of(byte[] bytes) throws IOException {
    if (isUtf16(bytes)) {
      throw new IOException("is UTF-16, as Windows saves it as \"Unicode\"; save it as UTF-8");
    }
    CharsetDecoder decoder = StandardCharsets.UTF_8.newDecoder();
    ByteBuffer from = ByteBuffer.wrap(bytes);
    // Never more characters than bytes.
    CharBuffer to = CharBuffer.allocate(bytes.length);
    CoderResult end = decoder.decode(from, to, true);
    to.flip();
    if (end.isError()) {
      throw new IOException(
          String.format(
              Locale.ROOT,
              "is not UTF-8: line %d has the byte 0x%s; save it as UTF-8",
              to.chars().filter(character -> character == '\n').count() + 1,
              HexFormat.of().toHexDigits(from.get(from.position()))));
    }
    boolean marked = to.hasRemaining() && to.get(0) == BYTE_ORDER_MARK;
    return to.subSequence(marked ? 1 : 0, to.length()).toString();
  }

  /** Whether {@code bytes} are UTF-8 without a byte-order mark, as programs write it. */
  public static boolean isPlain(byte[] bytes) {
    try {
      return Arrays.equals(of(bytes).getBytes(StandardCharsets.UTF_8), bytes);
    } catch (IOException other) {
      return false;
    }
  }

  /**
   * Detects UTF-16 by its byte-order mark, or by a zero among the first two bytes. Every text that
   * we read would have one there.
   */
  private static boolean isUtf16(byte[] bytes) {
    if (bytes.length < 2) {
      return false;
    }
    int first = ((bytes[0] & 0xff) << 8) | (bytes[1] & 0xff);
    return first == 0xfeff || first == 0xfffe || bytes[0] == 0 || bytes[1] == 0;
  }
}
