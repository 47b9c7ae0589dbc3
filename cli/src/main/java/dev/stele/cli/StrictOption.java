// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli;

import dev.stele.client.error.SteleException;
import java.util.Set;
import picocli.CommandLine;
import picocli.CommandLine.Option;

/** {@code --strict}, which leaves exit code 1 to answers such as "absent". */
public final class StrictOption {
  private static final Set<String> ANSWERS =
      Set.of("NOT_FOUND", "ALREADY_EXISTS", "COMPARE_FAILED", "LEASE_HELD");

  @Option(
      names = "--strict",
      description =
          "Exit with code 5 instead of 1 if access is denied, or after any other rejection than NOT_FOUND, ALREADY_EXISTS, COMPARE_FAILED or LEASE_HELD.")
  private boolean strict;

  /** Whether the option is set. */
  public boolean isGiven() {
    return strict;
  }

  /**
   * Gives the option to a command that calls the store. One that has its own {@code --strict} keeps
   * its released exit codes.
   */
  static void addTo(CommandLine command) {
    if (command.getMixins().values().stream().anyMatch(StoreOptions.class::isInstance)
        && command.getCommandSpec().findOption("--strict") == null) {
      command.addMixin("strict", new StrictOption());
    }
  }

  /** The exit code of a command that has failed, which is {@code code} without this option. */
  static int exitCode(CommandLine command, Throwable thrown, int code) {
    Throwable failure = ErrorReport.unwrapped(thrown);
    String reason =
        failure instanceof SteleException refused
            ? refused.reason().name()
            : failure instanceof CliException own ? own.type().reason() : "";
    boolean isAnswer = ANSWERS.contains(reason);
    boolean isStrict =
        command.getMixins().values().stream()
            .anyMatch(mixin -> mixin instanceof StrictOption option && option.strict);
    return isStrict && code == ExitCode.REFUSED && !isAnswer ? ExitCode.UNDECIDED : code;
  }
}
