// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.output;

import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Removes keys, tokens and passwords from errors, logs and support bundles. */
public final class Secrets {
  private static final String REDACTED = "[redacted]";

  /** Shorter values would also match ordinary words. */
  private static final int MIN_CHARS = 4;

  private Secrets() {}

  /** Compiled on first use, so that a command without an error does not pay for it. */
  private static final class Forms {
    static final Pattern SECRET =
        Pattern.compile(
            String.join(
                "|",
                "(?i:AGE-SECRET-KEY-)[0-9A-Za-z-]{8,}",
                // A log line has " | " or an escape in place of a line break.
                "-----BEGIN [A-Z ]*PRIVATE KEY-----(?:[A-Za-z0-9+/=|\\s]++|\\\\[nr])*+(?:-----END [A-Z ]*-----)?",
                // An access token, unlike a metric's name, is not made of lower-case words.
                "stele_(?![a-z0-9]++(?:_[a-z0-9]++)++(?![\\w-]))[\\w-]{43,}",
                "eyJ[\\w-]++\\.[\\w-]++\\.[\\w-]++",
                // The password in a URL.
                "(?<=://[^\\s/:@\"]{1,64}:)[^\\s/@\"]++(?=@)"));

    static final Pattern NAME =
        Pattern.compile(
            "(?i).*(secret|password|passwd|passphrase|secret_access_key|session_token)");
    static final Pattern KEY_LINE = Pattern.compile("[A-Za-z0-9+/=]{16,}");
  }

  /** {@code text} without everything that has the form of a secret. */
  public static String redact(String text) {
    return Forms.SECRET.matcher(text).replaceAll(REDACTED);
  }

  /** The same, and without the passwords that a command's arguments and variables contain. */
  public static String redact(
      String text, List<String> arguments, Map<String, String> environment, Path directory) {
    List<String> values = given(arguments, directory);
    environment.forEach((name, value) -> {
      if (Forms.NAME.matcher(name).matches()) {
        values.add(value);
      }
    });
    values.sort(Comparator.comparing(String::length).reversed());
    String rest = redact(text);
    for (String value : values) {
      if (value.length() >= MIN_CHARS) {
        rest =
            rest.replaceAll(
                "(?<![\\p{Alnum}-])" + Pattern.quote(value) + "(?![\\p{Alnum}-])", REDACTED);
      }
    }
    return rest;
  }

  private static List<String> given(List<String> arguments, Path directory) {
    List<String> values = new ArrayList<>();
    // Without quotes, the shell splits a PEM key into its lines.
    boolean hasKey = arguments.contains("KEY-----");
    for (int i = 0; i < arguments.size(); i++) {
      String[] parts = arguments.get(i).replaceFirst("^--set=", "").split("=", 2);
      String name = parts[0];
      boolean takesNext = name.startsWith("-") && i + 1 < arguments.size();
      String value = parts.length == 2 ? parts[1] : takesNext ? arguments.get(i + 1) : "";
      if (Forms.NAME.matcher(name).matches()
          || (name.endsWith("password-file") && !isPath(value, directory))) {
        values.add(value);
      } else if (name.equals("--user") && value.contains(":")) {
        values.add(value.substring(value.indexOf(':') + 1));
      }
      if (hasKey && Forms.KEY_LINE.matcher(arguments.get(i)).matches()) {
        values.add(arguments.get(i));
      }
    }
    return values;
  }

  /** Whether {@code value} names a file, or at least an existing directory for one. */
  private static boolean isPath(String value, Path directory) {
    int slash = value.lastIndexOf('/');
    return directory.resolve(slash < 0 ? value : value.substring(0, slash + 1)).toFile().exists();
  }

  /** A stream that redacts each text that is printed to it. */
  public static PrintStream redacting(PrintStream out) {
    return out instanceof Redacting ? out : new Redacting(out);
  }

  private static final class Redacting extends PrintStream {
    Redacting(PrintStream out) {
      super(out, true, StandardCharsets.UTF_8);
    }

    @Override
    public void print(@Nullable String text) {
      super.print(redact(String.valueOf(text)));
    }
  }
}
