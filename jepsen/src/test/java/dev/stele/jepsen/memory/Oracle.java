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

  private static final long FIRST_USE_BYTES = 4 << 20;
  private static final int REPEATS = 3;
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
      samples.define("peer", node.ask("raftId", String.class));
      catalog = new Catalog(clients, endpoints, samples, "n" + nodes.indexOf(node), node.port);
    } catch (IOException | RuntimeException | AssertionError e) {
      close();
      throw e;
    }
  }

  /**
   * Returns what is wrong with the accounting of {@code load}. Every fault counts, also if it does
   * not repeat. A first use may keep a few MiB, if its repeats together keep nothing more.
   */
  Optional<String> evaluate(Load load) {
    evictEarlierEvents();
    Usage before = idle();
    Optional<String> fault = attempt(load);
    Usage warm = idle();
    Usage kept = warm.minus(before);
    if (fault.isEmpty() && isUndercharged(kept) && !isUndercharged(kept, FIRST_USE_BYTES)) {
      // What grows from here to the histogram of a fault is its cause.
      System.out.println("FIRST USE " + load + ": " + kept + "\n" + node.histogram());
      for (int i = 0; i < REPEATS && fault.isEmpty(); i++) {
        fault = attempt(load);
      }
      kept = idle().minus(warm);
    }
    if (fault.isEmpty() && isUndercharged(kept)) {
      System.out.println(node.histogram());
      fault = Optional.of("unaccounted after the clients left: " + kept);
    }
    return fault.map(it -> load + ": " + it);
  }

  /** Makes the node hold unaccounted memory during the next load, and never again. */
  void injectFault() {
    // A later eviction would measure a new baseline, which would include the fault.
    evictEarlierEvents();
    Usage unused = idle();
    node.ask("hoard");
  }

  /**
   * The event buffer overestimates some events more than others. If a load replaced those of
   * earlier loads, the heap could grow while the buffer's account stays at its limit.
   */
  private void evictEarlierEvents() {
    if (Usage.pool(idle().accounts(), "caches/events") > NOISE_BYTES / 2) {
      node.ask("evictEvents");
      idle = null;
    }
  }

  private Usage idle() {
    if (idle == null) {
      idle = measure(null);
    }
    return idle;
  }

  private Optional<String> attempt(Load load) {
    Usage before = idle();
    if (load.behavior() == Behavior.FULL_POOL) {
      Optional<String> overdraft = overdraft(load);
      Optional<String> charged = release(before);
      return overdraft.or(() -> charged);
    }
    boolean pauses = load.behavior() == Behavior.PAUSED_APPLY;
    if (pauses) {
      pause();
    }
    Usage growth;
    String seen;
    long transferred;
    try (Load.Held held = load.start(clients, node.port, LOAD_BYTES)) {
      if (!pauses && load.shapes().stream().anyMatch(shape -> shape.sample().has("events"))) {
        settle(held);
        writeEvents();
      }
      growth = growth(held, before);
      seen = growth + ", calls " + held.outcomes();
      transferred = held.bytes();
    }
    // Queued work outlives its call.
    Usage queued = pauses ? growth(null, before) : null;
    if (pauses) {
      leader.ask("resume");
    }
    Optional<String> charged = release(before);
    // The calls did not hold what the node still has without them.
    Usage kept = idle().minus(before);
    Optional<String> fault =
        compare(load, growth.without(kept), transferred).map(it -> it + ": " + seen);
    if (fault.isEmpty() && queued != null && isUndercharged(queued.without(kept))) {
      fault = Optional.of("unaccounted after the clients left, with apply still paused: " + queued);
    }
    boolean isOver =
        growth.accountedBytes() > REPORTED_OVERCHARGE * Math.max(growth.liveBytes(), NOISE_BYTES);
    System.out.println(
        (fault.isEmpty() ? isOver ? "over  " : "ok    " : "FAULT ") + load + ": " + seen);
    return fault.or(() -> charged);
  }

  /**
   * Measures an excess again with the same calls in flight: background work ends, and they stay.
   */
  private Usage growth(Load.@Nullable Held held, Usage before) {
    Usage growth = measure(held).minus(before);
    return isUndercharged(growth) ? measure(held).minus(before) : growth;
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

  private static Optional<String> compare(Load load, Usage growth, long transferred) {
    boolean isMetrics = load.shapes().get(0).endpoint().listener() == Endpoint.Listener.METRICS;
    if (isMetrics ? growth.liveBytes() > METRICS_MAX_BYTES : isUndercharged(growth)) {
      return Optional.of("unaccounted memory");
    }
    long justified = Math.max(growth.liveBytes(), transferred);
    return growth.accountedBytes() > MAX_OVERCHARGE * justified + OVERCHARGE_NOISE_BYTES
        ? Optional.of("grossly overcharged")
        : Optional.empty();
  }

  /** An account that shrinks meanwhile, such as a cache, may have been an overestimate. */
  private static boolean isUndercharged(Usage growth) {
    return isUndercharged(growth, NOISE_BYTES);
  }

  private static boolean isUndercharged(Usage growth, long allowedBytes) {
    long charged = growth.accounts().values().stream().mapToLong(it -> Math.max(0, it)).sum();
    return growth.liveBytes() > MAX_UNDERCHARGE * charged + allowedBytes;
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
    if (isUndercharged(idle.minus(before))) {
      // Background work may still have been running.
      idle = measure(null);
    }
    return Usage.pool(idle.accounts(), "clients/") > baseline
        ? Optional.of("still charged after the clients left: " + idle.minus(before))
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
