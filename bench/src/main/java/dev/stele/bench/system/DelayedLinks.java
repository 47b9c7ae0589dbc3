// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.system;

import dev.stele.server.testing.proxy.TcpProxy;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;

/**
 * Proxies that delay the traffic between the nodes of one cluster. Nodes advertise them to each
 * other, while clients call the nodes directly. Used by one thread.
 */
final class DelayedLinks implements AutoCloseable {
  private final Duration roundTrip;
  private final Map<String, TcpProxy> proxies = new HashMap<>();

  DelayedLinks(Duration roundTrip) {
    this.roundTrip = roundTrip;
  }

  /** Links without proxies. */
  static DelayedLinks none() {
    return new DelayedLinks(Duration.ZERO);
  }

  /** The address at which the other nodes reach this listener; both are {@code host:port}. */
  String to(String listener) {
    return roundTrip.isZero() ? listener : proxies.computeIfAbsent(listener, this::open).address();
  }

  boolean delays() {
    return !roundTrip.isZero();
  }

  private TcpProxy open(String listener) {
    try {
      return new TcpProxy(() -> {
        TcpProxy.Route route = TcpProxy.Route.to(listener);
        route.requests().shape(Long.MAX_VALUE, roundTrip.dividedBy(2));
        route.responses().shape(Long.MAX_VALUE, roundTrip.dividedBy(2));
        return route;
      });
    } catch (IOException e) {
      throw new UncheckedIOException("cannot open a proxy for " + listener, e);
    }
  }

  @Override
  public void close() {
    proxies.values().forEach(TcpProxy::close);
  }
}
