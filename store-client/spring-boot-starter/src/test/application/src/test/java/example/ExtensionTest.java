// SPDX-License-Identifier: Apache-2.0
package example;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.stele.client.Keys;
import dev.stele.client.StoreClient;
import dev.stele.client.kind.KindPolicy;
import dev.stele.server.testing.StoreExtension;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Uses stele-testing without the starter, with a kind that has a JSON Schema. */
class ExtensionTest {
  @RegisterExtension static final StoreExtension STORE = StoreExtension.nodes(3).build();

  @Test
  void aNewLeaderEnforcesTheSchema() throws InterruptedException {
    try (StoreClient store =
        StoreClient.builder()
            .endpoints(STORE.endpoints())
            .requestTimeout(Duration.ofSeconds(60))
            .build()) {
      KindPolicy numbers = KindPolicy.json().withJsonSchema("{\"type\":\"integer\"}");
      store.facts().put(Keys.kind("count"), numbers).join();
      STORE.kill(STORE.leader());
      store.facts().put(Keys.json("count/a"), "1").join();
      assertThatThrownBy(() -> store.facts().put(Keys.json("count/a"), "true").join())
          .hasMessageContaining("integer expected");
    }
  }
}
