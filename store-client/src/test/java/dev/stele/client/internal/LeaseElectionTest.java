// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.client.LeaseHandle;
import dev.stele.client.LeaseOptions;
import dev.stele.client.LeaseState;
import dev.stele.client.error.Reason;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/** A lease survives the loss of the leader if its client can reach the next one in time. */
final class LeaseElectionTest {
  private final StatusRuntimeException noLeader =
      Errors.of(Status.Code.UNAVAILABLE, Reason.NOT_LEADER);

  enum OldLeader {
    SILENT,
    CRASHED,
    STEPPED_DOWN
  }

  /** The leader fails just before a renewal, which leaves two thirds of the TTL. */
  @ParameterizedTest
  @EnumSource
  void renewsSoonAfterEveryElectionOfUpToHalfTheTtl(OldLeader fault) throws InterruptedException {
    List<String> late = new ArrayList<>();
    for (int ttlMillis : List.of(2_000, 3_000, 5_000, 10_000)) {
      for (int percent = 5; percent <= 50; percent += 5) {
        if (!renewsSoon(fault, 3, "", ttlMillis, ttlMillis * percent / 100)) {
          late.add(percent + "% of " + ttlMillis + " ms");
        }
      }
    }
    assertThat(late).isEmpty();
  }

  @ParameterizedTest
  @EnumSource
  void findsTheMajorityWhicheverNodeStaysWithTheOldLeader(OldLeader fault)
      throws InterruptedException {
    for (String cutOff : List.of("b:1", "c:1", "d:1", "e:1")) {
      assertThat(renewsSoon(fault, 5, cutOff, 5_000, 1_000)).as(cutOff).isTrue();
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void returnsToALeaderWhoseConnectionWasDeadIfTheOthersAreCutOff(boolean silently) {
    try (FakeCluster cluster = new FakeCluster()) {
      LeaseHandle lease = acquire(cluster, List.of("a:1", "b:1", "c:1"), 10_000);
      cluster.a.leases.renews = false;
      for (FakeNode other : List.of(cluster.b, cluster.c)) {
        other.leases.renews = false;
        other.leases.refusal = silently ? null : noLeader;
      }
      cluster.time.advance(Duration.ofSeconds(4));
      cluster.a.leases.renews = true;
      cluster.time.advance(Duration.ofSeconds(10));
      assertThat(lease.state()).isEqualTo(LeaseState.HELD);
    }
  }

  private boolean renewsSoon(
      OldLeader fault, int nodes, String cutOff, int ttlMillis, int electionMillis)
      throws InterruptedException {
    try (FakeCluster cluster = new FakeCluster()) {
      Map<String, FakeNode> followers = new HashMap<>(Map.of("b:1", cluster.b, "c:1", cluster.c));
      List<String> endpoints = List.of("a:1", "b:1", "c:1", "d:1", "e:1").subList(0, nodes);
      endpoints.subList(3, nodes).forEach(it -> followers.put(it, cluster.start(it)));
      LeaseHandle lease = acquire(cluster, endpoints, ttlMillis);
      cluster.time.advance(Duration.ofMillis(ttlMillis / 3 - 60));
      // The longest backoffs.
      cluster.time.random = 0.99;
      followers.values().forEach(node -> node.leases.refusal = noLeader);
      switch (fault) {
        case SILENT -> cluster.a.leases.renews = false;
        case CRASHED -> cluster.stop("a:1");
        case STEPPED_DOWN -> cluster.a.leases.refusal = noLeader;
      }
      cluster.time.advance(Duration.ofMillis(60 + electionMillis));
      followers.remove(cutOff);
      for (FakeNode node : followers.values()) {
        node.leases.ttlMillis = ttlMillis;
        node.leases.refusal = null;
      }
      // A silent node times out after a sixth of the TTL.
      int timeoutMillis = Math.max(0, ttlMillis / 6 - electionMillis);
      cluster.time.advance(Duration.ofMillis(timeoutMillis + ttlMillis / 10));
      return lease.remaining().toMillis() > ttlMillis * 2L / 3;
    }
  }

  private static LeaseHandle acquire(FakeCluster cluster, List<String> endpoints, int ttlMillis) {
    LeaseOptions options = LeaseOptions.ttl(Duration.ofMillis(ttlMillis)).holder("h");
    return cluster.client(endpoints.toArray(String[]::new)).leases().acquire("a", options).join();
  }
}
