// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.auth;

import dev.stele.cli.CliException;
import dev.stele.client.error.Reason;
import picocli.CommandLine.Parameters;

/** What the commands have in common. */
abstract class TokenSubcommand extends AccessChangeCommand {
  @Parameters(paramLabel = "NAME", description = "The token's name, such as ci.")
  private String given = "";

  /** The token's name, without the prefix of its caller name. */
  final String name() {
    return given.startsWith(CallerNames.TOKEN)
        ? given.substring(CallerNames.TOKEN.length())
        : given;
  }

  final String caller() {
    return CallerNames.TOKEN + name();
  }

  final void require(AuthFacts facts) {
    if (!facts.has(AuthFacts.TOKEN + name())) {
      throw new CliException(Reason.NOT_FOUND, "the token " + name() + " does not exist", "NAME");
    }
  }
}
