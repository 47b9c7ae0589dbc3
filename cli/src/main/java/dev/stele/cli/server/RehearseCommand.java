// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.server;

import dev.stele.cli.CliCommand;
import dev.stele.cli.ClientFileArguments;
import dev.stele.cli.ExitCode;
import dev.stele.cli.Target;
import dev.stele.server.boot.config.LoadedConfig;
import dev.stele.server.testing.LocalCluster;
import dev.stele.tls.TlsFiles;
import io.grpc.StatusException;
import java.io.IOException;
import java.io.OutputStream;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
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
      description =
          "A command to run against three nodes, until it closes its output. Without a command, one node starts and stops.")
  private List<String> command = List.of();

  @Override
  public Integer call() throws IOException, InterruptedException {
    LoadedConfig loaded = config.load(terminal());
    ServerLog.open(loaded.config().log(), "rehearsal");
    if (command.isEmpty()) {
      LocalCluster.start(1).close();
      return ExitCode.OK;
    }
    // Commands use TLS, and the Java client in their process uses plaintext.
    Map<String, String> settings =
        Map.of("tls.mode", "allow", "etcd.listen", LocalCluster.FREE_PORT);
    try (LocalCluster cluster = LocalCluster.start(NODES, settings)) {
      // The clients run in another process, so that their classes stay out of the nodes' archive.
      Process clients = start(String.join(",", cluster.endpoints()), cluster.client("rehearsal"));
      CompletableFuture<Void> limit =
          CompletableFuture.runAsync(
              clients::destroyForcibly,
              CompletableFuture.delayedExecutor(COMMAND_SECONDS, TimeUnit.SECONDS));
      try {
        EtcdRehearsal.run(cluster.etcdEndpoints().getFirst());
      } catch (StatusException e) {
        // A busy machine can lose its leader. The archive then has fewer classes.
        terminal().note("a request by etcd's protocol failed: " + e.getMessage());
      }
      clients.getInputStream().transferTo(OutputStream.nullOutputStream());
      limit.cancel(false);
    }
    return ExitCode.OK;
  }

  private Process start(String endpoints, TlsFiles tls) throws IOException {
    ProcessBuilder builder =
        new ProcessBuilder(command).redirectError(ProcessBuilder.Redirect.INHERIT);
    // The caller's context and credentials are for another cluster.
    builder.environment().keySet().removeIf(name -> name.startsWith("STELE_"));
    builder.environment().put(ClientFileArguments.CA, tls.authorities().toString());
    builder.environment().put(ClientFileArguments.CERT, tls.certificate().orElseThrow().toString());
    builder.environment().put(Target.ENDPOINTS_VARIABLE, endpoints);
    return builder.start();
  }
}
