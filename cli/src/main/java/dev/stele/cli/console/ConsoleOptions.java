// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.console;

import dev.stele.cli.CliException;
import dev.stele.cli.Platform;
import dev.stele.cli.Require;
import dev.stele.cli.Terminal;
import dev.stele.server.api.console.ConsoleProxy;
import java.io.IOException;
import java.lang.ProcessBuilder.Redirect;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import picocli.CommandLine.Option;

/** Where a command serves the console, and whether it opens a browser. */
public final class ConsoleOptions {
  private static final int PORT_MAX = 65_535;

  @Option(
      names = "--port",
      paramLabel = "PORT",
      description = "The console's port on 127.0.0.1 (default: any free port).")
  private int port;

  @Option(
      names = "--no-browser",
      description =
          "Only print the console's link. Otherwise it opens in BROWSER, or the default browser.")
  private boolean noBrowser;

  /** Whether any of them was given. */
  public boolean isGiven() {
    return port != 0 || noBrowser;
  }

  /** Starts the proxy. It connects to a node at its first call. */
  public ConsoleProxy listen(
      Terminal terminal, String endpoints, NodeConnector connector, Duration timeout) {
    Require.between("--port", port, 0, PORT_MAX);
    List<String> nodes =
        Stream.of(endpoints.split(",", -1)).map(String::strip).filter(it -> !it.isEmpty()).toList();
    try {
      return new ConsoleProxy(
          port,
          nodes,
          connector,
          timeout,
          next -> print(terminal, "Signed in. For another tab: " + next));
    } catch (IOException e) {
      throw CliException.badInput(
          "--port", "cannot listen on port " + port + ": " + e.getMessage());
    }
  }

  /** Prints the link, and opens it. */
  public void show(Terminal terminal, ConsoleProxy proxy) {
    String link = proxy.link();
    print(terminal, "Console: " + link);
    if (!noBrowser) {
      browse(terminal, link);
    }
  }

  private static void browse(Terminal terminal, String link) {
    String chosen = terminal.environment().getOrDefault("BROWSER", "");
    String standard = System.getProperty("os.name").startsWith("Mac") ? "open" : "xdg-open";
    List<String> opener =
        Platform.IS_WINDOWS
            ? List.of("rundll32", "url.dll,FileProtocolHandler", link)
            : List.of(standard, link);
    List<String> command = chosen.isBlank() ? opener : List.of(chosen, link);
    String program = command.get(0);
    String failed = "stele: cannot start a browser with " + program + ": open the link yourself";
    try {
      Process browser =
          new ProcessBuilder(command)
              .redirectOutput(Redirect.DISCARD)
              .redirectError(Redirect.DISCARD)
              .start();
      browser.getOutputStream().close();
      CompletableFuture<Void> unused =
          browser
              .onExit()
              .thenAccept(ended -> {
                if (ended.exitValue() != 0) {
                  terminal.err().println(failed);
                }
              });
    } catch (IOException missing) {
      terminal.err().println(failed);
    }
  }

  private static void print(Terminal terminal, String line) {
    terminal.out().println(line);
    terminal.out().flush();
  }
}
