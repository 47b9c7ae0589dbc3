// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.memory;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;

/**
 * Calls of one listener that are held at the same time, spread over several callers.
 *
 * @param shapes take turns
 */
record Load(String name, List<Shape> shapes, Behavior behavior, boolean http1) {
  private static final int HTTP2_CONNECTIONS = 8;
  private static final int HTTP1_CONNECTIONS = 200;
  private static final int METRICS_CONNECTIONS = 60;
  private static final int CALL_OVERHEAD_BYTES = 2_000;
  private static final int MAX_CALLS = 1_000;

  /** Admin calls are expensive, and never come in thousands. */
  private static final int ADMIN_CALLS = 8;

  /** The calls in flight. Closing them disconnects their clients. */
  record Held(Load load, List<Clients.Connection> connections, List<Call> calls, long bytes)
      implements AutoCloseable {
    Map<String, Long> outcomes() {
      return calls.stream()
          .collect(Collectors.groupingBy(Call::state, TreeMap::new, Collectors.counting()));
    }

    /** Grows while responses arrive, but hardly with the progress notifications of watches. */
    long progress() {
      return calls.stream()
          .mapToLong(call -> (call.isAnswered() ? 1 : 0) + (call.receivedBytes.get() >> 12))
          .sum();
    }

    /** Whether the node could respond to a call, but has not begun to. */
    boolean awaitsResponses() {
      return load.behavior != Behavior.SLOW_REQUEST
          && load.behavior != Behavior.PAUSED_APPLY
          && !calls.stream().allMatch(Call::isAnswered);
    }

    @Override
    public void close() {
      connections.forEach(Clients.Connection::close);
    }
  }

  /** Starts calls that send and receive about {@code bytes} in total. */
  Held start(Clients clients, int port, long bytes) {
    Endpoint.Listener listener = shapes.get(0).endpoint().listener();
    int maxConnections =
        listener == Endpoint.Listener.METRICS
            ? METRICS_CONNECTIONS
            : http1 ? HTTP1_CONNECTIONS : HTTP2_CONNECTIONS;
    // An unfinished HTTP/1.1 request cannot be followed by another one.
    boolean pipelines = listener != Endpoint.Listener.METRICS && behavior == Behavior.SLOW_RESPONSE;
    int maxCalls = http1 && !pipelines ? maxConnections : MAX_CALLS;
    List<Clients.Connection> connections = new ArrayList<>();
    List<Call> calls = new ArrayList<>();
    long total = 0;
    for (int round = 0; round < MAX_CALLS && calls.size() < maxCalls; round++) {
      for (Shape shape : shapes) {
        long size = shape.bytes() + CALL_OVERHEAD_BYTES;
        boolean hasItsShare = round * size >= bytes / shapes.size();
        if (hasItsShare
            || calls.size() >= maxCalls
            || (round >= ADMIN_CALLS && shape.sample().has("admin"))) {
          continue;
        }
        if (connections.size() < maxConnections) {
          connections.add(clients.connect(port, listener, http1, behavior));
        }
        calls.add(
            connections.get(calls.size() % maxConnections).send(shape.requests().apply(round)));
        total += size;
      }
    }
    return new Held(this, connections, calls, total);
  }

  /** Whether to use HTTP/1.1, for each version of HTTP that {@code endpoint} serves. */
  static List<Boolean> versions(Endpoint endpoint) {
    if (endpoint.listener() == Endpoint.Listener.METRICS) {
      return List.of(true);
    }
    return endpoint.grpc() ? List.of(false) : List.of(false, true);
  }

  /** The behaviors with which a node holds calls of {@code shape}. */
  static List<Behavior> behaviors(Shape shape, boolean http1) {
    return Arrays.stream(Behavior.values())
        .filter(behavior -> behavior != Behavior.NORMAL || shape.lasts())
        .filter(behavior ->
            (behavior != Behavior.UNREAD_SOCKET && behavior != Behavior.FULL_POOL)
                || (!http1 && shape.bytes() > 50_000 && !shape.isGenerated()))
        .toList();
  }

  @Override
  public String toString() {
    return name + " " + behavior + (http1 ? " http1" : "");
  }
}
