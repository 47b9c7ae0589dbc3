// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.request;

import static dev.stele.server.request.LeaderLink.FAILURES;
import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.port.NodeAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

final class LeaderLinkTest {
  private static final Optional<NodeAddress> N1 = Optional.of(new NodeAddress("n1", "h:1", "h:2"));
  private static final Optional<NodeAddress> N2 = Optional.of(new NodeAddress("n2", "h:3", "h:4"));
  private static final Optional<String> FAILED = Optional.of("did not answer");

  private Optional<NodeAddress> leader = N1;
  private long nanos;
  private final List<CompletableFuture<Optional<String>>> probes = new ArrayList<>();
  private final LeaderLink link = new LeaderLink(() -> leader, () -> nanos);

  @Test
  void onlyAnUnbrokenSeriesOfFailuresCountsAndOneResponseEndsIt() {
    fail(FAILURES - 1);
    succeed();
    fail(FAILURES - 1);
    assertThat(link.problem()).isEmpty();

    fail(1);
    assertThat(link.problem().orElseThrow()).contains("leader n1 at h:1, which did not answer");

    succeed();
    assertThat(link.problem()).isEmpty();
  }

  @Test
  void probesOfAFormerLeaderDoNotCount() {
    pass(FAILURES);
    leader = N2;
    fail(1);
    assertThat(link.problem()).isEmpty();
  }

  @Test
  void probesFromBeforeALossOfContactDoNotCount() {
    pass(FAILURES);
    leader = Optional.empty();
    pass(FAILURES);
    assertThat(probes).hasSize(FAILURES);
    leader = N1;
    fail(1);
    assertThat(link.problem()).isEmpty();
  }

  @Test
  void timeoutsOfProbesFromBeforeAResponseDoNotCount() {
    pass(FAILURES);
    succeed();
    fail(1);
    assertThat(link.problem()).isEmpty();
  }

  @Test
  void anElectionDoesNotHideTheProblemUnlessThisNodeWinsIt() {
    fail(FAILURES);
    assertThat(link.isDown()).isTrue();
    leader = N2;
    assertThat(link.isDown()).as("the new leader must not give way yet").isFalse();
    fail(1);
    assertThat(link.isDown()).isFalse();
    assertThat(link.problem()).isPresent();

    leader = Optional.empty();
    assertThat(link.problem()).isEmpty();
  }

  /** Also fails the probes that were in flight. */
  private void fail(int count) {
    pass(count);
    probes.forEach(probe -> probe.complete(FAILED));
  }

  private void succeed() {
    pass(1);
    probes.get(probes.size() - 1).complete(Optional.empty());
  }

  private void pass(int periods) {
    for (int i = 0; i < 2 * periods; i++) {
      nanos += LeaderLink.PROBE_EVERY.toNanos() / 2;
      link.tick(node -> {
        CompletableFuture<Optional<String>> probe = new CompletableFuture<>();
        probes.add(probe);
        return probe;
      });
    }
  }
}
