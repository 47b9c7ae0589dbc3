// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli;

import dev.stele.cli.output.Json;
import dev.stele.cli.output.Printable;
import dev.stele.cli.output.Table;
import java.util.Objects;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;

/** A command of {@code stele}. {@link CommandRunner} gives it its terminal before it runs. */
public abstract class CliCommand implements Callable<Integer> {
  private @Nullable Terminal terminal;

  final void attach(Terminal attached) {
    terminal = attached;
  }

  protected final Terminal terminal() {
    return Objects.requireNonNull(terminal, "the command has no terminal yet");
  }

  /** One line on standard output. */
  protected final void print(String line) {
    terminal().out().println(terminal().showsOutput() ? Printable.document(line) : line);
  }

  /** One JSON document on standard output. */
  protected final void print(JsonNode document) {
    print(Json.write(document));
  }

  protected final void print(Table table) {
    terminal().out().print(table.text());
  }

  /** One line on standard error. */
  protected final void note(String text) {
    terminal().note(text);
  }
}
