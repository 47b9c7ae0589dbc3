// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.output;

import dev.stele.cli.PlainArguments;
import picocli.CommandLine.Option;

/** {@code -o}. */
public final class OutputOption {
  @Option(
      names = {"-o", "--output"},
      paramLabel = "FORMAT",
      defaultValue = "table",
      description = "The output format: ${COMPLETION-CANDIDATES} (default: table).")
  private OutputFormat format = OutputFormat.TABLE;

  /** Parses the option when picocli is not used. */
  public void take(PlainArguments given) {
    String longName = given.value("--output");
    String name = longName != null ? longName : given.value("-o");
    given.only(name == null || name.equals("json") || name.equals("table"));
    format = "json".equals(name) ? OutputFormat.JSON : OutputFormat.TABLE;
  }

  /** Whether the output is JSON. */
  public boolean isJson() {
    return format == OutputFormat.JSON;
  }
}
