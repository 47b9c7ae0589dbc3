// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli;

import dev.stele.client.error.Reason;
import dev.stele.client.error.SteleException;
import picocli.CommandLine;
import picocli.CommandLine.Option;

/** {@code --strict}, for commands whose exit code 1 is also an answer, such as "absent". */
public final class StrictOption {
  @Option(
      names = "--strict",
      description =
          "Exit with code 5 instead of 1 if access is denied, or after any other rejection than NOT_FOUND or LEASE_HELD.")
  private boolean strict;

  /** The exit code of a command that has failed, which is {@code code} without this option. */
  static int exitCode(CommandLine command, Throwable thrown, int code) {
    Throwable failure = ErrorReport.unwrapped(thrown);
    String reason =
        failure instanceof SteleException refused
            ? refused.reason().name()
            : failure instanceof CliException own ? own.type().reason() : "";
    boolean isAnswer =
        reason.equals(Reason.NOT_FOUND.name()) || reason.equals(Reason.LEASE_HELD.name());
    boolean isStrict =
        command.getMixins().values().stream()
            .anyMatch(mixin -> mixin instanceof StrictOption option && option.strict);
    return isStrict && code == ExitCode.REFUSED && !isAnswer ? ExitCode.UNDECIDED : code;
  }
}
