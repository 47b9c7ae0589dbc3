// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.etcd;

import static dev.stele.server.api.etcd.EtcdCaller.MAX_WAIT;
import static dev.stele.server.api.etcd.EtcdCaller.assertFails;
import static dev.stele.server.api.etcd.EtcdCaller.assertStatus;
import static dev.stele.server.api.etcd.EtcdCaller.bytes;
import static dev.stele.server.api.etcd.EtcdCaller.createWatch;
import static dev.stele.server.api.etcd.EtcdCaller.prefix;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.stele.proto.etcd.CampaignRequest;
import dev.stele.proto.etcd.ElectionGrpc;
import dev.stele.proto.etcd.LeaderKey;
import dev.stele.proto.etcd.LeaderRequest;
import dev.stele.proto.etcd.LeaseGrantRequest;
import dev.stele.proto.etcd.LeaseGrantResponse;
import dev.stele.proto.etcd.LeaseGrpc;
import dev.stele.proto.etcd.LeaseKeepAliveRequest;
import dev.stele.proto.etcd.LeaseKeepAliveResponse;
import dev.stele.proto.etcd.LeaseLeasesRequest;
import dev.stele.proto.etcd.LeaseStatus;
import dev.stele.proto.etcd.LeaseTimeToLiveRequest;
import dev.stele.proto.etcd.LeaseTimeToLiveResponse;
import dev.stele.proto.etcd.LockGrpc;
import dev.stele.proto.etcd.LockRequest;
import dev.stele.proto.etcd.LockResponse;
import dev.stele.proto.etcd.ProclaimRequest;
import dev.stele.proto.etcd.ResignRequest;
import dev.stele.proto.etcd.TxnRequest;
import dev.stele.proto.etcd.UnlockRequest;
import dev.stele.proto.etcd.WatchCreateRequest;
import dev.stele.proto.etcd.WatchRequest;
import dev.stele.proto.etcd.WatchResponse;
import dev.stele.server.testing.LocalCluster;
import dev.stele.server.testing.SteadyLeader;
import io.grpc.Status.Code;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Leases, locks and elections, at every node of a cluster. */
@Tag("integration")
final class EtcdLeaseTest {
  private static final String NOT_FOUND = "etcdserver: requested lease not found";
  private static final long LONG_TTL = 600;

  private static LocalCluster cluster;
  private static List<EtcdCaller> nodes;

  @BeforeAll
  static void start() throws InterruptedException {
    cluster = SteadyLeader.start(3, Map.of("etcd.listen", LocalCluster.FREE_PORT));
    nodes = IntStream.range(0, 3).mapToObj(node -> new EtcdCaller(cluster, node)).toList();
  }

  @AfterAll
  static void stop() {
    nodes.forEach(EtcdCaller::close);
    cluster.close();
  }

  private static EtcdCaller node(int number) {
    return nodes.get(number % nodes.size());
  }

  private static LeaseGrantResponse grant(EtcdCaller etcd, long id, long ttl) {
    return etcd.leases().leaseGrant(LeaseGrantRequest.newBuilder().setID(id).setTTL(ttl).build());
  }

  private static LeaseTimeToLiveResponse timeToLive(EtcdCaller etcd, long id) {
    return etcd.leases()
        .leaseTimeToLive(LeaseTimeToLiveRequest.newBuilder().setID(id).setKeys(true).build());
  }

  private static LeaseKeepAliveRequest renewal(long id) {
    return LeaseKeepAliveRequest.newBuilder().setID(id).build();
  }

  private static OpenCall<LockRequest, LockResponse> lock(
      EtcdCaller etcd, String name, long lease) {
    long before = etcd.list(name + "/").getCount();
    OpenCall<LockRequest, LockResponse> call =
        etcd.open(LockGrpc.getLockMethod())
            .send(LockRequest.newBuilder().setName(bytes(name)).setLease(lease).build())
            .finish();
    awaitKeys(etcd, name, before + 1);
    return call;
  }

  private static void awaitKeys(EtcdCaller etcd, String name, long count) {
    await()
        .pollInterval(Duration.ofMillis(10))
        .atMost(MAX_WAIT)
        .until(() -> etcd.list(name + "/").getCount() == count);
  }

  private static long unlock(EtcdCaller etcd, LockResponse lock) {
    return etcd.locks()
        .unlock(UnlockRequest.newBuilder().setKey(lock.getKey()).build())
        .getHeader()
        .getRevision();
  }

  @Test
  void everyNodeGrantsDescribesAndRevokes() {
    for (int i = 0; i < 3; i++) {
      EtcdCaller etcd = node(i);
      long id = -1L - i;
      assertThat(grant(etcd, id, LONG_TTL).getID()).isEqualTo(id);
      assertFails(
          () -> grant(etcd, id, 5), Code.FAILED_PRECONDITION, "etcdserver: lease already exists");
      etcd.put("bound/b", "", id);
      etcd.put("bound/a/\0", "", id);
      LeaseTimeToLiveResponse lease = timeToLive(node(i + 1), id);
      assertThat(lease.getGrantedTTL()).isEqualTo(LONG_TTL);
      assertThat(lease.getTTL()).isBetween(1L, LONG_TTL);
      assertThat(lease.getKeysList()).containsExactly(bytes("bound/a/\0"), bytes("bound/b"));
      assertThat(
              node(i + 2)
                  .leases()
                  .leaseLeases(LeaseLeasesRequest.getDefaultInstance())
                  .getLeasesList())
          .extracting(LeaseStatus::getID)
          .contains(id)
          .doesNotContain(id + 1);
      etcd.revoke(id);
      assertThat(etcd.list("bound/").getCount()).isZero();
      assertThat(timeToLive(etcd, id).getTTL()).isEqualTo(-1);
      assertFails(() -> etcd.revoke(id), Code.NOT_FOUND, NOT_FOUND);
    }
  }

  @Test
  void theTtlHasTheBoundsOfEtcd() {
    LeaseGrantResponse shortest = grant(node(0), 0, -5);
    assertThat(shortest.getTTL()).isEqualTo(2);
    assertThat(shortest.getID()).isPositive();
    long longest = node(1).grant(9_000_000_000L);
    assertThat(timeToLive(node(2), longest).getTTL()).isGreaterThan(8_999_999_000L);
    assertFails(
        () -> node(2).grant(9_000_000_001L), Code.OUT_OF_RANGE, "etcdserver: too large lease TTL");
  }

  @Test
  void anExpiryDeletesAllKeysInOneRevisionInKeyOrder() throws InterruptedException {
    // On a busy machine a lease may expire before it has its keys.
    long start =
        await()
            .atMost(MAX_WAIT)
            .ignoreExceptions()
            .until(EtcdLeaseTest::bindToShortLease, revision -> revision > 0);
    try (OpenCall<WatchRequest, WatchResponse> watch = node(1).watch()) {
      watch
          .send(
              createWatch(
                  prefix("expiry/")
                      .setStartRevision(start)
                      .addFilters(WatchCreateRequest.FilterType.NOPUT)))
          .next();
      WatchResponse deleted = watch.next();
      assertThat(deleted.getEventsList())
          .allMatch(event -> event.getKv().getModRevision() == deleted.getHeader().getRevision())
          .extracting(event -> event.getKv().getKey().toStringUtf8())
          .containsExactly("expiry/a", "expiry/a/b", "expiry/c");
    }
  }

  private static long bindToShortLease() {
    long id = node(0).grant(2);
    TxnRequest.Builder txn = TxnRequest.newBuilder();
    for (String key : List.of("expiry/c", "expiry/a/b", "expiry/a")) {
      txn.addSuccessBuilder().getRequestPutBuilder().setKey(bytes(key)).setLease(id);
    }
    return node(0).kv().txn(txn.build()).getHeader().getRevision();
  }

  @Test
  void renewalsAreAnsweredInOrderAtEveryNode() throws InterruptedException {
    long id = node(0).grant(LONG_TTL);
    int count = 2 * EtcdKeepAlives.STREAM_MAX_RENEWALS;
    for (EtcdCaller etcd : nodes) {
      try (var renewals = etcd.open(LeaseGrpc.getLeaseKeepAliveMethod())) {
        IntStream.range(0, count).forEach(i -> renewals.send(renewal(i % 3 == 0 ? 1_000 + i : id)));
        renewals.finish();
        for (int i = 0; i < count; i++) {
          LeaseKeepAliveResponse answer = renewals.next();
          assertThat(answer.getID()).isEqualTo(i % 3 == 0 ? 1_000 + i : id);
          assertThat(answer.getTTL()).isEqualTo(i % 3 == 0 ? 0 : LONG_TTL);
        }
        assertThat(renewals.end().getCode()).isEqualTo(Code.OK);
      }
    }
  }

  @Test
  void aLockGoesToItsWaitersInOrderAndSkipsThoseThatLeft() throws InterruptedException {
    long[] leases = IntStream.range(0, 5).mapToLong(i -> node(i).grant(LONG_TTL)).toArray();
    LockResponse first = lock(node(0), "lock", leases[0]).next();
    assertThat(first.getKey()).isEqualTo(bytes("lock/" + Long.toHexString(leases[0])));
    var leaves = lock(node(1), "lock", leases[1]);
    var expires = lock(node(2), "lock", leases[2]);
    var second = lock(node(3), "lock", leases[3]);
    var third = lock(node(4), "lock", leases[4]);
    leaves.close();
    node(0).revoke(leases[2]);
    assertStatus(expires.end(), Code.UNKNOWN, "mutex: session is expired");
    awaitKeys(node(0), "lock", 3);
    long unlocked = unlock(node(1), first);
    assertThat(second.next().getHeader().getRevision()).isGreaterThanOrEqualTo(unlocked);
    long revoked = node(2).revoke(leases[3]);
    assertThat(third.next().getHeader().getRevision()).isGreaterThanOrEqualTo(revoked);
    assertFails(
        () ->
            node(0)
                .locks()
                .lock(LockRequest.newBuilder().setName(bytes("lock")).setLease(leases[3]).build()),
        Code.NOT_FOUND,
        NOT_FOUND);
  }

  @Test
  void aRepeatedLockCallKeepsItsPlaceWhenTheFirstOneEnds() throws InterruptedException {
    LockResponse held = lock(node(0), "again", 0).next();
    long lease = node(0).grant(LONG_TTL);
    var lost = lock(node(1), "again", lease);
    var repeated =
        node(2)
            .open(LockGrpc.getLockMethod())
            .send(LockRequest.newBuilder().setName(bytes("again")).setLease(lease).build())
            .finish();
    await()
        .atMost(MAX_WAIT)
        .until(
            () -> node(0).list("again/").getKvsList().stream().anyMatch(it -> it.getVersion() > 1));
    lost.close();
    // Another waiter of that node leaves later, and its key is deleted.
    lock(node(1), "again", node(0).grant(LONG_TTL)).close();
    awaitKeys(node(0), "again", 2);
    unlock(node(0), held);
    assertThat(repeated.next().getKey()).isEqualTo(bytes("again/" + Long.toHexString(lease)));
  }

  @Test
  void waitsAndRenewalsSurviveTheLossOfTheLeader() throws InterruptedException {
    int leader = cluster.awaitLeader(MAX_WAIT);
    EtcdCaller survivor = node(leader + 1);
    long lease = survivor.grant(LONG_TTL);
    LockResponse held = lock(survivor, "failover", survivor.grant(LONG_TTL)).next();
    var waiter = lock(survivor, "failover", lease);
    cluster.isolate(leader);
    try {
      // An attempt that goes to the old leader gets no answer.
      UnlockRequest unlock = UnlockRequest.newBuilder().setKey(held.getKey()).build();
      await()
          .atMost(MAX_WAIT)
          .ignoreExceptions()
          .until(() ->
              survivor.locks().withDeadlineAfter(1, TimeUnit.SECONDS).unlock(unlock).hasHeader());
      assertThat(waiter.next().getKey()).isEqualTo(bytes("failover/" + Long.toHexString(lease)));
      try (var renewals = survivor.open(LeaseGrpc.getLeaseKeepAliveMethod())) {
        assertThat(renewals.send(renewal(lease)).next().getTTL()).isEqualTo(LONG_TTL);
      }
    } finally {
      cluster.heal();
      assertThat(cluster.awaitReady(MAX_WAIT)).isTrue();
    }
  }

  @Test
  void anObserverSeesEveryValueOfEveryLeader() throws InterruptedException {
    LeaderRequest name = LeaderRequest.newBuilder().setName(bytes("vote")).build();
    assertFails(() -> node(0).elections().leader(name), Code.UNKNOWN, "election: no leader");
    LeaderKey first = node(0).elections().campaign(campaign("a")).getLeader();
    try (var observer = node(1).open(ElectionGrpc.getObserveMethod()).send(name).finish()) {
      assertThat(observer.next().getKv().getValue()).isEqualTo(bytes("a"));
      var waiter = node(2).open(ElectionGrpc.getCampaignMethod()).send(campaign("d")).finish();
      awaitKeys(node(0), "vote", 2);
      proclaim(first, "b");
      proclaim(first, "c");
      assertThat(node(2).elections().leader(name).getKv().getValue()).isEqualTo(bytes("c"));
      node(1).elections().resign(ResignRequest.newBuilder().setLeader(first).build());
      LeaderKey second = waiter.next().getLeader();
      assertFails(() -> proclaim(first, "late"), Code.UNKNOWN, "election: not leader");
      node(0).revoke(second.getLease());
      node(0).elections().campaign(campaign("e"));
      for (String value : List.of("b", "c", "d", "e")) {
        assertThat(observer.next().getKv().getValue()).isEqualTo(bytes(value));
      }
    }
    assertFails(
        () -> node(0).elections().resign(ResignRequest.getDefaultInstance()),
        Code.UNKNOWN,
        "\"leader\" field must be provided");
  }

  private static CampaignRequest campaign(String value) {
    return CampaignRequest.newBuilder()
        .setName(bytes("vote"))
        .setLease(node(0).grant(LONG_TTL))
        .setValue(bytes(value))
        .build();
  }

  private static void proclaim(LeaderKey leader, String value) {
    node(1)
        .elections()
        .proclaim(ProclaimRequest.newBuilder().setLeader(leader).setValue(bytes(value)).build());
  }
}
