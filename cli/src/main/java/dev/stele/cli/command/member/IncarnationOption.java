// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.member;

import dev.stele.cli.CliException;
import dev.stele.client.LeaseRef;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Identifies one incarnation of a member. */
final class IncarnationOption {
  private static final String LEASES = "member/";

  @Parameters(paramLabel = "NAME", description = "The member's name, without member/.")
  private String name = "";

  @Option(
      names = "--token",
      paramLabel = "T",
      required = true,
      description = "The registration's fencing token, from STELE_TOKEN.")
  private long token;

  String name() {
    return name;
  }

  LeaseRef lease() {
    if (token < 1) {
      throw CliException.badInput("--token", "a fencing token must be at least 1, but is " + token);
    }
    return new LeaseRef(LEASES + name, token);
  }
}
