// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.peer;

import dev.stele.proto.peer.v1.ConfirmTermRequest;
import dev.stele.proto.peer.v1.ConfirmTermResponse;
import dev.stele.server.port.Membership;
import dev.stele.server.port.NodeAddress;
import dev.stele.server.port.RaftIds;
import dev.stele.server.request.ServerContext;
import dev.stele.server.transport.call.PeerClient;
import java.time.Duration;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;

/** Tests the link to a peer. Every release answers without a worker thread or its disk. */
public final class PeerProbe {
  private PeerProbe() {}

  /** Why the link is down; empty if it works. */
  public static CompletableFuture<Optional<String>> send(
      ServerContext context, PeerClient peers, NodeAddress node, Duration timeout) {
    // A node that has rejoined answers only to the id of its incarnation.
    String raftId = node.id();
    for (String id :
        context.membership().repairs().map(Membership.Repairs::raftIds).orElse(Set.of())) {
      if (RaftIds.node(id).equals(node.id())) {
        raftId = id;
      }
    }
    ConfirmTermRequest request =
        ConfirmTermRequest.newBuilder()
            .setGroupId(context.peerQueries().groupId())
            .setFrom(context.selfId())
            .setTo(raftId)
            .build();
    return peers
        .<ConfirmTermResponse>ask(
            node, timeout, (stub, observer) -> stub.confirmTerm(request, observer))
        .thenApply(answer ->
            answer.response().isPresent() || answer.whyNot().contains(PeerService.DOES_NOT_VOTE)
                ? Optional.empty()
                : Optional.of(answer.whyNot()));
  }
}
