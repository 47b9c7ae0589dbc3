// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.testing;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.stele.proto.v1.HashResponse;
import dev.stele.server.port.Leadership;
import dev.stele.server.port.Membership;
import dev.stele.server.port.Membership.Add;
import dev.stele.server.port.Membership.Promote;
import dev.stele.server.port.Membership.Remove;
import dev.stele.server.port.NodeAddress;
import dev.stele.server.port.Ticker;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BiPredicate;
import java.util.function.IntPredicate;
import java.util.stream.IntStream;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.RaftConfigurationProto;
import org.apache.ratis.util.CodeInjectionForTesting;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.RepeatedTest;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * A change of the cluster's nodes has two log entries: one in which both configurations count, and
 * one with only the new configuration. Here the leader is lost between them, and does not return
 * before the others have continued without it.
 */
@Tag("integration")
final class LeaderLostInChangeTest {
  private static final Duration MAX_WAIT = Duration.ofSeconds(30);
  private static final String APPENDS = "RaftServerImpl.appendEntries";

  /** Nothing is flushed and no log is purged, so a joining node needs only the log. */
  private static final Map<String, String> NO_FLUSH = Map.of("storage.flush-interval", "1h");

  private static final BiPredicate<Integer, Entry> ALL_BUT_THE_SECOND =
      (node, entry) -> entry != Entry.NEW;

  private static LocalCluster cluster;
  private static int facts;

  /** By configuration: the nodes that did not receive it. */
  private final Set<String> refused = ConcurrentHashMap.newKeySet();

  private enum Entry {
    BOTH,
    NEW,
    OTHER
  }

  @BeforeAll
  static void start() throws InterruptedException {
    cluster = LocalCluster.start(3, NO_FLUSH);
  }

  @AfterAll
  static void stop() {
    cluster.close();
  }

  @AfterEach
  void letAllPass() {
    CodeInjectionForTesting.remove(APPENDS);
  }

  @RepeatedTest(5)
  void beforeAnybodyElseHasTheFirstEntry() throws InterruptedException {
    loseLeader((node, entry) -> entry != Entry.BOTH, 3);
  }

  @RepeatedTest(5)
  void firstEntryIsOnAllNodesAndTheSecondOnlyOnTheLeader() throws InterruptedException {
    loseLeader(ALL_BUT_THE_SECOND, 3);
  }

  /** The learner can't stand for election, so the next leader is one that knows it in two roles. */
  @RepeatedTest(5)
  void whenAllButTheLearnerHaveTheFirstEntry() throws InterruptedException {
    int learner = cluster.size();
    loseLeader(
        (node, entry) -> entry == Entry.OTHER || (entry == Entry.BOTH && node != learner), 3);
  }

  @Test
  void theOnlyVoterLeadsAgainWhenItAloneHasTheFirstEntry() throws InterruptedException {
    try (LocalCluster small = LocalCluster.start(1, NO_FLUSH)) {
      int learner = small.startNewcomer();
      change(small, new Add(small.address(learner), true));
      killDuring(small, new Promote("n" + learner), (node, entry) -> entry == Entry.OTHER, 1);

      small.restart(0);

      change(small, new Add(small.address(learner), false));
      assertThat(small.node(0).membership().members().voters()).hasSize(2);
    }
  }

  @RepeatedTest(5)
  void whenOneOtherHasTheSecondEntry() throws InterruptedException {
    AtomicInteger first = new AtomicInteger(-1);
    loseLeader(
        (node, entry) -> entry != Entry.NEW || first.compareAndSet(-1, node) || first.get() == node,
        2);
  }

  @Test
  void whenAllNodesAreLostWithIt() throws InterruptedException {
    int learner = cluster.startNewcomer();
    change(cluster, new Add(cluster.address(learner), true));
    String before = write();
    List<NodeAddress> voters = cluster.node(learner).membership().members().voters();
    List<Integer> nodes =
        IntStream.range(0, cluster.size())
            .filter(node -> node == learner || voters.contains(cluster.address(node)))
            .boxed()
            .toList();
    int leader = killDuring(cluster, new Promote("n" + learner), ALL_BUT_THE_SECOND, 3);
    List<Integer> others = nodes.stream().filter(node -> node != leader).toList();
    others.forEach(cluster::kill);

    others.forEach(cluster::restart);

    String after = write();
    cluster.restart(leader);
    cluster.remove(learner, MAX_WAIT);
    assertHas(before, after);
  }

  @Test
  void whileALearnerIsAddedAndWhileItIsRemoved() throws InterruptedException {
    int learner = cluster.startNewcomer();
    // The learner must get the configurations that its cluster had before.
    BiPredicate<Integer, Entry> passes = ALL_BUT_THE_SECOND.or((node, entry) -> node == learner);
    for (Membership.Change change :
        List.of(new Add(cluster.address(learner), true), new Remove("n" + learner))) {
      finish(change, killDuring(cluster, change, passes, 2));
    }
  }

  /** Three of the four old voters are needed, so the one that is to go must still vote. */
  @Test
  void whileAVoterIsRemoved() throws InterruptedException {
    cluster.add(MAX_WAIT);
    // A founder, because nodes that came later start as learners anyway.
    int leaving = cluster.awaitLeader(MAX_WAIT) == 0 ? 1 : 0;
    Remove change = new Remove("n" + leaving);
    // Only one other voter gets the first entry, so it cannot commit without the one that leaves.
    AtomicInteger first = new AtomicInteger(-1);
    IntPredicate getsFirstEntry =
        node -> node == leaving || first.compareAndSet(-1, node) || first.get() == node;
    int leader =
        stall(
            cluster,
            change,
            (node, entry) ->
                entry == Entry.OTHER || (entry == Entry.BOTH && getsFirstEntry.test(node)),
            2);
    awaitRole(leaving, Leadership.Role.LEARNER);
    // In this order, because a new leader would finish the removal before the restart.
    cluster.kill(leaving);
    cluster.kill(leader);
    letAllPass();
    cluster.restart(leaving);
    finish(change, leader);
  }

  /** With a longer log than theirs, it would refuse the two others, which need its vote. */
  @Test
  void aLeavingVoterIsNeverTheOnlyOneToKnowOfItsRemoval() throws InterruptedException {
    int leaving = cluster.add(MAX_WAIT);
    Remove change = new Remove("n" + leaving);
    int leader =
        killDuring(cluster, change, (node, entry) -> node == leaving || entry == Entry.OTHER, 2);
    finish(change, leader);
  }

  /** It may have the longest log, and the others may need its vote. */
  @Test
  void aLearnerThatKnowsOfItsPromotionCampaignsAfterARestart() throws InterruptedException {
    try (LocalCluster small = LocalCluster.start(1, NO_FLUSH)) {
      int learner = small.startNewcomer();
      change(small, new Add(small.address(learner), true));
      killDuring(small, new Promote("n" + learner), ALL_BUT_THE_SECOND, 1);
      small.kill(learner);

      small.restart(learner);

      assertThat(small.node(learner).leadership().role())
          .isIn(Leadership.Role.FOLLOWER, Leadership.Role.CANDIDATE);
    }
  }

  private static void awaitRole(int node, Leadership.Role role) {
    await().atMost(MAX_WAIT).until(() -> cluster.node(node).leadership().standing().role() == role);
  }

  private static void finish(Membership.Change change, int lost) throws InterruptedException {
    String after = write();
    cluster.restart(lost);
    change(cluster, change);
    assertHas(after);
  }

  private void loseLeader(BiPredicate<Integer, Entry> passes, int without)
      throws InterruptedException {
    int learner = cluster.startNewcomer();
    change(cluster, new Add(cluster.address(learner), true));
    String before = write();
    int leader = killDuring(cluster, new Promote("n" + learner), passes, without);

    // Three of four nodes are left and continue.
    String after = write();
    assertThat(leadersOfOneTerm()).isOne();
    cluster.restart(leader);
    change(cluster, new Add(cluster.address(learner), false));
    assertHas(before, after);
    cluster.remove(learner, MAX_WAIT);
    assertHas(before, after);
  }

  /** Kills the leader of a change that is {@link #stall stalled}, and returns it. */
  private int killDuring(
      LocalCluster nodes, Membership.Change change, BiPredicate<Integer, Entry> passes, int without)
      throws InterruptedException {
    int leader = stall(nodes, change, passes, without);
    nodes.kill(leader);
    letAllPass();
    return leader;
  }

  /**
   * Starts a change, and withholds some of its entries.
   *
   * @param passes whether a node may receive an entry of the change
   * @param without how many entries must have been withheld before this method returns
   * @return the leader
   */
  private int stall(
      LocalCluster nodes, Membership.Change change, BiPredicate<Integer, Entry> passes, int without)
      throws InterruptedException {
    int leader = nodes.awaitLeader(MAX_WAIT);
    refused.clear();
    // A learner may still lack the entries of the previous change.
    long committed = nodes.node(leader).leadership().standing().commitIndex();
    CodeInjectionForTesting.put(
        APPENDS,
        (local, remote, args) -> {
          poll(Integer.parseInt(local.toString().substring(1)), args, committed, passes);
          return false;
        });
    long deadline = Ticker.SYSTEM.nanos() + MAX_WAIT.toNanos();
    var unused = nodes.node(leader).membership().change(change, deadline);
    await().atMost(MAX_WAIT).until(() -> refused.size() >= without);
    return leader;
  }

  private void poll(int node, Object[] args, long committed, BiPredicate<Integer, Entry> passes) {
    for (Object arg : args) {
      if (arg instanceof AppendEntriesRequestProto append) {
        for (LogEntryProto entry : append.getEntriesList()) {
          if (entry.getIndex() > committed && !passes.test(node, kind(entry))) {
            refused.add(node + " " + kind(entry));
            throw new IllegalStateException("the test keeps it from n" + node);
          }
        }
      }
    }
  }

  private static Entry kind(LogEntryProto entry) {
    if (!entry.hasConfigurationEntry()) {
      return Entry.OTHER;
    }
    RaftConfigurationProto configuration = entry.getConfigurationEntry();
    return configuration.getOldPeersCount() > 0 ? Entry.BOTH : Entry.NEW;
  }

  private static void change(LocalCluster nodes, Membership.Change change)
      throws InterruptedException {
    await()
        .atMost(MAX_WAIT)
        .until(() -> {
          int leader = nodes.awaitLeader(MAX_WAIT);
          long deadline = Ticker.SYSTEM.nanos() + TimeUnit.SECONDS.toNanos(5);
          return nodes.node(leader).membership().change(change, deadline).join()
              instanceof Membership.Done;
        });
  }

  private static String write() {
    String key = "config/lost/" + facts++;
    await()
        .atMost(MAX_WAIT)
        .ignoreExceptions()
        .until(() -> {
          int leader = cluster.awaitLeader(Duration.ofSeconds(1));
          try (RawClient client = new RawClient(cluster.endpoints().get(leader))) {
            client.put(key, "x", Duration.ofSeconds(5));
          }
          return true;
        });
    return key;
  }

  private static long leadersOfOneTerm() {
    return IntStream.range(0, cluster.size())
        .filter(cluster::isRunning)
        .mapToObj(node -> cluster.node(node).leadership().standing())
        .filter(Leadership.Standing::ready)
        .count();
  }

  private static void assertHas(String... keys) throws InterruptedException {
    int leader = cluster.awaitLeader(MAX_WAIT);
    try (RawClient client = new RawClient(cluster.endpoints().get(leader))) {
      for (String key : keys) {
        assertThat(client.get(key).hasFact()).as(key).isTrue();
      }
      await()
          .atMost(MAX_WAIT)
          .untilAsserted(() -> {
            HashResponse compared = client.hash();
            assertThat(compared.getEqual()).as("%s", compared).isTrue();
          });
    }
  }
}
