// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.boot;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.stele.server.port.Leadership;
import dev.stele.server.testing.LocalCluster;
import java.lang.management.ManagementFactory;
import java.lang.reflect.Field;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Counts the waits of background threads. A starved machine only lowers their rate. */
@Tag("integration")
final class IdleThreadsTest {
  private static final int NODES = 3;
  private static final Duration LIMIT = Duration.ofSeconds(60);

  /** A thread that polls waits ten times a second or more, and one that sleeps about once. */
  private static final int MAX_WAITS_PER_SECOND = 3;

  private final Set<Thread> earlier = Thread.getAllStackTraces().keySet();

  @Test
  void threadsSleepUntilAnElectionWakesThem() throws Exception {
    try (LocalCluster cluster = LocalCluster.start(NODES)) {
      List<Thread> all = threads("stele-(leases|janitor|health-.*|supervisor-.*)");
      assertThat(all).hasSize(4 * NODES);
      awaitSleep(all);

      List<Thread> woken = threads("stele-(leases|janitor)");
      // Within the limit, timeouts alone cannot cause this many waits.
      Map<Thread, Long> before = waits(woken);
      await("threads that each notice of an election wakes")
          .atMost(LIMIT)
          .pollInterval(Duration.ofMillis(2))
          .until(() -> {
            notifyListeners(cluster);
            return woken.stream()
                .allMatch(it -> waits(it) - before.get(it) > 2 * LIMIT.toSeconds());
          });

      assertThatANewLeaderNotifiesItsListeners(cluster);
    }
  }

  @Test
  void aSingleNodeDoesNotPollForPeers() throws Exception {
    try (LocalCluster cluster = LocalCluster.start(1)) {
      cluster.awaitLeader(LIMIT);
      List<Thread> all = threads("stele-(lifecycle|consensus-.*|membership-.*)");
      assertThat(all).hasSize(2);
      awaitSleep(all);
    }
  }

  /** Each thread needs one quiet interval, so an election or a garbage collection does no harm. */
  private static void awaitSleep(List<Thread> threads) {
    Map<Thread, Long> awake = waits(threads);
    await()
        .atMost(LIMIT)
        .pollInterval(Duration.ofSeconds(2))
        .untilAsserted(() -> {
          awake.keySet().removeIf(it -> waits(it) - awake.get(it) <= 2 * MAX_WAITS_PER_SECOND);
          awake.replaceAll((thread, before) -> waits(thread));
          assertThat(awake.keySet()).as("threads that poll").isEmpty();
        });
  }

  private static void assertThatANewLeaderNotifiesItsListeners(LocalCluster cluster)
      throws Exception {
    CompletableFuture<Boolean> elected = new CompletableFuture<>();
    for (int node = 0; node < NODES; node++) {
      Leadership leadership = leadership(cluster, node);
      long term = leadership.standing().term();
      leadership.onElected(() -> {
        if (leadership.standing().ready() && leadership.standing().term() > term) {
          elected.complete(true);
        }
      });
    }
    cluster.stop(cluster.awaitLeader(LIMIT));
    assertThat(elected).succeedsWithin(LIMIT);
  }

  private static void notifyListeners(LocalCluster cluster) throws Exception {
    for (int node = 0; node < NODES; node++) {
      for (Object listener : (List<?>) field(leadership(cluster, node), "listeners")) {
        ((Runnable) listener).run();
      }
    }
  }

  private static Leadership leadership(LocalCluster cluster, int node) throws Exception {
    return ((ReopeningNode) field(cluster.node(node), "node")).last().consensus().leadership();
  }

  private static Object field(Object owner, String name) throws Exception {
    Field field = owner.getClass().getDeclaredField(name);
    field.setAccessible(true);
    return field.get(owner);
  }

  private List<Thread> threads(String names) {
    return Thread.getAllStackTraces().keySet().stream()
        .filter(thread -> !earlier.contains(thread) && thread.getName().matches(names))
        .toList();
  }

  private static Map<Thread, Long> waits(List<Thread> threads) {
    Map<Thread, Long> waits = new HashMap<>();
    threads.forEach(thread -> waits.put(thread, waits(thread)));
    return waits;
  }

  private static long waits(Thread thread) {
    return ManagementFactory.getThreadMXBean().getThreadInfo(thread.threadId()).getWaitedCount();
  }
}
