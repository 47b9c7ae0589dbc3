// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.memory;

import static java.util.concurrent.CompletableFuture.runAsync;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/**
 * Checks that a node accounts the memory that calls make it hold (G8), for every method and route
 * that it serves.
 *
 * <p>Each case prints a line such as {@code ok etcd-grpc etcdserverpb.KV/Put large slow-request}.
 * {@code -Dmemory.only=REGEX} makes {@link #mixesOfAllMethodsAreAccounted} run just the matching
 * cases, one method at a time. {@code -Dmemory.bytes} sets the size of each load.
 *
 * <p>It holds up to 1,000 calls at a time, with clients that send or read slowly, a paused apply
 * thread, or a full pool.
 *
 * <p>Live heap and direct memory may grow by at most 1.25 times the growth of {@code
 * stele_memory_used_bytes}, plus 1 MiB, and the pool must return to its baseline afterwards. The
 * oracle turns off Netty's buffer pools, and uses neither TLS nor authentication.
 */
@Tag("integration")
@EnabledOnOs(OS.LINUX)
final class MemoryOracleIT {
  private static final int SHARDS = 2;

  @TempDir Path directory;

  @Test
  void mixesOfAllMethodsAreAccounted() {
    check(1, Plan.ONLY.pattern().isEmpty() ? Plan.SHORT : Plan.SELECTED, 0, 1);
  }

  @Test
  @Tag("long")
  void mixesAreAccountedWithEveryBehavior() {
    checkInShards(1, Plan.MIXED);
  }

  @Test
  @Tag("long")
  void eachMethodIsAccounted() {
    checkInShards(1, Plan.BY_METHOD);
  }

  @Test
  @Tag("long")
  void forwardedCallsAreAccountedOnTheFollower() {
    checkInShards(2, Plan.FORWARDED);
  }

  @Test
  void aRouteWithoutASampleFails() throws IOException {
    Samples samples = new Samples();
    Endpoint added = Endpoint.page(Endpoint.Listener.WEB, "GET", "/v1/added");
    assertThatThrownBy(() -> samples.of(added)).hasMessageContaining("/v1/added has no sample");
  }

  /** Most of the time goes to single-threaded full collections, so two oracles share the loads. */
  private void checkInShards(int nodes, Plan plan) {
    ExecutorService threads = Executors.newFixedThreadPool(SHARDS);
    try {
      CompletableFuture.allOf(
              IntStream.range(0, SHARDS)
                  .mapToObj(shard -> runAsync(() -> check(nodes, plan, shard, SHARDS), threads))
                  .toArray(CompletableFuture<?>[]::new))
          .join();
    } finally {
      threads.shutdown();
    }
  }

  private void check(int nodes, Plan plan, int shard, int shards) {
    Path data = directory.resolve("shard-" + shard);
    Oracle oracle = start(data, nodes);
    try {
      List<Load> loads =
          plan.loads(oracle.endpoints, oracle.catalog).stream()
              .filter(load -> Math.floorMod(load.toString().hashCode(), shards) == shard)
              .toList();
      assertThat(String.join("\n", oracle.catalog.rejected())).as("invalid samples").isEmpty();
      assertThat(loads).as("the cases that match memory.only").isNotEmpty();
      System.out.printf("%s methods and routes, %s loads%n", oracle.endpoints.size(), loads.size());
      List<String> faults = new ArrayList<>();
      for (Load load : loads) {
        Optional<String> fault;
        try {
          fault = oracle.evaluate(load);
        } catch (MeasuredNode.ExitedException e) {
          fault = Optional.of(load + ": " + e.getMessage());
          oracle.close();
          oracle = start(data, nodes);
        }
        fault.ifPresent(it -> System.out.println("CONFIRMED " + it));
        fault.ifPresent(faults::add);
      }
      assertThat(faults).as("faults in %s loads", loads.size()).isEmpty();
      if (plan == Plan.SHORT) {
        assertAFaultThatDoesNotRepeatCounts(oracle, loads);
      }
    } finally {
      oracle.close();
    }
  }

  private static void assertAFaultThatDoesNotRepeatCounts(Oracle oracle, List<Load> loads) {
    Load small =
        loads.stream()
            .filter(it -> it.behavior() == Behavior.SLOW_REQUEST)
            .findFirst()
            .orElseThrow();
    System.out.println("The next fault is injected.");
    oracle.injectFault();
    assertThat(oracle.evaluate(small).orElse("")).contains("unaccounted memory");
  }

  private static Oracle start(Path data, int nodes) {
    try {
      return new Oracle(Files.createDirectories(data), nodes);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
