// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.google.common.reflect.Reflection;
import com.google.common.util.concurrent.ListenableFuture;
import dev.stele.proto.peer.v1.BelongingRequest;
import dev.stele.proto.peer.v1.BelongingResponse;
import dev.stele.proto.peer.v1.ConfirmTermRequest;
import dev.stele.proto.peer.v1.ConfirmTermResponse;
import dev.stele.proto.peer.v1.ConfirmedIndexRequest;
import dev.stele.proto.peer.v1.ConfirmedIndexResponse;
import dev.stele.proto.peer.v1.NodeRequest;
import dev.stele.proto.peer.v1.NodeResponse;
import dev.stele.proto.peer.v1.PeerGrpc;
import dev.stele.proto.peer.v1.RejoinQuery;
import dev.stele.proto.peer.v1.WatchersRequest;
import dev.stele.proto.peer.v1.WatchersResponse;
import dev.stele.proto.v1.NodeStatus;
import dev.stele.proto.v1.WatchSelector;
import dev.stele.proto.v1.WatcherStanding;
import dev.stele.server.core.auth.Share;
import dev.stele.server.core.command.EntryEffects;
import dev.stele.server.core.model.FeatureLevels;
import dev.stele.server.core.model.Reason;
import dev.stele.server.core.model.StoreMeta;
import dev.stele.server.lifecycle.Event;
import dev.stele.server.port.LogPosition;
import dev.stele.server.port.Membership.Repairs;
import dev.stele.server.port.Moves;
import dev.stele.server.port.NodeAddress;
import dev.stele.server.port.PeerQueries;
import dev.stele.server.port.Witness;
import dev.stele.server.watch.NamedWatchers.Seat;
import dev.stele.server.watch.Selector;
import dev.stele.server.watch.WatcherName;
import dev.stele.server.watch.WatcherRegistry;
import io.grpc.stub.MetadataUtils;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("integration")
final class PeerServiceTest {
  /** As many as a node holds. */
  private static final int HELD_MAX_CALLS = 256;

  private TestNode node;
  private PeerGrpc.PeerBlockingStub peer;

  @BeforeEach
  void start() throws IOException {
    connect(TestNode.formed("n1"));
  }

  private void connect(TestNode started) {
    node = started;
    peer =
        PeerGrpc.newBlockingStub(node.channel())
            .withInterceptors(
                MetadataUtils.newAttachHeadersInterceptor(
                    RawCall.peerHeaders("n2", TestNode.SECRET)));
  }

  @AfterEach
  void stop() {
    node.close();
  }

  private static ConfirmTermRequest.Builder query() {
    return ConfirmTermRequest.newBuilder()
        .setGroupId(TestNode.GROUP)
        .setFrom("n2")
        .setTo("n1")
        .setTerm(7);
  }

  @Test
  void onlyALeaderOfTheSameRestoreSupersedesANode() {
    long own = TestNode.CLUSTER.epoch();
    assertThat(supersedes(RejoinQuery.newBuilder().setEpoch(own))).isTrue();
    assertThat(supersedes(RejoinQuery.newBuilder())).as("release 0.5.0").isTrue();
    assertThat(supersedes(RejoinQuery.newBuilder().setEpoch(own - 1))).isFalse();
  }

  @Test
  void noLeaderSupersedesANodeThatWasJustRestored() throws IOException {
    node.close();
    connect(new TestNode("n1"));
    node.store.commit(
        new LogPosition(1, 3),
        EntryEffects.none(StoreMeta.EMPTY.withFeatureLevel(FeatureLevels.TIMED_EPOCHS)));
    assertThat(supersedes(RejoinQuery.newBuilder().setEpoch(7))).isFalse();
  }

  /** Calls as a leader whose configuration lists a later incarnation of the node. */
  private boolean supersedes(RejoinQuery.Builder query) {
    node.membership.repairs =
        Optional.of(
            Reflection.newProxy(
                Repairs.class,
                (self, method, none) -> method.getName().equals("clusterName") ? "" : Set.of()));
    node.reported.clear();
    query.setClusterId(TestNode.CLUSTER.clusterId()).setRepair("").setListedIncarnation("later");
    BelongingResponse unused =
        peer.belonging(
            BelongingRequest.newBuilder().setGroupId(TestNode.GROUP).setRejoin(query).build());
    return node.reported.stream().anyMatch(Event.Superseded.class::isInstance);
  }

  @Test
  void aNodeWhoseLogIsClosedRefusesToDescribeItself() {
    Witness closed =
        Reflection.newProxy(
            Witness.class,
            (self, method, none) -> {
              throw new IllegalStateException("the log is CLOSED");
            });
    node.membership.moves =
        Optional.of(
            Reflection.newProxy(
                Moves.class,
                (self, method, none) ->
                    switch (method.getName()) {
                      case "witness" -> closed;
                      case "clusterId" -> TestNode.CLUSTER.clusterId();
                      default -> new NodeAddress("n1", "127.0.0.1:1", "127.0.0.1:2");
                    }));
    BelongingRequest request = BelongingRequest.newBuilder().setGroupId(TestNode.GROUP).build();
    assertThat(Refused.by(() -> peer.belonging(request)).reason()).isEqualTo(Reason.NO_QUORUM);
  }

  @Test
  void aTermIsConfirmedWithGroupAndMember() {
    ConfirmTermResponse answer = peer.confirmTerm(query().build());
    assertThat(answer.getTerm()).isEqualTo(7);
    assertThat(answer.getGroupId()).isEqualTo(TestNode.GROUP);
    assertThat(answer.getMember()).isEqualTo("n1");
  }

  @Test
  void requestForAnotherGroupIsRejected() {
    Refused refused = Refused.by(() -> peer.confirmTerm(query().setGroupId("other").build()));
    assertThat(refused.reason()).isEqualTo(Reason.INVALID_FIELD);
    assertThat(refused.field()).isEqualTo("group_id");
  }

  @Test
  void termIsNotConfirmedToAnotherHistory() {
    Refused refused = Refused.by(() -> peer.confirmTerm(query().setClusterId("other").build()));
    assertThat(refused.reason()).isEqualTo(Reason.NO_QUORUM);
  }

  @Test
  void requestForAnotherNodeIsRejected() {
    Refused refused = Refused.by(() -> peer.confirmTerm(query().setTo("n3").build()));
    assertThat(refused.reason()).isEqualTo(Reason.INVALID_FIELD);
    assertThat(refused.field()).isEqualTo("to");
  }

  @Test
  void readIndexReturnsIndexOrFailureReason() {
    ConfirmedIndexRequest request =
        ConfirmedIndexRequest.newBuilder().setGroupId(TestNode.GROUP).setFrom("n2").build();
    ConfirmedIndexResponse answer = peer.confirmedIndex(request);
    assertThat(answer.getIndex()).isEqualTo(42);
    assertThat(answer.getTerm()).isEqualTo(7);
    node.index = new PeerQueries.NotConfirmed(Reason.NOT_LEADER, "not any more");
    assertThat(Refused.by(() -> peer.confirmedIndex(request)).reason())
        .isEqualTo(Reason.NOT_LEADER);
  }

  @Test
  void nodeReportsItsStatus() {
    NodeResponse answer = peer.node(NodeRequest.newBuilder().setGroupId(TestNode.GROUP).build());
    NodeStatus status = answer.getStatus();
    assertThat(status.getId()).isEqualTo("n1");
    assertThat(status.getRole()).isEqualTo(NodeStatus.Role.LEADER);
    assertThat(status.getHealthy()).isTrue();
    assertThat(status.getVersion()).isEqualTo("1.2.3");
    assertThat(status.getTerm()).isEqualTo(7);
  }

  private static WatchersRequest.Builder watchers() {
    return WatchersRequest.newBuilder().setGroupId(TestNode.GROUP);
  }

  private WatchersRequest update(WatchersResponse seen) {
    return watchers().setSeenVersion(seen.getVersion()).setSeenStart(seen.getStart()).build();
  }

  private Seat seat(String name) {
    return (Seat) node.named.open(new WatcherName(name, 1), Selector.ALL, Share.EXEMPT);
  }

  @Test
  void firstWatchersPollReturnsImmediately() {
    seat("a").report(4, "");
    WatchersResponse answer = peer.watchers(watchers().build());
    assertThat(answer.getWatchersList())
        .containsExactly(
            WatcherStanding.newBuilder()
                .setName("a")
                .setNode("n1")
                .setIncarnation(1)
                .setApplied(4)
                .setConnected(true)
                .build());
    assertThat(answer.getVersion()).isPositive();
    WatchersRequest ofAnotherProcess =
        update(answer).toBuilder().setSeenStart(answer.getStart() + 1).build();
    assertThat(peer.watchers(ofAnotherProcess)).isEqualTo(answer);
  }

  @Test
  void upToDateWatchersPollReturnsOnChange() throws Exception {
    Seat seat = seat("a");
    WatchersResponse seen = peer.watchers(watchers().build());
    ListenableFuture<WatchersResponse> update = future(20).watchers(update(seen));
    await().until(() -> node.named.waiting() == 1);
    seat.report(3, "no");
    WatchersResponse answer = update.get(5, TimeUnit.SECONDS);
    assertThat(answer.getVersion()).isNotEqualTo(seen.getVersion());
    assertThat(answer.getWatchers(0).getRefusal()).isEqualTo("no");
    assertThat(node.named.waiting()).isZero();
  }

  @Test
  void upToDateWatchersPollReturnsBeforeDeadline() {
    seat("a");
    WatchersResponse seen = peer.watchers(watchers().build());
    // The node answers after half of the time; the other half is for a busy machine.
    WatchersResponse same = peer.withDeadlineAfter(8, TimeUnit.SECONDS).watchers(update(seen));
    assertThat(same).isEqualTo(seen);
    assertThat(node.named.waiting()).isZero();
  }

  @Test
  void abandonedWatchersPollIsRemoved() {
    WatchersResponse seen = peer.watchers(watchers().build());
    ListenableFuture<WatchersResponse> update = future(20).watchers(update(seen));
    await().until(() -> node.named.waiting() == 1);
    update.cancel(true);
    await().until(() -> node.named.waiting() == 0);
  }

  @Test
  void limitsPendingWatchersPolls() {
    Seat seat = seat("a");
    WatchersResponse seen = peer.watchers(watchers().build());
    List<ListenableFuture<WatchersResponse>> held = new ArrayList<>();
    for (int i = 0; i < HELD_MAX_CALLS; i++) {
      held.add(future(20).watchers(update(seen)));
    }
    await().until(() -> node.named.waiting() == HELD_MAX_CALLS);
    assertThat(Refused.by(() -> peer.watchers(update(seen))).reason()).isEqualTo(Reason.OVERLOADED);
    seat.close();
    held.forEach(each -> assertThat(each).succeedsWithin(10, TimeUnit.SECONDS));
    WatchersResponse now = peer.watchers(update(seen));
    assertThat(now.getWatchers(0).getConnected()).isFalse();
  }

  @Test
  void watchersWithOtherSelectorAreListedByNameOnly() {
    seat("a").report(4, "");
    WatchersResponse answer =
        peer.watchers(
            watchers().setSelector(WatchSelector.newBuilder().addKinds("desired")).build());
    assertThat(answer.getWatchersList()).isEmpty();
    assertThat(answer.getOthersList())
        .containsExactly(
            dev.stele.proto.v1.WatcherName.newBuilder().setName("a").setIncarnation(1).build());
  }

  @Test
  void tenThousandLongRefusalsFitInOneMessage() {
    String name = "x".repeat(WatcherName.MAX_CHARS - 5);
    for (int i = 0; i < WatcherRegistry.NAMES_MAX; i++) {
      seat(name + i).report(Long.MAX_VALUE - 1, "é".repeat(1_024));
    }
    WatchersResponse answer = peer.watchers(watchers().build());
    assertThat(answer.getWatchersCount()).isEqualTo(WatcherRegistry.NAMES_MAX);
    assertThat(answer.getSerializedSize()).isLessThan(4 << 20);
    assertThat(answer.getWatchers(0).getRefusal()).isNotEmpty();
    assertThat(answer.getWatchers(WatcherRegistry.NAMES_MAX - 1).getRefused()).isPositive();
  }

  private PeerGrpc.PeerFutureStub future(int seconds) {
    return PeerGrpc.newFutureStub(node.channel())
        .withDeadlineAfter(seconds, TimeUnit.SECONDS)
        .withInterceptors(
            MetadataUtils.newAttachHeadersInterceptor(RawCall.peerHeaders("n2", TestNode.SECRET)));
  }
}
