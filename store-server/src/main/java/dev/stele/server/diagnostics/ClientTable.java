// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.diagnostics;

import dev.stele.proto.v1.ClientsResponse;
import dev.stele.proto.v1.ConnectedClient;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** Groups connections into clients, and keeps the heaviest and busiest. */
final class ClientTable {
  static final int LISTED_MAX = 100;

  private static final Comparator<ConnectedClient> BUSIEST_FIRST =
      // A stalled client makes no calls, but may hold a lot of memory.
      Comparator.<ConnectedClient>comparingLong(client -> client.getMemoryBytes() >> 20)
          .thenComparingLong(ConnectedClient::getCallsPerMinute)
          .thenComparingLong(client -> client.getReceivedBytes() + client.getSentBytes())
          .reversed();

  private final Map<List<String>, ConnectedClient> groups = new HashMap<>();

  void add(ConnectedClient client) {
    groups.merge(
        List.of(
            client.getNode(),
            client.getCaller(),
            client.getHost(),
            client.getProtocol(),
            client.getUserAgent()),
        client,
        ClientTable::sum);
  }

  private static ConnectedClient sum(ConnectedClient one, ConnectedClient other) {
    return one.toBuilder()
        .setConnections(one.getConnections() + other.getConnections())
        .setAgeMillis(Math.max(one.getAgeMillis(), other.getAgeMillis()))
        .setCalls(one.getCalls() + other.getCalls())
        .setCallsPerMinute(one.getCallsPerMinute() + other.getCallsPerMinute())
        .setRejected(one.getRejected() + other.getRejected())
        .setReceivedBytes(one.getReceivedBytes() + other.getReceivedBytes())
        .setSentBytes(one.getSentBytes() + other.getSentBytes())
        .setWatchStreams(one.getWatchStreams() + other.getWatchStreams())
        .setMemoryBytes(one.getMemoryBytes() + other.getMemoryBytes())
        .build();
  }

  /** Adds the memory that is charged to identities, and not to their connections. */
  void addMemory(Map<String, Long> byCaller) {
    groups.replaceAll((key, client) ->
        client.toBuilder()
            .setMemoryBytes(client.getMemoryBytes() + byCaller.getOrDefault(client.getCaller(), 0L))
            .build());
  }

  /** This node's connections, merged with the lists of other nodes. */
  ClientsResponse.Builder mergedWith(List<ClientsResponse> others) {
    others.forEach(other -> other.getClientsList().forEach(this::add));
    long omitted = others.stream().mapToLong(ClientsResponse::getOmitted).sum();
    return ClientsResponse.newBuilder()
        .addAllClients(groups.values().stream().sorted(BUSIEST_FIRST).limit(LISTED_MAX).toList())
        .setOmitted(omitted + Math.max(0, groups.size() - LISTED_MAX));
  }
}
