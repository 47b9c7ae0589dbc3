// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli;

import static java.util.stream.Collectors.counting;
import static java.util.stream.Collectors.groupingBy;
import static java.util.stream.Collectors.joining;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import picocli.CommandLine;
import picocli.CommandLine.Help;
import picocli.CommandLine.Model.ArgSpec;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;

/** The CLI reference matches the commands' help. {@code -Dregenerate} rewrites it. */
final class CliReferenceTest {
  private static final Path PAGE = Manual.ROOT.resolve("docs/reference/cli.md");
  private static final String MARKER =
      "<!-- Generated from here on: change the code, then run .ci/regenerate -->\n";
  private static final String TABLE = "\n| option | description |\n|---|---|\n";

  /** An option that this many commands have, with the same text, is described only once. */
  private static final int COMMON = 4;

  /** Rows of this total length that an earlier command has too are replaced by a link to it. */
  private static final int SHARED_CHARS = 110;

  @Test
  void theReferenceIsCurrent() throws IOException {
    String page = Files.readString(PAGE);
    assertThat(page).contains(MARKER);
    String expected = page.substring(0, page.indexOf(MARKER)) + MARKER + generate();
    if (Boolean.getBoolean("regenerate")) {
      Files.writeString(PAGE, expected);
    }
    assertThat(Files.readString(PAGE).equals(expected))
        .withFailMessage("docs/reference/cli.md is stale. Run .ci/regenerate")
        .isTrue();
  }

  private static String generate() {
    List<CommandSpec> commands = below(Cli.commands(Terminal.system())).toList();
    Map<String, Long> counts =
        commands.stream()
            .flatMap(CliReferenceTest::arguments)
            .filter(ArgSpec::isOption)
            .map(CliReferenceTest::row)
            .collect(groupingBy(Function.identity(), TreeMap::new, counting()));
    counts.values().removeIf(count -> count < COMMON);
    Map<String, String> labels = new TreeMap<>();
    counts.keySet().forEach(row -> labels.put(row, label(row, counts)));
    List<String> usual =
        labels.keySet().stream()
            .filter(row -> counts.get(row) > commands.size() / 3)
            .map(labels::get)
            .sorted()
            .toList();
    return "\n## Common options\n\nUnless its section lists its common options, a command takes the usual ones:\n"
        + String.join(", ", usual)
        + ".\n"
        + TABLE
        + labels.entrySet().stream()
            .map(it -> it.getKey().replaceFirst("` \\|", "`" + number(it.getValue()) + " |"))
            .collect(joining())
        + sections(commands, labels, usual);
  }

  private static String sections(
      List<CommandSpec> commands, Map<String, String> common, List<String> usual) {
    Map<String, List<String>> tables = new LinkedHashMap<>();
    Map<String, String> lastMeanings = new HashMap<>();
    StringBuilder page = new StringBuilder();
    for (CommandSpec command : commands) {
      List<String> rows = new ArrayList<>(arguments(command).map(CliReferenceTest::row).toList());
      rows.removeAll(common.keySet());
      for (ArgSpec argument : command.positionalParameters()) {
        String row = row(argument);
        if (row.equals(lastMeanings.put(argument.paramLabel(), row))) {
          rows.remove(row);
        }
      }
      String shared = takeShared(rows, tables);
      tables.put(command.qualifiedName(), rows);
      page.append(description(command))
          .append(rows.isEmpty() ? "" : TABLE + String.join("", rows))
          .append(shared)
          .append(commonLine(command, common, usual));
    }
    return page.toString();
  }

  /** Removes the rows that the most similar earlier table has, and returns a link to them. */
  private static String takeShared(List<String> rows, Map<String, List<String>> tables) {
    String line = "";
    List<String> most = List.of();
    for (Map.Entry<String, List<String>> table : tables.entrySet()) {
      List<String> same = rows.stream().filter(table.getValue()::contains).toList();
      if (length(same) >= SHARED_CHARS && length(same) > length(most)) {
        most = same;
        String name = table.getKey();
        line =
            same.stream()
                .map(row -> row.replaceFirst("(?s)\\| `([^ `]+).*", "`$1`"))
                .collect(
                    joining(
                        ", ",
                        "\nAs for [%s](#%s): ".formatted(name, name.replace(' ', '-')),
                        ".\n"));
      }
    }
    rows.removeAll(most);
    return line;
  }

  private static int length(List<String> rows) {
    return rows.stream().mapToInt(String::length).sum();
  }

  /** The long name of a common option. A less frequent meaning of that name gets a number. */
  private static String label(String row, Map<String, Long> counts) {
    String cell = row.substring(0, row.indexOf("` |") + 1);
    long before =
        counts.entrySet().stream()
            .filter(it -> it.getKey().startsWith(cell) && it.getValue() > counts.get(row))
            .count();
    String name = cell.replaceFirst(".*?(--[a-z-]+).*", "`$1`");
    return before == 0 ? name : name + " (" + (before + 1) + ")";
  }

  private static String number(String label) {
    return label.substring(label.lastIndexOf('`') + 1);
  }

  private static String commonLine(
      CommandSpec command, Map<String, String> labels, List<String> usual) {
    List<String> own =
        arguments(command)
            .map(argument -> labels.get(row(argument)))
            .filter(Objects::nonNull)
            .sorted()
            .toList();
    if (own.equals(usual) || !command.subcommands().isEmpty()) {
      return "";
    }
    String names = own.isEmpty() ? "none" : String.join(", ", own);
    if (usual.stream().allMatch(names::contains)) {
      return own.stream()
          .filter(label -> !usual.contains(label))
          .collect(joining(" and ", "\nAlso takes ", ".\n"));
    }
    return "\nCommon options: " + names + ".\n";
  }

  private static Stream<CommandSpec> below(CommandLine parent) {
    return parent.getSubcommands().values().stream()
        .distinct()
        .filter(command -> !command.getCommandSpec().usageMessage().hidden())
        .flatMap(command -> Stream.concat(Stream.of(command.getCommandSpec()), below(command)));
  }

  private static Stream<ArgSpec> arguments(CommandSpec command) {
    return Stream.<ArgSpec>concat(
            command.positionalParameters().stream(),
            command.options().stream().filter(it -> !it.usageHelp() && !it.versionHelp()))
        .filter(argument -> !argument.hidden());
  }

  private static String description(CommandSpec command) {
    command.usageMessage().autoWidth(false).width(120).abbreviateSynopsis(true);
    Help help = new Help(command, Help.defaultColorScheme(Help.Ansi.OFF));
    String synopsis = command.positionalParameters().isEmpty() ? "" : help.synopsis(0);
    String text =
        String.join("\n", help.header(), synopsis, help.description(), firstExample(command, help));
    return "\n## "
        + command.qualifiedName()
        + "\n\n```text\n"
        + text.lines()
            .map(String::stripTrailing)
            .collect(joining("\n"))
            .replaceAll("\n{3,}", "\n\n")
            .strip()
        + "\n```\n";
  }

  /** Empty if that example has at most one argument, and so only repeats the synopsis. */
  private static String firstExample(CommandSpec command, Help help) {
    String first = help.footer().split("\\R(?=  \\S.*stele |  stele )", 2)[0];
    return first.strip().matches("(" + command.qualifiedName() + "( \\S+)?)?")
        ? ""
        : "Example:\n" + first;
  }

  private static String row(ArgSpec argument) {
    String name = argument.paramLabel();
    if (argument instanceof OptionSpec option) {
      name = String.join(", ", option.names()) + (option.arity().max() == 0 ? "" : " " + name);
    }
    // The synopsis shows which positional arguments are required.
    boolean isRequired = argument.isOption() && argument.required() && argument.group() == null;
    String required = isRequired ? " Required." : "";
    String description =
        String.join(" ", argument.description()).replace("%n", " ").replace("%%", "%");
    return "| `%s` | %s |\n"
        .formatted(name.replace("|", "\\|"), description.replace("|", "\\|") + required);
  }
}
