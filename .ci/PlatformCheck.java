// SPDX-License-Identifier: Apache-2.0
import static java.util.concurrent.TimeUnit.SECONDS;

import dev.stele.client.Fact;
import dev.stele.client.FactKey;
import dev.stele.client.Keys;
import dev.stele.client.Selector;
import dev.stele.client.StoreClient;
import dev.stele.client.controller.Controller;
import dev.stele.client.controller.Next;
import dev.stele.client.kind.DesiredState;
import dev.stele.client.kind.Kinds;
import dev.stele.client.replica.Replica;
import dev.stele.client.snapshot.SnapshotSaver;
import dev.stele.server.boot.StoreServer;
import dev.stele.server.boot.config.StoreConfig;
import dev.stele.server.testing.LocalCluster;
import dev.stele.tls.TlsFiles;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Comparator;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;

/**
 * What an application does with Stele's libraries, for .ci/platforms to run on each platform. Its
 * argument is the first of three free ports, and its files go to the working directory.
 */
public final class PlatformCheck {
  private static final Duration TIMEOUT = Duration.ofMinutes(2);
  private static final FactKey<DesiredState> WEB = Keys.desired("prod/web");
  private static final Path FILES = Path.of("my files").toAbsolutePath();
  private static final long START_NANOS = System.nanoTime();

  public static void main(String[] args) throws Exception {
    String system = System.getProperty("os.name") + " " + System.getProperty("os.arch");
    passed("started on " + system + ", Java " + Runtime.version());
    int port = Integer.parseInt(args[0]);
    StoreConfig config = StoreConfig.builder().dataDir(FILES.resolve("data")).ports(port).build();
    String endpoint = "127.0.0.1:" + port;
    try (StoreServer server = start(config);
        StoreClient store = connect(endpoint)) {
      lock(store);
      reconcile(store);
    }
    try (StoreServer server = start(config);
        StoreClient store = connect(endpoint)) {
      require(replicas(store) == 3, "a restarted node has its data");
      saveBackups(store);
      try (Replica replica = replica(store)) {
        replica.awaitReady(TIMEOUT);
      }
    }
    try (StoreClient store = connect(endpoint);
        Replica replica = replica(store)) {
      replica.awaitReady(TIMEOUT);
      require(replica.get(WEB).isPresent(), "a replica boots from its cache while the node is down");
    }
    failOver();
    deleteFiles();
  }

  private static StoreServer start(StoreConfig config) throws Exception {
    StoreServer server = StoreServer.start(config);
    require(server.awaitReady(TIMEOUT), "an embedded node is ready");
    return server;
  }

  private static StoreClient connect(String endpoint) {
    return StoreClient.builder().endpoints(endpoint).requestTimeout(Duration.ofMinutes(1)).build();
  }

  private static long replicas(StoreClient store) {
    return store.facts().get(WEB).join().fact().orElseThrow().body().replicas();
  }

  private static Replica replica(StoreClient store) {
    return store.replica(Selector.prefix("desired/")).cache(FILES.resolve("cache")).start();
  }

  private static void lock(StoreClient store) throws Exception {
    try (var hold = store.lock("deploy/web").hold()) {
      require(hold.token() > 0, "a lock has a fencing token");
    }
  }

  private static void reconcile(StoreClient store) throws Exception {
    CompletableFuture<Fact<DesiredState>> seen = new CompletableFuture<>();
    try (Controller controller =
        store
            .controller("web")
            .of(Kinds.DESIRED, "prod/")
            .start(
                pass -> {
                  pass.fact().ifPresent(seen::complete);
                  return Next.done();
                })) {
      store.facts().put(WEB, DesiredState.replicas(3)).join();
      long replicas = seen.get(TIMEOUT.toSeconds(), SECONDS).body().replicas();
      require(replicas == 3, "a controller reconciles a write");
    }
  }

  private static void saveBackups(StoreClient store) throws Exception {
    Path backup = FILES.resolve("backup.snapshot");
    SnapshotSaver.of(store).saveTo(backup);
    long first = Files.size(backup);
    store.facts().put(Keys.desired("prod/api"), DesiredState.replicas(1)).join();
    SnapshotSaver.of(store).saveTo(backup);
    require(Files.size(backup) > first, "a backup replaces the one before");
  }

  private static void failOver() throws Exception {
    try (LocalCluster cluster = LocalCluster.start(3, Map.of("tls.mode", "require"))) {
      TlsFiles own = cluster.client("check");
      try (StoreClient store =
          StoreClient.builder()
              .endpoints(String.join(",", cluster.endpoints()))
              .tls(own.authorities(), own.certificate().orElseThrow(), own.key().orElseThrow())
              .requestTimeout(Duration.ofMinutes(1))
              .build()) {
        store.facts().put(WEB, DesiredState.replicas(5)).join();
        cluster.kill(cluster.awaitLeader(TIMEOUT));
        require(replicas(store) == 5, "three nodes with TLS keep a write when the leader is killed");
        store.facts().put(WEB, DesiredState.replicas(6)).join();
        require(replicas(store) == 6, "the new leader accepts writes");
      }
    }
  }

  /** Windows refuses this if a file is still open, or is a loaded library. */
  private static void deleteFiles() throws Exception {
    try (Stream<Path> all = Files.walk(FILES)) {
      for (Path path : all.sorted(Comparator.reverseOrder()).toList()) {
        Files.delete(path);
      }
    }
    passed("all files can be deleted");
  }

  private static void require(boolean holds, String what) {
    if (!holds) {
      System.out.println("FAILED: " + what);
      System.exit(1);
    }
    passed(what);
  }

  private static void passed(String what) {
    System.out.println(Duration.ofNanos(System.nanoTime() - START_NANOS).toSeconds() + " s: " + what);
  }
}
