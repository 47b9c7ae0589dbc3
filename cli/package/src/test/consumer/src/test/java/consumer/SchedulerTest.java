// SPDX-License-Identifier: Apache-2.0
package consumer;

import static org.junit.jupiter.api.Assertions.assertEquals;

import dev.stele.client.Fact;
import dev.stele.client.Keys;
import dev.stele.client.StoreClient;
import dev.stele.client.kind.DesiredState;
import dev.stele.server.testing.StoreExtension;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

final class SchedulerTest {
  @RegisterExtension static final StoreExtension STORE = StoreExtension.nodes(3).build();

  @Test
  void writesSurviveLeaderFailure() throws Exception {
    try (StoreClient store = StoreClient.connect(STORE.endpoints())) {
      Fact<DesiredState> web =
          store.facts().put(Keys.desired("prod/web"), DesiredState.replicas(3)).join();
      STORE.kill(STORE.leader());
      assertEquals(web, store.facts().get(web.key()).join().fact().orElseThrow());
    }
  }
}
