// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli;

import dev.stele.cli.server.RehearseCommand;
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
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;

/**
 * Runs the short commands in one process, against the nodes of a {@link RehearseCommand}. The
 * launcher has the JVM archive the classes that they load.
 */
public final class ShortCommands {
  private static final List<String> COMMANDS =
      List.of(
          // The first TLS handshake can outlast the default timeout on a busy machine.
          "put desired/rehearsal --replicas 1 --timeout 60s",
          "get desired/rehearsal",
          "get desired/rehearsal -o json",
          "get desired/nothing",
          "list desired/",
          "cluster status",
          "lease list",
          "history desired/rehearsal");

  private static final Duration LEASE_TTL = Duration.ofSeconds(3);

  private ShortCommands() {}

  /** Exits with the exit code of {@code stele --help}. */
  public static void main(String[] none) throws InterruptedException {
    Terminal terminal = Terminal.system();
    Main.silenceLibraries();
    // Tells the rehearsal to stop its nodes, so that both JVMs write their archives at once.
    Runtime.getRuntime().addShutdownHook(new Thread(System.out::close));
    for (String command : COMMANDS) {
      Cli.run(terminal, command.split(" "));
    }
    try (StoreClient store = StoreClient.connect(System.getenv(Target.ENDPOINTS_VARIABLE))) {
      actAsAController(store);
    } finally {
      // A request that times out on a busy machine must not keep the process alive.
      Main.main(new String[] {"--help"});
    }
  }

  /** A class that a node has not archived takes ten times as long to load, while a caller waits. */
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
}
