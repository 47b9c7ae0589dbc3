// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli;

import dev.stele.cli.output.Printable;
import dev.stele.client.error.Reason;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/**
 * The original command-line arguments. The JVM decodes them with its locale and replaces
 * undecodable bytes, so different keys could collide. The process's raw bytes distinguish them.
 */
final class GivenArguments {
  /** Linux only. Elsewhere the JVM's decoding is used, and a replaced character is refused. */
  private static final Path COMMAND_LINE = Path.of("/proc/self/cmdline");

  private static final char REPLACED = '\uFFFD';

  private GivenArguments() {}

  /**
   * This process's arguments.
   *
   * @throws CliException when one is not UTF-8
   */
  static String[] of(String[] decoded) {
    if (areAscii(decoded)) {
      return decoded;
    }
    byte[] line;
    try {
      line = Files.readAllBytes(COMMAND_LINE);
    } catch (IOException unknown) {
      line = new byte[0];
    }
    return of(decoded, line, Charset.forName(System.getProperty("sun.jnu.encoding", "UTF-8")));
  }

  /**
   * Decodes {@code decoded} again as UTF-8.
   *
   * @param line the process's command line, each word terminated by NUL; the arguments are its last
   *     words
   * @param locale the charset that they were decoded with
   */
  static String[] of(String[] decoded, byte[] line, Charset locale) {
    List<byte[]> words = words(line);
    int before = words.size() - decoded.length;
    String[] arguments = new String[decoded.length];
    for (int i = 0; i < decoded.length; i++) {
      boolean known = before >= 0 && new String(words.get(before + i), locale).equals(decoded[i]);
      arguments[i] = known ? utf8(words.get(before + i), i) : unreplaced(decoded[i], i);
    }
    return arguments;
  }

  private static List<byte[]> words(byte[] line) {
    List<byte[]> words = new ArrayList<>();
    int start = 0;
    for (int i = 0; i < line.length; i++) {
      if (line[i] == 0) {
        words.add(Arrays.copyOfRange(line, start, i));
        start = i + 1;
      }
    }
    return words;
  }

  private static String utf8(byte[] word, int index) {
    try {
      return StandardCharsets.UTF_8.newDecoder().decode(ByteBuffer.wrap(word)).toString();
    } catch (CharacterCodingException other) {
      throw notUtf8(new String(word, StandardCharsets.UTF_8), index);
    }
  }

  private static String unreplaced(String word, int index) {
    if (word.indexOf(REPLACED) >= 0) {
      throw notUtf8(word, index);
    }
    return word;
  }

  private static CliException notUtf8(String shown, int index) {
    String message = "argument " + (index + 1) + " is not UTF-8: '" + Printable.of(shown) + "'";
    return new CliException(Reason.INVALID_FIELD, message, null);
  }

  /** Whether every JVM decodes them the same way. */
  private static boolean areAscii(String... arguments) {
    for (String argument : arguments) {
      if (!StandardCharsets.US_ASCII.newEncoder().canEncode(argument)) {
        return false;
      }
    }
    return true;
  }
}
