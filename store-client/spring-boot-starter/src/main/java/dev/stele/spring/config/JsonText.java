// SPDX-License-Identifier: Apache-2.0
package dev.stele.spring.config;

import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Checks JSON and rewrites it as YAML, for Spring's loader. YAML is no superset of JSON: it rejects
 * tabs, some escapes and long keys, and folds some characters. Spring's own JSON parser is exact
 * only with a library that the application may lack.
 */
final class JsonText {
  /** That of Spring's YAML parser. */
  private static final int MAX_DEPTH = 50;

  private static final Pattern SPACE = Pattern.compile("[ \t\r\n]*+");
  private static final Pattern STRING =
      Pattern.compile("\"(?:[^\"\\\\\\x00-\\x1f]++|\\\\[\"\\\\/bfnrt]|\\\\u\\p{XDigit}{4})*+\"");
  private static final Pattern LITERAL =
      Pattern.compile("true|false|null|-?(?:0|[1-9]\\d*+)(?:\\.\\d++)?(?:[eE][-+]?\\d++)?");

  private final String json;
  private final StringBuilder yaml = new StringBuilder();
  private int position;

  private JsonText(String json) {
    this.json = json;
  }

  /** Throws an {@link IllegalArgumentException} that gives the line, but does not quote it. */
  static String toYaml(String json) {
    JsonText text = new JsonText(json);
    text.value(0);
    text.read(SPACE);
    if (text.position < json.length()) {
      throw text.expected("the end of the document");
    }
    return text.yaml.toString();
  }

  private void value(int depth) {
    if (depth > MAX_DEPTH) {
      throw expected("at most " + MAX_DEPTH + " levels");
    } else if (accept('{')) {
      elements('}', depth);
    } else if (accept('[')) {
      elements(']', depth);
    } else if (!string()) {
      String literal = read(LITERAL);
      if (literal.isEmpty()) {
        throw expected("a value");
      }
      yaml.append(literal);
    }
  }

  private void elements(char end, int depth) {
    if (accept(end)) {
      return;
    }
    do {
      if (end == '}') {
        yaml.append("? ");
        if (!string() || !accept(':')) {
          throw expected("a quoted name and ':'");
        }
      }
      value(depth + 1);
    } while (accept(','));
    if (!accept(end)) {
      throw expected("',' or '" + end + "'");
    }
  }

  private boolean string() {
    read(SPACE);
    String quoted = read(STRING);
    for (int i = 0; i < quoted.length(); i++) {
      char c = quoted.charAt(i);
      if (c == '\\') {
        char escaped = quoted.charAt(++i);
        yaml.append(escaped == '/' ? "" : "\\").append(escaped);
      } else {
        yaml.append(c < 127 ? c : String.format(Locale.ROOT, "\\u%04x", (int) c));
      }
    }
    return !quoted.isEmpty();
  }

  private boolean accept(char punctuation) {
    read(SPACE);
    if (position == json.length() || json.charAt(position) != punctuation) {
      return false;
    }
    position++;
    yaml.append(punctuation).append(' ');
    return true;
  }

  private String read(Pattern token) {
    Matcher match = token.matcher(json).region(position, json.length());
    String text = match.lookingAt() ? match.group() : "";
    position += text.length();
    return text;
  }

  private IllegalArgumentException expected(String what) {
    long line = json.chars().limit(position).filter(c -> c == '\n').count() + 1;
    return new IllegalArgumentException("invalid JSON in line " + line + ": expected " + what);
  }
}
