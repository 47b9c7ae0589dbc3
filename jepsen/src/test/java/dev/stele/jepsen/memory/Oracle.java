// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.memory;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.stele.server.testing.FreePorts;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Holds loads on a measured node, and compares the growth of its memory and of its accounts. */
final class Oracle implements AutoCloseable {
  /** Fits into the clients' pool, so that no shape of a mix is crowded out. */
  private static final long LOAD_BYTES = Long.getLong("memory.bytes", 12 << 20);

  private static final double MAX_UNDERCHARGE = 1.25;
  private static final long NOISE_BYTES = 1 << 20;

  /** A reservation may be a worst-case estimate, so only a gross excess fails. */
  private static final int REPORTED_OVERCHARGE = 3;

  private static final int MAX_OVERCHARGE = 20;
  private static final long OVERCHARGE_NOISE_BYTES = 16 << 20;

  /** Connections of the test that are still open. */
  private static final long BASELINE_NOISE_BYTES = 64 << 10;

  /** The metrics listener is outside the pools, so that a full node can be scraped. */
  private static final long METRICS_MAX_BYTES = 4 << 20;

  private static final int ATTEMPTS = Integer.getInteger("memory.attempts", 3);
  private static final String ETCD_PUT = "etcdserverpb.KV/Put";

  final List<Endpoint> endpoints;
  final Catalog catalog;
  private final Clients clients = new Clients();
  private final List<MeasuredNode> nodes = new ArrayList<>();
  private final MeasuredNode leader;

  /** The follower, if there is one. */
  private final MeasuredNode node;

  private @Nullable Usage idle;

  /** Starts one node, or two to measure the follower. */
  Oracle(Path directory, int size) throws IOException {
    List<Integer> ports =
        Stream.generate(() -> FreePorts.findRow(MeasuredNode.PORTS)).limit(size).toList();
    try {
      for (int i = 0; i < size; i++) {
        nodes.add(new MeasuredNode(directory, ports, i));
      }
      nodes.forEach(it -> assertThat(it.ask("ready")).as("the node is ready").isTrue());
      leader = nodes.stream().filter(it -> it.ask("leads")).findFirst().orElseThrow();
      node = nodes.get(size - 1 - nodes.indexOf(leader));
      endpoints = node.endpoints();
      Samples samples = new Samples();
      endpoints.forEach(samples::of);
      samples.define("group", node.ask("group", String.class));
      samples.define("level", node.ask("level", Integer.class));
      samples.define("self", "n" + nodes.indexOf(node));
      catalog = new Catalog(clients, endpoints, samples, node.port);
    } catch (IOException | RuntimeException | AssertionError e) {
      close();
      throw e;
    }
  }

  /**
   * Returns what is wrong with the accounting of {@code load}. Background work and first uses also
   * move the heap, so only a fault that repeats counts.
   */
  Optional<String> judge(Load load) {
    Optional<String> fault = attempt(load);
    for (int i = 1; i < ATTEMPTS && fault.isPresent(); i++) {
      // What grows between two of these is the cause.
      System.out.println("RETRY " + fault.get() + "\n" + node.histogram());
      fault = attempt(load);
    }
    return fault;
  }

  private Optional<String> attempt(Load load) {
    Usage before = idle == null ? measure(null) : idle;
    if (load.behavior() == Behavior.FULL_POOL) {
      return overdraft(load).or(() -> release(before)).map(fault -> load + ": " + fault);
    }
    List<String> faults = new ArrayList<>();
    boolean pauses = load.behavior() == Behavior.PAUSED_APPLY;
    if (pauses) {
      pause();
    }
    try (Load.Held held = load.start(clients, node.port, LOAD_BYTES)) {
      if (!pauses && load.shapes().stream().anyMatch(shape -> shape.sample().has("events"))) {
        settle(held);
        writeEvents();
      }
      Usage growth = measure(held).minus(before);
      String seen = growth + ", calls " + held.outcomes();
      compare(growth, held).ifPresent(fault -> faults.add(fault + ": " + seen));
      boolean isOver =
          growth.accountedBytes() > REPORTED_OVERCHARGE * Math.max(growth.liveBytes(), NOISE_BYTES);
      System.out.println(
          (faults.isEmpty() ? isOver ? "over  " : "ok    " : "FAULT ") + load + ": " + seen);
    }
    if (pauses) {
      // Queued work outlives its call.
      Usage growth = measure(null).minus(before);
      if (isUndercharged(growth)) {
        faults.add("unaccounted after the clients left, with apply still paused: " + growth);
      }
      leader.ask("resume");
    }
    release(before).ifPresent(faults::add);
    return faults.stream().findFirst().map(fault -> load + ": " + fault);
  }

  /** Finds responses that are produced without a reservation, and only recorded afterwards. */
  private Optional<String> overdraft(Load load) {
    node.ask("fill");
    try (Load.Held held = load.start(clients, node.port, LOAD_BYTES)) {
      settle(held);
      long bytes = node.ask("overdraft", Long.class);
      String seen = "overdraft " + Usage.mib(bytes) + " MiB, calls " + held.outcomes();
      System.out.println((bytes > NOISE_BYTES ? "FAULT " : "ok    ") + load + ": " + seen);
      return bytes > NOISE_BYTES ? Optional.of(seen) : Optional.empty();
    } finally {
      node.ask("unfill");
    }
  }

  private static Optional<String> compare(Usage growth, Load.Held held) {
    boolean isMetrics =
        held.load().shapes().get(0).endpoint().listener() == Endpoint.Listener.METRICS;
    if (isMetrics ? growth.liveBytes() > METRICS_MAX_BYTES : isUndercharged(growth)) {
      return Optional.of("unaccounted memory");
    }
    long justified = Math.max(growth.liveBytes(), held.bytes());
    return growth.accountedBytes() > MAX_OVERCHARGE * justified + OVERCHARGE_NOISE_BYTES
        ? Optional.of("grossly overcharged")
        : Optional.empty();
  }

  /** An account that shrinks meanwhile, such as a cache, may have been an overestimate. */
  private static boolean isUndercharged(Usage growth) {
    long charged = growth.accounts().values().stream().mapToLong(it -> Math.max(0, it)).sum();
    return growth.liveBytes() > MAX_UNDERCHARGE * charged + NOISE_BYTES;
  }

  private Optional<String> release(Usage before) {
    long baseline = Usage.pool(before.accounts(), "clients/") + BASELINE_NOISE_BYTES;
    long least = Long.MAX_VALUE;
    long deadline = 0;
    for (long held = node.clientBytes(); held > baseline; held = node.clientBytes()) {
      if (held < least) {
        // Queued work, such as hashing passwords, takes as long as the machine needs.
        least = held;
        deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(15);
      } else if (System.nanoTime() - deadline > 0) {
        break;
      }
      node.ask("idle");
    }
    idle = measure(null);
    Usage left = idle.minus(before);
    if (Usage.pool(idle.accounts(), "clients/") > baseline) {
      return Optional.of("still charged after the clients left: " + left);
    }
    return isUndercharged(left)
        ? Optional.of("unaccounted after the clients left: " + left)
        : Optional.empty();
  }

  /** Blocks the leader's apply thread in a write, so that later reads wait too. */
  private void pause() {
    leader.ask("pause");
    try (Clients.Connection writer = connect()) {
      writer.send(catalog.request(ETCD_PUT, "key: 'pause'"));
      await()
          .pollInterval(Duration.ofMillis(2))
          .atMost(Duration.ofSeconds(30))
          .until(() -> leader.ask("paused"));
    }
  }

  /** Changes the key that samples with the flag {@code events} watch. */
  private void writeEvents() {
    try (Clients.Connection writer = connect()) {
      for (int i = 0; i < 2; i++) {
        Catalog.outcome(writer.send(catalog.request(ETCD_PUT, "key: 'event' value: '~120000'")));
      }
    }
  }

  private Clients.Connection connect() {
    return clients.connect(leader.port, Endpoint.Listener.ETCD, false, Behavior.NORMAL);
  }

  private Usage measure(Load.@Nullable Held held) {
    settle(held);
    return node.ask("measure", Usage.class);
  }

  /** Waits until neither the node nor the clients make progress. */
  private void settle(Load.@Nullable Held held) {
    long progress = -1;
    int idlePolls = 0;
    // The node pauses between the pages of lists, for up to 100 ms.
    while (idlePolls < (held == null ? 1 : held.awaitsResponses() ? 6 : 2)) {
      clients.drain();
      node.ask("idle");
      long before = progress;
      progress = held == null ? 0 : held.progress();
      idlePolls = progress == before || before < 0 ? idlePolls + 1 : 0;
    }
  }

  @Override
  public void close() {
    nodes.forEach(MeasuredNode::close);
    clients.close();
  }
}
