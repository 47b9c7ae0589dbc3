// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.memory;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.base.Throwables;
import dev.stele.client.Keys;
import dev.stele.client.LeaseHandle;
import dev.stele.client.LeaseOptions;
import dev.stele.client.PutOptions;
import dev.stele.client.Selector;
import dev.stele.client.StoreClient;
import dev.stele.client.kind.KindPolicy;
import dev.stele.jepsen.cluster.Launcher;
import dev.stele.jepsen.cluster.ProcessCluster;
import dev.stele.server.testing.FreePorts;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * One node with the default settings serves thousands of Java clients that stay connected. Each
 * sends 1 MiB, and holds a lease and a watch. {@code -Dclients.count} changes their number.
 */
@Tag("long")
final class ManyClientsIT {
  private static final int CLIENTS = Integer.getInteger("clients.count", 3_000);

  /** A client has a dozen file descriptors, so one process cannot hold them all. */
  private static final int CLIENTS_PER_PROCESS = 750;

  private static final String SIGNAL = "load/signal";
  private static final String DONE = "done";

  @TempDir Path directory;

  @Test
  void noneFailsAndANewClientIsServed() throws Exception {
    int port = FreePorts.findRow(MeasuredNode.PORTS);
    Launcher launcher = new Launcher(Path.of("..", "stele").toAbsolutePath());
    List<Process> groups = new ArrayList<>();
    try (ProcessCluster cluster = new ProcessCluster(launcher, directory, port).withOneNode()) {
      cluster.start();
      try (StoreClient admin = Client.connect(cluster.endpoints())) {
        admin
            .facts()
            .put(Keys.kind("load"), KindPolicy.bytes().withMaxBodyBytes(Client.PUT_BYTES))
            .join();
      }
      for (int first = 0; first < CLIENTS; first += CLIENTS_PER_PROCESS) {
        groups.add(
            start(cluster.endpoints(), first, Math.min(CLIENTS, first + CLIENTS_PER_PROCESS)));
      }
      awaitAll(groups);
      double connections = SaturationIT.metric(port, "stele_api_connections", "");
      double bytes = SaturationIT.metric(port, "stele_memory_used_bytes", "\"clients\"");
      System.out.printf("%.0f connections, %.1f MiB reserved%n", connections, bytes / (1 << 20));
      assertThat(connections).isGreaterThanOrEqualTo(CLIENTS);

      try (Client newcomer = new Client(cluster.endpoints(), CLIENTS)) {
        newcomer.put(SIGNAL, 1).join();
        newcomer.check();
      }
      for (Process group : groups) {
        group.outputWriter(UTF_8).append('\n').flush();
      }
      awaitAll(groups);
      assertThat(SaturationIT.metric(port, "stele_memory_rejections_total", "")).isZero();
      assertThat(SaturationIT.metric(port, "stele_memory_backstop_total", "")).isZero();
      assertThat(SaturationIT.metric(port, "stele_rejected_total", "TOO_MANY_CONN")).isZero();
    } finally {
      groups.forEach(group -> group.destroyForcibly().onExit().join());
    }
  }

  private static Process start(String endpoint, int first, int end) throws IOException {
    return new ProcessBuilder(
            Path.of(System.getProperty("java.home"), "bin", "java").toString(),
            "-Xmx1g",
            "-Xss256k",
            "-XX:+UseSerialGC",
            "-XX:TieredStopAtLevel=1",
            // Pools would keep buffers for each of the thousands of threads.
            "-Dio.netty.allocator.type=unpooled",
            "-cp",
            System.getProperty("java.class.path"),
            Client.class.getName(),
            endpoint,
            "" + first,
            "" + end)
        .redirectErrorStream(true)
        .start();
  }

  private static void awaitAll(List<Process> groups) throws Exception {
    List<CompletableFuture<String>> outcomes =
        groups.stream()
            .map(group -> CompletableFuture.supplyAsync(() -> outcome(group), ManyClientsIT::spawn))
            .toList();
    for (CompletableFuture<String> outcome : outcomes) {
      assertThat(outcome.get(15, TimeUnit.MINUTES)).isEqualTo(DONE);
    }
  }

  private static void spawn(Runnable task) {
    new Thread(task).start();
  }

  /** {@link #DONE}, or all output of a process that has ended. */
  private static String outcome(Process group) {
    StringBuilder output = new StringBuilder();
    boolean done =
        group
            .inputReader(UTF_8)
            .lines()
            .anyMatch(line -> !output.append(line).append('\n').isEmpty() && line.equals(DONE));
    return done ? DONE : output.toString();
  }

  /** A client with its lease and its watch. */
  static final class Client implements AutoCloseable {
    private static final int PUTS = 8;
    private static final int PUT_BYTES = (1 << 20) / PUTS;
    private static final Duration TTL = Duration.ofMinutes(2);
    private static final Duration TIMEOUT = Duration.ofMinutes(1);

    private final StoreClient store;
    private final String key;
    private final LeaseHandle lease;
    private final CompletableFuture<Void> signalled = new CompletableFuture<>();

    Client(String endpoint, int number) {
      store = connect(endpoint);
      key = "load/client/" + number;
      lease = store.leases().acquire("client-" + number, LeaseOptions.ttl(TTL)).join();
      Object unused =
          store
              .watch(Selector.prefix(SIGNAL))
              .fromInitialState()
              .start(batch -> batch.events().forEach(event -> signalled.complete(null)));
      CompletableFuture<?>[] puts = new CompletableFuture<?>[PUTS];
      for (int i = 0; i < PUTS; i++) {
        puts[i] = put(key, PUT_BYTES);
      }
      CompletableFuture.allOf(puts).join();
    }

    /** The timeouts are long, because thousands of clients share the machine with the node. */
    static StoreClient connect(String endpoint) {
      return StoreClient.builder()
          .endpoints(endpoint)
          .requestTimeout(TIMEOUT)
          .connectTimeout(TIMEOUT)
          .build();
    }

    CompletableFuture<?> put(String to, int bytes) {
      return store.facts().raw().put(Keys.bytes(to), new byte[bytes], PutOptions.none());
    }

    /** Throws unless the watch has seen the signal, the lease is held, and a put succeeds. */
    void check() {
      signalled.orTimeout(1, TimeUnit.MINUTES).join();
      put(key, 1).join();
      assertThat(lease.lost()).as("the loss of the lease of %s", key).isNotDone();
    }

    @Override
    public void close() {
      store.close();
    }

    /** Starts a range of clients, and checks them after a line of input. Ends with its input. */
    public static void main(String[] args) throws IOException {
      Thread.currentThread()
          .setUncaughtExceptionHandler((thread, failure) -> {
            System.out.println(Throwables.getStackTraceAsString(failure));
            System.exit(1);
          });
      BufferedReader input = new BufferedReader(new InputStreamReader(System.in, UTF_8));
      List<Client> clients = new ArrayList<>();
      for (int i = Integer.parseInt(args[1]); i < Integer.parseInt(args[2]); i++) {
        clients.add(new Client(args[0], i));
      }
      System.out.println(DONE);
      if (input.readLine() != null) {
        clients.forEach(Client::check);
        System.out.println(DONE);
        input.readLine();
      }
      System.exit(0);
    }
  }
}
