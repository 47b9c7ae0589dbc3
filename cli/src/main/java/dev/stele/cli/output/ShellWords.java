// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.output;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.HexFormat;
import java.util.List;
import java.util.stream.Collectors;

/** Writes commands that a user can paste into a shell. */
public final class ShellWords {
  private ShellWords() {}

  /** The words on one line, quoted where necessary. */
  public static String join(List<String> words) {
    return words.stream().map(ShellWords::quote).collect(Collectors.joining(" "));
  }

  private static String quote(String word) {
    if (!Printable.of(word).equals(word)) {
      // The terminal must not interpret it, so the shell does.
      StringBuilder escaped = new StringBuilder("$'");
      for (byte each : word.getBytes(UTF_8)) {
        boolean isPlain = each >= ' ' && each <= '~' && each != '\'' && each != '\\';
        escaped.append(
            isPlain ? Character.toString(each) : "\\x" + HexFormat.of().toHexDigits(each));
      }
      return escaped + "'";
    }
    return word.matches("[\\w./:,=@+-]+") ? word : "'" + word.replace("'", "'\\''") + "'";
  }
}
