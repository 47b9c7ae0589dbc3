// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.snapshot;

import dev.stele.cli.CliException;
import dev.stele.snapshot.Recipients;
import java.util.List;
import picocli.CommandLine.Option;

/** The option of commands that write snapshots. */
public final class RecipientOption {
  @Option(
      names = "--recipient",
      paramLabel = "KEY",
      description =
          "Encrypt to this age public key (age1...). May be repeated; any one recipient can decrypt.")
  private List<String> keys = List.of();

  public Recipients parse() {
    try {
      return Recipients.of(keys);
    } catch (IllegalArgumentException e) {
      throw CliException.badInput("--recipient", String.valueOf(e.getMessage()));
    }
  }
}
