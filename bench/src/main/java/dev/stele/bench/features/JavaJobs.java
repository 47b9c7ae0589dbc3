// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.features;

import static dev.stele.bench.features.Trial.each;
import static dev.stele.bench.features.Trial.expect;

import dev.stele.client.Compare;
import dev.stele.client.Expect;
import dev.stele.client.FactFilter;
import dev.stele.client.FactKey;
import dev.stele.client.Facts;
import dev.stele.client.HistoryOptions;
import dev.stele.client.Keys;
import dev.stele.client.ListOptions;
import dev.stele.client.Operation;
import dev.stele.client.ReadMode;
import dev.stele.client.Selector;
import dev.stele.client.StoreClient;
import dev.stele.client.WatchBatch;
import dev.stele.client.WatchBuilder;
import dev.stele.client.WatchInitial;
import dev.stele.client.WatchListener;
import dev.stele.client.informer.Index;
import dev.stele.client.informer.Informer;
import dev.stele.client.informer.InformerBuilder;
import dev.stele.client.kind.ConfigDocument;
import dev.stele.client.kind.FactKind;
import dev.stele.client.kind.Kinds;
import dev.stele.client.replica.Replica;
import dev.stele.client.replica.ReplicaView;
import dev.stele.client.snapshot.SnapshotSaver;
import java.io.OutputStream;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.Semaphore;
import java.util.function.IntFunction;
import java.util.stream.IntStream;

/** The Java client's facts, watches and caches. */
record JavaJobs(StoreClient store) implements Plain {
  /** A kind with the schema of its type. */
  static final FactKind<Item> CHECKED = Kinds.json("checked", Item.class);

  private static final FactFilter TENTH = FactFilter.equal("host", "h0");
  static final Duration PATIENCE = Duration.ofMinutes(1);

  @Override
  public void put(String key, int item) {
    store.facts().put(Keys.json(key), Item.json(item)).join();
  }

  @Override
  public void putAll(String prefix, int first, int end) {
    commit(first, end, i -> Operation.put(Keys.json(prefix + i), Item.json(i)));
  }

  private void commit(int first, int end, IntFunction<Operation> operation) {
    store
        .facts()
        .txn()
        .then(IntStream.range(first, end).mapToObj(operation).toArray(Operation[]::new))
        .commit()
        .join();
  }

  @Override
  public void get(String key) {
    var _ = store.facts().get(Keys.json(key)).join().fact().orElseThrow();
  }

  @Override
  public int list(String prefix) {
    return store
        .facts()
        .raw()
        .list(Selector.prefix(prefix), ListOptions.defaults())
        .join()
        .facts()
        .size();
  }

  List<Job> writes() {
    Facts facts = store.facts();
    return List.of(
        new Job(
            "conditional put",
            10,
            t -> t.puts(t.n).time(1, i -> facts.put(t.key(i), Item.of(i), Expect.absent()).join())),
        new Job("update", 10, t -> t.gets(t.n, 1).puts(t.n).time(1, _ -> increment(t))),
        new Job(
            "update of one key by 8", 10, t -> t.gets(t.n, 1).puts(t.n).time(8, _ -> increment(t))),
        new Job(
            "transaction",
            10,
            t ->
                t.puts(t.n)
                    .time(
                        1,
                        i ->
                            facts
                                .txn()
                                .when(Compare.absent(t.key(i)))
                                .then(
                                    Operation.put(t.key(i), Item.of(i)),
                                    Operation.delete(t.key(i - 1)))
                                .commit()
                                .join())),
        new Job(
            "puts with a schema",
            500,
            t ->
                t.batches(t.n)
                    .time(() -> {
                      for (int first = 0; first < t.n; first += BATCH) {
                        commit(
                            first,
                            Math.min(t.n, first + BATCH),
                            i -> Operation.put(FactKey.of(CHECKED, t.id + "/" + i), Item.of(i)));
                      }
                    })),
        new Job(
            "delete a prefix",
            500,
            t -> {
              Selector all = Selector.prefix(t.filled());
              t.batches(t.n).time(() -> facts.deleteAll(all).join());
            }));
  }

  private void increment(Trial t) {
    store.facts().update(t.key(0), old -> Item.of(old.map(Item::size).orElse(0) + 1)).join();
  }

  List<Job> reads() {
    return List.of(
        list("list", ListOptions.defaults(), 1),
        new Job(
            "list of keys",
            1000,
            t -> listRaw(t, t.stored(t.n), ListOptions.defaults().withoutBodies())),
        list("list with a filter", ListOptions.defaults().where(TENTH), 10),
        new Job(
            "list in the past",
            500,
            t -> {
              t.filled();
              ListOptions past = ListOptions.defaults().mode(ReadMode.at(store.lastRevision()));
              store.facts().deleteAll(Selector.prefix(t.prefix)).join();
              listRaw(t, t.prefix, past);
            }),
        new Job(
            "history",
            100,
            t -> {
              each(t.n, 64, i -> put(t.prefix + 0, i));
              t.list(t.n)
                  .time(() ->
                      expect(
                          t.n,
                          store
                              .facts()
                              .history(t.key(0), HistoryOptions.defaults())
                              .join()
                              .changes()
                              .size()));
            }),
        new Job(
            "snapshot",
            1000,
            t -> {
              SnapshotSaver saver = SnapshotSaver.of(store).kinds(kind(t).name());
              t.list(t.n).time(() -> saver.save(OutputStream.nullOutputStream()));
            }));
  }

  private void listRaw(Trial t, String prefix, ListOptions options) throws Exception {
    Selector all = Selector.prefix(prefix);
    t.list(t.n)
        .time(() -> expect(t.n, store.facts().raw().list(all, options).join().facts().size()));
  }

  private Job list(String name, ListOptions options, int oneOf) {
    return new Job(
        name,
        1000,
        t -> {
          FactKind<Item> kind = kind(t);
          t.list(t.n)
              .time(() ->
                  expect(t.n / oneOf, store.facts().list(kind, "", options).join().facts().size()));
        });
  }

  private static FactKind<Item> kind(Trial t) throws Exception {
    return Kinds.json(t.stored(t.n).replace("/", ""), Item.class);
  }

  List<Job> watches() {
    return List.of(
        new Job(
            "watch",
            100,
            t ->
                t.puts(t.n, 16)
                    .time(() -> {
                      Semaphore seen =
                          watch(
                              t,
                              store
                                  .watch(Selector.prefix(t.prefix))
                                  .from(store.lastRevision() + 1));
                      each(t.n, 16, i -> put(t.prefix + i, i));
                      seen.acquire(t.n);
                    })),
        new Job(
            "watch from the initial state",
            1000,
            t ->
                t.list(t.n)
                    .time(() ->
                        watch(t, store.watch(Selector.prefix(t.stored(t.n))).fromInitialState())
                            .acquire(t.n))),
        new Job(
            "watch that catches up with a filter",
            500,
            t -> {
              long from = store.lastRevision() + 1;
              WatchBuilder past = store.watch(Selector.prefix(t.filled())).from(from).where(TENTH);
              t.list(t.n).time(() -> watch(t, past).acquire(t.n / 10));
            }),
        new Job(
            "watch on each key",
            100,
            t ->
                t.gets(t.n, 16)
                    .batches(t.n)
                    .time(() -> {
                      var seen = new Semaphore(0);
                      long from = store.lastRevision() + 1;
                      each(
                          t.n,
                          1,
                          i ->
                              t.open(
                                  store
                                      .watch(Selector.key(t.key(i)))
                                      .from(from)
                                      .start(batch -> seen.release(batch.events().size()))));
                      t.filled();
                      seen.acquire(t.n);
                    })));
  }

  /** Starts a watch, which releases a permit for each fact or event. */
  private static Semaphore watch(Trial t, WatchBuilder watch) {
    var seen = new Semaphore(0);
    t.open(
        watch.start(
            new WatchListener() {
              @Override
              public void onInitial(WatchInitial page) {
                seen.release(page.facts().size());
              }

              @Override
              public void onBatch(WatchBatch batch) {
                seen.release(batch.events().size());
              }
            }));
    return seen;
  }

  List<Job> informers() {
    Index<Item> byHost = Index.of(Item.KIND, item -> List.of(item.body().host()));
    return List.of(
        new Job(
            "informer loads",
            1000,
            t -> {
              InformerBuilder informer = store.informer().select(kind(t), "");
              t.list(t.n).time(() -> t.open(informer.start()).atLeast(0).join());
            }),
        new Job(
            "informer with an index follows",
            500,
            t -> {
              Informer informer =
                  t.open(store.informer().select(Item.KIND, t.id + "/").index(byHost).start());
              informer.atLeast(0).join();
              t.batches(t.n)
                  .time(() -> {
                    t.filled();
                    expect(
                        t.n / 10,
                        informer.atLeast(store.lastRevision()).join().by(byHost, "h0").size());
                  });
            }));
  }

  List<Job> replicas() {
    return List.of(
        new Job(
            "replica loads",
            1000,
            t ->
                t.list(t.n)
                    .time(() ->
                        t.open(store.replica(Selector.prefix(t.stored(t.n))).start())
                            .awaitReady(PATIENCE))),
        new Job(
            "replica with a file follows",
            500,
            t -> {
              Replica replica =
                  t.open(
                      store
                          .replica(Selector.prefix(t.prefix))
                          .cache(t.stage.directory.resolve(t.id))
                          .start());
              replica.awaitReady(PATIENCE);
              t.batches(t.n)
                  .time(() -> {
                    t.filled();
                    for (ReplicaView view = replica.view(); view.size() < t.n; ) {
                      view = replica.awaitChange(view, PATIENCE).orElseThrow();
                    }
                  });
            }));
  }

  List<Job> configurations() {
    return List.of(
        new Job(
            "live configurations load",
            20,
            t -> {
              each(t.n, 16, i -> configure(t.id + "/" + i, i));
              t.gets(t.n, 16)
                  .time(
                      16,
                      i ->
                          t.open(
                                  store
                                      .config(Keys.config(t.id + "/" + i), ConfigDocument::text)
                                      .start())
                              .awaitReady(PATIENCE));
            }),
        new Job(
            "live configuration follows",
            10,
            t -> {
              var applied = new Semaphore(0);
              configure(t.id, -1);
              t.open(
                  store
                      .config(Keys.config(t.id), ConfigDocument::text)
                      .onChange(_ -> applied.release())
                      .start());
              applied.acquire();
              t.puts(t.n)
                  .time(
                      1,
                      i -> {
                        configure(t.id, i);
                        applied.acquire();
                      });
            }));
  }

  private void configure(String name, int value) {
    store.facts().put(Keys.config(name), ConfigDocument.text("text/plain", "" + value)).join();
  }
}
