// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.peer;

import dev.stele.proto.peer.v1.NodeResponse;
import dev.stele.server.port.NodeAddress;
import dev.stele.server.port.PeerIdentity;
import dev.stele.server.request.ServerContext;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Asks every voter, learner and listed relay whether it supports a feature level. One that does not
 * respond objects too, because it may run an older release.
 *
 * <p>A node may join, or restart with a lower maximum, between the survey and the log entry. It
 * then stops before it applies that entry.
 */
public final class LevelSurvey {
  private final ServerContext context;
  private final NodeStatusReader statuses;

  public LevelSurvey(ServerContext context, NodeStatusReader statuses) {
    this.context = context;
    this.statuses = statuses;
  }

  /** What keeps the cluster from {@code level}, with the next steps. Empty if all support it. */
  public CompletableFuture<Optional<String>> objections(int level, long deadlineNanos) {
    Map<String, CompletableFuture<Optional<NodeResponse>>> asked =
        appliers().stream()
            .collect(
                Collectors.toMap(
                    NodeAddress::id,
                    node -> statuses.read(node, deadlineNanos).thenApply(it -> it.response())));
    return CompletableFuture.allOf(asked.values().toArray(CompletableFuture[]::new))
        .thenApply(_ ->
            // Listed again, because a node that has joined in the meantime was not asked.
            appliers().stream()
                .map(NodeAddress::id)
                .flatMap(id ->
                    objection(
                        id,
                        Optional.ofNullable(asked.get(id)).flatMap(CompletableFuture::join),
                        level)
                        .stream())
                .reduce((some, next) -> some + "; " + next));
  }

  private List<NodeAddress> appliers() {
    return Stream.concat(context.nodes().stream(), new RelayRoster(context).list().stream())
        .toList();
  }

  private static Optional<String> objection(String id, Optional<NodeResponse> response, int level) {
    boolean isRelay = PeerIdentity.isRelay(id);
    String who = isRelay ? "relay " + id.substring(PeerIdentity.RELAY.length()) : "node " + id;
    if (response.isEmpty()) {
      return Optional.of(
          who
              + " does not respond ("
              + (isRelay
                  ? "check its relay.advertise; a stopped relay counts for "
                      + RelayRoster.TTL.toSeconds()
                      + " s)"
                  : "start it, or run 'stele cluster remove " + id + "')"));
    }
    int supported = response.get().getStatus().getMaxFeatureLevel();
    return supported >= level
        ? Optional.empty()
        : Optional.of(
            "%s supports levels up to %s (restart it without node.max-feature-level, on the latest release)"
                .formatted(who, supported));
  }
}
