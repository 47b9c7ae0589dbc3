// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.features;

import dev.stele.client.FactKey;
import dev.stele.client.StoreClient;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentLinkedDeque;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;

/** One run of a job at one size. The methods that return a trial add to its baseline. */
final class Trial implements AutoCloseable {
  /** The job's size. */
  final int n;

  /** A name that no other trial uses. */
  final String id;

  /** An empty prefix of the kind {@link Item#KIND}. */
  final String prefix;

  final Stage stage;
  final StoreClient store;
  private final Plain plain;
  private final List<String> calls = new ArrayList<>();
  private final Deque<AutoCloseable> opened = new ConcurrentLinkedDeque<>();
  private long plainNanos;
  private long jobNanos;

  interface Action {
    void run() throws Exception;
  }

  interface Step {
    void run(int index) throws Exception;
  }

  Trial(Stage stage, Plain plain, int n) {
    this.stage = stage;
    this.store = stage.store;
    this.plain = plain;
    this.n = n;
    this.id = stage.nextId();
    this.prefix = "item/" + id + "/";
  }

  Trial puts(int count) throws Exception {
    return puts(count, 1);
  }

  Trial puts(int count, int atOnce) throws Exception {
    String keys = "item/" + stage.nextId() + "/";
    return repeat("put", count, atOnce, i -> plain.put(keys + i, i));
  }

  Trial gets(int count, int atOnce) throws Exception {
    String key = stored(1) + 0;
    return repeat("get", count, atOnce, _ -> plain.get(key));
  }

  /** Puts in full transactions, one after another. */
  Trial batches(int count) throws Exception {
    String keys = "item/" + stage.nextId() + "/";
    return needs(count + " batched", nanos(() -> fill(plain, keys, count)));
  }

  /** Puts in small transactions. */
  Trial transactions(int count, int puts, int atOnce) throws Exception {
    String keys = "item/" + stage.nextId() + "/";
    return repeat(
        "txn of " + puts, count, atOnce, i -> plain.putAll(keys, i * puts, (i + 1) * puts));
  }

  Trial list(int count) throws Exception {
    String keys = stored(count);
    return needs("list " + count, nanos(() -> expect(count, plain.list(keys))));
  }

  private Trial repeat(String call, int count, int atOnce, Step step) throws Exception {
    String text = count + " " + call + (atOnce > 1 ? " by " + atOnce : "");
    return needs(text, nanos(() -> each(count, atOnce, step)));
  }

  Trial needs(String call, long nanos) {
    calls.add(call);
    plainNanos += nanos;
    return this;
  }

  /** Times the job. */
  void time(Action job) throws Exception {
    took(nanos(job));
  }

  /** Times a job of {@link #n} steps. */
  void time(int atOnce, Step step) throws Exception {
    time(() -> each(n, atOnce, step));
  }

  void took(long nanos) {
    jobNanos += nanos;
  }

  Timing timing() {
    return new Timing(n, jobNanos, plainNanos, String.join(" + ", calls));
  }

  /** The prefix of this many items, which have a kind of their own, and must not be changed. */
  String stored(int count) throws Exception {
    return stage.stored(plain, count);
  }

  /** Puts {@link #n} items under {@link #prefix}, and returns that prefix. */
  String filled() throws Exception {
    fill(plain, prefix, n);
    return prefix;
  }

  FactKey<Item> key(int index) {
    return FactKey.of(Item.KIND, id + "/" + index);
  }

  List<String> names() {
    return IntStream.range(0, n).mapToObj(Integer::toString).toList();
  }

  /** Closes the resource after the trial. */
  <T extends AutoCloseable> T open(T resource) {
    opened.push(resource);
    return resource;
  }

  @Override
  public void close() {
    List<AutoCloseable> all = List.copyOf(opened);
    try {
      each(all.size(), 64, i -> all.get(i).close());
    } catch (Exception e) {
      throw new IllegalStateException("cannot clean up after the job", e);
    }
  }

  static void fill(Plain plain, String prefix, int count) throws Exception {
    for (int first = 0; first < count; first += Plain.BATCH) {
      plain.putAll(prefix, first, Math.min(count, first + Plain.BATCH));
    }
  }

  static void each(int count, int atOnce, Step step) throws Exception {
    var next = new AtomicInteger();
    Callable<Boolean> caller =
        () -> {
          for (int i = next.getAndIncrement(); i < count; i = next.getAndIncrement()) {
            step.run(i);
          }
          return true;
        };
    if (atOnce == 1) {
      caller.call();
      return;
    }
    try (ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
      for (Future<Boolean> done :
          threads.invokeAll(Collections.nCopies(Math.min(count, atOnce), caller))) {
        done.get();
      }
    }
  }

  static long nanos(Action action) throws Exception {
    long start = System.nanoTime();
    action.run();
    return System.nanoTime() - start;
  }

  /** A job that does less than its work must not pass as fast. */
  static void expect(long expected, long actual) {
    if (expected != actual) {
      throw new IllegalStateException("expected " + expected + ", but got " + actual);
    }
  }
}
