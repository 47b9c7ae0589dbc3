// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.lease;

import dev.stele.cli.CliException;
import dev.stele.client.LeaseRef;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Identifies one grant of a lease by its fencing token. */
final class TokenOption {
  @Parameters(paramLabel = "NAME", description = "The lease's name, without lease/.")
  private String name = "";

  @Option(
      names = "--token",
      paramLabel = "T",
      required = true,
      description = "The lease's fencing token.")
  private long token;

  LeaseRef lease() {
    if (token < 1) {
      throw CliException.badInput("--token", "a fencing token must be at least 1, but is " + token);
    }
    return new LeaseRef(name, token);
  }
}
