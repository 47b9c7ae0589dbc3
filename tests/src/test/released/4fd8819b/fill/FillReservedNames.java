// SPDX-License-Identifier: Apache-2.0
package fill;

import dev.stele.client.Keys;
import dev.stele.client.LeaseOptions;
import dev.stele.client.LeaseRef;
import dev.stele.client.ListOptions;
import dev.stele.client.PutOptions;
import dev.stele.client.Selector;
import dev.stele.client.StoreClient;
import dev.stele.client.kind.DesiredState;
import dev.stele.client.kind.KindPolicy;
import dev.stele.client.snapshot.SnapshotSaver;
import dev.stele.server.boot.StoreServer;
import dev.stele.server.boot.config.StoreConfig;
import dev.stele.server.testing.FreePorts;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;

/**
 * Leaves a killed node whose user chose names that later releases reserve: the kinds {@code
 * stele-auth} and {@code stele-etcd}, and a lease under {@code stele-etcd/}. The argument is a
 * directory that receives {@code data}, {@code backup.snapshot}, and all facts in {@code facts.txt}.
 */
final class FillReservedNames {
  private FillReservedNames() {}

  public static void main(String[] arguments) throws Exception {
    Path root = Files.createDirectories(Path.of(arguments[0]));
    StoreConfig config =
        StoreConfig.builder()
            .dataDir(root.resolve("data"))
            .ports(FreePorts.findRow(3))
            .set("raft.segment-size", "1MiB")
            .set("storage.flush-interval", "1h")
            .build();
    try (StoreServer server = started(config);
        StoreClient store = StoreClient.connect(server.apiAddress().toString())) {
      store.facts().put(Keys.kind("stele-auth"), KindPolicy.bytes()).join();
      store.facts().put(Keys.kind("stele-etcd"), KindPolicy.bytes()).join();
      store.facts().put(Keys.desired("prod/web"), DesiredState.replicas(3)).join();
      // As permissions, these would lock out anonymous callers and fill the tenant's quota.
      put(store, "stele-auth/mode", "enforce");
      put(store, "stele-auth/tenant/prod", "limit facts 1");
      put(store, "stele-auth/role/web", "\u0000not a rule \u00fc");
      put(store, "stele-etcd/registry/a", "one");
    }
    StoreClient store = StoreClient.connect(started(config).apiAddress().toString());
    put(store, "stele-auth/mode", "enforce\n");
    put(store, "stele-auth/grant/ann", "name spiffe://stele/client/ann\nrole admin");
    put(store, "stele-auth/sessions/7", "{\"user\":\"ann\"}");
    put(store, "stele-etcd/registry/b", "");
    LeaseOptions day = LeaseOptions.ttl(Duration.ofHours(24)).holder("ann");
    LeaseRef lease = store.leases().grant("stele-etcd/100", day).join().lease();
    store
        .facts()
        .put(Keys.desired("bound"), DesiredState.replicas(1), PutOptions.none().boundTo(lease))
        .join();

    List<String> facts = new ArrayList<>();
    store
        .facts()
        .raw()
        .forEach(
            Selector.all(),
            ListOptions.defaults(),
            fact ->
                facts.add(
                    "%s version %d of %d%s: %s"
                        .formatted(
                            fact.key(),
                            fact.version(),
                            fact.modRevision(),
                            fact.lease().isPresent() ? ", leased" : "",
                            HexFormat.of().formatHex(fact.body()))))
        .join();
    Files.write(root.resolve("facts.txt"), facts);
    SnapshotSaver.of(store).saveTo(root.resolve("backup.snapshot"));
    // As kill -9 does.
    Runtime.getRuntime().halt(0);
  }

  private static void put(StoreClient store, String key, String body) {
    store.facts().put(Keys.bytes(key), body.getBytes(StandardCharsets.UTF_8)).join();
  }

  private static StoreServer started(StoreConfig config) throws InterruptedException {
    StoreServer server = StoreServer.start(config);
    if (!server.awaitReady(Duration.ofSeconds(60))) {
      throw new IllegalStateException("the node does not serve");
    }
    return server;
  }
}
