// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.etcd;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.cli.Main;
import dev.stele.server.testing.FreePorts;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** etcd's supervisors count the exit code 143 as a failure. */
@Tag("integration")
final class EtcdServeSignalTest {
  @TempDir Path directory;

  @Test
  void sigtermExitsWithZeroWhileTheMemberWaitsForItsPeers() throws Exception {
    int port = FreePorts.findRow(7);
    String own = "http://127.0.0.1:" + port;
    String client = "http://127.0.0.1:" + (port + 6);
    Path log = directory.resolve("log");
    ProcessBuilder builder =
        new ProcessBuilder(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "-XX:TieredStopAtLevel=1",
                "-XX:+UseSerialGC",
                "-cp",
                System.getProperty("java.class.path"),
                Main.class.getName(),
                "etcd",
                "serve",
                "--name=a",
                "--data-dir=" + directory.resolve("data"),
                "--listen-client-urls=" + client,
                "--advertise-client-urls=" + client,
                "--listen-peer-urls=" + own,
                "--initial-advertise-peer-urls=" + own,
                "--initial-cluster=a=" + own + ",b=http://127.0.0.1:" + (port + 3),
                "--initial-cluster-state=existing",
                "--api-port-offset=2")
            .redirectErrorStream(true)
            .redirectOutput(log.toFile());
    builder.environment().remove("NOTIFY_SOCKET");
    builder.environment().put("STELE_CLUSTER_SECRET", "sixteen-characters-or-more");

    try (ServerSocket silentPeer =
        new ServerSocket(port + 5, 1, InetAddress.getLoopbackAddress())) {
      silentPeer.setSoTimeout(60_000);
      Process member = builder.start();
      try (Socket call = silentPeer.accept()) {
        call.setSoTimeout(60_000);
        assertThat(call.getInputStream().read()).as("the start of a request").isNotNegative();
        member.destroy();
        assertThat(member.waitFor(60, TimeUnit.SECONDS)).isTrue();
        assertThat(member.exitValue()).as(Files.readString(log)).isZero();
      } finally {
        member.destroyForcibly();
      }
    }
  }
}
