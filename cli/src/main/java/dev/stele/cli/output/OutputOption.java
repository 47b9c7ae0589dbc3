// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.output;

import picocli.CommandLine.Option;

/** {@code -o}. */
public final class OutputOption {
  @Option(
      names = {"-o", "--output"},
      paramLabel = "FORMAT",
      defaultValue = "table",
      description = "The output format: ${COMPLETION-CANDIDATES} (default: table).")
  private OutputFormat format = OutputFormat.TABLE;

  /** Whether the output is JSON. */
  public boolean isJson() {
    return format == OutputFormat.JSON;
  }
}
