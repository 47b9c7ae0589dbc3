// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.released;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.stele.client.Keys;
import dev.stele.client.StoreClient;
import dev.stele.server.boot.StoreServer;
import dev.stele.server.boot.config.StoreConfig;
import dev.stele.server.testing.FreePorts;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletionException;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** A relay of an earlier release opens its data, and follows its node again. */
@Tag("integration")
final class ReleasedRelayTest {
  private static final String ARCHIVE = "relay.zip";
  private static final Duration TIMEOUT = Duration.ofSeconds(60);

  @TempDir Path directory;

  static List<Path> releases() {
    return Released.with(ARCHIVE);
  }

  @ParameterizedTest
  @MethodSource("releases")
  void isReadyWhileCutOffAndThenCatchesUp(Path release) throws Exception {
    Released.unpack(release.resolve(ARCHIVE), directory);
    String api = "127.0.0.1:" + FreePorts.find();
    String raft = "127.0.0.1:" + FreePorts.find();
    Map<String, String> moved =
        Map.of("api.listen", api, "raft.listen", raft, "cluster.nodes", "n0=" + api + "/" + raft);
    // Without its data, a relay would not be ready before the node is.
    try (StoreServer relay = start("relay", Map.of("node.id", "r0", "relay.upstreams", api));
        StoreServer unused = start("node", moved);
        StoreClient store = StoreClient.connect(relay.apiAddress().toString())) {
      await()
          .atMost(TIMEOUT)
          .ignoreExceptionsInstanceOf(CompletionException.class)
          .untilAsserted(() ->
              assertThat(
                      Stream.of("in-snapshot", "followed", "missed")
                          .map(name -> store.facts().get(Keys.desired(name)).join())
                          .map(read -> read.fact().orElseThrow().body().replicas()))
                  .containsExactly(1L, 2L, 3L));
    }
  }

  private StoreServer start(String data, Map<String, String> own) throws InterruptedException {
    Map<String, String> settings = new HashMap<>(own);
    settings.put("node.data-dir", directory.resolve(data).toString());
    settings.put("cluster.secret", "the-secret-of-the-fixture");
    settings.putIfAbsent("api.listen", "127.0.0.1:" + FreePorts.find());
    settings.put("http.listen", "127.0.0.1:" + FreePorts.find());
    settings.put("raft.min-free-space", "0B");
    settings.put("storage.reserve", "0B");
    StoreServer server = StoreServer.start(StoreConfig.of(settings));
    if (!server.awaitReady(TIMEOUT)) {
      server.kill();
      throw new AssertionError("the " + data + " is not ready");
    }
    return server;
  }
}
