// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.memory;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.jepsen.cluster.Launcher;
import dev.stele.jepsen.cluster.ProcessCluster;
import dev.stele.server.testing.FreePorts;
import dev.stele.testsupport.Seeds;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Function;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Overloads three server processes through all their listeners at once (G8). Properties: {@code
 * saturation.seconds}, {@code saturation.heap} in MiB, {@code saturation.seed}, and {@code
 * saturation.factor}, the load on each node as a multiple of its clients' pool.
 */
@Tag("long")
class SaturationIT {
  private static final int SECONDS = Integer.getInteger("saturation.seconds", 60);
  private static final int HEAP_MIB = Integer.getInteger("saturation.heap", 256);
  private static final int FACTOR = Integer.getInteger("saturation.factor", 10);
  private static final long SEED = Seeds.of("saturation.seed");
  private static final int MIN_WAVE_MILLIS = 4_000;
  private static final int MAX_WAVE_MILLIS = 16_000;

  /** A call waits for memory for at most 30 s. The rest is for sending it on a busy machine. */
  private static final Duration REJECTED_WITHIN = Duration.ofSeconds(40);

  @TempDir Path directory;
  private final Clients clients = new Clients();
  private final Map<String, Long> outcomes = new TreeMap<>();
  private final Map<String, String> unexpected = new TreeMap<>();
  private Nodes cluster;
  private long poolBytes;
  private List<Integer> ports;
  private List<Endpoint> endpoints;
  private Catalog catalog;
  private final Map<String, Integer> refusedConnections = new TreeMap<>();

  /** The three processes. */
  record Nodes(List<Long> pids, long heapShareBytes, Runnable stop) {}

  /** A load on one node, whose clients disconnect at {@code endNanos}. */
  private record Wave(int port, Load.Held held, long endNanos) {}

  @BeforeEach
  void startThreeNodes() throws Exception {
    try (MeasuredNode any =
        new MeasuredNode(directory, List.of(FreePorts.findRow(MeasuredNode.PORTS)), 0)) {
      endpoints = any.endpoints();
    }
    int port = FreePorts.findRow(25);
    ports = List.of(port, port + 10, port + 20);
    cluster = start(ports);
    poolBytes = cluster.heapShareBytes() / 3;
    catalog = new Catalog(clients, endpoints, new Samples(), "n0", port);
  }

  /** Starts a node at each of {@code firstPorts}, and waits until all are ready. */
  Nodes start(List<Integer> firstPorts) throws Exception {
    Launcher launcher =
        new Launcher(Path.of("..", "stele").toAbsolutePath())
            .with(Map.of("STELE_SERVER_HEAP", HEAP_MIB + "m"));
    ProcessCluster servers =
        new ProcessCluster(
                launcher, directory.resolve("data"), firstPorts.get(0), "compaction.keep-size=1GiB")
            .withEtcd();
    try {
      servers.start();
    } catch (RuntimeException e) {
      servers.close();
      throw e;
    }
    return new Nodes(
        servers.nodes().stream().map(ProcessCluster.Node::pid).toList(),
        (long) HEAP_MIB << 20,
        servers::close);
  }

  /** Whether the heap has nothing but the node, so that it never has to shed load. */
  boolean ownsHeap() {
    return true;
  }

  @AfterEach
  void stopThem() {
    clients.close();
    if (cluster != null) {
      cluster.stop().run();
    }
  }

  @Test
  void otherCallersAreServedDuringRandomMixesFarBeyondTheBudget() throws Exception {
    List<Shape> shapes =
        endpoints.stream().flatMap(endpoint -> catalog.clientShapes(endpoint).stream()).toList();
    System.out.printf(
        "seed %s, heap %s MiB, %s s, %s shapes%n",
        SEED, cluster.heapShareBytes() >> 20, SECONDS, shapes.size());
    survives(() -> mix(shapes));
    System.out.println("outcomes " + outcomes + ", refused connections " + refusedConnections);
    assertThat(unexpected).as("errors that are not retryable").isEmpty();
    double counted = 0;
    for (int port : ports) {
      counted += metric(port, "stele_rejected_total", "TOO_MANY_CONNECTIONS");
    }
    assertThat(counted)
        .as("connections that were closed without a byte: %s", refusedConnections)
        .isGreaterThanOrEqualTo(refusedConnections.values().stream().mapToInt(it -> it).sum());
  }

  @Test
  void sixHundredLargePutsSucceedOrAreRefusedAfterABoundedWait() throws Exception {
    List<Call.Request> puts =
        IntStream.range(0, 6)
            .mapToObj(i -> "key: 'large-put/%s' value: '~%s'".formatted(i, (1 << 20) + i * 104_000))
            .map(put -> catalog.request("etcdserverpb.KV/Put", put))
            .toList();
    survives(() -> List.of(1, 12, 600).forEach(connections -> putAtOnce(puts, connections)));
    System.out.println("outcomes " + outcomes);
    assertThat(outcomes.keySet()).contains(Call.OK).isSubsetOf(Call.OK, "RESOURCE_EXHAUSTED");
  }

  private void putAtOnce(List<Call.Request> puts, int count) {
    List<Clients.Connection> connections =
        IntStream.range(0, count)
            .mapToObj(i ->
                clients.connect(ports.get(i % 3), Endpoint.Listener.ETCD, false, Behavior.NORMAL))
            .toList();
    long start = System.nanoTime();
    Function<String, String> timed =
        outcome ->
            outcome.equals(Call.OK) || System.nanoTime() - start < REJECTED_WITHIN.toNanos()
                ? outcome
                : outcome + ", late";
    IntStream.range(0, 600)
        .mapToObj(i -> connections.get(i % connections.size()).send(puts.get(i % puts.size())))
        .map(call ->
            call.outcome.thenApply(timed).completeOnTimeout("no response", 70, TimeUnit.SECONDS))
        .toList()
        .forEach(outcome -> outcomes.merge(outcome.join(), 1L, Long::sum));
    System.out.printf(
        "%s connections: all answered after %s ms%n",
        count, (System.nanoTime() - start) / 1_000_000);
    connections.forEach(Clients.Connection::close);
  }

  /** Runs {@code overload} beside a bystander. */
  private void survives(Runnable overload) throws Exception {
    List<String> harms = new ArrayList<>();
    double term = metric(ports.get(0), "stele_term");
    String addresses = String.join(",", ports.stream().map(port -> "127.0.0.1:" + port).toList());
    try (Bystander bystander = new Bystander(catalog, ports, addresses)) {
      overload.run();
      assertThat(exited()).as("nodes that exited, with seed %s", SEED).isEmpty();
      harms.addAll(bystander.finish());
    }
    for (int port : ports) {
      double elections = metric(port, "stele_term") - term;
      double backstops = metric(port, "stele_memory_backstop_total");
      System.out.printf(
          "node at %s: %s rejections for memory, %s backstops%n",
          port, metric(port, "stele_memory_rejections_total"), backstops);
      if (elections != 0 || (backstops != 0 && ownsHeap())) {
        harms.add("node at %s: %s elections, %s backstops".formatted(port, elections, backstops));
      }
    }
    assertThat(harms)
        .as("seed %s, outcomes %s, unexpected %s", SEED, outcomes, unexpected)
        .isEmpty();
  }

  private List<Long> exited() {
    return cluster.pids().stream().filter(pid -> ProcessHandle.of(pid).isEmpty()).toList();
  }

  /** Keeps every node's waves at {@link #FACTOR} times its pool, and replaces those that end. */
  private void mix(List<Shape> shapes) {
    Random random = new Random(SEED);
    List<Wave> waves = new ArrayList<>();
    long end = System.nanoTime() + TimeUnit.SECONDS.toNanos(SECONDS);
    int started = 0;
    boolean wasFull = false;
    while (System.nanoTime() - end < 0 && exited().isEmpty()) {
      List<Wave> over =
          waves.stream().filter(wave -> System.nanoTime() - wave.endNanos > 0).toList();
      over.forEach(this::end);
      waves.removeIf(wave -> over.stream().anyMatch(it -> it.held.calls() == wave.held.calls()));
      Function<Integer, Long> bytes =
          port ->
              waves.stream()
                  .filter(wave -> wave.port == port)
                  .mapToLong(wave -> wave.held.bytes())
                  .sum();
      int port = Collections.min(ports, Comparator.comparing(bytes));
      if (bytes.apply(port) < FACTOR * poolBytes) {
        started++;
        long millis = random.nextInt(MIN_WAVE_MILLIS, MAX_WAVE_MILLIS);
        Load.Held held = randomLoad(shapes, random).start(clients, port, 2 * poolBytes);
        waves.add(new Wave(port, held, System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(millis)));
      } else {
        wasFull = true;
        LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(50));
      }
    }
    waves.forEach(this::end);
    System.out.printf("%s waves%n", started);
    if (!wasFull) {
      unexpected.put("the load", "never reached " + FACTOR + " times the pool: run it for longer");
    }
  }

  private static Load randomLoad(List<Shape> shapes, Random random) {
    // Most shapes are small. The largest of a few draws favors those that need memory.
    Shape shape =
        random
            .ints(random.nextInt(1, 9), 0, shapes.size())
            .mapToObj(shapes::get)
            .max(Comparator.comparingLong(Shape::bytes))
            .orElseThrow();
    List<Boolean> versions = Load.versions(shape.endpoint());
    boolean http1 = versions.get(random.nextInt(versions.size()));
    List<Behavior> behaviors =
        Load.behaviors(shape, http1).stream().filter(it -> it != Behavior.FULL_POOL).toList();
    Behavior behavior = behaviors.get(random.nextInt(behaviors.size()));
    return new Load(
        shape.toString(),
        List.of(shape),
        behavior == Behavior.PAUSED_APPLY ? Behavior.NORMAL : behavior,
        http1);
  }

  private void end(Wave wave) {
    Load load = wave.held.load();
    Shape shape = load.shapes().get(0);
    // The metrics listener closes its oldest connection when it has too many.
    boolean mayBeCut =
        load.behavior().isSlow() || shape.endpoint().listener() == Endpoint.Listener.METRICS;
    List<Clients.Connection> connections = wave.held.connections();
    for (int i = 0; i < wave.held.calls().size(); i++) {
      Call call = wave.held.calls().get(i);
      String state = call.state();
      if (!mayBeCut
          && call.wasCut()
          && connections.get(i % connections.size()).greeting().wasRefused()) {
        refusedConnections.merge(load.toString(), i < connections.size() ? 1 : 0, Integer::sum);
        continue;
      }
      outcomes.merge(state, 1L, Long::sum);
      boolean isExpected =
          !call.outcome.isDone()
              || state.equals(Call.OK)
              || state.equals(shape.outcome())
              || call.isRetryable()
              || (mayBeCut && call.wasCut());
      if (!isExpected) {
        unexpected.computeIfAbsent(load + ": " + state, any -> call.detail());
      }
    }
    wave.held.close();
  }

  private static double metric(int port, String name) throws IOException, InterruptedException {
    return metric(port, name, "");
  }

  /** The sum of the series that have {@code label}. NaN if the node exports none. */
  static double metric(int port, String name, String label)
      throws IOException, InterruptedException {
    URI page =
        URI.create("http://127.0.0.1:" + (port + Endpoint.Listener.METRICS.offset) + "/metrics");
    return HttpClient.newBuilder()
        .version(HttpClient.Version.HTTP_1_1)
        .build()
        .send(HttpRequest.newBuilder(page).build(), BodyHandlers.ofLines())
        .body()
        .filter(line -> line.startsWith(name + " ") || line.startsWith(name + "{"))
        .filter(line -> line.contains(label))
        .mapToDouble(line -> Double.parseDouble(line.substring(line.lastIndexOf(' '))))
        .reduce(Double::sum)
        .orElse(Double.NaN);
  }
}
