// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.server;

import dev.stele.cli.CliCommand;
import dev.stele.cli.ClientFileArguments;
import dev.stele.cli.ExitCode;
import dev.stele.cli.Target;
import dev.stele.server.boot.config.LoadedConfig;
import dev.stele.server.testing.LocalCluster;
import dev.stele.tls.TlsFiles;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/**
 * {@code stele rehearse}, for the launcher: loads the classes that a node needs, so that the JVM
 * can archive them at its end and nodes start in half of the time.
 */
@Command(
    name = "rehearse",
    hidden = true,
    header = "Start nodes in this process, run a command against them, and exit.",
    description = "Takes a few seconds, listens only on free loopback ports, and leaves no files.",
    footer = "  stele rehearse --config config/server.yaml")
public final class RehearseCommand extends CliCommand {
  private static final int NODES = 3;
  private static final long COMMAND_SECONDS = 180;

  @Mixin private ConfigOptions config = new ConfigOptions();

  @Parameters(
      paramLabel = "COMMAND",
      arity = "0..*",
      description = "A command to run against the nodes while they are up.")
  private List<String> command = List.of();

  @Override
  public Integer call() throws IOException, InterruptedException {
    LoadedConfig loaded = config.load(terminal());
    ServerLog.open(loaded.config().log(), "rehearsal");
    // Commands use TLS, and the Java client in their process uses plaintext.
    try (LocalCluster cluster = LocalCluster.start(NODES, Map.of("tls.mode", "allow"))) {
      // The clients run in another process, so that their classes stay out of the nodes' archive.
      if (!command.isEmpty()) {
        runCommand(String.join(",", cluster.endpoints()), cluster.client("rehearsal"));
      }
    }
    return ExitCode.OK;
  }

  private void runCommand(String endpoints, TlsFiles tls) throws IOException, InterruptedException {
    ProcessBuilder builder =
        new ProcessBuilder(command)
            .redirectOutput(ProcessBuilder.Redirect.DISCARD)
            .redirectError(ProcessBuilder.Redirect.DISCARD);
    // The caller's context and credentials are for another cluster.
    builder.environment().keySet().removeIf(name -> name.startsWith("STELE_"));
    builder.environment().put(ClientFileArguments.CA, tls.authorities().toString());
    builder.environment().put(ClientFileArguments.CERT, tls.certificate().orElseThrow().toString());
    builder.environment().put(Target.ENDPOINTS_VARIABLE, endpoints);
    Process process = builder.start();
    if (!process.waitFor(COMMAND_SECONDS, TimeUnit.SECONDS)) {
      process.destroyForcibly();
    }
  }
}
