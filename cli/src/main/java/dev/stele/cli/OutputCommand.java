// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli;

import dev.stele.cli.output.OutputOption;
import java.util.List;
import picocli.CommandLine.Mixin;
import tools.jackson.databind.JsonNode;

/** A command that prints its result as text, or as JSON with {@code -o json}. */
public abstract class OutputCommand extends CliCommand {
  @Mixin private OutputOption output = new OutputOption();

  protected final boolean isJson() {
    return output.isJson();
  }

  /** Prints the result in the requested format, and returns the exit code of a success. */
  protected final int show(JsonNode json, String... lines) {
    return show(json, () -> List.of(lines).forEach(this::print));
  }

  /** The same, for text that {@code printText} prints. */
  protected final int show(JsonNode json, Runnable printText) {
    if (isJson()) {
      print(json);
    } else {
      printText.run();
    }
    return ExitCode.OK;
  }
}
