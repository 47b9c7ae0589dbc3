// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli;

import dev.stele.cli.output.ShellWords;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import picocli.CommandLine;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;

/** Refuses a command line in which Stele would take a word that may be meant for its COMMAND. */
final class ProgramArguments {
  private static final String LABEL = "COMMAND";

  private ProgramArguments() {}

  /**
   * Runs before the parser, which would act on {@code --help} or reject the value of an option.
   *
   * @throws CliException that shows both readings
   */
  static void check(Terminal terminal, CommandLine root, String... typed) {
    List<String> words = List.of(Aliases.expand(typed));
    CommandSpec command = root.getCommandSpec();
    int at = 0;
    while (at < words.size() && command.subcommands().containsKey(words.get(at))) {
      command = command.subcommands().get(words.get(at++)).getCommandSpec();
    }
    int names =
        command.positionalParameters().stream()
            .filter(it -> it.paramLabel().equals(LABEL))
            .mapToInt(it -> it.index().min())
            .findFirst()
            .orElse(0);
    if (names == 0 || command.commandLine().getCommand() instanceof CommandLine.HelpCommand) {
      return;
    }
    for (; at < words.size(); at += Math.max(1, width(command, words.get(at)))) {
      String word = words.get(at);
      if (word.equals("--")) {
        if (names > 0 && at + 1 < words.size() && terminal.hasProgram(words.get(at + 1))) {
          String name = command.positionalParameters().get(0).paramLabel();
          throw CliException.badInput(
              name, name + " is missing before --, and '" + words.get(at + 1) + "' is a program");
        }
        return;
      }
      if (width(command, word) == 0 && word.startsWith("-")) {
        // The parser rejects this option.
        return;
      }
      if (!word.startsWith("-") && names-- == 0) {
        // An alias changes only the start of the line.
        int start = typed.length - (words.size() - at);
        checkProgram(command, List.of(typed).subList(0, start), words.subList(at, words.size()));
        return;
      }
    }
  }

  private static void checkProgram(CommandSpec command, List<String> head, List<String> tail) {
    List<String> options = new ArrayList<>();
    List<String> program = new ArrayList<>();
    int end = tail.contains("--") ? tail.indexOf("--") : tail.size();
    for (int at = 0; at < end; ) {
      int width = width(command, tail.get(at));
      int next = Math.min(end, at + Math.max(1, width));
      (width == 0 ? program : options).addAll(tail.subList(at, next));
      at = next;
    }
    program.addAll(tail.subList(Math.min(end + 1, tail.size()), tail.size()));
    if (program.size() < tail.size()) {
      String doubtful = options.isEmpty() ? "--" : options.get(0).split("=", 2)[0];
      throw CliException.badInput(
              LABEL,
              "'%s' follows COMMAND, so it may be meant for %s or for Stele\nFor COMMAND: %s\nFor Stele: %s"
                  .formatted(
                      doubtful,
                      tail.get(0),
                      line(head, List.of(), tail),
                      line(head, options, program)))
          .withAdvice("Nothing was run. Write Stele's options first, and -- before COMMAND.");
    }
  }

  /** How many words the option that starts with this word has; 0 if the command has no such one. */
  private static int width(CommandSpec command, String word) {
    String name = word.matches("(?s)-[^-].+") ? word.substring(0, 2) : word.split("=", 2)[0];
    OptionSpec option = command.optionsMap().get(name);
    return option == null ? 0 : name.equals(word) ? 1 + option.arity().min() : 1;
  }

  private static String line(List<String> head, List<String> options, List<String> program) {
    return "stele "
        + ShellWords.join(
            Stream.of(head, options, List.of("--"), program).flatMap(List::stream).toList());
  }
}
