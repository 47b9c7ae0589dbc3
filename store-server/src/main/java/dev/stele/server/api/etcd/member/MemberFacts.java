// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.etcd.member;

import com.google.protobuf.InvalidProtocolBufferException;
import dev.stele.proto.etcd.Member;
import dev.stele.server.api.etcd.EtcdError;
import dev.stele.server.common.NodeTls;
import dev.stele.server.core.auth.Principal;
import dev.stele.server.core.command.CallerCommand;
import dev.stele.server.core.command.Refusal;
import dev.stele.server.core.command.Txn;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.EtcdKeys;
import dev.stele.server.core.model.Fact;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.KeyRange;
import dev.stele.server.port.CommandLog.Proposal;
import dev.stele.server.port.NodeAddress;
import dev.stele.server.port.StateStore;
import dev.stele.server.request.CallResult;
import dev.stele.server.request.Failure;
import dev.stele.server.request.ServerContext;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * What etcd's member list has beyond the Raft configuration, as one fact for each node id. Its body
 * is a {@link Member}. The name and the client URLs are empty until the node has started.
 *
 * <p>A pending member has one peer URL. Any other has two, of which only the schemes count: the one
 * that is listed, and the one with which it was last seen running. So a MemberUpdate holds until
 * the member restarts with another scheme. Releases up to 1.1.0 record neither, and no client URLs.
 */
final class MemberFacts {
  private static final KeyRange ALL = KeyRange.prefix(Bytes.utf8(EtcdKeys.MEMBER_PREFIX));

  private final ServerContext context;

  MemberFacts(ServerContext context) {
    this.context = context;
  }

  /** The facts that this node has applied, by node id. */
  SortedMap<String, Member> read() {
    SortedMap<String, Member> members = new TreeMap<>();
    try (StateStore.Snapshot snapshot = context.store().snapshot()) {
      snapshot.scan(
          ALL,
          row -> {
            if (row instanceof Fact fact) {
              String id = fact.key().toString().substring(EtcdKeys.MEMBER_PREFIX.length());
              members.put(id, parse(fact.body()));
            }
            return true;
          });
    }
    return members;
  }

  /** An admin can write any body with a native client. The leader replaces or deletes that. */
  private static Member parse(Bytes body) {
    try {
      return Member.parseFrom(body.unsafeArray());
    } catch (InvalidProtocolBufferException e) {
      return Member.getDefaultInstance();
    }
  }

  /** Whether a member's peer URL has https. Without a record, it has this node's scheme. */
  boolean hasHttps(@Nullable Member member) {
    return (member == null || member.getPeerURLsCount() == 0)
        ? context.tls().mode() == NodeTls.Mode.REQUIRE
        : isHttps(member.getPeerURLs(0));
  }

  /** The ids of the members that are recorded with https. */
  static Set<String> withHttps(Map<String, Member> facts) {
    return facts.entrySet().stream()
        .filter(it -> it.getValue().getPeerURLsCount() > 0 && isHttps(it.getValue().getPeerURLs(0)))
        .map(Map.Entry::getKey)
        .collect(Collectors.toSet());
  }

  /** {@code member} after a MemberUpdate to {@code url}. */
  Member listedAt(Member member, PeerUrl url) {
    String running =
        member.getPeerURLsCount() == 2
            ? member.getPeerURLs(1)
            : new PeerUrl(hasHttps(member), url.host(), url.port(), url.apiOffset()).toString();
    return withUrls(member, url.toString(), running);
  }

  /** {@code member} after it was seen running with {@code url}. */
  static Member runningAt(Member member, PeerUrl url) {
    return member.getPeerURLsCount() == 2 && isHttps(member.getPeerURLs(1)) == url.isEncrypted()
        ? member
        : withUrls(member, url.toString(), url.toString());
  }

  private static Member withUrls(Member member, String listed, String running) {
    return member.toBuilder().clearPeerURLs().addPeerURLs(listed).addPeerURLs(running).build();
  }

  private static boolean isHttps(String url) {
    return url.startsWith("https:");
  }

  /** Parses the peer URL of a member of this cluster. Empty if it is invalid. */
  Optional<PeerUrl> peerUrl(String text) {
    int offset =
        context.nodes().stream()
            .findFirst()
            .map(node -> PeerUrl.of(node, false).apiOffset())
            .orElse(PeerUrl.DEFAULT_API_OFFSET);
    return PeerUrl.parse(text).map(url -> url.withApiOffset(offset)).filter(PeerUrl::hasApiPort);
  }

  /** The members that were added, and are not in the Raft configuration yet. */
  List<NodeAddress> pending(Map<String, Member> facts) {
    List<NodeAddress> pending = new ArrayList<>();
    facts.forEach((id, member) -> {
      if (member.getName().isEmpty()
          && member.getPeerURLsCount() == 1
          && context.node(id).isEmpty()) {
        peerUrl(member.getPeerURLs(0)).ifPresent(url -> pending.add(url.node(id)));
      }
    });
    return pending;
  }

  /** Only at the leader. */
  CompletableFuture<CallResult<Boolean>> put(String id, Member member, long deadlineNanos) {
    Bytes body = Bytes.wrap(member.toByteArray());
    return propose(new Txn.Operation.PutFact(key(id), body, Optional.empty()), deadlineNanos);
  }

  /** Only at the leader. */
  CompletableFuture<CallResult<Boolean>> delete(String id, long deadlineNanos) {
    return propose(new Txn.Operation.DeleteFacts(KeyRange.single(key(id))), deadlineNanos);
  }

  private static Key key(String id) {
    return Key.of(EtcdKeys.MEMBER_PREFIX + id);
  }

  private CompletableFuture<CallResult<Boolean>> propose(Txn.Operation write, long deadlineNanos) {
    Txn txn = new Txn(List.of(), List.of(write), List.of(), List.of());
    return context
        .log()
        .propose(CallerCommand.of(Principal.STORE, txn, context.store().meta()), deadlineNanos)
        .thenCompose(proposal ->
            switch (proposal) {
              case Proposal.NotProposed no -> CallResult.now(Failure.of(no.reason(), no.message()));
              case Proposal.Unknown _ -> CallResult.now(EtcdError.TIMEOUT.failure());
              case Proposal.Decided(Refusal refusal) -> CallResult.now(Failure.of(refusal));
              case Proposal.Decided _ -> CallResult.now(true);
            });
  }
}
