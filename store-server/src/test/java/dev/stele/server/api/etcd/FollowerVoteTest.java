// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.etcd;

import static dev.stele.server.api.etcd.EtcdStubs.get;
import static dev.stele.server.api.etcd.EtcdStubs.timed;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.stele.proto.etcd.LeaseGrantRequest;
import dev.stele.proto.etcd.LeaseGrpc;
import dev.stele.proto.etcd.LeaseKeepAliveRequest;
import dev.stele.proto.v1.AcquireLeaseRequest;
import dev.stele.proto.v1.LeaseRef;
import dev.stele.proto.v1.LeasesGrpc;
import dev.stele.proto.v1.RenewLeaseRequest;
import dev.stele.server.api.KeepAliveCall;
import dev.stele.server.testing.LocalCluster;
import dev.stele.server.testing.SteadyLeader;
import io.grpc.CallOptions;
import io.grpc.stub.ClientCalls;
import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.net.URLConnection;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** With three voters, the leader needs no quorum check for what a follower sends it. */
@Tag("integration")
final class FollowerVoteTest {
  @Test
  void readsAndRenewalsAtFollowerNeedNoQuorumCheck() throws Exception {
    try (LocalCluster cluster =
        SteadyLeader.start(3, Map.of("etcd.listen", LocalCluster.FREE_PORT))) {
      int leader = cluster.awaitLeader(LocalCluster.START_TIMEOUT);
      int follower = (leader + 1) % 3;
      URI metrics = URI.create("http://" + cluster.node(leader).httpAddress() + "/metrics");
      try (EtcdStubs atLeader = new EtcdStubs(cluster.etcdEndpoints().get(leader));
          EtcdStubs etcd = new EtcdStubs(cluster.etcdEndpoints().get(follower));
          EtcdStubs own = new EtcdStubs(cluster.endpoints().get(follower))) {
        assertThat(checksOf(metrics, () -> atLeader.kv().range(get("k").build()))).isPositive();
        assertNoCheck(metrics, () -> etcd.kv().range(get("k").build()));
        renewThroughEtcd(metrics, etcd);
        renewNatively(metrics, own);
      }
    }
  }

  private static void renewThroughEtcd(URI metrics, EtcdStubs etcd) {
    long id = etcd.leases().leaseGrant(LeaseGrantRequest.newBuilder().setTTL(600).build()).getID();
    assertNoCheck(
        metrics,
        () ->
            assertThat(
                    ClientCalls.blockingUnaryCall(
                            etcd.channel,
                            LeaseGrpc.getLeaseKeepAliveMethod(),
                            CallOptions.DEFAULT.withDeadlineAfter(30, TimeUnit.SECONDS),
                            LeaseKeepAliveRequest.newBuilder().setID(id).build())
                        .getTTL())
                .isEqualTo(600));
  }

  private static void renewNatively(URI metrics, EtcdStubs node) {
    LeasesGrpc.LeasesBlockingStub leases = LeasesGrpc.newBlockingStub(node.channel);
    AcquireLeaseRequest acquire =
        AcquireLeaseRequest.newBuilder().setName("a").setHolder("h").setTtlMillis(600_000).build();
    LeaseRef lease =
        LeaseRef.newBuilder()
            .setName("a")
            .setToken(timed(leases).acquire(acquire).getToken())
            .build();
    assertNoCheck(
        metrics, () -> timed(leases).renew(RenewLeaseRequest.newBuilder().setLease(lease).build()));
    try (KeepAliveCall stream = KeepAliveCall.open(node.channel)) {
      assertNoCheck(
          metrics,
          () ->
              assertThat(stream.send(1, lease).next().getRenewals(0).getRenewedTtlMillis())
                  .isEqualTo(600_000));
    }
  }

  /** Repeats {@code call}, because the leader may run a check of its own meanwhile. */
  private static void assertNoCheck(URI metrics, Runnable call) {
    await()
        .atMost(EtcdStubs.TIMEOUT)
        .pollDelay(Duration.ZERO)
        .until(() -> checksOf(metrics, call) == 0);
  }

  private static double checksOf(URI metrics, Runnable call) throws IOException {
    double before = checks(metrics);
    call.run();
    return checks(metrics) - before;
  }

  private static double checks(URI metrics) throws IOException {
    URLConnection connection = metrics.toURL().openConnection();
    connection.setReadTimeout((int) EtcdStubs.TIMEOUT.toMillis());
    try (InputStream page = connection.getInputStream()) {
      return new String(page.readAllBytes(), StandardCharsets.UTF_8)
          .lines()
          .filter(line -> line.startsWith("stele_confirm_rounds_seconds_count"))
          .mapToDouble(line -> Double.parseDouble(line.substring(line.lastIndexOf(' '))))
          .sum();
    }
  }
}
