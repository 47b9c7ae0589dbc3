// SPDX-License-Identifier: Apache-2.0
package fill;

import static fill.FillSecuredStore.ISSUED;
import static fill.FillSecuredStore.LIFE;

import dev.stele.client.ClaimGrant;
import dev.stele.client.Compare;
import dev.stele.client.FactKey;
import dev.stele.client.Keys;
import dev.stele.client.LeaseOptions;
import dev.stele.client.LeaseRef;
import dev.stele.client.Operation;
import dev.stele.client.PutOptions;
import dev.stele.client.Registration;
import dev.stele.client.Selector;
import dev.stele.client.StoreClient;
import dev.stele.client.kind.ConfigDocument;
import dev.stele.client.kind.DesiredState;
import dev.stele.client.kind.Endpoint;
import dev.stele.client.kind.Failover;
import dev.stele.client.kind.KindPolicy;
import dev.stele.client.kind.Pool;
import dev.stele.client.kind.Rollout;
import dev.stele.client.snapshot.SnapshotSaver;
import dev.stele.server.boot.StoreServer;
import dev.stele.server.boot.config.StoreConfig;
import dev.stele.server.testing.FreePorts;
import dev.stele.tls.CertificateIssuer;
import dev.stele.tls.CertificateName;
import dev.stele.tls.PemFiles;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;

/**
 * Leaves the data directory of a killed node with every sort of data, half of it in the store and
 * half only in the log. Arguments: the data directory, and the snapshot file to write at the end.
 */
final class FillStore {
  private static final Duration DAY = Duration.ofHours(24);
  private static final FactKey<DesiredState> WEB = Keys.desired("prod/web");

  private FillStore() {}

  public static void main(String[] arguments) throws Exception {
    int port = FreePorts.findRow(4);
    Gateway etcd = new Gateway(port + 3);
    // Only a caller with a certificate can change tenants.
    Path tls = Files.createTempDirectory("certificates");
    issueCertificate(tls);
    StoreConfig config =
        StoreConfig.builder()
            .dataDir(Path.of(arguments[0]))
            .ports(port)
            .set("etcd.listen", "127.0.0.1:" + (port + 3))
            .set("raft.segment-size", "1MiB")
            .set("storage.flush-interval", "1h")
            .set("tls.mode", "allow")
            .set("tls.ca", tls.resolve("ca.crt").toString())
            .set("tls.cert", tls.resolve("node.crt").toString())
            .set("tls.key", tls.resolve("node.key").toString())
            .build();
    try (StoreServer server = started(config);
        StoreClient store = connect(server);
        StoreClient node = asNode(server, tls)) {
      fillStore(store);
      fillEtcdStore(etcd);
      fillTenantsStore(node, etcd);
    }
    try (StoreServer server = started(config);
        StoreClient store = connect(server);
        StoreClient node = asNode(server, tls)) {
      fillLog(store);
      fillEtcdLog(etcd);
      fillTenantsLog(node, etcd);
      store.lock("deploy/web", DAY).lock();
      store.lock("deploy/Not a lease name!", DAY).lock();
      SnapshotSaver.of(store).saveTo(Path.of(arguments[1]));
      // As kill -9 does.
      Runtime.getRuntime().halt(0);
    }
  }

  /** Writes {@code ca.crt}, {@code node.crt} and {@code node.key}, valid from 2020 to 2119. */
  static void issueCertificate(Path directory) throws Exception {
    CertificateIssuer ca = CertificateIssuer.create("stele", ISSUED, LIFE);
    CertificateIssuer.Issued node =
        ca.node(CertificateName.node("stele", "n0"), List.of("127.0.0.1"), ISSUED, LIFE);
    PemFiles.write(directory.resolve("ca.crt"), List.of(ca.certificate()), false);
    PemFiles.write(directory.resolve("node.crt"), List.of(node.certificate()), false);
    PemFiles.write(directory.resolve("node.key"), node.key(), false);
  }

  private static StoreClient asNode(StoreServer server, Path tls) {
    return StoreClient.builder()
        .endpoints(server.apiAddress().toString())
        .requestTimeout(Duration.ofSeconds(60))
        .tls(tls.resolve("ca.crt"), tls.resolve("node.crt"), tls.resolve("node.key"))
        .build();
  }

  static StoreClient connect(StoreServer server) {
    return StoreClient.builder()
        .endpoints(server.apiAddress().toString())
        .requestTimeout(Duration.ofSeconds(60))
        .build();
  }

  static StoreServer started(StoreConfig config) throws InterruptedException {
    StoreServer server = StoreServer.start(config);
    if (!server.awaitReady(Duration.ofSeconds(60))) {
      throw new IllegalStateException("the node does not serve");
    }
    return server;
  }

  private static void fillStore(StoreClient store) {
    for (int i = 1; i <= 5; i++) {
      store.facts().put(WEB, DesiredState.replicas(i).withSpec("sha256:" + i, "")).join();
      store.facts().put(Keys.desired("test/" + i), DesiredState.replicas(i)).join();
    }
    store.facts().delete(Keys.desired("test/2")).join();
    store.facts().put(Keys.kind("note"), KindPolicy.json().withMaxFacts(100)).join();
    store.facts().put(Keys.json("note/a"), "{\"text\": \"\u00fc\"}").join();
    store.facts().put(Keys.kind("blob"), KindPolicy.bytes()).join();
    store.facts().put(Keys.bytes("blob/a"), new byte[] {0, 1, -1}).join();
    store.facts().put(Keys.config("app"), ConfigDocument.text("text/plain", "x = 1")).join();
    store.cluster().compact(4).join();

    LeaseOptions day = LeaseOptions.ttl(DAY).metadata(new byte[] {7});
    LeaseRef boss = store.leases().grant("boss", day.holder("first")).join().lease();
    store
        .facts()
        .put(Keys.desired("bound"), DesiredState.replicas(1), PutOptions.none().boundTo(boss))
        .join();
    store.claims().define("shards", Pool.listed()).join();
    store.claims().add("shards", List.of("a", "b", "c", "d")).join();
    store.claims().next("shards", boss).join();
    store.claims().define("ports", new Pool(Pool.Loss.RETIRE, 0, 0, new Pool.Numbers(1, 9))).join();
    store.claims().next("ports", boss).join();
    // What a process of a sharded controller holds.
    store.leases().grant("controllers/web", day.holder("4 shards")).join();
    store.leases().grant("controllers/web/shards/0", day.holder("first")).join();
    fillSession(store);
  }

  /** Replies that are in flight together and exceed what a session's own row holds. */
  private static void fillSession(StoreClient store) {
    Operation[] reads = new Operation[24];
    Arrays.fill(reads, Operation.get(WEB));
    reads[0] = Operation.put(Keys.desired("session"), DesiredState.replicas(1));
    Stream.generate(() -> store.facts().txn().then(reads).commit())
        .limit(24)
        .toList()
        .forEach(CompletableFuture::join);
  }

  private static void fillEtcdStore(Gateway etcd) throws Exception {
    etcd.put("/registry/pods/a", "one", 0);
    long compacted = etcd.put("/registry/pods/a", "two", 0);
    etcd.put("/registry/pods/b", "", 0);
    etcd.put("odd key!~\u00fc\u0000", "\u0000\u0001", 0);
    etcd.put("/registry/pods/deleted", "x", 0);
    etcd.call("kv/deleterange", "{\"key\":" + Gateway.bytes("/registry/pods/deleted") + "}");
    etcd.call("lease/grant", "{\"ID\":100,\"TTL\":86400}");
    etcd.put("/registry/events/a", "leased", 100);
    etcd.call("kv/compaction", "{\"revision\":" + compacted + "}");
  }

  private static void fillEtcdLog(Gateway etcd) throws Exception {
    etcd.call("lease/grant", "{\"ID\":200,\"TTL\":86400}");
    etcd.put("/registry/events/b", "leased", 200);
    etcd.call("lease/grant", "{\"ID\":300,\"TTL\":86400}");
    etcd.put("/registry/events/revoked", "leased", 300);
    etcd.call("lease/revoke", "{\"ID\":300}");
    etcd.call(
        "kv/txn",
        """
        {"compare": [{"key": %1$s, "target": "VERSION", "version": 2}],
         "success": [{"request_put": {"key": %1$s, "value": %3$s}},
                     {"request_delete_range": {"key": %2$s}}]}
        """
            .formatted(
                Gateway.bytes("/registry/pods/a"),
                Gateway.bytes("/registry/pods/b"),
                Gateway.bytes("three")));
  }

  /** The tenant {@code test} is added over existing keys, and {@code acme} reaches its quota. */
  private static void fillTenantsStore(StoreClient store, Gateway etcd) throws Exception {
    FillSecuredStore.permit(store, "tenant/test", "limit bytes 1048576");
    FillSecuredStore.permit(store, "tenant/acme", "etcd /acme/", "limit facts 4", "limit leases 1");
    FillSecuredStore.permit(store, "tenant/gone", "limit facts 1");
    store.facts().put(Keys.desired("acme/web"), DesiredState.replicas(1)).join();
    etcd.put("/acme/a", "one", 0);
  }

  private static void fillTenantsLog(StoreClient store, Gateway etcd) throws Exception {
    store.facts().delete(Keys.raw("stele-auth/tenant/gone")).join();
    FillSecuredStore.permit(store, "tenant/events", "etcd /registry/events/", "limit writes 1000");
    store.leases().grant("acme/leader", LeaseOptions.ttl(DAY).holder("acme")).join();
    store.facts().put(Keys.desired("acme/db"), DesiredState.replicas(1)).join();
    etcd.put("/acme/b", "two", 0);
  }

  private static void fillLog(StoreClient store) {
    store.facts().put(WEB, DesiredState.replicas(6)).join();
    store.facts().put(Keys.desired("test/2"), DesiredState.replicas(22)).join();
    store.facts().deleteAll(Selector.range("desired/test/4", "desired/test/6")).join();
    store
        .facts()
        .txn()
        .when(Compare.exists(WEB))
        .then(Operation.put(Keys.desired("txn"), DesiredState.replicas(1)), Operation.delete(WEB))
        .commit()
        .join();
    store
        .facts()
        .put(Keys.rollout("web"), new Rollout("web", 1, 2, Rollout.Phase.PAUSED, 50, "why"))
        .join();
    store
        .facts()
        .put(
            Keys.failover("shards/a/1"),
            new Failover("claim/shards/a", "x", "y", 1, "gone", "me", 2, 3, Failover.State.DECIDED))
        .join();

    LeaseRef boss = store.leases().get("boss").join().orElseThrow().lease();
    LeaseRef next = store.leases().handOver(boss, "second").join().lease();
    ClaimGrant claim = store.claims().next("shards", next).join();
    store.claims().drain(claim.key(), DAY).join();
    ClaimGrant given = store.claims().next("shards", next).join();
    store.claims().release(given.key(), given.epoch(), next, true).join();
    var member =
        store
            .members()
            .register(
                Registration.of("rack1/a", "127.0.0.1:9000")
                    .withTtl(DAY)
                    .withEndpoint(Endpoint.of("web", "127.0.0.1:9001")))
            .join();
    member.report(Map.of("slots", 3L)).join();
    store.claims().next("shards", member.lease().ref()).join();
  }
}
