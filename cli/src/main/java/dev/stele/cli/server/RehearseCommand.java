// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.server;

import dev.stele.cli.CliCommand;
import dev.stele.cli.Contexts;
import dev.stele.cli.ExitCode;
import dev.stele.cli.Target;
import dev.stele.client.Compare;
import dev.stele.client.FactKey;
import dev.stele.client.Keys;
import dev.stele.client.LeaseHandle;
import dev.stele.client.LeaseListener;
import dev.stele.client.LeaseOptions;
import dev.stele.client.LeaseStatus;
import dev.stele.client.Operation;
import dev.stele.client.Selector;
import dev.stele.client.StoreClient;
import dev.stele.client.Watch;
import dev.stele.client.kind.DesiredState;
import dev.stele.server.boot.config.LoadedConfig;
import dev.stele.server.testing.LocalCluster;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CountDownLatch;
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
    header = "Start nodes in this process, exercise them, and exit.",
    description = "Takes a few seconds, listens only on free loopback ports, and leaves no files.",
    footer = "  stele rehearse --config config/server.yaml")
public final class RehearseCommand extends CliCommand {
  private static final int NODES = 3;
  private static final long COMMAND_SECONDS = 180;
  private static final Duration LEASE_TTL = Duration.ofSeconds(3);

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
    try (LocalCluster cluster = LocalCluster.start(NODES);
        StoreClient store = StoreClient.connect(String.join(",", cluster.endpoints()))) {
      try {
        actAsAController(store);
      } finally {
        // A request that times out on a busy machine must not cost the CLI its archive.
        if (!command.isEmpty()) {
          runCommand(String.join(",", cluster.endpoints()));
        }
      }
    }
    return ExitCode.OK;
  }

  /** A class that is not in the archive takes ten times as long to load, while a caller waits. */
  private static void actAsAController(StoreClient store) throws InterruptedException {
    FactKey<DesiredState> key = Keys.desired("rehearsal");
    CountDownLatch seen = new CountDownLatch(1);
    CountDownLatch renewed = new CountDownLatch(1);
    long first = store.facts().put(key, DesiredState.replicas(1)).join().modRevision();
    try (Watch watch =
            store
                .watch(Selector.prefix("desired/"))
                .from(first + 1)
                .start(batch -> seen.countDown());
        LeaseHandle lease =
            store.leases().acquire("rehearsal", LeaseOptions.ttl(LEASE_TTL)).join()) {
      lease.addListener(
          new LeaseListener() {
            @Override
            public void onStatus(LeaseHandle held, LeaseStatus status) {}

            @Override
            public void onRenewed(LeaseHandle held, Duration roundTrip) {
              renewed.countDown();
            }
          });
      store.facts().put(key, DesiredState.replicas(2)).join();
      store.facts().get(key).join();
      store.facts().txn().when(Compare.exists(key)).then(Operation.delete(key)).commit().join();
      // Where these take longer, the archive has fewer classes.
      boolean unusedSeen = seen.await(LEASE_TTL.toMillis(), TimeUnit.MILLISECONDS);
      boolean unusedRenewed = renewed.await(LEASE_TTL.toMillis(), TimeUnit.MILLISECONDS);
    }
    store.facts().delete(key).join();
  }

  private void runCommand(String endpoints) throws IOException, InterruptedException {
    ProcessBuilder builder =
        new ProcessBuilder(command)
            .redirectOutput(ProcessBuilder.Redirect.DISCARD)
            .redirectError(ProcessBuilder.Redirect.DISCARD);
    builder.environment().remove(Contexts.VARIABLE);
    builder.environment().put(Target.ENDPOINTS_VARIABLE, endpoints);
    Process process = builder.start();
    if (!process.waitFor(COMMAND_SECONDS, TimeUnit.SECONDS)) {
      process.destroyForcibly();
    }
  }
}
