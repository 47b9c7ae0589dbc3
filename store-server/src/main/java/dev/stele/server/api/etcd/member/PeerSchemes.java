// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.etcd.member;

import dev.stele.proto.etcd.Member;
import dev.stele.proto.peer.v1.EtcdMemberResponse;
import dev.stele.proto.peer.v1.EtcdPeerTls;
import dev.stele.server.api.etcd.EtcdErrors;
import dev.stele.server.api.etcd.EtcdLeader;
import dev.stele.server.port.NodeAddress;
import dev.stele.server.request.CallResult;
import dev.stele.server.request.ServerContext;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/**
 * Decides whether a member may get a peer URL whose scheme differs from its own or from those of
 * the others. A member with https uses TLS with every peer, so all of them need a certificate.
 */
public final class PeerSchemes {
  /** The cluster secret of members with https that were given none. */
  public static final String PUBLIC_SECRET = "peer-certificates-authenticate-the-nodes";

  /** How running members get a secret without losing the quorum. */
  public static final String SECRET_STEPS =
      "restart each member with https and STELE_CLUSTER_SECRET_FILE, a file with the line "
          + PUBLIC_SECRET
          + ". Then rotate that secret: see docs/operations/rotate-credentials.md#cluster-secret";

  private final ServerContext context;
  private final EtcdMembers members;
  private final MemberFacts facts;

  PeerSchemes(ServerContext context, EtcdMembers members) {
    this.context = context;
    this.members = members;
    this.facts = new MemberFacts(context);
  }

  /**
   * Fails, with the step that is missing, unless the member {@code id} can have {@code url}.
   *
   * @param id empty for a new member
   */
  CompletableFuture<CallResult<Boolean>> check(String id, PeerUrl url, long deadlineNanos) {
    Map<String, Member> recorded = facts.read();
    boolean isConfigured = context.node(id).isPresent();
    boolean differs =
        context.nodes().stream()
            .filter(node -> !isConfigured || node.id().equals(id))
            .anyMatch(node -> facts.hasHttps(recorded.get(node.id())) != url.isEncrypted());
    if (!differs || (isConfigured && context.nodes().size() == 1)) {
      return CallResult.now(true);
    }
    if (!url.isEncrypted() && context.identity().secrets().contains(PUBLIC_SECRET)) {
      throw EtcdErrors.invalid("a peer URL with http needs a cluster secret: " + SECRET_STEPS);
    }
    if (url.isEncrypted()) {
      // The others' responses would not show this, but look like a problem of their own.
      require(members.ownName(), members.ownTls(), true);
    }
    Map<NodeAddress, CompletableFuture<Optional<EtcdMemberResponse>>> asked = new LinkedHashMap<>();
    context.nodes().forEach(node -> asked.put(node, members.ask(node, deadlineNanos)));
    return EtcdLeader.then(
        CompletableFuture.allOf(asked.values().toArray(CompletableFuture[]::new))
            .thenCompose(all -> CallResult.now(true)),
        all -> {
          asked.forEach((node, response) -> {
            // The member itself may be down for its restart.
            boolean mayLackTls =
                url.isEncrypted()
                    && !node.id().equals(id)
                    && !facts.hasHttps(recorded.get(node.id()));
            check(node, response.join(), url, mayLackTls);
          });
          return CallResult.now(true);
        });
  }

  private void check(
      NodeAddress node, Optional<EtcdMemberResponse> response, PeerUrl url, boolean mustRespond) {
    if (response.isEmpty()) {
      if (mustRespond) {
        throw EtcdErrors.invalid(
            "the member at %s does not respond, so it may lack a peer certificate: start it or remove it first"
                .formatted(node.raft()));
      }
      return;
    }
    String name = response.get().getName();
    require(name, response.get().getPeerTls(), url.isEncrypted());
    if (url.isEncrypted()
        && !node.id().equals(context.selfId())
        && context.tls().to(node).isEmpty()) {
      throw EtcdErrors.invalid(
          ("member %s cannot reach member %s with TLS, and has logged why: give both the same"
                  + " --peer-trusted-ca-file, and retry in 10 s")
              .formatted(members.ownName(), name));
    }
  }

  private static void require(String name, EtcdPeerTls tls, boolean needsCertificate) {

    if (needsCertificate && tls == EtcdPeerTls.ETCD_PEER_TLS_OFF) {
      throw EtcdErrors.invalid(
          ("member %s has no usable peer certificate: first restart each member with its current"
                  + " URLs, --peer-cert-file, --peer-key-file and --peer-trusted-ca-file")
              .formatted(name));
    }
  }
}
