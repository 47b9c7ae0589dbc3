// SPDX-License-Identifier: Apache-2.0
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.stele.client.Keys;
import dev.stele.client.StoreClient;
import dev.stele.server.testing.StoreExtension;
import io.micrometer.observation.ObservationRegistry;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.slf4j.LoggerFactory;

/** Gets JUnit, SLF4J 2 and Micrometer's observations only through Stele. */
class TransitiveTest {
  @RegisterExtension static final StoreExtension STORE = StoreExtension.nodes(1).build();

  @Test
  void aClientReads() {
    LoggerFactory.getLogger("example").atInfo().log("reading");
    ObservationRegistry observations = ObservationRegistry.create();
    try (StoreClient store =
        StoreClient.builder()
            .endpoints(STORE.endpoints())
            .requestTimeout(Duration.ofMinutes(1))
            .observationRegistry(observations)
            .build()) {
      assertTrue(store.facts().get(Keys.desired("prod/web")).join().fact().isEmpty());
    }
  }
}
