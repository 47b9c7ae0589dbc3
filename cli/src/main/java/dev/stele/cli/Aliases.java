// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli;

import static java.util.Objects.requireNonNull;

import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import picocli.CommandLine;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;

/** The usual words for commands. */
public final class Aliases {
  private Aliases() {}

  /** The arguments with a leading alias replaced. */
  public static String[] expand(String... args) {
    int at = args.length > 1 && args[0].equals("help") ? 1 : 0;
    List<String> command =
        switch (args.length == 0 ? "" : args[at]) {
          case "ls" -> List.of("list");
          case "rm", "del" -> List.of("delete");
          case "status" -> List.of("cluster", "status");
          case "whoami" -> List.of("auth", "whoami");
          case "version" -> List.of("--version");
          case "lock" -> lock(List.of(args));
          default -> List.of();
        };
    if (command.isEmpty()) {
      return args;
    }
    List<String> all = new ArrayList<>(command);
    all.addAll(at == 0 ? List.of(args).subList(1, args.length) : List.of("--help"));
    return all.toArray(new String[0]);
  }

  /** The help of {@code lock} is that of {@code lease hold}, except that the TTL is optional. */
  static void adjustHelp(CommandLine root, String... args) {
    if (String.join(" ", args).matches("help lock|lock( (?!-- )\\S+)* (-h|--help)( .*)?")) {
      CommandLine lease = requireNonNull(root.getSubcommands().get("lease"));
      CommandSpec hold = requireNonNull(lease.getSubcommands().get("hold")).getCommandSpec();
      OptionSpec ttl = hold.findOption("--ttl");
      hold.remove(ttl).addOption(ttl.toBuilder().required(false).build());
    }
  }

  /** Other tools' locks wait, and need no TTL. */
  private static List<String> lock(List<String> args) {
    List<String> given =
        args.stream().takeWhile(arg -> !arg.equals("--")).map(arg -> arg.split("=", 2)[0]).toList();
    return Stream.of("lease", "hold", "--ttl=15s", "--wait=24h")
        .filter(word -> !word.startsWith("-") || !given.contains(word.split("=", 2)[0]))
        .toList();
  }
}
