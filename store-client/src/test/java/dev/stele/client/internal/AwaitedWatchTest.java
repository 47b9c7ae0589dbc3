// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.client.StoreClient;
import dev.stele.client.informer.Informer;
import dev.stele.client.internal.transport.BoundChannel;
import dev.stele.client.kind.Kinds;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A watch leaves a silent node soon while a caller waits for it, and costs nothing otherwise. */
final class AwaitedWatchTest {
  private final FakeCluster cluster = new FakeCluster();
  private final List<FakeNode> nodes = List.of(cluster.a, cluster.b);
  private final StoreClient client;

  AwaitedWatchTest() {
    cluster.discovery = false;
    client = cluster.client("a:1", "b:1");
  }

  @AfterEach
  void close() {
    cluster.close();
  }

  private Informer informer() {
    return client.informer().select(Kinds.raw("x"), "").start();
  }

  private void begin(String call) {
    Object unused =
        switch (call) {
          case "member" -> client.members().await("m", member -> true, Duration.ofMinutes(1));
          case "leader" -> client.watchLeader("e", leader -> {});
          default -> informer().atLeast(11);
        };
  }

  private FakeNode watched() {
    return cluster.a.watches.streams.isEmpty() ? cluster.b : cluster.a;
  }

  @ParameterizedTest
  @ValueSource(strings = {"member", "leader", "revision"})
  void staysAtAQuietNodeAndLeavesASilentOne(String call) {
    begin(call);
    FakeNode first = watched();
    FakeNode other = first == cluster.a ? cluster.b : cluster.a;
    first.watches.last().begins().page(10, true);
    cluster.time.advance(Duration.ofSeconds(10));
    assertThat(other.watches.streams).isEmpty();
    assertThat(first.hellos()).isBetween(1, 20);

    first.isSilentAtHello();
    cluster.time.advance(Duration.ofMillis(2_600));
    assertThat(other.watches.streams).hasSize(1);
  }

  @Test
  void leavesASilentNodeThatHasNotBegunTheWatch() {
    nodes.forEach(FakeNode::isSilentAtHello);
    begin("member");
    cluster.time.advance(Duration.ofMillis(2_600));
    assertThat(nodes).allSatisfy(node -> assertThat(node.watches.streams).hasSize(1));
  }

  @Test
  void staysAtANodeWhoseRoundTripExceedsTheStallTimeout() {
    FakeLoop loop = new FakeLoop(cluster.time);
    BalancedCluster far =
        new BalancedCluster(cluster.time, new Random(1), Duration.ofSeconds(2).toNanos(), loop);
    ClientSettings settings = cluster.settings("balancer:1");
    try (StoreClient slow =
        new DefaultStoreClient(
            settings, endpoint -> new BoundChannel(far.channel(), loop), cluster.time)) {
      CompletableFuture<?> wait = slow.informer().select(Kinds.raw("x"), "").start().atLeast(11);
      cluster.time.advance(Duration.ofSeconds(20));
      assertThat(wait).isNotDone();
      assertThat(far.connections()).isEqualTo(1);
    }
  }

  @Test
  void probesStopAfterTheLastWait() {
    CompletableFuture<?> wait = informer().atLeast(11);
    watched().watches.last().begins().page(10, true);
    wait.cancel(true);
    cluster.time.advance(Duration.ofSeconds(20));
    assertThat(watched().hellos()).isZero();
  }
}
