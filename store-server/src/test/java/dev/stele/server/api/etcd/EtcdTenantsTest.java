// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.etcd;

import static dev.stele.server.api.etcd.EtcdCaller.MAX_WAIT;
import static dev.stele.server.api.etcd.EtcdCaller.assertFails;
import static dev.stele.server.api.etcd.EtcdCaller.bytes;
import static dev.stele.server.api.etcd.EtcdCaller.createWatch;
import static dev.stele.server.api.etcd.EtcdCaller.prefix;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.stele.proto.etcd.LeaseGrpc;
import dev.stele.proto.etcd.LeaseKeepAliveRequest;
import dev.stele.proto.etcd.LeaseLeasesRequest;
import dev.stele.proto.etcd.LeaseStatus;
import dev.stele.proto.etcd.LeaseTimeToLiveRequest;
import dev.stele.proto.etcd.LockRequest;
import dev.stele.server.port.CommandLog.Proposal;
import dev.stele.server.testing.LocalCluster;
import dev.stele.server.testing.SteadyLeader;
import dev.stele.tls.TlsFiles;
import io.grpc.Status.Code;
import io.grpc.TlsChannelCredentials;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tenants as etcd's clients see them, at a follower. */
@Tag("integration")
final class EtcdTenantsTest {
  private static final String DENIED = "etcdserver: permission denied";
  private static final String FULL = "etcdserver: mvcc: database space exceeded";
  private static LocalCluster cluster;

  @BeforeAll
  static void start() throws InterruptedException {
    cluster =
        SteadyLeader.start(
            3,
            Map.of(
                "etcd.listen",
                LocalCluster.FREE_PORT,
                "tls.mode",
                "require",
                "cluster.auth",
                "enforce"));
  }

  @AfterAll
  static void stop() {
    cluster.close();
  }

  private static EtcdCaller tenant(String name, String limits) throws Exception {
    await()
        .atMost(MAX_WAIT)
        .until(() ->
            cluster
                    .node(cluster.awaitLeader(MAX_WAIT))
                    .putPermission("tenant/" + name, "etcd /" + name + "/\n" + limits, MAX_WAIT)
                    .join()
                instanceof Proposal.Decided);
    TlsFiles files = cluster.client(name, List.of("read tenant:" + name, "write tenant:" + name));
    return new EtcdCaller(
        cluster,
        (cluster.awaitLeader(MAX_WAIT) + 1) % 3,
        TlsChannelCredentials.newBuilder()
            .trustManager(files.authorities().toFile())
            .keyManager(
                files.certificate().orElseThrow().toFile(), files.key().orElseThrow().toFile())
            .build());
  }

  @Test
  void tenantCannotReadWatchOrRevokeAnotherTenantsData() throws Exception {
    try (EtcdCaller acme = tenant("acme", "");
        EtcdCaller beta = tenant("beta", "");
        var watches = beta.watch();
        var own = acme.open(LeaseGrpc.getLeaseKeepAliveMethod());
        var foreign = beta.open(LeaseGrpc.getLeaseKeepAliveMethod())) {
      long lease = acme.grant(600);
      long other = beta.grant(600);
      acme.put("/acme/a", "1", lease);
      acme.locks()
          .lock(LockRequest.newBuilder().setName(bytes("/acme/lock")).setLease(lease).build());
      LeaseTimeToLiveRequest lookup =
          LeaseTimeToLiveRequest.newBuilder().setID(lease).setKeys(true).build();
      LeaseKeepAliveRequest renewal = LeaseKeepAliveRequest.newBuilder().setID(lease).build();

      assertFails(() -> beta.list("/acme/"), Code.PERMISSION_DENIED, DENIED);
      assertFails(() -> beta.deleteAll("/"), Code.PERMISSION_DENIED, DENIED);
      assertFails(() -> beta.revoke(lease), Code.PERMISSION_DENIED, DENIED);
      assertFails(() -> beta.put("/beta/a", "", lease), Code.PERMISSION_DENIED, DENIED);
      assertFails(() -> beta.leases().leaseTimeToLive(lookup), Code.PERMISSION_DENIED, DENIED);
      assertThat(foreign.send(renewal).end().getCode()).isEqualTo(Code.PERMISSION_DENIED);
      assertThat(watches.send(createWatch(prefix("/acme/"))).next().getCancelReason())
          .contains(DENIED);
      assertThat(watches.send(createWatch(prefix("/beta/"))).next().getCanceled()).isFalse();
      assertThat(beta.leases().leaseLeases(LeaseLeasesRequest.getDefaultInstance()).getLeasesList())
          .extracting(LeaseStatus::getID)
          .containsExactly(other);

      assertThat(acme.leases().leaseTimeToLive(lookup).getKeysCount()).isEqualTo(2);
      assertThat(own.send(renewal).next().getTTL()).isEqualTo(600);
      acme.revoke(lease);
      assertThat(acme.list("/acme/").getCount()).isZero();
      assertThat(own.send(renewal).next().getTTL()).isZero();
    }
  }

  @Test
  void aFullTenantGetsEtcdsErrorUntilItDeletes() throws Exception {
    try (EtcdCaller small = tenant("small", "limit facts 1\nlimit leases 1")) {
      small.put("/small/a", "", small.grant(600));
      assertFails(() -> small.put("/small/b", ""), Code.RESOURCE_EXHAUSTED, FULL);
      assertFails(() -> small.grant(600), Code.RESOURCE_EXHAUSTED, FULL);
      small.deleteAll("/small/");
      small.put("/small/b", "");
    }
  }

  @Test
  void aLargeWritePassesAndThenDelaysPutsButNotDeletes() throws Exception {
    try (EtcdCaller slow = tenant("slow", "limit written-bytes 10")) {
      slow.put("/slow/a", "x".repeat(100_000));
      assertThatThrownBy(() -> slow.put("/slow/b", "")).hasMessageContaining("too many requests");
      slow.deleteAll("/slow/");
    }
  }
}
