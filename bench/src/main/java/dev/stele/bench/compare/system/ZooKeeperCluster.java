// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.compare.system;

import dev.stele.bench.compare.Cluster;
import dev.stele.bench.compare.Names;
import dev.stele.bench.compare.system.LeaderChannels.Leaders;
import dev.stele.bench.compare.system.NodeProcesses.Launch;
import dev.stele.bench.compare.system.ZooKeeperDriver.LeaderFirst;
import dev.stele.bench.compare.system.ZooKeeperDriver.Session;
import dev.stele.bench.load.Driver;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.KeeperException;
import org.apache.zookeeper.ZooDefs;
import org.apache.zookeeper.data.Stat;
import org.jspecify.annotations.Nullable;

/**
 * Three QuorumPeerMain processes: server i listens for clients at base + 10·i, and for quorum and
 * election traffic at the next two ports.
 */
public final class ZooKeeperCluster implements Cluster {
  private static final int SERVERS = 3;
  private static final int PORT_STEP = 10;
  private static final Duration START_BOUND = Duration.ofSeconds(60);
  private static final String HOST = InetAddress.getLoopbackAddress().getHostAddress();
  private static final String HEAP = "-Xmx1000m";

  private final int basePort;
  private final NodeProcesses nodes;
  private final ZxidMarker marker = new ZxidMarker();

  private ZooKeeperCluster(int basePort, NodeProcesses nodes) {
    this.basePort = basePort;
    this.nodes = nodes;
  }

  static ZooKeeperCluster start(Path directory, int basePort)
      throws IOException, InterruptedException {
    List<Launch> launches = new ArrayList<>();
    for (int server = 0; server < SERVERS; server++) {
      launches.add(launch(directory.resolve("s" + server), server, basePort));
    }
    ZooKeeperCluster cluster = new ZooKeeperCluster(basePort, new NodeProcesses(launches));
    boolean serving = false;
    try {
      cluster.nodes.startAll();
      for (int server = 0; server < SERVERS; server++) {
        InetSocketAddress address = cluster.address(server);
        cluster.nodes.await(
            server, "serving", START_BOUND, () -> ServerState.ask(address).isPresent());
      }
      serving = true;
      return cluster;
    } finally {
      if (!serving) {
        cluster.close();
      }
    }
  }

  private static Launch launch(Path folder, int server, int basePort) throws IOException {
    Path data = folder.resolve("data");
    Files.createDirectories(data);
    Files.writeString(data.resolve("myid"), Integer.toString(server + 1));
    Path config = folder.resolve("zoo.cfg");
    Files.writeString(config, config(data, server, basePort));
    Path logging = folder.resolve("logback.xml");
    // Like ZooKeeper's own configuration: without one, Logback would write every detail.
    Files.writeString(
        logging,
        "<configuration><appender name='OUT' class='ch.qos.logback.core.ConsoleAppender'><encoder>"
            + "<pattern>%d %-5p [%t:%C{1}@%L] - %m%n</pattern></encoder></appender>"
            + "<root level='INFO'><appender-ref ref='OUT'/></root></configuration>");
    List<String> command =
        List.of(
            Path.of(System.getProperty("java.home"), "bin", "java").toString(),
            HEAP,
            "-Dlogback.configurationFile=" + logging,
            "-cp",
            ServerClassPath.text(),
            "org.apache.zookeeper.server.quorum.QuorumPeerMain",
            config.toString());
    return new Launch("zookeeper-s" + server, command, "ZOO", Map.of(), folder);
  }

  private static String config(Path data, int server, int basePort) {
    StringBuilder text = new StringBuilder("tickTime=2000\ninitLimit=10\nsyncLimit=5\n");
    text.append("dataDir=").append(data).append('\n');
    text.append("clientPort=").append(port(basePort, server, 0)).append('\n');
    text.append("clientPortAddress=").append(HOST).append('\n');
    text.append("maxClientCnxns=0\nadmin.enableServer=false\n4lw.commands.whitelist=srvr\n");
    for (int each = 0; each < SERVERS; each++) {
      text.append(
          String.format(
              Locale.ROOT,
              "server.%d=%s:%d:%d%n",
              each + 1,
              HOST,
              port(basePort, each, 1),
              port(basePort, each, 2)));
    }
    return text.toString();
  }

  private static int port(int basePort, int server, int offset) {
    return basePort + PORT_STEP * server + offset;
  }

  private InetSocketAddress address(int server) {
    return new InetSocketAddress(InetAddress.getLoopbackAddress(), port(basePort, server, 0));
  }

  private List<InetSocketAddress> addresses() {
    return IntStream.range(0, SERVERS).mapToObj(this::address).toList();
  }

  @Override
  public List<Long> pids() {
    return nodes.pids();
  }

  @Override
  public int leader() throws IOException {
    return Leaders.await(
        "ZooKeeper",
        SERVERS,
        server -> ServerState.ask(address(server)).filter(ServerState::leads).isPresent());
  }

  @Override
  public Driver connect(int connections) throws IOException {
    return new ZooKeeperDriver(addresses(), connections, leader());
  }

  @Override
  public List<String> newClient() throws IOException {
    String endpoints =
        addresses().stream()
            .map(address -> address.getHostString() + ":" + address.getPort())
            .collect(Collectors.joining(","));
    return List.of(Names.ZOOKEEPER, endpoints, Integer.toString(leader()));
  }

  @Override
  public void kill(int node) throws InterruptedException {
    nodes.kill(node);
    List<InetSocketAddress> others = new ArrayList<>(addresses());
    others.remove(node);
    marker.connect(others);
  }

  @Override
  public void startAgain(int node) throws IOException, InterruptedException {
    long acknowledged = marker.mark();
    nodes.start(node);
    nodes.await(
        node,
        "up to date",
        START_BOUND,
        () ->
            ServerState.ask(address(node))
                .filter(state -> state.zxid() >= acknowledged)
                .isPresent());
  }

  @Override
  public void close() {
    marker.close();
    nodes.close();
  }

  /**
   * The state of a server, as it reports it.
   *
   * @param zxid of the last transaction that its reads include
   */
  record ServerState(boolean leads, long zxid) {
    private static final int TIMEOUT_MILLIS = 1_000;
    private static final String MODE = "Mode: ";
    private static final String ZXID = "Zxid: 0x";

    /** Empty if it does not serve. */
    static Optional<ServerState> ask(InetSocketAddress address) {
      try (Socket socket = new Socket()) {
        socket.setSoTimeout(TIMEOUT_MILLIS);
        socket.connect(address, TIMEOUT_MILLIS);
        socket.getOutputStream().write("srvr".getBytes(StandardCharsets.US_ASCII));
        socket.getOutputStream().flush();
        byte[] answer = socket.getInputStream().readAllBytes();
        return parse(new String(answer, StandardCharsets.US_ASCII));
      } catch (IOException silent) {
        return Optional.empty();
      }
    }

    static Optional<ServerState> parse(String answer) {
      String mode = "";
      long zxid = -1;
      for (String line : answer.lines().toList()) {
        if (line.startsWith(MODE)) {
          mode = line.substring(MODE.length());
        } else if (line.startsWith(ZXID)) {
          zxid = Long.parseUnsignedLong(line.substring(ZXID.length()), 16);
        }
      }
      return mode.isEmpty() || zxid < 0
          ? Optional.empty()
          : Optional.of(new ServerState(mode.equals("leader"), zxid));
    }
  }

  /**
   * Makes a write to get a zxid after everything that was acknowledged: no read gives a reliable
   * one. Its session is opened early, so that {@link #mark} takes only one write.
   */
  static final class ZxidMarker implements AutoCloseable {
    private static final int TRIES = 50;
    private static final long PAUSE_MILLIS = 100;

    private @Nullable Session session;

    synchronized void connect(List<InetSocketAddress> servers) {
      close();
      session = new Session(new LeaderFirst(servers, 0));
    }

    /** Writes, and returns the zxid. */
    synchronized long mark() throws IOException, InterruptedException {
      Session open = session;
      if (open == null) {
        throw new IOException("no server was killed");
      }
      for (int attempt = 1; ; attempt++) {
        try {
          Stat stat = new Stat();
          open.zooKeeper()
              .create(
                  "/mark-",
                  new byte[0],
                  ZooDefs.Ids.OPEN_ACL_UNSAFE,
                  CreateMode.PERSISTENT_SEQUENTIAL,
                  stat);
          return stat.getCzxid();
        } catch (KeeperException e) {
          if (attempt == TRIES) {
            throw new IOException("cannot write a marker", e);
          }
          Thread.sleep(PAUSE_MILLIS);
        }
      }
    }

    @Override
    public synchronized void close() {
      if (session != null) {
        session.close();
        session = null;
      }
    }
  }
}
