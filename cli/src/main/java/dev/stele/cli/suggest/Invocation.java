// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.suggest;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;

/**
 * A command line in parts, whichever tool it was meant for. The lists are mutable.
 *
 * @param words the command and its positional arguments
 * @param flags each as {@code --name} or {@code --name=value}
 * @param program what follows {@code --}
 */
record Invocation(List<String> words, List<String> flags, List<String> program) {
  /** These have a value only after an equals sign, because some tool uses each without one. */
  private static final Set<String> AMBIGUOUS =
      Set.of("--prefix", "--cas", "--dry-run", "--cluster", "--value", "--interactive");

  static Invocation parse(List<String> arguments, Predicate<String> takesValue) {
    Invocation parts = new Invocation(new ArrayList<>(), new ArrayList<>(), new ArrayList<>());
    Deque<String> rest = new ArrayDeque<>(arguments);
    while (!rest.isEmpty()) {
      String next = rest.remove();
      if (next.equals("--")) {
        parts.program.addAll(rest);
        break;
      }
      if (!isFlag(next) || parts.isInProgram()) {
        parts.words.add(next);
        continue;
      }
      // Consul's long flags have one dash, and its lock's timeout limits the wait.
      String flag =
          (parts.command().equals("lock") ? next.replaceFirst("^-timeout", "--wait") : next)
              .replaceFirst("^-([ow])(json|yaml|wide|table|name)", "-$1=$2")
              .replaceFirst("^-(?=[a-z-]{3}|id\\b)(?!-)", "--");
      if (!flag.contains("=")
          && !rest.isEmpty()
          && parts.hasValue(flag, rest.element(), takesValue)) {
        flag += "=" + rest.remove();
      }
      parts.flags.add(flag.replaceFirst("^(--(?:prefix|recurse|keys-only|stale))=true$", "$1"));
    }
    return parts;
  }

  /** Whether a COMMAND has begun without {@code --}, so that the rest is its own. */
  private boolean isInProgram() {
    String line = String.join(" ", words.stream().map(word -> word.replace(' ', '_')).toList());
    boolean isHandler = flags.stream().anyMatch(flag -> flag.startsWith("--type="));
    return line.matches("(?s)(lock|lease hold|member register) \\S* .+|watch \\S* \\./.+")
        || (isHandler && line.startsWith("watch "));
  }

  private boolean hasValue(String flag, String next, Predicate<String> takesValue) {
    return switch (command() + " " + flag) {
      case "import --prefix", "cert --cluster" -> true;
      case "watch --prefix" -> flags.contains("--type=keyprefix");
      case "ls -l", "rm -f" -> next.contains("=");
      default ->
          flag.equals("-w")
              ? next.matches("json|table|simple|fields|protobuf")
              : !isFlag(next) && !AMBIGUOUS.contains(flag) && takesValue.test(flag);
    };
  }

  static boolean isFlag(String argument) {
    return argument.matches("(?s)--?[A-Za-z].*");
  }

  String command() {
    return words.isEmpty() ? "" : words.get(0);
  }

  List<String> arguments() {
    List<String> all = new ArrayList<>(words);
    flags.stream()
        .distinct()
        .forEach(flag ->
            all.addAll(
                flag.matches("[^=]*=(-.+|true|false)")
                    ? List.of(flag)
                    : List.of(flag.split("=", 2))));
    if (!program.isEmpty()) {
      all.add("--");
      all.addAll(program);
    }
    return all;
  }
}
