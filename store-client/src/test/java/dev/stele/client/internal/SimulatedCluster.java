// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal;

import dev.stele.client.RetryBudget;
import dev.stele.client.StoreClient;
import dev.stele.client.internal.transport.BoundChannel;
import io.grpc.Server;
import io.grpc.inprocess.InProcessChannelBuilder;
import io.grpc.inprocess.InProcessServerBuilder;
import io.micrometer.observation.ObservationRegistry;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.atomic.AtomicLong;

/** Three nodes in front of a {@link SimulatedStore}, and real clients of them. One thread. */
final class SimulatedCluster implements AutoCloseable {
  private static final List<String> NODES = List.of("a:1", "b:1", "c:1");
  private static final AtomicLong NEXT = new AtomicLong();

  final FakeScheduler time = new FakeScheduler();
  final SimulatedStore store;
  final List<SimulatedWatches> nodes = new ArrayList<>();
  private final String prefix = "controllers-" + NEXT.incrementAndGet() + "-";
  private final List<Server> servers = new ArrayList<>();

  SimulatedCluster(Random random, List<String> violations) {
    this.store = new SimulatedStore(random, time, violations);
    for (String name : NODES) {
      SimulatedWatches watches = new SimulatedWatches(name, store);
      nodes.add(watches);
      servers.add(serve(prefix + name, watches));
    }
  }

  private Server serve(String name, SimulatedWatches watches) {
    SimulatedStore.Service facts = store.new Service();
    try {
      return InProcessServerBuilder.forName(name)
          .directExecutor()
          .addService(facts)
          .addService(new FakePipeline(facts))
          .addService(store.leases)
          .addService(store.new Hello())
          .addService(watches)
          .addService(store.pool)
          .intercept(store.faults)
          .build()
          .start();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  StoreClient client(SimulatedProcess life, String id) {
    time.wallClockGoesOn(Duration.ofMillis(1));
    return new DefaultStoreClient(
        new ClientSettings(
            NODES,
            Duration.ofSeconds(5),
            Duration.ofSeconds(1),
            RetryBudget.standard(),
            false,
            true,
            life::handOver,
            Optional.of(life::handOver),
            ObservationRegistry.NOOP,
            Optional.empty()),
        endpoint ->
            new BoundChannel(
                InProcessChannelBuilder.forName(prefix + endpoint)
                    .directExecutor()
                    .disableRetry()
                    .intercept(new FakeDeadlines(time), SimulatedFaults.as(id))
                    .build(),
                new FakeLoop(time)),
        life);
  }

  @Override
  public void close() {
    servers.forEach(Server::shutdownNow);
  }
}
