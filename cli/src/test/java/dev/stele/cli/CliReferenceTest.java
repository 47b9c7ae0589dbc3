// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli;

import static java.util.stream.Collectors.counting;
import static java.util.stream.Collectors.groupingBy;
import static java.util.stream.Collectors.joining;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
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
  private static final int COMMON = 10;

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
    Map<String, Long> common =
        commands.stream()
            .flatMap(CliReferenceTest::arguments)
            .map(CliReferenceTest::row)
            .collect(groupingBy(Function.identity(), TreeMap::new, counting()));
    common.values().removeIf(count -> count < COMMON);
    // A name has one common meaning: its most frequent.
    Map<String, Long> all = Map.copyOf(common);
    all.forEach(
        (row, count) -> {
          String name = row.substring(0, row.indexOf("` |") + 1);
          common.entrySet().removeIf(it -> it.getKey().startsWith(name) && it.getValue() < count);
        });
    String usual =
        commands.stream()
            .collect(groupingBy(command -> shared(command, common), TreeMap::new, counting()))
            .entrySet()
            .stream()
            .max(Map.Entry.comparingByValue())
            .orElseThrow()
            .getKey();
    return "\n## Common options\n\nUnless its section names other common options, a command takes the usual ones:\n"
        + usual
        + ".\n"
        + TABLE
        + String.join("", common.keySet())
        + commands.stream().map(command -> section(command, common, usual)).collect(joining());
  }

  /** The names of the common options that a command takes. */
  private static String shared(CommandSpec command, Map<String, Long> common) {
    return arguments(command)
        .filter(argument -> common.containsKey(row(argument)))
        .map(argument -> "`" + ((OptionSpec) argument).longestName() + "`")
        .sorted()
        .collect(joining(", "));
  }

  private static String sharedLine(CommandSpec command, String shared, String usual) {
    if (shared.equals(usual) || !command.subcommands().isEmpty()) {
      return "";
    }
    String names = shared.isEmpty() ? "none" : shared.replace(usual, "and the usual ones");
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

  private static String section(CommandSpec command, Map<String, Long> common, String usual) {
    command.usageMessage().autoWidth(false).width(120).abbreviateSynopsis(true);
    Help help = new Help(command, Help.defaultColorScheme(Help.Ansi.OFF));
    String text =
        String.join(
            "\n",
            help.header(),
            help.synopsis(0),
            help.description(),
            help.footerHeading() + help.footer());
    String own =
        arguments(command)
            .map(CliReferenceTest::row)
            .filter(row -> !common.containsKey(row))
            .collect(joining());
    return "\n## "
        + command.qualifiedName()
        + "\n\n```text\n"
        + text.lines()
            .map(String::stripTrailing)
            .collect(joining("\n"))
            .replaceAll("\n{3,}", "\n\n")
            .strip()
        + "\n```\n"
        + (own.isEmpty() ? "" : TABLE + own)
        + sharedLine(command, shared(command, common), usual);
  }

  private static String row(ArgSpec argument) {
    String name = argument.paramLabel();
    if (argument instanceof OptionSpec option) {
      name = String.join(", ", option.names()) + (option.arity().max() == 0 ? "" : " " + name);
    }
    String required = argument.required() && argument.group() == null ? " Required." : "";
    String description =
        String.join(" ", argument.description()).replace("%n", " ").replace("%%", "%");
    return "| `%s` | %s |\n"
        .formatted(name.replace("|", "\\|"), description.replace("|", "\\|") + required);
  }
}
