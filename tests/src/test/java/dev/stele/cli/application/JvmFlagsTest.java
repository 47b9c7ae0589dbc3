// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.application;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.client.FactKey;
import dev.stele.client.Selector;
import dev.stele.client.StoreClient;
import dev.stele.client.kind.Kinds;
import dev.stele.client.replica.Replica;
import dev.stele.server.boot.StartException;
import dev.stele.server.boot.StoreServer;
import dev.stele.server.boot.config.StoreConfig;
import dev.stele.server.testing.FreePorts;
import dev.stele.server.testing.LocalCluster;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** What a program prints on a JVM that restricts native access and {@code Unsafe}. */
@Tag("integration")
final class JvmFlagsTest {
  private static final Duration TIMEOUT = Duration.ofSeconds(30);

  @TempDir private Path directory;

  record Machine(String zone, int cpus) {}

  /** Writes, locks and caches, and then starts a replica from the cache alone. */
  static final class Client {
    private Client() {}

    public static void main(String[] arguments) throws Exception {
      var machines = Kinds.json("machine", Machine.class);
      FactKey<Machine> key = FactKey.of(machines, "a");
      try (StoreClient store =
          StoreClient.builder().endpoints(arguments[0]).requestTimeout(TIMEOUT).build()) {
        store.facts().declare(machines).join();
        store.facts().put(key, new Machine("eu", 8)).join();
        store.lock("deploy").hold().close();
        read(store, Path.of(arguments[1]), key);
      }
      try (StoreClient cutOff = StoreClient.connect(arguments[2])) {
        System.out.println("cached " + read(cutOff, Path.of(arguments[1]), key));
      }
    }

    private static Machine read(StoreClient store, Path cache, FactKey<Machine> key)
        throws Exception {
      try (Replica replica = store.replica(Selector.prefix("machine/")).cache(cache).start()) {
        replica.awaitReady(TIMEOUT);
        return replica.get(key).orElseThrow().body();
      }
    }
  }

  /** Starts a node twice, as a supervisor would. */
  static final class Node {
    private Node() {}

    public static void main(String[] arguments) {
      StoreConfig config =
          StoreConfig.builder()
              .dataDir(Path.of(arguments[0]))
              .ports(Integer.parseInt(arguments[1]))
              .build();
      for (int attempt = 1; attempt <= 2; attempt++) {
        try {
          StoreServer.start(config).close();
        } catch (StartException e) {
          System.out.println("attempt " + attempt + ": " + e.getMessage());
        }
      }
    }
  }

  @Test
  void aClientWithDefaultFlagsPrintsNoWarningOfTheJvm() throws Exception {
    try (LocalCluster cluster = LocalCluster.start(1)) {
      String closed = "127.0.0.1:" + FreePorts.find();
      String output =
          run(List.of(), Client.class, cluster.endpoints().get(0), directory.toString(), closed);
      assertThat(output).contains("cached Machine[zone=eu, cpus=8]").doesNotContain("WARNING:");
    }
  }

  @ParameterizedTest
  @CsvSource({
    "--illegal-native-access=deny, --enable-native-access=ALL-UNNAMED",
    "--sun-misc-unsafe-memory-access=deny, --sun-misc-unsafe-memory-access=allow"
  })
  void aNodeNamesTheFlagThatItNeeds(String denial, String remedy) throws Exception {
    String port = Integer.toString(FreePorts.findRow(3));
    assertThat(run(List.of(denial), Node.class, directory.toString(), port).lines())
        .filteredOn(line -> line.startsWith("attempt "))
        .hasSize(2)
        .allMatch(line -> line.endsWith("Start it with " + remedy));
  }

  private static String run(List<String> flags, Class<?> main, String... arguments)
      throws IOException, InterruptedException {
    List<String> command = new ArrayList<>();
    command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
    command.add("-XX:TieredStopAtLevel=1");
    command.addAll(flags);
    command.addAll(List.of("-cp", System.getProperty("java.class.path"), main.getName()));
    command.addAll(List.of(arguments));
    Process java = new ProcessBuilder(command).redirectErrorStream(true).start();
    try {
      String output = new String(java.getInputStream().readAllBytes(), UTF_8);
      assertThat(java.waitFor()).as(output).isZero();
      return output;
    } finally {
      java.destroyForcibly();
    }
  }
}
