// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.common;

import dev.stele.server.port.Ticker;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;

/**
 * The clients that have made some type of call. A client counts as present until its connection
 * closes, which covers every stream, and keeps locks and clocks off its later calls. Thread-safe.
 */
public final class RecentClients {
  private static final int ROW_BYTES = 320;
  private static final int METHOD_BYTES = 48;

  private final Ticker ticker;
  private final Map<Object, Use> connected = new ConcurrentHashMap<>();
  private final RecentTable<Client, SortedSet<String>> closed;

  /** What tells clients apart that have no identity. */
  public record Client(String caller, String host, String protocol, String userAgent) {}

  /**
   * A client and the methods that it has called.
   *
   * @param age the time since its last connection closed; zero if it {@code isConnected}
   */
  public record Seen(Client client, SortedSet<String> methods, boolean isConnected, Duration age) {}

  private record Use(Client client, Set<String> methods) {}

  RecentClients(Ticker ticker) {
    this.ticker = ticker;
    closed = new RecentTable<>(ticker);
  }

  /**
   * Records a call. Returns false, and records nothing, if {@code connection} was not opened.
   *
   * @param method one of a fixed set of names
   */
  public boolean called(Object connection, String method) {
    Use use = connected.get(connection);
    if (use != null && !use.methods().contains(method)) {
      use.methods().add(method);
    }
    return use != null;
  }

  /** Records the first call of a connection. Run the result when that closes. */
  public Runnable opened(Object connection, Client client, String method) {
    connected
        .computeIfAbsent(connection, first -> new Use(client, ConcurrentHashMap.newKeySet(2)))
        .methods()
        .add(method);
    return () -> close(connection);
  }

  private synchronized void close(Object connection) {
    Use use = connected.remove(connection);
    if (use == null) {
      return;
    }
    Client client = use.client();
    SortedSet<String> methods = new TreeSet<>(use.methods());
    SortedSet<String> earlier = closed.get(client);
    if (earlier != null) {
      methods.addAll(earlier);
    }
    int chars = client.caller().length() + client.host().length() + client.userAgent().length();
    closed.put(client, methods, ROW_BYTES + chars + METHOD_BYTES * methods.size());
  }

  /** The clients that are connected, or were in the last {@code period}. */
  public synchronized List<Seen> within(Duration period) {
    Map<Client, Seen> all = new HashMap<>();
    for (Use use : connected.values()) {
      all.computeIfAbsent(use.client(), it -> new Seen(it, new TreeSet<>(), true, Duration.ZERO))
          .methods()
          .addAll(use.methods());
    }
    long now = ticker.nanos();
    closed.forEach(
        period,
        row -> {
          Duration age = Duration.ofNanos(now - row.seenNanos());
          all.computeIfAbsent(row.key(), it -> new Seen(it, new TreeSet<>(), false, age))
              .methods()
              .addAll(row.value());
        });
    return new ArrayList<>(all.values());
  }

  /** Whether no client of the last {@code period} was dropped for lack of space. */
  public synchronized boolean covers(Duration period) {
    return closed.covers(period);
  }

  synchronized void expire() {
    closed.expire();
  }
}
