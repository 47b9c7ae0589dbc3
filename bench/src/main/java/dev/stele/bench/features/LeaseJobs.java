// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.features;

import static dev.stele.bench.features.Trial.each;
import static dev.stele.bench.features.Trial.expect;

import dev.stele.client.LeaseHandle;
import dev.stele.client.LeaseOptions;
import dev.stele.client.MemberHandle;
import dev.stele.client.MemberQuery;
import dev.stele.client.Registration;
import dev.stele.client.StoreClient;
import dev.stele.client.kind.Endpoint;
import dev.stele.client.kind.Member;
import dev.stele.client.kind.Pool;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Semaphore;

/** The Java client's leases, and what is built on them. Taking and releasing are a write each. */
record LeaseJobs(StoreClient store) {
  static final LeaseOptions TTL = LeaseOptions.ttl(Duration.ofMinutes(10));

  List<Job> locks() {
    return List.of(
        new Job(
            "lease",
            10,
            t ->
                t.puts(2 * t.n)
                    .time(1, _ -> store.leases().acquire(t.id, TTL).join().release().join())),
        new Job(
            "list of leases",
            100,
            t -> {
              grant(t);
              t.list(t.n).time(() -> expect(t.n, store.leases().list(t.id + "/").join().size()));
            }),
        new Job("lock", 10, t -> t.puts(2 * t.n).time(1, _ -> store.lock(t.id).hold().close())),
        new Job(
            "lock with waiters",
            10,
            t -> t.puts(2 * t.n).time(t.n, _ -> store.lock(t.id).hold().close())));
  }

  List<Job> queues() {
    return List.of(
        new Job(
            "write lock with waiters",
            10,
            t ->
                t.puts(2 * t.n)
                    .time(t.n, _ -> store.readWriteLock(t.id).writeLock().hold().close())),
        new Job(
            "read locks held together",
            20,
            t -> {
              var all = new CountDownLatch(t.n);
              // A reader joins the queue, looks for a writer ahead, and leaves.
              t.puts(t.n, t.n)
                  .gets(t.n, t.n)
                  .puts(t.n, t.n)
                  .time(
                      t.n,
                      _ -> {
                        try (var _ = store.readWriteLock(t.id).readLock().hold()) {
                          all.countDown();
                          all.await();
                        }
                      });
            }),
        new Job(
            "semaphore of 4 with waiters",
            20,
            t -> t.puts(2 * t.n, 4).time(t.n, _ -> store.semaphore(t.id, 4).acquire().close())),
        new Job(
            "elections",
            10,
            t ->
                t.puts(2 * t.n)
                    .time(
                        1,
                        _ -> {
                          var leads = new CountDownLatch(1);
                          try (var _ =
                              store
                                  .elector(t.id)
                                  .start(_ -> {
                                    leads.countDown();
                                    Thread.sleep(Long.MAX_VALUE);
                                  })) {
                            leads.await();
                          }
                        })));
  }

  List<Job> members() {
    return List.of(
        new Job("members register", 50, t -> t.puts(t.n, 16).time(() -> register(t))),
        new Job(
            "members report",
            50,
            t -> {
              List<MemberHandle> all = register(t);
              t.puts(t.n, 16).time(16, i -> all.get(i).report(Member.Health.DEGRADED).join());
            }),
        new Job(
            "list of members",
            50,
            t -> {
              register(t);
              t.list(t.n)
                  .time(() ->
                      expect(
                          t.n,
                          store
                              .members()
                              .list(MemberQuery.all().withPrefix(t.id + "/"))
                              .join()
                              .members()
                              .size()));
            }),
        new Job(
            "service resolves",
            50,
            t -> {
              register(t);
              t.list(t.n)
                  .list(t.n)
                  .time(() -> expect(t.n, store.services().resolve(t.id).join().size()));
            }),
        new Job(
            "service watch follows",
            50,
            t -> {
              var complete = new Semaphore(0);
              t.open(
                  store
                      .services()
                      .watch(t.id, (endpoints, _) -> complete.release(endpoints.size() / t.n)));
              t.puts(t.n, 16)
                  .time(() -> {
                    register(t);
                    complete.acquire();
                  });
            }));
  }

  List<Job> claims() {
    return List.of(
        new Job(
            "claims are added",
            200,
            t -> {
              store.claims().define(t.id, Pool.listed()).join();
              t.batches(t.n).time(() -> expect(t.n, store.claims().add(t.id, t.names()).join()));
            }),
        new Job(
            "claims are taken",
            50,
            t -> {
              pool(t);
              LeaseHandle lease = t.open(store.leases().acquire(t.id, TTL).join());
              t.puts(t.n, 16).time(16, _ -> store.claims().next(t.id, lease).join());
            }));
  }

  /** Grants the trial's number of leases, under its id. */
  static void grant(Trial t) throws Exception {
    each(t.n, 64, i -> t.store.leases().grant(t.id + "/" + i, TTL).join());
  }

  /** Defines a pool, and adds the trial's number of items. */
  static void pool(Trial t) {
    t.store.claims().define(t.id, Pool.listed()).join();
    t.store.claims().add(t.id, t.names()).join();
  }

  /** Registers the trial's number of members, with an endpoint of the service of its id. */
  static List<MemberHandle> register(Trial t) throws Exception {
    var members = new MemberHandle[t.n];
    each(
        t.n,
        16,
        i -> {
          String address = "127.0.0.1:" + (i + 1);
          members[i] =
              t.open(
                  t.store
                      .members()
                      .register(
                          Registration.of(t.id + "/" + i, address)
                              .withEndpoint(Endpoint.of(t.id, address)))
                      .join());
        });
    return List.of(members);
  }
}
