// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.demo;

import dev.stele.server.testing.proxy.LinkDirection;
import dev.stele.server.testing.proxy.TcpProxy;
import dev.stele.server.testing.proxy.TcpProxy.Route;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/** Windows has no SIGSTOP, so this cuts a controller off from the nodes instead. Thread-safe. */
final class WindowsSupervisor implements Supervisor {
  private final Path folder;
  private final List<TcpProxy> proxies = new ArrayList<>();
  private final Map<String, LinkDirection> links = new HashMap<>();

  WindowsSupervisor(Path folder) {
    this.folder = folder;
  }

  @Override
  public void mind(long pid) {
    // Only close() deletes the directory, and all processes have exited by then.
  }

  @Override
  public synchronized String endpointsFor(String controller, String nodes) throws IOException {
    LinkDirection link = link(controller);
    List<String> endpoints = new ArrayList<>();
    for (String node : nodes.split(",", -1)) {
      InetSocketAddress server = Route.to(node).server();
      TcpProxy proxy = new TcpProxy(() -> new Route(server, link, link));
      proxies.add(proxy);
      endpoints.add(proxy.address());
    }
    return String.join(",", endpoints);
  }

  private synchronized LinkDirection link(String controller) {
    return links.computeIfAbsent(controller, name -> new LinkDirection());
  }

  @Override
  public void stop(String controller, long pid) {
    link(controller).cut();
  }

  @Override
  public void wake(String controller, long pid) {
    link(controller).heal();
  }

  @Override
  public String fault() {
    return "cut off from the network";
  }

  @Override
  public synchronized void close() throws IOException {
    proxies.forEach(TcpProxy::close);
    try (Stream<Path> all = Files.walk(folder)) {
      for (Path path : all.sorted(Comparator.reverseOrder()).toList()) {
        Files.delete(path);
      }
    }
  }
}
