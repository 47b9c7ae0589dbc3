// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.released;

import static dev.stele.cli.released.ReleasedNode.TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.stele.cli.PatientClient;
import dev.stele.client.ClusterStatus;
import dev.stele.client.Fact;
import dev.stele.client.Keys;
import dev.stele.client.ListOptions;
import dev.stele.client.Selector;
import dev.stele.client.StoreClient;
import dev.stele.client.kind.DesiredState;
import dev.stele.client.kind.KindPolicy;
import dev.stele.server.boot.StoreServer;
import dev.stele.server.boot.config.StoreConfig;
import dev.stele.server.core.model.Limits;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * A user of 0.1.0 has the kinds {@code stele-auth} and {@code stele-etcd}, and a lease under {@code
 * stele-etcd/}. They remain ordinary data, and hold the feature level back until they are moved.
 */
@Tag("integration")
final class ReleasedReservedNamesTest {
  private static final Path ARCHIVE = Path.of("src/test/released/4fd8819b/reserved.zip");

  @TempDir Path directory;
  private List<String> recorded;

  @BeforeEach
  void unpack() throws IOException {
    Released.unpack(ARCHIVE, directory);
    recorded = Files.readAllLines(directory.resolve("facts.txt"));
  }

  @Test
  void theDataOfAKilledNodeOpenWhole() throws Exception {
    Released.unpack(ARCHIVE, directory.resolve("copy"));
    try (StoreServer server = ReleasedNode.start(config("data"));
        StoreClient store = PatientClient.connect(server.apiAddress().toString())) {
      assertThat(Recorded.flushedRevision(directory.resolve("copy/data")))
          .isLessThan(
              store
                  .facts()
                  .get(Keys.raw("stele-auth/mode"))
                  .join()
                  .fact()
                  .orElseThrow()
                  .modRevision());
      assertThat(describe(store)).containsExactlyElementsOf(recorded);
      assertNotTakenForPermissions(store);
      moveKind(store, "stele-auth", 2);
      awaitAlarm(store, 3, "release your leases under stele-etcd/");
      store
          .leases()
          .release(store.leases().get("stele-etcd/100").join().orElseThrow().lease())
          .join();
      moveKind(store, "stele-etcd", 3);
      assertRaised(store);
    }
  }

  @Test
  void aBackupIsRestoredWhole() throws Exception {
    try (StoreServer server =
            ReleasedNode.restore(directory.resolve("backup.snapshot"), config("restored"));
        StoreClient store = PatientClient.connect(server.apiAddress().toString())) {
      // A restore ends every lease, and deletes the facts that are bound to one.
      assertThat(describe(store))
          .containsExactlyElementsOf(
              recorded.stream()
                  .filter(line -> !line.startsWith("lease/") && !line.contains(", leased"))
                  .toList());
      assertNotTakenForPermissions(store);
      moveKind(store, "stele-auth", 2);
      moveKind(store, "stele-etcd", 3);
      assertRaised(store);
    }
  }

  /** The facts read as the mode {@code enforce}, and as a full tenant. The caller is anonymous. */
  private static void assertNotTakenForPermissions(StoreClient store) {
    store.facts().put(Keys.desired("prod/db"), DesiredState.replicas(1)).join();
    store.facts().put(Keys.bytes("stele-auth/role/db"), new byte[] {-1}).join();
    store.facts().put(Keys.bytes("stele-etcd/registry/c"), new byte[] {-1}).join();
  }

  /** Does what the alarm asks the operator to do. */
  private static void moveKind(StoreClient store, String kind, int heldLevel) {
    awaitAlarm(store, heldLevel, kind, "delete your facts");
    store.facts().put(Keys.kind("my-" + kind), KindPolicy.bytes()).join();
    for (Fact<byte[]> fact : facts(store, Selector.prefix(kind + "/"))) {
      store.facts().put(Keys.bytes("my-" + fact.key().text()), fact.body()).join();
    }
    store.facts().deleteAll(Selector.prefix(kind + "/")).join();
    store.facts().delete(Keys.kind(kind)).join();
  }

  private static void awaitAlarm(StoreClient store, int level, String... words) {
    await()
        .atMost(TIMEOUT)
        .untilAsserted(() -> {
          ClusterStatus status = store.cluster().status().join();
          assertThat(status.featureLevel()).isEqualTo(level);
          assertThat(status.nodes().getFirst().alarms().toString())
              .contains("FEATURE_LEVEL")
              .contains(words);
        });
  }

  private static void assertRaised(StoreClient store) {
    await()
        .atMost(TIMEOUT)
        .untilAsserted(() -> {
          ClusterStatus status = store.cluster().status().join();
          assertThat(status.featureLevel()).isEqualTo(Limits.FEATURE_LEVEL_MAX);
          assertThat(status.nodes().getFirst().alarms()).isEmpty();
        });
    assertThat(facts(store, Selector.prefix("my-stele-auth/"))).hasSize(6);
    assertThat(facts(store, Selector.prefix("my-stele-etcd/"))).hasSize(3);
    // The deleted facts have not become a mode or a tenant.
    store.facts().put(Keys.desired("prod/cache"), DesiredState.replicas(1)).join();
  }

  /** In the format of the fixture's {@code FillReservedNames}. */
  private static List<String> describe(StoreClient store) {
    return facts(store, Selector.all()).stream()
        .map(fact ->
            "%s version %s of %s%s: %s"
                .formatted(
                    fact.key(),
                    fact.version(),
                    fact.modRevision(),
                    fact.lease().isPresent() ? ", leased" : "",
                    HexFormat.of().formatHex(fact.body())))
        .toList();
  }

  private static List<Fact<byte[]>> facts(StoreClient store, Selector selector) {
    List<Fact<byte[]>> facts = new ArrayList<>();
    store.facts().raw().forEach(selector, ListOptions.defaults(), facts::add).join();
    return facts;
  }

  private StoreConfig config(String data) {
    return ReleasedNode.config(directory.resolve(data)).build();
  }
}
