// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.relay;

import com.google.common.util.concurrent.Uninterruptibles;
import dev.stele.proto.peer.v1.EntriesResponse;
import dev.stele.proto.peer.v1.NodeResponse;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.stream.Stream;

/**
 * Regularly asks the nodes that a relay does not follow for their status, which has their settings
 * for callers. Only the feed thread calls {@link #responses}.
 */
final class NodeSurvey implements AutoCloseable {
  private static final Duration EVERY = Duration.ofSeconds(30);
  private static final Duration TIMEOUT = Duration.ofSeconds(3);

  private final RelaySetup setup;
  private final Map<Upstream, Future<NodeResponse>> asked = new ConcurrentHashMap<>();
  private long askedNanos;
  private boolean closed;

  NodeSurvey(RelaySetup setup) {
    this.setup = setup;
    askedNanos = setup.ticker().nanos() - EVERY.toNanos();
  }

  /**
   * The responses since the last call.
   *
   * @param followed the address from which {@code latest} came
   * @param waits whether to wait until every node has responded or timed out
   */
  List<NodeResponse> responses(String followed, EntriesResponse latest, boolean waits) {
    if (setup.ticker().nanos() - askedNanos >= EVERY.toNanos()) {
      askedNanos = setup.ticker().nanos();
      Stream.concat(
              setup.upstreams().stream(),
              latest.getNodesList().stream().map(node -> node.getClient()))
          .distinct()
          .filter(address -> !address.isEmpty() && !address.equals(followed))
          .forEach(address -> ask(address, latest.getGroupId()));
    }
    List<NodeResponse> responses = new ArrayList<>();
    asked.forEach((node, status) -> {
      if (waits || status.isDone()) {
        try {
          responses.add(Uninterruptibles.getUninterruptibly(status));
        } catch (ExecutionException unreachable) {
          // Its last report stays in force.
        }
        node.close();
        asked.remove(node);
      }
    });
    return responses;
  }

  private synchronized void ask(String address, String groupId) {
    if (!closed) {
      Upstream node = new Upstream(address, setup);
      asked.put(node, node.status(groupId, TIMEOUT));
    }
  }

  /** Also ends a wait. */
  @Override
  public synchronized void close() {
    closed = true;
    asked.keySet().forEach(Upstream::close);
  }
}
