// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.client.AppliedQuery;
import dev.stele.client.AppliedReport;
import dev.stele.client.Calls;
import dev.stele.client.Keys;
import dev.stele.client.Selector;
import dev.stele.client.StoreClient;
import dev.stele.client.controller.Controller;
import dev.stele.client.controller.Next;
import dev.stele.client.kind.DesiredState;
import dev.stele.client.kind.Kinds;
import dev.stele.server.testing.LocalCluster;
import java.time.Duration;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A writer can wait until a controller has reconciled its write. */
@Tag("integration")
final class ReconciledTest {
  @Test
  void storeTracksTheReconciledRevisionOfANamedController() throws Exception {
    try (LocalCluster cluster = LocalCluster.start(1);
        StoreClient store = PatientClient.connect(cluster);
        Controller controller =
            store
                .controller("web")
                .of(Kinds.DESIRED, "prod/")
                .named("web-1")
                .start(pass ->
                    pass.fact().filter(fact -> fact.body().replicas() > 5).isPresent()
                        ? Next.stuck("too many")
                        : Next.done())) {
      assertThat(put(store, 3).applied()).isTrue();
      AppliedReport refused = put(store, 9);
      assertThat(refused.applied()).isFalse();
      assertThat(refused.watchers().get(0).refusal()).isEqualTo("prod/web: too many");
      assertThat(put(store, 4).applied()).isTrue();
      assertThat(controller.status().stuck()).isEmpty();
    }
  }

  private static AppliedReport put(StoreClient store, int replicas) throws InterruptedException {
    long revision =
        Calls.await(store.facts().put(Keys.desired("prod/web"), DesiredState.replicas(replicas)))
            .modRevision();
    AppliedQuery query =
        AppliedQuery.of(revision)
            .selector(Selector.prefix("desired/prod/"))
            .timeout(Duration.ofSeconds(30));
    // Only an expected watcher's refusal ends the wait: for a count, another one could still come.
    return Calls.await(
        store.cluster().awaitApplied(replicas > 5 ? query.expecting("web-1") : query.count(1)));
  }
}
