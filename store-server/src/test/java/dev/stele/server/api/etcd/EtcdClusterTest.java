// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.etcd;

import static dev.stele.server.api.etcd.EtcdStubs.get;
import static dev.stele.server.api.etcd.EtcdStubs.put;
import static dev.stele.server.api.etcd.EtcdStubs.refusal;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.util.concurrent.Futures;
import dev.stele.proto.etcd.AlarmRequest;
import dev.stele.proto.etcd.AlarmResponse;
import dev.stele.proto.etcd.AlarmType;
import dev.stele.proto.etcd.HashKVRequest;
import dev.stele.proto.etcd.KVGrpc;
import dev.stele.proto.etcd.KeyValue;
import dev.stele.proto.etcd.MaintenanceGrpc;
import dev.stele.proto.etcd.Member;
import dev.stele.proto.etcd.MemberListRequest;
import dev.stele.proto.etcd.MoveLeaderRequest;
import dev.stele.proto.etcd.PutResponse;
import dev.stele.proto.etcd.RangeRequest;
import dev.stele.proto.etcd.StatusRequest;
import dev.stele.proto.etcd.StatusResponse;
import dev.stele.proto.etcd.TxnRequest;
import dev.stele.server.core.model.Limits;
import dev.stele.server.testing.LocalCluster;
import io.grpc.CallOptions;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.stub.ClientCalls;
import io.grpc.stub.MetadataUtils;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The KV, Maintenance and Cluster services at every node of a cluster. */
@Tag("integration")
final class EtcdClusterTest {
  private static LocalCluster cluster;
  private static List<EtcdStubs> nodes;

  @BeforeAll
  static void start() throws InterruptedException {
    cluster =
        LocalCluster.start(
            3,
            Map.of(
                "etcd.listen",
                LocalCluster.FREE_PORT,
                "etcd.max-txn-ops",
                "200",
                "etcd.max-request-bytes",
                "3MiB"));
    nodes = cluster.etcdEndpoints().stream().map(EtcdStubs::new).toList();
  }

  @AfterAll
  static void stop() {
    nodes.forEach(EtcdStubs::close);
    cluster.close();
  }

  /** Repeats {@code check} if a change of the leader interrupts it. A failed assertion is final. */
  private static void despiteElections(Runnable check) {
    Awaitility.await()
        .atMost(Duration.ofSeconds(60))
        .pollDelay(Duration.ZERO)
        .ignoreExceptionsMatching(e -> Status.fromThrowable(e).getCode() == Status.Code.UNAVAILABLE)
        .until(() -> {
          check.run();
          return true;
        });
  }

  @Test
  void everyNodeWritesTheLargestValueAndThenReadsItLocally() {
    String value = "v".repeat(Limits.ETCD_REQUEST_CEILING_BYTES - 1);
    for (EtcdStubs node : nodes) {
      despiteElections(() -> {
        long first = node.kv().put(put("k", value).build()).getHeader().getRevision();
        KeyValue read = node.kv().range(get("k").setSerializable(true).build()).getKvs(0);
        PutResponse second = node.kv().put(put("k", "").setPrevKv(true).build());

        assertThat(read.getModRevision()).isEqualTo(first);
        assertThat(read.getValue().size()).isEqualTo(value.length());
        assertThat(second.getPrevKv().equals(read)).isTrue();
      });
      assertThat(refusal(() -> node.kv().put(put("k", value + "v").build())))
          .isEqualTo("INVALID_ARGUMENT etcdserver: request is too large");
    }
  }

  @Test
  void theLeadersRefusalReachesTheClientOfEveryNode() {
    for (EtcdStubs node : nodes) {
      Awaitility.await()
          .atMost(EtcdStubs.TIMEOUT)
          .pollDelay(Duration.ZERO)
          .until(
              () -> refusal(() -> node.kv().put(put("leased", "").setLease(9).build())),
              "NOT_FOUND etcdserver: requested lease not found"::equals);
    }
  }

  @Test
  void everyNodeListsAllMembersWithTheirClientUrls() {
    List<String> urls = cluster.etcdEndpoints().stream().map(it -> "http://" + it).toList();
    List<Long> ids = nodes.stream().map(node -> status(node).getHeader().getMemberId()).toList();
    for (EtcdStubs node : nodes) {
      Awaitility.await()
          .atMost(EtcdStubs.TIMEOUT)
          .untilAsserted(() -> {
            List<Member> members =
                node.cluster().memberList(MemberListRequest.getDefaultInstance()).getMembersList();
            assertThat(members).map(Member::getID).containsExactlyInAnyOrderElementsOf(ids);
            assertThat(members)
                .flatMap(Member::getClientURLsList)
                .containsExactlyInAnyOrderElementsOf(urls);
          });
    }
  }

  private static StatusResponse status(EtcdStubs node) {
    return node.maintenance().status(StatusRequest.getDefaultInstance());
  }

  @Test
  void hashesAgreeAtOneRevisionAndChangeWithTheKeys() {
    despiteElections(() -> {
      long first = nodes.get(0).kv().put(put("hashed", "a").build()).getHeader().getRevision();
      long second = nodes.get(0).kv().put(put("hashed", "b").build()).getHeader().getRevision();

      assertThat(nodes.stream().map(node -> hash(node, first)).distinct())
          .hasSize(1)
          .doesNotContain(hash(nodes.get(1), second));
    });
  }

  private static int hash(EtcdStubs node, long revision) {
    // The hash is local, so a linearizable read comes first.
    assertThat(node.kv().range(get("hashed").build()).getCount()).isEqualTo(1);
    return node.maintenance()
        .hashKV(HashKVRequest.newBuilder().setRevision(revision).build())
        .getHash();
  }

  @Test
  void leadershipMovesToTheNamedMember() {
    StatusResponse before = status(nodes.get(0));
    EtcdStubs target =
        nodes.stream()
            .filter(node -> status(node).getHeader().getMemberId() != before.getLeader())
            .findFirst()
            .orElseThrow();
    long id = status(target).getHeader().getMemberId();

    // On a busy machine a transfer may be refused, or be followed by an election.
    Awaitility.await()
        .atMost(Duration.ofSeconds(60))
        .ignoreExceptionsInstanceOf(StatusRuntimeException.class)
        .until(() -> {
          target.maintenance().moveLeader(MoveLeaderRequest.newBuilder().setTargetID(id).build());
          return status(target).getLeader() == id;
        });
    assertThat(
            refusal(() ->
                target
                    .maintenance()
                    .moveLeader(MoveLeaderRequest.newBuilder().setTargetID(1).build())))
        .isEqualTo("FAILED_PRECONDITION etcdserver: bad leader transferee");
  }

  @Test
  void everyNodeAppliesTheConfiguredNumberOfOperations() {
    TxnRequest.Builder writes = TxnRequest.newBuilder();
    TxnRequest.Builder reads = TxnRequest.newBuilder();
    for (int i = 0; i < 200; i++) {
      reads.addSuccessBuilder().setRequestRange(get("wide/" + i));
      writes.addSuccessBuilder().setRequestPut(put("wide/" + i, ""));
    }
    for (EtcdStubs node : nodes) {
      for (TxnRequest.Builder txn : List.of(writes, reads)) {
        despiteElections(
            () -> assertThat(node.kv().txn(txn.build()).getResponsesCount()).isEqualTo(200));
        TxnRequest.Builder wider = txn.clone();
        wider.addSuccessBuilder().setRequestRange(get("wide/0"));
        assertThat(refusal(() -> node.kv().txn(wider.build())))
            .isEqualTo("INVALID_ARGUMENT etcdserver: too many operations in txn request");
      }
    }
  }

  @Test
  void databaseSizeIsTheSizeThatTheQuotaLimits() {
    EtcdStubs node = nodes.get(0);
    Runnable rewrite = () -> node.kv().put(put("rewritten", "v".repeat(100_000)).build());
    despiteElections(rewrite);
    long size = status(node).getDbSize();

    despiteElections(rewrite);

    StatusResponse status = status(node);
    assertThat(status.getDbSize()).isEqualTo(size).isGreaterThan(100_000);
    assertThat(status.getDbSizeInUse()).isEqualTo(size);
    assertThat(status.getDbSizeQuota()).isEqualTo(4L << 30);
    assertThat(status.getStorageVersion()).isEqualTo("3.6.0");
  }

  @Test
  void manyAlarmCallsAtOnceAreAllServed() {
    despiteElections(EtcdClusterTest::listAlarmsConcurrently);
  }

  private static void listAlarmsConcurrently() {
    MaintenanceGrpc.MaintenanceFutureStub maintenance =
        MaintenanceGrpc.newFutureStub(nodes.get(0).maintenance().getChannel())
            .withDeadlineAfter(1, TimeUnit.MINUTES);
    List<Future<AlarmResponse>> calls = new ArrayList<>();
    for (int i = 0; i < 500; i++) {
      calls.add(maintenance.alarm(AlarmRequest.newBuilder().setAlarm(AlarmType.CORRUPT).build()));
    }
    for (Future<AlarmResponse> call : calls) {
      assertThat(Futures.getUnchecked(call).getAlarmsList()).isEmpty();
    }
  }

  @Test
  void alarmsAreListedButNotChanged() {
    MaintenanceGrpc.MaintenanceBlockingStub maintenance = nodes.get(0).maintenance();
    AlarmRequest disarm =
        AlarmRequest.newBuilder().setAction(AlarmRequest.AlarmAction.DEACTIVATE).build();

    AlarmRequest list = AlarmRequest.newBuilder().setAlarm(AlarmType.CORRUPT).build();
    despiteElections(() -> assertThat(maintenance.alarm(list).getAlarmsList()).isEmpty());
    assertThat(maintenance.alarm(disarm).getAlarmsList()).isEmpty();
    AlarmRequest raise = disarm.toBuilder().setAction(AlarmRequest.AlarmAction.ACTIVATE).build();
    assertThat(refusal(() -> maintenance.alarm(raise))).startsWith("UNIMPLEMENTED stele: ");
  }

  @Test
  void anUnsupportedMethodNamesStelesCommand() {
    MethodDescriptor<StatusRequest, StatusResponse> add =
        MaintenanceGrpc.getStatusMethod().toBuilder()
            .setFullMethodName("etcdserverpb.Cluster/MemberAdd")
            .build();

    assertThat(
            refusal(() ->
                ClientCalls.blockingUnaryCall(
                    nodes.get(0).channel,
                    add,
                    CallOptions.DEFAULT,
                    StatusRequest.getDefaultInstance())))
        .startsWith("UNIMPLEMENTED stele: ")
        .endsWith("use 'stele cluster add'");
  }

  @Test
  void aWriteDoesNotWaitOutItsDeadlineForALeaderThatIsCutOff() throws InterruptedException {
    int leader = cluster.awaitLeader(EtcdStubs.TIMEOUT);
    KVGrpc.KVBlockingStub follower =
        nodes.get((leader + 1) % 3).kv().withDeadlineAfter(60, TimeUnit.SECONDS);
    despiteElections(() -> follower.put(put("cut", "a").build()));
    cluster.isolate(leader);
    try {
      long began = System.nanoTime();
      despiteElections(() -> follower.put(put("cut", "b").build()));

      assertThat(Duration.ofNanos(System.nanoTime() - began)).isLessThan(EtcdStubs.TIMEOUT);
    } finally {
      cluster.mend();
    }
  }

  private static KVGrpc.KVBlockingStub needingLeader(EtcdStubs node) {
    Metadata headers = new Metadata();
    headers.put(Metadata.Key.of("hasleader", Metadata.ASCII_STRING_MARSHALLER), "true");
    return node.kv().withInterceptors(MetadataUtils.newAttachHeadersInterceptor(headers));
  }

  @Test
  void aBriefElectionRefusesNoCallThatNeedsALeader() throws InterruptedException {
    int follower = (cluster.awaitLeader(EtcdStubs.TIMEOUT) + 1) % 3;
    EtcdStubs node = nodes.get(follower);
    long began = System.nanoTime();
    despiteElections(() -> node.kv().put(put("brief", "a").build()));
    status(node);
    cluster.isolate(follower);
    try {
      Awaitility.await()
          .atMost(EtcdStubs.TIMEOUT)
          .untilAsserted(() ->
              assertThat(
                      refusal(() ->
                          needingLeader(node).range(get("brief").setSerializable(true).build())))
                  .isEqualTo("UNAVAILABLE etcdserver: no leader"));

      // The node forgets its leader after the election timeout of 1 to 2 s.
      assertThat(Duration.ofNanos(System.nanoTime() - began))
          .isGreaterThan(Duration.ofMillis(2_500));
    } finally {
      cluster.mend();
    }
    assertThat(cluster.awaitReady(EtcdStubs.TIMEOUT)).isTrue();
  }

  @Test
  void aNodeWithoutALeaderRefusesOnlyTheReadsThatNeedOne() throws InterruptedException {
    EtcdStubs node = nodes.get(0);
    despiteElections(() -> node.kv().put(put("local", "a").build()));
    RangeRequest local = get("local").setSerializable(true).build();

    cluster.isolate(0);
    try {
      Awaitility.await().atMost(EtcdStubs.TIMEOUT).until(() -> status(node).getLeader() == 0);

      assertThat(node.kv().range(local).getCount()).isEqualTo(1);
      Awaitility.await()
          .atMost(EtcdStubs.TIMEOUT)
          .untilAsserted(() ->
              assertThat(refusal(() -> needingLeader(node).range(local)))
                  .isEqualTo("UNAVAILABLE etcdserver: no leader"));
    } finally {
      cluster.mend();
    }
  }
}
