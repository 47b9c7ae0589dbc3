// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.demo;

import dev.stele.cli.Platform;
import dev.stele.cli.Terminal;
import dev.stele.cli.dev.DevCluster;
import dev.stele.cli.dev.DevNode;
import dev.stele.cli.dev.DevPlan;
import dev.stele.cli.dev.NodeProcess;
import dev.stele.server.testing.FreePorts;
import dev.stele.tls.internal.TemporaryFiles;
import java.io.IOException;
import java.io.OutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;

/** The nodes and controllers of the demo. Closing it removes all of them. */
final class DemoCluster implements AutoCloseable {
  private static final int NODES = 3;

  /** From the first node's first port to the last node's last. */
  private static final int PORTS = 25;

  private final Path launcher;
  private final Path folder;
  private final Supervisor cleanup;
  private final DevCluster cluster;
  private final List<ControllerProcess> controllers = new ArrayList<>();
  private final ExecutorService background = Executors.newSingleThreadExecutor();

  /**
   * @param secure whether the nodes use TLS, which gives authors names, and also serve etcd clients
   */
  DemoCluster(Terminal terminal, boolean secure) throws IOException {
    launcher = DevCluster.launcher(terminal);
    folder = TemporaryFiles.createDirectory("stele-demo");
    cleanup = Platform.IS_WINDOWS ? new WindowsSupervisor(folder) : new CleanupShell(folder);
    DevPlan plan = DevPlan.create(folder.resolve("nodes"), NODES, FreePorts.findRow(PORTS));
    cluster =
        new DevCluster(
            silent(terminal),
            new DevPlan(plan.data(), NODES, plan.port(), "demo", plan.secret(), secure));
  }

  DevPlan plan() {
    return cluster.plan();
  }

  /** Suppresses the nodes' startup progress, which is not part of the demo. */
  private static Terminal silent(Terminal terminal) {
    return new Terminal(
        terminal.out(),
        new PrintStream(OutputStream.nullOutputStream(), false, StandardCharsets.UTF_8),
        terminal.in(),
        terminal.environment(),
        terminal.directory(),
        false,
        terminal.stores());
  }

  /** Starts the nodes that don't run, and returns when they serve. */
  void startNodes() throws IOException, InterruptedException {
    for (NodeProcess node : cluster.start(List.of(), true, plan().secure())) {
      cleanup.mind(node.pid());
    }
  }

  /** The same, asynchronously. */
  CompletableFuture<Void> startNodesMeanwhile() {
    CompletableFuture<Void> started = new CompletableFuture<>();
    background.execute(() -> {
      try {
        startNodes();
        started.complete(null);
      } catch (IOException | RuntimeException e) {
        started.completeExceptionally(e);
      } catch (InterruptedException ending) {
        started.cancel(false);
      }
    });
    return started;
  }

  /** Where clients reach the nodes. */
  String endpoints() {
    return String.join(",", cluster.plan().all().stream().map(DevNode::client).toList());
  }

  /** How a controller is paused, to follow "The controller is". */
  String controllerFault() {
    return cleanup.fault();
  }

  /** Kills a node. */
  void kill(String node) throws IOException {
    for (NodeProcess process : cluster.running()) {
      if (process.id().equals(node)) {
        process.kill();
      }
    }
  }

  /** Starts a controller that acts on {@code ledger}. */
  ControllerProcess startController(String name, Ledger ledger) throws IOException {
    Path log = folder.resolve(name + ".log");
    ControllerProcess started =
        ControllerProcess.start(name, endpoints(), ledger, cleanup, launcher, log);
    controllers.add(started);
    return started;
  }

  @Override
  public void close() throws IOException, InterruptedException {
    // Another interrupt, such as a second Ctrl-C, must not leave the cleanup half done.
    boolean interrupted = Thread.interrupted();
    try (cleanup) {
      controllers.forEach(ControllerProcess::end);
      background.shutdownNow();
      background.awaitTermination(DevCluster.STOP_BOUND.toSeconds(), TimeUnit.SECONDS);
      DevCluster.stop(cluster.running());
    } finally {
      if (interrupted) {
        Thread.currentThread().interrupt();
      }
    }
  }
}
