// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.cli.Cli;
import dev.stele.cli.Terminal;
import dev.stele.client.Keys;
import dev.stele.client.NodeStatus;
import dev.stele.client.StoreClient;
import dev.stele.client.kind.DesiredState;
import dev.stele.server.port.NodeAddress;
import dev.stele.server.testing.LocalCluster;
import java.io.ByteArrayOutputStream;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.PrintStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/** The command replaces every node of a cluster, while a client keeps working. */
@Tag("integration")
@Execution(ExecutionMode.CONCURRENT)
final class NodesReplacedTest {
  @Test
  void aSilentNewNodeIsRefusedWithinTheDefaultTimeout() throws Exception {
    try (LocalCluster cluster = LocalCluster.start(1);
        ServerSocket silent = new ServerSocket(0, 50, InetAddress.getLoopbackAddress());
        ServerSocket silentRaft = new ServerSocket(0, 50, InetAddress.getLoopbackAddress())) {
      ByteArrayOutputStream output = new ByteArrayOutputStream();

      Cli.run(
          terminal(output),
          "cluster",
          "add",
          "n1",
          "--api",
          "127.0.0.1:" + silent.getLocalPort(),
          "--raft",
          "127.0.0.1:" + silentRaft.getLocalPort(),
          "--endpoints",
          cluster.endpoints().get(0));

      assertThat(output.toString(StandardCharsets.UTF_8))
          .contains("INVALID_FIELD", "is unreachable");
    }
  }

  @Test
  void aClientOutlivesTheNodesThatItWasConfiguredWith() throws InterruptedException {
    try (LocalCluster cluster = LocalCluster.start(3);
        StoreClient client =
            StoreClient.builder()
                .endpoints(String.join(",", cluster.endpoints()))
                .requestTimeout(Duration.ofSeconds(30))
                .build()) {
      for (int old = 0; old < 3; old++) {
        put(client, old);
        NodeAddress next = cluster.address(cluster.startNewcomer());
        // Asked at a node that stays, or came: new clients need one that there is.
        String endpoint = cluster.endpoints().get(old + 1);
        ByteArrayOutputStream output = new ByteArrayOutputStream();
        int code =
            Cli.run(
                terminal(output),
                "cluster",
                "replace",
                "n" + old,
                "--with",
                next.id(),
                "--api",
                next.api(),
                "--raft",
                next.raft(),
                "--wait",
                "60s",
                "--timeout=30s",
                "--endpoints",
                endpoint);
        assertThat(code).as(output.toString(StandardCharsets.UTF_8)).isZero();
        cluster.node(old).awaitStopped();
        put(client, old);
      }
      assertThat(client.cluster().status().join().nodes())
          .extracting(NodeStatus::id)
          .containsExactly("n3", "n4", "n5");
    }
  }

  /** Not the system's: its standard output is this JVM's channel to Maven. */
  private static Terminal terminal(OutputStream output) {
    PrintStream out = new PrintStream(output, true, StandardCharsets.UTF_8);
    return new Terminal(
        out,
        out,
        InputStream.nullInputStream(),
        Map.of(),
        Path.of("").toAbsolutePath(),
        false,
        Terminal.system().stores());
  }

  private static void put(StoreClient client, int replicas) {
    client.facts().put(Keys.desired("prod/web"), DesiredState.replicas(replicas)).join();
    assertThat(client.facts().get(Keys.desired("prod/web")).join().fact()).isPresent();
  }
}
