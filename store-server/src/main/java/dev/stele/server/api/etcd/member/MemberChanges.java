// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.etcd.member;

import dev.stele.proto.etcd.Member;
import dev.stele.proto.etcd.MemberAddRequest;
import dev.stele.proto.etcd.MemberAddResponse;
import dev.stele.proto.etcd.MemberPromoteRequest;
import dev.stele.proto.etcd.MemberPromoteResponse;
import dev.stele.proto.etcd.MemberRemoveRequest;
import dev.stele.proto.etcd.MemberRemoveResponse;
import dev.stele.proto.etcd.MemberUpdateRequest;
import dev.stele.proto.etcd.MemberUpdateResponse;
import dev.stele.server.api.etcd.EtcdError;
import dev.stele.server.api.etcd.EtcdErrors;
import dev.stele.server.api.etcd.EtcdHeaders;
import dev.stele.server.api.etcd.EtcdLeader;
import dev.stele.server.api.etcd.EtcdLeader.Operation;
import dev.stele.server.common.NodeTls;
import dev.stele.server.core.model.FeatureLevels;
import dev.stele.server.core.model.Reason;
import dev.stele.server.port.Membership;
import dev.stele.server.port.NodeAddress;
import dev.stele.server.request.AdminLog;
import dev.stele.server.request.Call;
import dev.stele.server.request.CallResult;
import dev.stele.server.request.Failure;
import dev.stele.server.request.InFlightLimit;
import dev.stele.server.request.LeaderCall.Repeat;
import dev.stele.server.request.ReadConsistency;
import dev.stele.server.request.RefusedException;
import dev.stele.server.request.RequestLayer;
import dev.stele.server.request.ServerContext;
import dev.stele.tls.HostNodeIds;
import io.grpc.Status;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * Serves etcd's member changes. etcd adds a member before it runs, and Stele only afterwards, so
 * MemberAdd writes a fact from which {@link MemberReconciler} continues.
 */
public final class MemberChanges {
  /** As many as the Raft configuration can have. */
  private static final int MAX_MEMBERS = 9;

  private final RequestLayer requests;
  private final ServerContext context;
  private final EtcdHeaders headers;
  private final EtcdMembers members;
  private final MemberFacts facts;
  private final PeerSchemes schemes;
  private final Operation<MemberAddRequest, MemberAddResponse> additions;
  private final Operation<MemberPromoteRequest, MemberPromoteResponse> promotions;
  private final Operation<MemberRemoveRequest, MemberRemoveResponse> removals;

  private final Operation<MemberUpdateRequest, MemberUpdateResponse> updates;

  /** Concurrent additions would not see each other's URLs. */
  private final InFlightLimit adding = new InFlightLimit(1);

  public MemberChanges(
      RequestLayer requests, EtcdLeader leader, EtcdHeaders headers, EtcdMembers members) {
    this.requests = requests;
    this.context = requests.context();
    this.headers = headers;
    this.members = members;
    this.facts = new MemberFacts(context);
    this.schemes = new PeerSchemes(context, members);
    additions =
        leader.operation(
            "MemberAdd",
            MemberAddRequest.getDefaultInstance(),
            MemberAddResponse.getDefaultInstance(),
            (call, request) ->
                requests.atLeader(call, Repeat.NEVER, () -> addAlone(call, request)));
    promotions =
        leader.operation(
            "MemberPromote",
            MemberPromoteRequest.getDefaultInstance(),
            MemberPromoteResponse.getDefaultInstance(),
            (call, request) ->
                requests.atLeader(
                    call, Repeat.NEVER, () -> fresh(call, () -> promoteHere(call, request))));
    updates =
        leader.operation(
            "MemberUpdate",
            MemberUpdateRequest.getDefaultInstance(),
            MemberUpdateResponse.getDefaultInstance(),
            (call, request) ->
                requests.atLeader(
                    call, Repeat.NEVER, () -> fresh(call, () -> updateHere(call, request))));
    removals =
        leader.operation(
            "MemberRemove",
            MemberRemoveRequest.getDefaultInstance(),
            MemberRemoveResponse.getDefaultInstance(),
            (call, request) ->
                requests.atLeader(
                    call, Repeat.NEVER, () -> fresh(call, () -> removeHere(call, request))));
  }

  public CompletableFuture<CallResult<MemberAddResponse>> add(Call call, MemberAddRequest request) {
    requireServed("add");
    return EtcdLeader.then(
        additions.call(call, request),
        added ->
            context
                .readIndex()
                .atLeast(added.getHeader().getRevision(), call.deadlineNanos())
                .thenCompose(listedHere ->
                    CallResult.now(added.toBuilder().setHeader(headers.at(0)).build())));
  }

  public CompletableFuture<CallResult<MemberPromoteResponse>> promote(
      Call call, MemberPromoteRequest request) {
    requireServed("promote");
    return EtcdLeader.then(
        promotions.call(call, request),
        done -> CallResult.now(done.toBuilder().setHeader(headers.at(0)).build()));
  }

  public CompletableFuture<CallResult<MemberRemoveResponse>> remove(
      Call call, MemberRemoveRequest request) {
    requireServed("remove");
    return EtcdLeader.then(
        removals.call(call, request),
        done -> CallResult.now(done.toBuilder().setHeader(headers.at(0)).build()));
  }

  /** Start scripts set the same URL at every restart, which succeeds at any feature level. */
  public CompletableFuture<CallResult<MemberUpdateResponse>> update(
      Call call, MemberUpdateRequest request) {
    requireServed("replace");
    return fresh(
        call,
        () -> {
          NodeAddress node = target(request);
          PeerUrl url = firstUrl(request.getPeerURLsList());
          if (all().contains(node)
              && facts.hasHttps(facts.read().get(node.id())) == url.isEncrypted()) {
            return updated();
          }
          EtcdErrors.requireLevel(context.store().meta(), FeatureLevels.MEMBER_UPDATES);

          return EtcdLeader.then(
              EtcdLeader.then(
                  schemes.check(node.id(), url, call.deadlineNanos()),
                  allowed -> updates.call(call, request)),
              done -> CallResult.now(done.toBuilder().setHeader(headers.at(0)).build()));
        });
  }

  private NodeAddress target(MemberUpdateRequest request) {
    String id = find(request.getID());
    NodeAddress node = firstUrl(request.getPeerURLsList()).node(id);
    requireFreePorts(node);
    return node;
  }

  private CompletableFuture<CallResult<MemberUpdateResponse>> updateHere(
      Call call, MemberUpdateRequest request) {
    NodeAddress node = target(request);
    Membership.Change move = new Membership.Move(node);
    PeerUrl url = firstUrl(request.getPeerURLsList());
    Map<String, Member> recorded = facts.read();
    if (!recorded.containsKey(node.id()) || context.node(node.id()).isPresent()) {
      return EtcdLeader.then(
          EtcdLeader.then(
              change(call, move, EtcdError.TIMEOUT), done -> list(call, node.id(), url)),
          written -> updated());
    }
    Member moved = recorded.get(node.id()).toBuilder().setPeerURLs(0, url.toString()).build();
    if ((url.isEncrypted()
            || context.tls().mode() == NodeTls.Mode.REQUIRE
            || !MemberFacts.withHttps(recorded).isEmpty())
        && !HostNodeIds.matches(node.id(), List.of(PeerUrl.of(node, true).host()))) {
      // Its peers accept a certificate for another host only once the Raft log has that host.
      throw EtcdErrors.invalid(
          "this member has not started yet, so its host cannot change: remove the member and add it again");
    }
    return EtcdLeader.then(
        facts.put(node.id(), moved, call.deadlineNanos()),
        written -> {
          AdminLog.changed(call.caller().principal(), move);
          return updated();
        });
  }

  /** Records the scheme of {@code url}, which the Raft configuration does not have. */
  private CompletableFuture<CallResult<Boolean>> list(Call call, String id, PeerUrl url) {
    Member member = facts.read().getOrDefault(id, Member.getDefaultInstance());
    return facts.hasHttps(member) == url.isEncrypted()
        ? CallResult.now(true)
        : facts.put(id, facts.listedAt(member, url), call.deadlineNanos());
  }

  private CompletableFuture<CallResult<MemberUpdateResponse>> updated() {
    return CallResult.now(
        MemberUpdateResponse.newBuilder()
            .setHeader(headers.at(0))
            .addAllMembers(members.known())
            .build());
  }

  /** Other nodes have ids and ports that do not follow from a peer URL. */
  private void requireServed(String command) {
    if (members.ownName().isEmpty()) {
      throw new RefusedException(
          EtcdErrors.verbatim(
              Reason.INVALID_FIELD,
              Status.Code.UNIMPLEMENTED,
              "stele: this node was not started with 'stele etcd serve': use 'stele cluster "
                  + command
                  + "'"));
    }
    EtcdErrors.requireLevel(context.store().meta(), FeatureLevels.ETCD_MEMBERS);
  }

  /** A new leader may not have applied the last change yet. */
  private <R> CompletableFuture<CallResult<R>> fresh(
      Call call, Supplier<CompletableFuture<CallResult<R>>> step) {
    return EtcdLeader.then(
        requests.reads().read(call, new ReadConsistency.Linearizable(), snapshot -> true),
        confirmed -> step.get());
  }

  private CompletableFuture<CallResult<MemberAddResponse>> addAlone(
      Call call, MemberAddRequest request) {
    if (!adding.tryTake()) {
      return CallResult.now(EtcdError.TOO_MANY_REQUESTS.failure());
    }
    return EtcdLeader.then(
            EtcdLeader.then(CallResult.now(true), taken -> checkScheme(call, request)),
            allowed -> fresh(call, () -> addHere(call, request)))
        .whenComplete((result, thrown) -> adding.giveBack());
  }

  private CompletableFuture<CallResult<Boolean>> checkScheme(Call call, MemberAddRequest request) {
    return schemes.check("", firstUrl(request.getPeerURLsList()), call.deadlineNanos());
  }

  private CompletableFuture<CallResult<MemberAddResponse>> addHere(
      Call call, MemberAddRequest request) {
    PeerUrl url = firstUrl(request.getPeerURLsList());
    NodeAddress node = url.newNode(UUID.randomUUID().toString());
    requireRoom(node);
    Member member =
        Member.newBuilder()
            .setID(EtcdHeaders.memberId(node.id()))
            .addPeerURLs(url.toString())
            .setIsLearner(request.getIsLearner())
            .build();
    return EtcdLeader.then(
        facts.put(node.id(), member, call.deadlineNanos()),
        written -> {
          AdminLog.changed(
              call.caller().principal(), new Membership.Add(node, member.getIsLearner()));
          return CallResult.now(
              MemberAddResponse.newBuilder()
                  .setHeader(headers.current())
                  .setMember(member)
                  .addAllMembers(members.known())
                  .build());
        });
  }

  /** A node has one address, so further URLs are ignored. */
  private PeerUrl firstUrl(List<String> urls) {
    return urls.stream()
        .findFirst()
        .flatMap(facts::peerUrl)
        .orElseThrow(EtcdError.MEMBER_BAD_URLS::exception);
  }

  private void requireFreePorts(NodeAddress node) {
    for (NodeAddress other : all()) {
      if (other.id().equals(node.id())) {
        continue;
      }
      if (other.raft().equals(node.raft())) {
        throw EtcdError.PEER_URL_EXISTS.exception();
      }
      if (other.api().equals(node.raft()) || other.raft().equals(node.api())) {
        throw EtcdErrors.invalid(
            "the new member needs %s and %s, but another uses %s and %s: choose another peer port"
                .formatted(node.raft(), node.api(), other.raft(), other.api()));
      }
    }
  }

  private void requireRoom(NodeAddress node) {
    requireFreePorts(node);
    if (all().size() >= MAX_MEMBERS) {
      throw EtcdErrors.invalid(
          "the cluster has the maximum of " + MAX_MEMBERS + " members: remove one first");
    }
  }

  private List<NodeAddress> all() {
    return Stream.concat(context.nodes().stream(), facts.pending(facts.read()).stream()).toList();
  }

  private String find(long memberId) {
    return all().stream()
        .map(NodeAddress::id)
        .filter(id -> EtcdHeaders.memberId(id) == memberId)
        .findFirst()
        .orElseThrow(EtcdError.MEMBER_NOT_FOUND::exception);
  }

  /** Succeeds for a voter too: a promotion can complete after its caller was told to retry. */
  private CompletableFuture<CallResult<MemberPromoteResponse>> promoteHere(
      Call call, MemberPromoteRequest request) {
    String id = find(request.getID());
    if (context.node(id).isEmpty()) {
      throw EtcdError.LEARNER_NOT_READY.exception();
    }
    return EtcdLeader.then(
        change(call, new Membership.Promote(id), EtcdError.LEARNER_NOT_READY),
        done ->
            CallResult.now(
                MemberPromoteResponse.newBuilder().addAllMembers(members.known()).build()));
  }

  private CompletableFuture<CallResult<MemberRemoveResponse>> removeHere(
      Call call, MemberRemoveRequest request) {
    String id = find(request.getID());
    Membership.Change removal = new Membership.Remove(id);
    CompletableFuture<CallResult<Boolean>> removed;
    if (context.node(id).isPresent()) {
      removed =
          EtcdLeader.then(
              change(call, removal, EtcdError.TIMEOUT),
              done -> facts.delete(id, call.deadlineNanos()));
    } else {
      // The change only cancels an addition that may be in progress.
      removed =
          EtcdLeader.then(
              facts.delete(id, call.deadlineNanos()),
              deleted ->
                  change(call, removal, EtcdError.TIMEOUT)
                      .thenApply(result ->
                          context.node(id).isEmpty() ? new CallResult.Given<>(true) : result));
    }
    return EtcdLeader.then(
        removed,
        done ->
            CallResult.now(
                MemberRemoveResponse.newBuilder().addAllMembers(members.known()).build()));
  }

  /**
   * @param unfinished the error if the change needs more time than the call has
   */
  private CompletableFuture<CallResult<Boolean>> change(
      Call call, Membership.Change change, EtcdError unfinished) {
    // The rest of the time is for the response.
    long deadlineNanos = call.deadlineNanos() - call.remainingNanos() / 4;
    return context
        .membership()
        .change(change, deadlineNanos)
        .thenCompose(outcome ->
            switch (outcome) {
              case Membership.Refused refused ->
                  CallResult.now(Failure.of(refused.reason(), refused.message()));
              case Membership.Waiting _ -> CallResult.now(unfinished.failure());
              case Membership.Done _ -> {
                AdminLog.changed(call.caller().principal(), change);
                yield CallResult.now(true);
              }
            });
  }
}
