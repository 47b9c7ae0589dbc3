// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.sandbox;

import dev.stele.server.testing.proxy.LinkDirection;
import dev.stele.server.testing.proxy.TcpProxy;
import dev.stele.server.testing.proxy.TcpProxy.Route;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/**
 * A network that needs no privileges: all nodes are on loopback, with a proxy for each pair. A node
 * finds the others by name, and its own hosts file resolves each name to that pair's proxy. So
 * links can be cut individually, although all nodes use the same names.
 *
 * <p>A cut link holds back what was sent, and delivers it when it is healed, like TCP after packet
 * loss. A link can also have a bandwidth limit and a delay, which need no kernel support.
 */
public final class LoopbackNetwork implements Network {
  /** The variable with the first half of all addresses, for processes in the sandbox. */
  static final String PREFIX = "STELE_JEPSEN_PREFIX";

  /** The caller's number in the addresses that the nodes themselves listen at. */
  private static final int NOBODY = 0;

  /** Added to the last byte of the addresses of a node that has moved. */
  private static final int MOVED = 100;

  private static final int PROBE_MILLIS = 1_000;
  private static final byte[] PROBE =
      "GET /livez HTTP/1.0\r\n\r\n".getBytes(StandardCharsets.US_ASCII);

  private final String prefix;
  private final Path folder;
  private final String localNames;
  private final Map<Link, LinkDirection> directions = new HashMap<>();
  private final Map<Link, List<TcpProxy>> proxies = new HashMap<>();
  private final Set<Link> moved = new HashSet<>();
  private final Set<Link> used = ConcurrentHashMap.newKeySet();

  /** What happens when a process looks up a node's name. */
  public enum Lookups {
    SUCCEED,
    FAIL,
    HANG
  }

  /** One direction between two nodes. */
  private record Link(int from, int to) {}

  private LoopbackNetwork(String prefix, Path folder) throws IOException {
    this.localNames = localNames();
    this.prefix = prefix;
    this.folder = folder;
  }

  static LoopbackNetwork create(int nodes, Map<String, String> environment) throws IOException {
    String prefix = Objects.requireNonNull(environment.get(PREFIX));
    LoopbackNetwork network = new LoopbackNetwork(prefix, Sandbox.root(environment));
    for (int to = 1; to <= nodes; to++) {
      network.open(HARNESS, to);
      for (int from = 1; from <= nodes; from++) {
        if (from != to) {
          network.open(from, to);
        }
      }
    }
    for (int node = 1; node <= nodes; node++) {
      network.lookups(node, Lookups.SUCCEED);
    }
    return network;
  }

  /** The hosts file of {@code from}. */
  static String names(String prefix, int from) throws IOException {
    return localNames() + nodeNames(prefix, from, Set.of());
  }

  private static String localNames() throws IOException {
    return "127.0.0.1 localhost\n127.0.0.1 " + InetAddress.getLocalHost().getHostName() + "\n";
  }

  private static String nodeNames(String prefix, int from, Set<Link> moved) {
    StringBuilder names = new StringBuilder();
    for (int node = 1; node < MOVED; node++) {
      Link link = new Link(node == from ? NOBODY : from, node);
      names.append(address(prefix, link, moved)).append(' ').append(name(node)).append('\n');
    }
    return names.toString();
  }

  /** Sets the outcome of the lookups of {@code from}, which may be the harness. */
  public void lookups(int from, Lookups outcome) throws IOException {
    HostsFile file = new HostsFile(hosts(from));
    switch (outcome) {
      case SUCCEED -> file.write(localNames + nodeNames(prefix, from, moved));
      case FAIL -> file.write(localNames);
      case HANG -> file.hang();
    }
  }

  /**
   * Gives {@code to} a new address for {@code from}, and closes the old one with its connections.
   */
  public void move(int from, int to) throws IOException {
    Link link = new Link(from, to);
    Objects.requireNonNull(proxies.remove(link)).forEach(TcpProxy::close);
    if (!moved.remove(link)) {
      moved.add(link);
    }
    used.remove(link);
    open(from, to);
    lookups(from, Lookups.SUCCEED);
  }

  /** Whether {@code from} has connected to the current address of {@code to}. */
  public boolean hasConnected(int from, int to) {
    return used.contains(new Link(from, to));
  }

  /** The option with which a JVM resolves names by this file only. */
  static String javaOption(Path hosts) {
    return "-Djdk.net.hosts.file=" + hosts;
  }

  private Path hosts(int node) {
    return folder.resolve(node == HARNESS ? "hosts" : "hosts-" + node);
  }

  /** A user's program learns these names too. For it, they must not lead to any real host. */
  private static String name(int node) {
    return "n" + node + ".invalid";
  }

  private static String address(String prefix, Link link, Set<Link> moved) {
    return prefix + "." + link.from() + "." + (link.to() + (moved.contains(link) ? MOVED : 0));
  }

  private void open(int from, int to) throws IOException {
    LinkDirection there =
        directions.computeIfAbsent(new Link(from, to), link -> new LinkDirection());
    LinkDirection back =
        directions.computeIfAbsent(new Link(to, from), link -> new LinkDirection());
    Link link = new Link(from, to);
    for (int port : List.of(API_PORT, RAFT_PORT, HTTP_PORT, ETCD_PORT)) {
      Route route = new Route(new InetSocketAddress(address(to), port), there, back);
      TcpProxy proxy =
          new TcpProxy(
              new InetSocketAddress(address(prefix, link, moved), port),
              () -> {
                used.add(link);
                return route;
              });
      proxies.computeIfAbsent(link, any -> new ArrayList<>()).add(proxy);
    }
  }

  @Override
  public String host(int node) {
    return name(node);
  }

  @Override
  public String address(int node) {
    return address(prefix, new Link(NOBODY, node), Set.of());
  }

  @Override
  public List<String> at(int node, List<String> command) {
    return command;
  }

  @Override
  public String javaOptions(int node) {
    return javaOption(hosts(node));
  }

  @Override
  public void cut(int from, int to) {
    Objects.requireNonNull(directions.get(new Link(from, to))).cut();
  }

  @Override
  public void heal() {
    directions.values().forEach(LinkDirection::heal);
  }

  /** Heals one direction. */
  public void heal(int from, int to) {
    Objects.requireNonNull(directions.get(new Link(from, to))).heal();
  }

  /**
   * Limits each direction of each link between two nodes. Healing does not remove the limits, and
   * clients are not affected.
   */
  public void shape(long bitsPerSecond, Duration roundTrip) {
    directions.forEach((link, direction) -> {
      if (link.from() != HARNESS && link.to() != HARNESS) {
        direction.shape(bitsPerSecond, roundTrip.dividedBy(2));
      }
    });
  }

  @Override
  public boolean connects(int from, int to) {
    try (Socket socket = new Socket()) {
      socket.setSoTimeout(PROBE_MILLIS);
      socket.connect(
          new InetSocketAddress(address(prefix, new Link(from, to), moved), HTTP_PORT),
          PROBE_MILLIS);
      socket.getOutputStream().write(PROBE);
      return socket.getInputStream().read() >= 0;
    } catch (IOException silent) {
      return false;
    }
  }
}
