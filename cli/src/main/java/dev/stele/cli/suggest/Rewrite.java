// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.suggest;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.stele.cli.output.BodyFormat;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.IntStream;

/**
 * One line of {@code rewrites.txt}: {@code PATTERN => REPLACEMENT # NOTE}.
 *
 * <p>A pattern is a list of regular expressions, in which {@code _} is {@code (.*)}. Those that
 * start with a dash match any flag, and the others match the leading words in order. {@code !}
 * forbids a flag, {@code $} forbids more words, {@code ...} drops them, and {@code --} stands for a
 * program.
 *
 * <p>The replacement takes the place of what has matched. {@code $1} is the pattern's first group,
 * {@code ~} a space and {@code ''} an empty word. The words after {@code --} become the program.
 */
record Rewrite(List<String> pattern, List<String> replacement, String note) {
  private static final String KEYED =
      "(get|put|delete|history|patch|edit|watch|list|export|scale|label|annotate|undo|wait)";
  private static final Pattern FLAG = Pattern.compile("[(?:]*-.*");
  private static final Pattern GROUP = Pattern.compile("\\$(\\d)");

  static List<Rewrite> all() {
    try (InputStream in =
        Objects.requireNonNull(Rewrite.class.getResourceAsStream("rewrites.txt"))) {
      return new String(in.readAllBytes(), UTF_8)
          .replace("{keyed}", KEYED)
          .replace("{kind}", String.join("|", BodyFormat.builtInKinds()))
          .lines()
          .filter(line -> !line.isEmpty() && !line.startsWith("#"))
          .map(Rewrite::parse)
          .toList();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static Rewrite parse(String line) {
    String[] parts = line.split(" =>| # ", -1);
    return new Rewrite(
        split(parts[0].replace("_", "(.*)")), split(parts[1]), parts.length > 2 ? parts[2] : "");
  }

  private static List<String> split(String text) {
    return text.isBlank() ? List.of() : List.of(text.strip().split(" ", -1));
  }

  /** Whether the pattern expects a value for this flag. */
  boolean takesValue(String flag) {
    return pattern.stream()
        .filter(FLAG.asMatchPredicate())
        .anyMatch(part -> {
          Matcher start = Pattern.compile(part).matcher(flag + "=");
          return start.matches() || start.hitEnd();
        });
  }

  /** The rewritten command, if this line matches. Adds its note to {@code notes}. */
  Optional<Invocation> apply(Invocation given, Set<String> notes) {
    List<String> words = new ArrayList<>(given.words());
    List<String> flags = new ArrayList<>(given.flags());
    List<String> groups = new ArrayList<>();
    for (String part : pattern) {
      boolean holds =
          switch (part) {
            case "$" -> words.isEmpty();
            case "--" -> !given.program().isEmpty();
            case "!--" -> given.program().isEmpty();
            case "..." -> {
              words.clear();
              yield true;
            }
            default ->
                part.startsWith("!")
                    ? !take(part.substring(1), flags, groups)
                    : take(
                        part,
                        FLAG.matcher(part).matches()
                            ? flags
                            : words.subList(0, Math.min(1, words.size())),
                        groups);
          };
      if (!holds) {
        return Optional.empty();
      }
    }
    if (!note.isEmpty()) {
      notes.add(fill(note, groups));
    }
    Invocation next = new Invocation(new ArrayList<>(), flags, new ArrayList<>());
    boolean isProgram = false;
    for (String part : replacement) {
      String text = fill(part.replace('~', ' ').replace("''", ""), groups);
      if (part.equals("--")) {
        isProgram = true;
      } else if (isProgram) {
        next.program().add(text);
      } else {
        (Invocation.isFlag(text) ? flags : next.words()).add(text);
      }
    }
    (isProgram ? next.program() : next.words()).addAll(words);
    next.program().addAll(given.program());
    return Optional.of(next);
  }

  /** Removes the first candidate that matches, and collects its groups. */
  private static boolean take(String regex, List<String> candidates, List<String> groups) {
    for (int i = 0; i < candidates.size(); i++) {
      Matcher match = Pattern.compile(regex, Pattern.DOTALL).matcher(candidates.get(i));
      if (match.matches()) {
        IntStream.rangeClosed(1, match.groupCount()).mapToObj(match::group).forEach(groups::add);
        candidates.remove(i);
        return true;
      }
    }
    return false;
  }

  private static String fill(String template, List<String> groups) {
    return GROUP
        .matcher(template)
        .replaceAll(
            group -> Matcher.quoteReplacement(groups.get(Integer.parseInt(group.group(1)) - 1)));
  }
}
