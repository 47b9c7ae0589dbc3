// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal;

import dev.stele.client.Fact;
import dev.stele.client.RetryBudget;
import dev.stele.client.Selector;
import dev.stele.client.StoreClient;
import dev.stele.client.internal.transport.BoundChannel;
import dev.stele.client.replica.Replica;
import dev.stele.client.replica.ReplicaView;
import io.grpc.Server;
import io.grpc.inprocess.InProcessChannelBuilder;
import io.grpc.inprocess.InProcessServerBuilder;
import io.micrometer.observation.ObservationRegistry;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongUnaryOperator;

/**
 * One simulated schedule, determined by a seed. Facts change, nodes are behind, streams break and
 * fall silent, the replica's threads are slow, and its process restarts with what it left on disk.
 * Everything that can be read is compared with what the store had at that revision.
 */
final class ReplicaSimulation implements AutoCloseable {
  private static final int ROUNDS = 150;
  private static final AtomicLong NEXT = new AtomicLong();

  private final Random random;
  private final Path cache;
  private final FakeScheduler time = new FakeScheduler();
  private final WatchHistory history;
  private final List<SimulatedWatchNode> nodes = new ArrayList<>();
  private final List<Server> servers = new ArrayList<>();
  private final List<Runnable> handovers = new ArrayList<>();
  private final List<String> violations = new ArrayList<>();
  private final StoreClient client;
  private Replica replica;
  private long seen;
  int restarts;
  int reads;

  /**
   * A schedule.
   *
   * @param resume as of {@link SimulatedWatchNode}
   */
  ReplicaSimulation(long seed, Path cache, LongUnaryOperator resume) {
    this.random = new Random(seed);
    this.cache = cache;
    this.history = new WatchHistory(random);
    SimulatedWatchNode.Names seats = new SimulatedWatchNode.Names();
    String prefix = "replica-" + NEXT.incrementAndGet() + "-";
    for (String name : List.of("a:1", "b:1", "c:1")) {
      SimulatedWatchNode node = new SimulatedWatchNode(name, history, random, seats, resume);
      nodes.add(node);
      servers.add(serve(prefix + name, node));
    }
    client =
        new DefaultStoreClient(
            new ClientSettings(
                List.of("a:1", "b:1", "c:1"),
                Duration.ofSeconds(5),
                Duration.ofSeconds(1),
                RetryBudget.standard(),
                true,
                true,
                Runnable::run,
                Optional.of(handovers::add),
                ObservationRegistry.NOOP,
                Optional.empty()),
            endpoint ->
                new BoundChannel(
                    InProcessChannelBuilder.forName(prefix + endpoint)
                        .directExecutor()
                        .disableRetry()
                        .intercept(new FakeDeadlines(time))
                        .build(),
                    new FakeLoop(time)),
            time);
    replica = begin();
  }

  private static Server serve(String name, SimulatedWatchNode node) {
    try {
      return InProcessServerBuilder.forName(name).directExecutor().addService(node).build().start();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private Replica begin() {
    time.wallClockGoesOn(Duration.ofMillis(1));
    return client.replica(Selector.prefix("x/")).cache(cache).name("r-" + restarts).start();
  }

  /** Runs the schedule. Returns the broken promises, in words. */
  List<String> run() {
    for (int round = 0; round < ROUNDS; round++) {
      act();
      check();
    }
    nodes.forEach(node -> node.silent = false);
    for (int i = 0; i < 40; i++) {
      time.advance(Duration.ofSeconds(5));
      nodes.forEach(node -> node.step(true));
      handOver(Integer.MAX_VALUE);
    }
    check();
    if (seen != history.revision()) {
      violations.add("it ends at " + seen + " of " + history.revision() + ": " + replica.status());
    }
    return violations;
  }

  private void act() {
    time.random = random.nextDouble();
    switch (random.nextInt(10)) {
      case 0, 1, 2 -> history.commit();
      case 3 -> nodes.get(random.nextInt(3)).cutAll();
      case 4 -> nodes.get(random.nextInt(3)).silent = random.nextInt(4) == 0;
      case 5 -> restart();
      default -> nodes.get(random.nextInt(3)).step(false);
    }
    handOver(random.nextInt(12));
    time.advance(Duration.ofMillis(random.nextInt(random.nextInt(8) == 0 ? 20_000 : 300)));
  }

  /**
   * In a process of its own the next one would begin with what is on disk, and with nothing else.
   */
  private void restart() {
    if (random.nextInt(4) == 0) {
      replica.close();
      restarts++;
      seen = 0;
      replica = begin();
    }
  }

  /** In order for each mailbox, and in any for all. */
  private void handOver(int most) {
    for (int i = 0; i < most && !handovers.isEmpty(); i++) {
      handovers.remove(random.nextInt(handovers.size())).run();
    }
  }

  private void check() {
    if (replica.status().state().isEmpty()) {
      return;
    }
    reads++;
    ReplicaView view = replica.view();
    Map<String, String> read = new TreeMap<>();
    for (Fact<byte[]> fact : view) {
      read.put(fact.key().text(), text(fact.body()) + "@" + fact.modRevision());
    }
    Map<String, String> stood = new TreeMap<>();
    history
        .state(view.revision())
        .forEach((key, fact) ->
            stood.put(key, fact.getBody().toStringUtf8() + "@" + fact.getModRevision()));
    if (!read.equals(stood)) {
      violations.add("at " + view.revision() + " stood " + stood + " and not " + read);
    }
    if (view.revision() < seen) {
      violations.add("back from " + seen + " to " + view.revision());
    }
    seen = view.revision();
  }

  private static String text(byte[] body) {
    return new String(body, StandardCharsets.UTF_8);
  }

  @Override
  public void close() {
    replica.close();
    client.close();
    servers.forEach(Server::shutdownNow);
  }
}
