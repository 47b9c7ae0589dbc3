// SPDX-License-Identifier: Apache-2.0
package fill;

import static dev.stele.cli.released.Applications.DEPLOYMENTS;
import static dev.stele.cli.released.Applications.INSTANCES;
import static dev.stele.cli.released.Applications.MACHINES;
import static dev.stele.cli.released.Applications.RENTALS;
import static dev.stele.cli.released.Applications.VOLUMES;

import dev.stele.cli.released.Applications;
import dev.stele.cli.released.Applications.Attempt;
import dev.stele.cli.released.Applications.Deployment;
import dev.stele.cli.released.Applications.Instance;
import dev.stele.cli.released.Applications.Machine;
import dev.stele.cli.released.Bodies;
import dev.stele.client.Calls;
import dev.stele.client.FactKey;
import dev.stele.client.Keys;
import dev.stele.client.StoreClient;
import dev.stele.client.controller.Controller;
import dev.stele.client.controller.Effect;
import dev.stele.client.controller.Next;
import dev.stele.client.controller.Workers;
import dev.stele.client.error.RefusedException;
import dev.stele.client.kind.Claim;
import dev.stele.client.kind.KindPolicy;
import dev.stele.client.kind.Kinds;
import dev.stele.client.kind.Pool;
import dev.stele.client.snapshot.SnapshotSaver;
import dev.stele.server.boot.StoreServer;
import dev.stele.server.boot.config.StoreConfig;
import dev.stele.server.testing.FreePorts;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.CountDownLatch;

/**
 * Leaves what the client's recipes store, partly only in the log of a killed node. The arguments
 * are a directory and {@code schemas.txt}. The directory receives {@code data}, {@code
 * backup.snapshot}, every attempt of an effect in {@code effects.txt}, and in {@code verdicts.txt}
 * whether each schema accepted its bodies. 1.2.0 ran it with Jackson 2's datatype modules.
 */
final class FillApplications {
  private static final Duration DAY = Duration.ofHours(24);

  /** The effects that throw, by the machine's name within its region. */
  private static final Set<String> FAILING =
      Set.of("unknown rent", "abandoned rent", "settled rent", "retried install");

  private static final Set<String> ATTEMPTS = Collections.synchronizedSet(new LinkedHashSet<>());

  private final StoreClient store;

  private FillApplications(StoreClient store) {
    this.store = store;
  }

  public static void main(String[] arguments) throws Exception {
    Path root = Files.createDirectories(Path.of(arguments[0]));
    StoreConfig config =
        StoreConfig.builder()
            .dataDir(root.resolve("data"))
            .ports(FreePorts.findRow(3))
            .set("raft.segment-size", "1MiB")
            .set("storage.flush-interval", "1h")
            .build();
    try (StoreServer server = FillStore.started(config);
        StoreClient store = FillStore.connect(server)) {
      FillApplications fill = new FillApplications(store);
      for (var kind : List.of(DEPLOYMENTS, INSTANCES, VOLUMES, MACHINES, RENTALS)) {
        store.facts().declare(kind).join();
      }
      Bodies.samples().forEach(fill::write);
      Files.write(root.resolve("verdicts.txt"), fill.schemas(Path.of(arguments[1])));
      fill.children();
      fill.effects("eu");
      fill.finishedJobs();
    }
    StoreClient store = FillStore.connect(FillStore.started(config));
    FillApplications fill = new FillApplications(store);
    fill.changeDeployments();
    fill.effects("edge");
    fill.runningProcess();
    Files.write(root.resolve("effects.txt"), ATTEMPTS);
    SnapshotSaver.of(store).saveTo(root.resolve("backup.snapshot"));
    // As kill -9 does.
    Runtime.getRuntime().halt(0);
  }

  private <T> void write(Bodies.Sample<T> sample) {
    store.facts().declare(sample.key().kind()).join();
    store.facts().put(sample.key(), sample.value()).join();
  }

  /** A line has a kind and its schema, or is indented and has a body. */
  private List<String> schemas(Path file) throws Exception {
    List<String> verdicts = new ArrayList<>();
    String kind = "";
    for (String line : Files.readAllLines(file)) {
      if (!line.startsWith(" ")) {
        String[] parts = line.split(" ", 2);
        kind = parts[0];
        store.facts().put(Keys.kind(kind), KindPolicy.json().withJsonSchema(parts[1])).join();
        continue;
      }
      try {
        Calls.await(store.facts().put(Keys.json(kind + "/a"), line.strip()));
        verdicts.add("accepted " + kind + " " + line.strip());
      } catch (RefusedException refused) {
        verdicts.add(refused.reason() + " " + kind + " " + line.strip());
      }
    }
    return verdicts;
  }

  private void children() throws Exception {
    // No controller manages this instance.
    store.facts().put(FactKey.of(INSTANCES, "prod/manual/0"), new Instance("manual")).join();
    try (Controller unused = Applications.deployments(store, name -> {})) {
      for (String name : List.of("web", "web/canary", "deleted", "shrunk", "idle")) {
        deploy(name, 2, "web:1");
        await(() -> exists("volume/prod/" + name + "/data"));
      }
      deploy("web", 3, "web:2");
      deploy("idle", 0, "web:1");
      await(() -> exists("instance/prod/web/2"));
      await(() -> !exists("volume/prod/idle/data"));
    }
  }

  /** The controller creates some children in the log, and misses the last changes. */
  private void changeDeployments() throws Exception {
    try (Controller unused = Applications.deployments(store, name -> {})) {
      deploy("db", 1, "db:1");
      await(() -> exists("volume/prod/db/data"));
    }
    store.facts().delete(FactKey.of(DEPLOYMENTS, "prod/deleted")).join();
    deploy("shrunk", 1, "web:1");
  }

  private void deploy(String name, int replicas, String image) {
    store.facts().put(FactKey.of(DEPLOYMENTS, "prod/" + name), new Deployment(replicas, image)).join();
  }

  private void effects(String region) throws Exception {
    String at = region + "/";
    try (Controller controller =
        Applications.machines(store, region, FillApplications::provide, name -> {})) {
      for (String name :
          List.of("done", "done/nested", "reverted", "changed", "touched", "recreated", "deleted")) {
        awaitRental(at + name, order(at + name, "v1"));
      }
      awaitRental(at + "reverted", order(at + "reverted", "v2"));
      awaitRental(at + "reverted", order(at + "reverted", "v1"));

      order(at + "unknown", "v1");
      order(at + "abandoned", "v1");
      order(at + "retried", "v1");
      long settled = order(at + "settled", "v1");
      await(() -> controller.status().stuck().size() == 3);
      controller.settle(at + "settled", "rent", Effect.Seen.DONE);
      awaitRental(at + "settled", settled);
      await(() -> exists("control/effects/machines-" + region + "/" + at + "retried/install"));
    }
    // The controller misses these changes.
    order(at + "changed", "v2");
    order(at + "touched", "v1");
    for (String name : List.of("recreated", "deleted", "abandoned")) {
      store.facts().delete(FactKey.of(MACHINES, at + name)).join();
    }
    order(at + "recreated", "v1");
  }

  private static void provide(Attempt attempt) {
    ATTEMPTS.add(attempt.line());
    if (FAILING.contains(attempt.machine().split("/", 2)[1] + " " + attempt.action())) {
      throw new IllegalStateException("the provider timed out");
    }
  }

  private long order(String name, String image) {
    FactKey<Machine> key = FactKey.of(MACHINES, name);
    store.facts().put(key, new Machine(image)).join();
    return store.facts().get(key).join().fact().orElseThrow().modRevision();
  }

  private void awaitRental(String name, long revision) throws Exception {
    await(
        () ->
            store.facts().get(FactKey.of(RENTALS, name)).join().fact().stream()
                .anyMatch(rental -> rental.body().observedRevision() == revision));
  }

  /** Leaves a removed item's epoch, a finished, a given-up, a revived and a waiting item. */
  private void finishedJobs() throws Exception {
    store.claims().define("jobs", Pool.listed()).join();
    try (Workers unused = store.workers("jobs").keepFinished(Duration.ZERO).start(job -> {})) {
      store.claims().add("jobs", List.of("removed")).join();
      await(() -> !exists("claim/jobs/removed"));
    }
    try (Workers workers =
        store
            .workers("jobs")
            .attempts(2)
            .keepFinished(DAY)
            .start(
                job -> {
                  if (!job.item().equals("finished")) {
                    throw new IllegalStateException("cannot render \"" + job.item() + "\"");
                  }
                })) {
      store.claims().add("jobs", List.of("finished", "given-up", "revived")).join();
      await(
          () ->
              store.claims().list("jobs").join().stream()
                  .allMatch(claim -> claim.body().state() == Claim.State.RETIRED));
    }
    store.claims().retry("jobs", List.of("revived")).join();
    store.claims().add("jobs", List.of("waiting")).join();
  }

  /** Leaves the leases of a process that outlives the node. */
  private void runningProcess() throws Exception {
    store.readWriteLock("catalog", DAY).readLock().lock();
    store.readWriteLock("ledger", DAY).writeLock().lock();
    store.readWriteLock("/locks/not a name", DAY).writeLock().lock();
    store.semaphore("exports", 2, DAY).acquire();
    store.semaphore("imports", 1, DAY).acquire();
    Thread.startVirtualThread(() -> store.readWriteLock("catalog", DAY).writeLock().lock());
    await(() -> leases("catalog/") == 2);

    store.controller("plain").of(Kinds.DESIRED, "a/").ttl(DAY).start(pass -> Next.done());
    store.controller("split").of(Kinds.DESIRED, "b/").shards(2).ttl(DAY).start(pass -> Next.done());
    await(() -> leases("controllers/plain") == 1 && leases("controllers/split/shards/") == 2);

    CountDownLatch failed = new CountDownLatch(1);
    store.claims().define("slow", Pool.listed()).join();
    store.claims().add("slow", List.of("failing")).join();
    store
        .workers("slow")
        .ttl(DAY)
        .retryFor(DAY)
        .backoff(Duration.ofHours(1), Duration.ofHours(1))
        .start(
            job -> {
              failed.countDown();
              throw new IllegalStateException("not yet");
            });
    failed.await();
  }

  private int leases(String prefix) {
    return store.leases().list(prefix, 0, "").join().leases().size();
  }

  private boolean exists(String key) {
    return store.facts().get(Keys.raw(key)).join().fact().isPresent();
  }

  private static void await(Callable<Boolean> condition) throws Exception {
    long deadline = System.nanoTime() + Duration.ofSeconds(30).toNanos();
    while (!condition.call()) {
      if (System.nanoTime() - deadline > 0) {
        throw new IllegalStateException("the condition was not met within 30 s");
      }
      Thread.sleep(20);
    }
  }
}
