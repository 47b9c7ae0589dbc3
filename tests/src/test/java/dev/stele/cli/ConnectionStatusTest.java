// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.stele.client.ConnectionStatus;
import dev.stele.client.ConnectionStatus.State;
import dev.stele.client.StoreClient;
import dev.stele.server.testing.StoreExtension;
import java.time.Duration;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** The client's connection status follows a real cluster. */
@Tag("integration")
final class ConnectionStatusTest {
  @RegisterExtension private final StoreExtension store = StoreExtension.nodes(3).build();

  private static ConnectionStatus awaitState(StoreClient client, State state) {
    return await()
        .atMost(Duration.ofSeconds(60))
        .until(() -> client.connectionStatus().join(), status -> status.state() == state);
  }

  @Test
  void statusNamesTheConnectionProblem() throws InterruptedException {
    StoreClient client =
        StoreClient.builder()
            .endpoints(store.endpoints())
            .requestTimeout(Duration.ofSeconds(2))
            .build();
    try (client) {
      assertThat(awaitState(client, State.CONNECTED).leader()).isPresent();
      int first = store.leader();
      store.isolate(first);
      await()
          .atMost(Duration.ofSeconds(60))
          .until(() ->
              client
                  .connectionStatus()
                  .join()
                  .leader()
                  .filter(id -> !id.equals("n" + first))
                  .isPresent());
      store.kill((first + 1) % 3);
      store.kill((first + 2) % 3);
      assertThat(awaitState(client, State.NO_LEADER).problem())
          .contains("node n" + first + " knows no leader");
      store.kill(first);
      assertThat(awaitState(client, State.UNREACHABLE).problem()).isPresent();
    }
    assertThat(client.connectionStatus().join().state()).isEqualTo(State.CLOSED);
  }
}
