// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.shapes;

import static dev.stele.bench.shapes.Protocol.verify;

import com.google.protobuf.ByteString;
import dev.stele.bench.load.LoadRunner;
import dev.stele.bench.load.LoopOperation;
import dev.stele.bench.load.Workload;
import dev.stele.bench.shapes.Protocol.Content;
import dev.stele.bench.shapes.Protocol.Entry;
import dev.stele.bench.shapes.Protocol.Lease;
import dev.stele.bench.shapes.Protocol.Page;
import dev.stele.bench.shapes.Shape.Operation;
import dev.stele.bench.shapes.Shape.Store;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicLongArray;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.IntFunction;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/** One use of an operation: what it needs beforehand, its verified calls, and the cleanup. */
final class Calls {
  private static final int SMALL_RANGE = 3;
  private static final int KEYS_ONLY = 100;
  private static final int DELETED_AT_ONCE = 10;
  private static final int LISTED = 10_000;
  private static final int PAGE = 500;
  private static final ByteString OBJECT = ByteString.copyFromUtf8("o".repeat(1_024));

  /** Short, so that leases whose grant timed out do not use up the cluster's limit. */
  private static final Duration TTL = Duration.ofMinutes(2);

  private static final AtomicLong USES = new AtomicLong();

  private final Operation operation;
  private final int callers;
  private final Dataset data;
  private final Protocol protocol;
  private final String scratch = "use" + USES.incrementAndGet() + ".";
  private final Map<Integer, Lease> leases = new ConcurrentHashMap<>();
  private final AtomicLongArray fencingTokens = new AtomicLongArray(Dataset.LOCKS);
  private final AtomicInteger started = new AtomicInteger();

  /** How many calls are possible; deletes and revokes use up what was prepared. */
  private final int supply;

  /** The first of the stored keys that the calls replace, each once; 0 if they replace none. */
  private final int replaced;

  private long resumeFrom;
  private long resumedEvent;

  /**
   * @param atMost the number of calls after which {@link #run} ends early
   */
  Calls(Operation operation, int callers, int atMost, Dataset data, Protocol protocol) {
    this.operation = operation;
    this.callers = callers;
    this.data = data;
    this.protocol = protocol;
    boolean replaces =
        data.hasLargeValues()
            && (operation == Operation.TXN || operation == Operation.RANGE_DELETE);
    this.replaced = replaces ? data.takeUntouched() : 0;
    this.supply =
        switch (operation) {
          case TXN -> replaces ? Math.min(atMost, Dataset.REPLACEABLE) : atMost;
          case RANGE_DELETE ->
              Math.min(
                  atMost,
                  replaces ? Dataset.REPLACEABLE / DELETED_AT_ONCE : Math.max(callers, 512));
          case REVOKE -> Math.min(atMost, callers == 1 ? 64 : Math.max(callers, 256));
          default -> atMost;
        };
  }

  void prepare(Setup setup) throws IOException, InterruptedException {
    switch (operation) {
      case LOCK, KEEP_ALIVE -> grant(setup, callers);
      case RANGE_DELETE ->
          setup.each(
              replaced > 0 ? 0 : supply,
              32,
              item -> put(doomed(item) + "x", DELETED_AT_ONCE, Lease.NONE));
      case REVOKE -> {
        grant(setup, supply);
        setup.each(
            supply, 16, item -> put(scratch + item + ".", callers > 256 ? 25 : 100, lease(item)));
      }
      case RESUMED_WATCH -> {
        resumeFrom = setup.one(() -> put(scratch, 1, Lease.NONE));
        setup.each(data.backlog() / 100, 16, batch -> put(scratch, 100, Lease.NONE));
        resumedEvent =
            setup.one(() -> protocol.put(List.of(scratch + "watched"), Dataset::value, Lease.NONE));
      }
      case PAGED_LIST ->
          setup.each(
              LISTED / 100,
              8,
              batch ->
                  protocol.put(
                      Dataset.numbered(scratch + batch + ".", 100), key -> OBJECT, Lease.NONE));
      default -> {}
    }
  }

  private void grant(Setup setup, int count) throws IOException, InterruptedException {
    setup.each(count, 64, item -> grantOne().thenAccept(lease -> leases.put(item, lease)));
  }

  private CompletableFuture<Lease> grantOne() {
    return protocol.grant("shapes-" + USES.incrementAndGet(), TTL);
  }

  private Lease lease(int item) {
    return Objects.requireNonNull(leases.get(item));
  }

  private CompletableFuture<Long> put(String prefix, int count, Lease lease) {
    return protocol.put(Dataset.numbered(prefix, count), Dataset::value, lease);
  }

  /** The start of a range to delete. It adds deleted keys only to a store that has them anyway. */
  private String doomed(int item) {
    return data.kind() == Store.DELETED ? data.gap(1 + item) : scratch + item + ".";
  }

  /**
   * Runs the callers in a closed loop, and waits for the calls that outlast the window.
   *
   * @param errors receives the number of failures by reason; thread-safe
   * @return the number of successes, including the late ones
   */
  long run(LoadRunner runner, Duration window, Map<String, Long> errors)
      throws IOException, InterruptedException {
    LongAdder succeeded = new LongAdder();
    CountDownLatch usedUp = new CountDownLatch(1);
    IntFunction<LoopOperation> caller =
        number ->
            due -> {
              CompletableFuture<?> call = next(number);
              if (call == null) {
                usedUp.countDown();
                return CompletableFuture.completedFuture(null);
              }
              return call.whenComplete((done, failure) -> {
                if (failure == null) {
                  succeeded.increment();
                } else {
                  errors.merge(Setup.reason(failure), 1L, Long::sum);
                }
              });
            };
    Workload workload =
        Workload.of(IntStream.range(0, callers).mapToObj(caller).toList())
            .until(() -> usedUp.getCount() == 0);
    runner.run(workload, null, meter -> runner.clock().await(usedUp, window.toNanos()));
    return succeeded.sum();
  }

  /** Starts a caller's next call; returns null if the supply is used up. */
  private @Nullable CompletableFuture<?> next(int caller) {
    int item = started.getAndIncrement();
    if (item >= supply) {
      return null;
    }
    // Only the million keys have more than one span. Elsewhere it starts at the deleted keys.
    int span = data.kind() == Store.MILLION ? scattered(item, data.size() - Dataset.SPAN) : 0;
    int first = data.kind() == Store.HISTORY ? Dataset.HOT : span + 1 + scattered(item, 700);
    String key = data.key(replaced > 0 ? replaced + item : first);
    return switch (operation) {
      case GET -> protocol.get(key, 0).thenAccept(found -> expect(found, first, 1, true));
      case SMALL_RANGE ->
          range(first, SMALL_RANGE, 0, 0, Content.VALUES)
              .thenAccept(page -> expect(page.entries(), first, SMALL_RANGE, true));
      case COUNT ->
          range(span, Dataset.SPAN, 0, 0, Content.COUNT)
              .thenAccept(
                  page -> verify(page.count() == Dataset.SPAN, "the count of the live keys"));
      case LIMIT ->
          range(span, Dataset.SPAN, 1, 0, Content.VALUES)
              .thenAccept(page -> expect(page.entries(), span, 1, true));
      case KEYS_ONLY ->
          range(first, KEYS_ONLY, 0, 0, Content.KEYS)
              .thenAccept(page -> expect(page.entries(), first, KEYS_ONLY, false));
      case PAST_REVISION -> readPast(first, item % 2 == 0 ? 1 : SMALL_RANGE);
      case TXN ->
          protocol
              .swap(key, Dataset.value(key))
              .thenAccept(
                  previous -> verify(previous.equals(Dataset.value(key)), "the previous value"));
      case RANGE_DELETE ->
          delete(item)
              .thenAccept(deleted -> verify(deleted == DELETED_AT_ONCE, "all keys to be deleted"));
      case LOCK ->
          protocol.lock(
              data.lock(caller),
              lease(caller),
              token ->
                  verify(
                      fencingTokens.getAndSet(caller % Dataset.LOCKS, token) <= token,
                      "a fencing token that does not decrease"));
      case GRANT -> grantOne().thenCompose(protocol::revoke);
      case KEEP_ALIVE -> protocol.renew(lease(caller));
      case REVOKE -> protocol.revoke(Objects.requireNonNull(leases.remove(item)));
      case NEW_WATCH -> protocol.watch(key, 0, 0);
      case RESUMED_WATCH -> protocol.watch(scratch + "watched", resumeFrom, resumedEvent);
      case PAGED_LIST -> rest(protocol.range(scratch, scratch + "z", PAGE, 0, Content.VALUES), 0);
    };
  }

  private CompletableFuture<Long> delete(int item) {
    int first = replaced + item * DELETED_AT_ONCE;
    return replaced > 0
        ? protocol.delete(data.gap(first), data.gap(first + DELETED_AT_ONCE))
        : protocol.delete(doomed(item), doomed(item) + "y");
  }

  /** The same sequence on every system, spread over the numbers below the bound. */
  private static int scattered(int item, int bound) {
    return (int) (item * 2_654_435_761L % bound);
  }

  private CompletableFuture<Page> range(
      int first, int count, int limit, long revision, Content content) {
    return protocol.range(data.gap(first), data.gap(first + count), limit, revision, content);
  }

  private CompletableFuture<?> readPast(int first, int count) {
    long revision = data.pastRevision();
    return (count == 1
            ? protocol.get(data.key(first), revision)
            : range(first, count, 0, revision, Content.VALUES).thenApply(Page::entries))
        .thenAccept(found -> {
          expect(found, first, count, true);
          verify(found.get(0).revision() <= revision, "the version at the past revision");
        });
  }

  private void expect(List<Entry> found, int first, int count, boolean withValues) {
    verify(found.size() == count, "another number of keys");
    for (int i = 0; i < count; i++) {
      String key = data.key(first + i);
      verify(found.get(i).key().equals(key), "the live keys in order");
      verify(
          found.get(i).value().equals(withValues ? Dataset.value(key) : ByteString.EMPTY),
          "another value");
    }
  }

  private static CompletableFuture<Void> rest(CompletableFuture<Page> reading, int before) {
    return reading.thenCompose(page -> {
      int read = before + page.entries().size();
      Supplier<CompletableFuture<Page>> next = page.next();
      if (next != null) {
        return rest(next.get(), read);
      }
      verify(read == LISTED, "all objects");
      return CompletableFuture.completedFuture(null);
    });
  }

  /** Removes the leases, and the keys that other operations would find. */
  void cleanUp(Setup setup) throws IOException, InterruptedException {
    List<Lease> left = List.copyOf(leases.values());
    setup.each(left.size(), 32, item -> protocol.revoke(left.get(item)));
    if (operation == Operation.RANGE_DELETE && data.kind() == Store.DELETED) {
      setup.each(supply, 32, item -> protocol.delete(doomed(item) + "x", doomed(item) + "y"));
    }
    if (operation == Operation.REVOKE) {
      Page bound = setup.one(() -> protocol.range(scratch, scratch + "z", 1, 0, Content.KEYS));
      if (!bound.entries().isEmpty()) {
        throw new IOException("a key outlived its revoked lease");
      }
    }
  }
}
