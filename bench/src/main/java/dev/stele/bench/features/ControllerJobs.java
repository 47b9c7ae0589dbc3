// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.features;

import static dev.stele.bench.features.JavaJobs.PATIENCE;
import static dev.stele.bench.features.Trial.each;

import dev.stele.client.FactKey;
import dev.stele.client.Keys;
import dev.stele.client.Selector;
import dev.stele.client.StoreClient;
import dev.stele.client.controller.Controller;
import dev.stele.client.controller.ControllerBuilder;
import dev.stele.client.controller.Next;
import dev.stele.client.controller.Pass;
import dev.stele.client.kind.ConfigDocument;
import dev.stele.client.kind.FactKind;
import dev.stele.client.kind.Pool;
import dev.stele.client.kind.Rollout;
import dev.stele.client.rollout.Plan;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Semaphore;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/** The Java client's controllers, workers and rollouts. A controller is ready before its job. */
record ControllerJobs(StoreClient store) {
  /** A controller's default concurrency. */
  private static final int WORKERS = 8;

  private static final FactKind<Item> OWNED = JavaJobs.CHECKED;

  List<Job> controllers() {
    return List.of(
        new Job("controller with owned facts", 50, t -> own(t, controller(t))),
        new Job("controller with 32 shards", 50, t -> own(t, controller(t).shards(32))),
        new Job(
            "controller with 3 children per key",
            50,
            t ->
                reconcile(
                    recorded(t).transactions(t.n, 3, WORKERS),
                    t.n,
                    controller(t).children(OWNED),
                    pass -> pass.setChildren(OWNED, children(3)))),
        new Job(
            "children of one key",
            200,
            t ->
                reconcile(
                    t.puts(1).batches(t.n),
                    1,
                    controller(t).children(OWNED),
                    pass -> pass.setChildren(OWNED, children(t.n)))));
  }

  /** The keys are created, and the life of each is recorded before its reconciler may run. */
  private static Trial recorded(Trial t) throws Exception {
    return t.batches(t.n).batches(t.n);
  }

  private void own(Trial t, ControllerBuilder<Item> controller) throws Exception {
    reconcile(
        recorded(t).puts(t.n, WORKERS),
        t.n,
        controller.owns(OWNED, t.id + "/"),
        pass -> pass.put(FactKey.of(OWNED, pass.key().name()), Item.of(0)));
  }

  List<Job> lives() {
    return List.of(
        new Job("cleanup of children", 200, t -> cleanUp(t.puts(1).batches(t.n), 1, t.n)),
        new Job(
            "cleanup of keys", 50, t -> cleanUp(t.puts(1).transactions(t.n, 3, WORKERS), t.n, 3)),
        // An effect and a resource are recorded before they start, and when they are done.
        new Job(
            "effects",
            50,
            t ->
                reconcile(
                    recorded(t).puts(2 * t.n, WORKERS),
                    t.n,
                    controller(t).effects(),
                    pass -> pass.oncePerFact("mail", _ -> {}))),
        new Job(
            "resources of one key",
            10,
            t ->
                reconcile(
                    t.puts(1).batches(t.n).batches(t.n),
                    1,
                    controller(t).resource("disk", _ -> {}),
                    pass -> pass.setResources("disk", t.names(), _ -> {}))),
        new Job(
            "controller takes over",
            200,
            t -> {
              create(t, t.n, controller(t), _ -> {}).controller().close();
              var done = new CountDownLatch(t.n);
              // The keys, their records, and the lease.
              t.list(t.n)
                  .list(t.n)
                  .puts(1)
                  .time(() -> {
                    start(t, controller(t), _ -> done.countDown());
                    done.await();
                  });
            }));
  }

  private interface Work {
    void run(Pass<Item> pass) throws Exception;
  }

  private ControllerBuilder<Item> controller(Trial t) {
    return store.controller(t.id).of(Item.KIND, t.id + "/");
  }

  private static Map<String, Item> children(int count) {
    return IntStream.range(0, count).boxed().collect(Collectors.toMap(Object::toString, Item::of));
  }

  private static Controller start(Trial t, ControllerBuilder<Item> controller, Work work) {
    return t.open(
        controller.start(pass -> {
          if (pass.fact().isPresent()) {
            work.run(pass);
          }
          return Next.done();
        }));
  }

  /** Times the creation of keys, until each is reconciled. */
  private void reconcile(Trial t, int keys, ControllerBuilder<Item> controller, Work work)
      throws Exception {
    t.took(create(t, keys, controller, work).nanos());
  }

  private record Created(Controller controller, long nanos) {}

  private Created create(Trial t, int keys, ControllerBuilder<Item> builder, Work work)
      throws Exception {
    Set<String> names = ConcurrentHashMap.newKeySet();
    var done = new Semaphore(0);
    Controller controller =
        start(
            t,
            builder,
            pass -> {
              work.run(pass);
              done.release(names.add(pass.key().name()) ? 1 : 0);
            });
    controller.awaitReady(PATIENCE);
    while (!leads(controller.status())) {
      Thread.sleep(2);
    }
    return new Created(
        controller,
        Trial.nanos(() -> {
          Trial.fill(new JavaJobs(store), t.prefix, keys);
          done.acquire(keys);
        }));
  }

  private static boolean leads(Controller.ControllerStatus status) {
    return status
        .shards()
        .map(shards -> shards.owned().size() == shards.count())
        .orElse(status.election().token().isPresent());
  }

  private void cleanUp(Trial t, int keys, int children) throws Exception {
    create(
        t,
        keys,
        controller(t).children(OWNED),
        pass -> pass.setChildren(OWNED, children(children)));
    var gone = new Semaphore(0);
    t.open(
        store
            .watch(Selector.prefix("checked/" + t.id + "/"))
            .from(store.lastRevision() + 1)
            .deletesOnly()
            .start(batch -> gone.release(batch.events().size())));
    t.time(() -> {
      store.facts().deleteAll(Selector.prefix(t.prefix)).join();
      gone.acquire(keys * children);
    });
  }

  List<Job> others() {
    return List.of(
        new Job(
            "workers",
            50,
            t -> {
              var done = new CountDownLatch(t.n);
              store.claims().define(t.id, Pool.listed()).join();
              t.puts(1)
                  .batches(t.n)
                  .puts(2 * t.n, WORKERS)
                  .time(() -> {
                    store.claims().add(t.id, t.names()).join();
                    t.open(store.workers(t.id).concurrency(WORKERS).start(_ -> done.countDown()));
                    done.await();
                  });
            }),
        // A rollout writes its beginning, its ring and its end, and reads the watchers' reports.
        new Job(
            "rollout to watchers",
            10,
            t -> {
              FactKey<ConfigDocument> ring = Keys.config(t.id);
              store.facts().put(ring, ConfigDocument.text("text/plain", "old")).join();
              each(
                  t.n,
                  16,
                  i ->
                      t.open(store.config(ring, ConfigDocument::text).named(t.id + "-" + i).start())
                          .awaitReady(PATIENCE));
              Controller controller = t.open(store.rollouts().start(t.id + "/"));
              while (!leads(controller.status())) {
                Thread.sleep(2);
              }
              t.puts(3)
                  .gets(t.n, 16)
                  .time(() -> {
                    store
                        .rollouts()
                        .begin(
                            t.id + "/1",
                            ConfigDocument.text("text/plain", "new"),
                            Plan.first(ring, t.n).bake(Duration.ZERO))
                        .join();
                    Rollout end = store.rollouts().await(t.id + "/1", PATIENCE).join().body();
                    if (end.phase() != Rollout.Phase.SUCCEEDED) {
                      throw new IllegalStateException("the rollout has failed: " + end.reason());
                    }
                  });
            }));
  }
}
