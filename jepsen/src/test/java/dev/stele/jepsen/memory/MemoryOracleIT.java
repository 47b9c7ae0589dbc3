// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.memory;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Checks that a node accounts the memory that calls make it hold (G8), for every method and route
 * that it serves.
 *
 * <p>Each case prints a line such as {@code ok etcd-grpc etcdserverpb.KV/Put large slow-request}.
 * {@code -Dmemory.only=REGEX} makes {@link #mixesOfAllMethodsAreAccounted} run just the matching
 * cases, one method at a time. {@code -Dmemory.bytes} sets the size of each load. To measure a
 * release, set {@code -Dmemory.release} to its {@code lib} directory, and {@code -Dmemory.gauges}
 * to a regex for its gauges.
 */
@Tag("ci")
final class MemoryOracleIT {
  @TempDir Path directory;
  private Oracle oracle;

  @AfterEach
  void stop() {
    if (oracle != null) {
      oracle.close();
    }
  }

  @Test
  void mixesOfAllMethodsAreAccounted() throws IOException {
    check(1, Plan.ONLY.pattern().isEmpty() ? Plan.SHORT : Plan.SELECTED);
  }

  @Test
  @Tag("long")
  void mixesAreAccountedWithEveryBehavior() throws IOException {
    check(1, Plan.MIXED);
  }

  @Test
  @Tag("long")
  void eachMethodIsAccounted() throws IOException {
    check(1, Plan.BY_METHOD);
  }

  @Test
  @Tag("long")
  void forwardedCallsAreAccountedOnTheFollower() throws IOException {
    check(2, Plan.FORWARDED);
  }

  @Test
  void aRouteWithoutASampleFails() throws IOException {
    Samples samples = new Samples();
    Endpoint added = Endpoint.page(Endpoint.Listener.WEB, "GET", "/v1/added");
    assertThatThrownBy(() -> samples.of(added)).hasMessageContaining("/v1/added has no sample");
  }

  private void check(int nodes, Plan plan) throws IOException {
    oracle = new Oracle(directory, nodes);
    Collection<Load> loads = plan.loads(oracle.endpoints, oracle.catalog);
    assertThat(String.join("\n", oracle.catalog.rejected())).as("invalid samples").isEmpty();
    assertThat(loads).as("the cases that match memory.only").isNotEmpty();
    System.out.printf("%s methods and routes, %s loads%n", oracle.endpoints.size(), loads.size());
    List<String> faults = new ArrayList<>();
    for (Load load : loads) {
      Optional<String> fault;
      try {
        fault = oracle.judge(load);
      } catch (MeasuredNode.ExitedException e) {
        fault = Optional.of(load + ": " + e.getMessage());
        oracle.close();
        oracle = new Oracle(directory, nodes);
      }
      fault.ifPresent(it -> System.out.println("CONFIRMED " + it));
      fault.ifPresent(faults::add);
    }
    assertThat(faults).as("faults in %s loads", loads.size()).isEmpty();
  }
}
