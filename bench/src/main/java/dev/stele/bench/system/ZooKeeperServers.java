// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.system;

import io.grpc.Channel;
import java.io.IOException;
import java.net.Socket;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.apache.zookeeper.Version;
import org.apache.zookeeper.server.quorum.QuorumPeerMain;

/** ZooKeeper, from this module's libraries. */
public record ZooKeeperServers() implements Servers {
  private static final int PORTS_PER_NODE = 10;

  @Override
  public String name() {
    return "zookeeper";
  }

  @Override
  public Optional<String> missing() {
    return Optional.empty();
  }

  @Override
  public Description describe() {
    return new Description(
        "ZooKeeper " + Version.getVersion(),
        List.of("the sample configuration, and the JVM's default flags"),
        List.of());
  }

  @Override
  public Cluster start(Path directory, int basePort, int nodes, Security security)
      throws IOException {
    List<String> shared =
        new ArrayList<>(
            List.of("tickTime=2000", "initLimit=10", "syncLimit=5", "admin.enableServer=false"));

    List<String> addresses = new ArrayList<>();
    for (int node = 0; node < nodes; node++) {
      int port = basePort + node * PORTS_PER_NODE;
      addresses.add("127.0.0.1:" + port);
      shared.add(
          "server."
              + (node + 1)
              + "=127.0.0.1:"
              + (port + 1)
              + ":"
              + (port + 2)
              + ";127.0.0.1:"
              + port);
    }
    List<ProcessCluster.Launch> launches = new ArrayList<>();
    for (int id = 1; id <= nodes; id++) {
      Path own = Files.createDirectories(directory.resolve("n" + id)).toAbsolutePath();
      Files.writeString(own.resolve("myid"), id + "\n");
      Path config = own.resolve("zoo.cfg");
      Files.writeString(config, String.join("\n", shared) + "\ndataDir=" + own + "\n");
      List<String> command =
          JavaCommand.of(Client.CURATOR, QuorumPeerMain.class, config.toString());
      launches.add(new ProcessCluster.Launch("zookeeper-" + id, command, Map.of(), own));
    }
    return new Ensemble(launches, new Endpoints(addresses, Optional.empty())).start();
  }

  /** Its channels only hold the addresses. A node that serves at all has synced with its leader. */
  private static final class Ensemble extends ProcessCluster {
    private final Endpoints endpoints;

    Ensemble(List<Launch> launches, Endpoints endpoints) {
      super(launches, endpoints, DelayedLinks.none());
      this.endpoints = endpoints;
    }

    @Override
    public Endpoints endpoints(Client client) {
      return endpoints;
    }

    @Override
    void prepare() throws IOException {
      for (int node = 0; node < endpoints.addresses().size(); node++) {
        awaitRevision(node, 0);
      }
    }

    @Override
    boolean leads(Channel node) {
      return status(node).contains("Mode: leader");
    }

    @Override
    long latestRevision(Channel node) {
      return 0;
    }

    @Override
    boolean hasRevision(Channel node, long revision) {
      return status(node).contains("Mode: ");
    }

    private static String status(Channel node) {
      URI address = URI.create("//" + node.authority());
      try (Socket socket = new Socket(address.getHost(), address.getPort())) {
        socket.setSoTimeout(1_000);
        socket.getOutputStream().write("srvr".getBytes(StandardCharsets.UTF_8));
        return new String(socket.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
      } catch (IOException notListening) {
        return "";
      }
    }
  }
}
