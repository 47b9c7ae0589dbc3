// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.output;

import java.util.List;
import java.util.Locale;

/** A command's output format. */
public enum OutputFormat {
  /** Human-readable. */
  TABLE,
  /** Machine-readable: one document on one line. */
  JSON;

  /** The format that the arguments request, even if they are otherwise invalid. */
  public static OutputFormat askedBy(List<String> arguments) {
    // Arguments after -- belong to another program.
    int end = arguments.indexOf("--");
    for (int i = 0; i < (end < 0 ? arguments.size() : end); i++) {
      String argument = arguments.get(i);
      boolean next = argument.equals("-o") || argument.equals("--output");
      String value =
          next && i + 1 < arguments.size()
              ? arguments.get(i + 1)
              : argument.replaceFirst("^(-o=?|--output=)", "");
      if ((next || !value.equals(argument)) && value.toLowerCase(Locale.ROOT).equals("json")) {
        return JSON;
      }
    }
    return TABLE;
  }
}
