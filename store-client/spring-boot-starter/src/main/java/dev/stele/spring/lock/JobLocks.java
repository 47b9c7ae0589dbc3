// SPDX-License-Identifier: Apache-2.0
package dev.stele.spring.lock;

import dev.stele.client.Compare;
import dev.stele.client.Fact;
import dev.stele.client.FactKey;
import dev.stele.client.Facts;
import dev.stele.client.FencedLock;
import dev.stele.client.ListOptions;
import dev.stele.client.Operation;
import dev.stele.client.error.ForbiddenException;
import dev.stele.client.error.LimitExceededException;
import dev.stele.client.error.Reason;
import dev.stele.client.error.SteleException;
import dev.stele.client.kind.FactKind;
import dev.stele.client.kind.KindPolicy;
import dev.stele.client.kind.Kinds;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import net.javacrumbs.shedlock.support.LockException;
import org.springframework.util.ConcurrentLruCache;

/**
 * The ShedLock locks of one namespace. They are facts, because a lease's TTL is between 500 ms and
 * a day, and cannot change. Every change is a read and a compare-and-swap, so it is safe to repeat.
 * Thread-safe.
 */
final class JobLocks {
  static final FactKind<String> KIND = Kinds.json("shedlock");
  private static final int MAX_OBSERVED_LOCKS = 1_024;

  /** The most locks that one transaction deletes. */
  private static final int BATCH = 100;

  private static final Set<Reason> FULL =
      Set.of(Reason.KIND_FULL, Reason.STORE_FULL, Reason.LIMIT_REACHED);

  private final Facts facts;
  private final String prefix;
  private final FactKey<String> clock;
  private final LongSupplier nanoTime;
  private final ConcurrentLruCache<Fact<String>, Long> firstSeenNanos;

  JobLocks(Facts facts, String namespace, LongSupplier nanoTime) {
    if (!namespace.matches("[A-Za-z0-9][\\w.-]{0,62}")) {
      throw new IllegalArgumentException(
          "the ShedLock namespace must be a letter or digit, followed by up to 62 letters, digits,"
              + " '.', '_' or '-', but is '"
              + namespace
              + "'");
    }
    this.facts = facts;
    this.prefix = namespace + "/locks/";
    this.clock = FactKey.of(KIND, namespace + "/clock");
    this.nanoTime = nanoTime;
    this.firstSeenNanos =
        new ConcurrentLruCache<>(MAX_OBSERVED_LOCKS, fact -> nanoTime.getAsLong());
  }

  /** Maps the whole key, so that it fits whatever the name's length. */
  FactKey<String> key(String name) {
    return FactKey.parse(KIND, FencedLock.leaseName(KIND.name() + "/" + prefix + name));
  }

  boolean acquire(FactKey<String> key, String holder, long forMillis) {
    Operation put = Operation.put(key, new JobLock(holder, JobLock.THIS_WRITE, forMillis).json());
    while (true) {
      try {
        Optional<Fact<String>> held = await(facts.get(key)).fact();
        if (held.isPresent() && !isExpired(held.get())) {
          return false;
        }
        if (commit(held.map(JobLocks::unchanged).orElse(Compare.absent(key)), put)) {
          return true;
        }
      } catch (SteleException e) {
        if (e.reason() != Reason.UNKNOWN_KIND) {
          throw e;
        }
        await(facts.declare(KIND, KindPolicy.json()));
      }
    }
  }

  /** Returns false if the lock has expired or is another's. */
  boolean extend(FactKey<String> key, String holder, long forMillis) {
    Operation put = Operation.put(key, new JobLock(holder, JobLock.THIS_WRITE, forMillis).json());
    while (true) {
      Optional<Fact<String>> own = own(key, holder);
      if (own.isEmpty() || isExpired(own.get())) {
        return false;
      }
      if (commit(unchanged(own.get()), put)) {
        return true;
      }
    }
  }

  /** Ends the lock that long after its start. Returns false if it is gone or another's. */
  boolean release(FactKey<String> key, String holder, long afterMillis) {
    while (true) {
      Optional<Fact<String>> own = own(key, holder);
      if (own.isEmpty()) {
        return false;
      }
      JobLock rest = new JobLock(holder, parse(own.get()).sinceMillis(), afterMillis);
      Operation end = afterMillis == 0 ? Operation.delete(key) : Operation.put(key, rest.json());
      if (commit(unchanged(own.get()), end)) {
        return true;
      }
    }
  }

  /** Without this, a name that is never used again would keep its fact. */
  void deleteExpired() {
    deleteExpired(prefix);
  }

  /** Namespaces share the kind's limit, and the one that has filled it may have stopped. */
  void deleteExpiredOfAllNamespaces() {
    deleteExpired();
    ifPermitted(() -> deleteExpired(""));
  }

  private static void ifPermitted(Runnable cleanup) {
    try {
      cleanup.run();
    } catch (ForbiddenException e) {
      // The error of the refused lock names the remedy.
    }
  }

  private void deleteExpired(String under) {
    try {
      deleteExpiredAt(under, nowMillis());
    } catch (LimitExceededException e) {
      if (!isFull(e)) {
        throw e;
      }
      deleteExpiredWithoutClock(under);
    }
  }

  /** Whether a write was refused for lack of space in the kind, the tenant or the store. */
  static boolean isFull(RuntimeException failure) {
    return failure instanceof LimitExceededException limit && FULL.contains(limit.reason());
  }

  /**
   * There is no space for the clock's fact. The time of the latest change is not ahead of the
   * clock, but stands still in an idle store, so this also times the shortest locks itself.
   */
  private void deleteExpiredWithoutClock(String under) {
    long revision = await(facts.get(clock)).info().revision();
    deleteExpiredAt(
        under, await(facts.timeOf(revision)).time().map(Instant::toEpochMilli).orElse(0L));
    delete(
        list(under, lock -> true).stream()
            .map(fact -> Map.entry(parse(fact).forMillis(), fact))
            .sorted(Map.Entry.comparingByKey())
            .map(Map.Entry::getValue)
            .limit(BATCH)
            .filter(this::wasSeenForItsDuration)
            .toList());
  }

  private void deleteExpiredAt(String under, long nowMillis) {
    delete(list(under, lock -> lock.isExpiredAt(nowMillis)));
  }

  private List<Fact<String>> list(String under, Predicate<JobLock> wanted) {
    List<Fact<String>> found = new ArrayList<>();
    await(
        facts.forEach(
            KIND,
            under,
            ListOptions.defaults(),
            fact -> JobLock.of(fact).filter(wanted).ifPresent(lock -> found.add(fact))));
    return found;
  }

  /** Deletes those locks that have not changed. */
  private void delete(List<Fact<String>> locks) {
    locks.stream()
        .collect(Collectors.groupingBy(fact -> fact.key().name().split("/", 2)[0] + "/locks/"))
        .forEach((under, group) -> {
          if (under.equals(prefix)) {
            deleteInBatches(group);
          } else {
            ifPermitted(() -> deleteInBatches(group));
          }
        });
  }

  private void deleteInBatches(List<Fact<String>> locks) {
    for (int from = 0; from < locks.size(); from += BATCH) {
      List<Fact<String>> batch = locks.subList(from, Math.min(locks.size(), from + BATCH));
      Compare[] conditions = batch.stream().map(JobLocks::unchanged).toArray(Compare[]::new);
      Operation[] deletes =
          batch.stream().map(fact -> Operation.delete(fact.key())).toArray(Operation[]::new);
      if (!await(facts.txn().when(conditions).then(deletes).commit()).succeeded()) {
        batch.forEach(fact -> commit(unchanged(fact), Operation.delete(fact.key())));
      }
    }
  }

  private Optional<Fact<String>> own(FactKey<String> key, String holder) {
    return await(facts.get(key)).fact().filter(fact -> parse(fact).holder().equals(holder));
  }

  private boolean isExpired(Fact<String> fact) {
    return wasSeenForItsDuration(fact) || parse(fact).isExpiredAt(nowMillis());
  }

  /**
   * The cluster's wall clock stands still after it was set back. A lock that this process has seen
   * unchanged for its whole duration, plus 0.1% for drift, has expired all the same.
   */
  private boolean wasSeenForItsDuration(Fact<String> fact) {
    JobLock lock = parse(fact);
    long seenAtNanos = firstSeenNanos.get(fact);
    long seenMillis = TimeUnit.NANOSECONDS.toMillis(nanoTime.getAsLong() - seenAtNanos);
    return seenMillis - seenMillis / 1_000 > lock.forMillis();
  }

  /** Only a write reads the cluster's wall clock. */
  private long nowMillis() {
    return await(facts.txn().then(Operation.put(clock, "{}"), Operation.get(clock)).commit())
        .got(1, clock)
        .orElseThrow()
        .timeMillis();
  }

  private boolean commit(Compare condition, Operation change) {
    return await(facts.txn().when(condition).then(change).commit()).succeeded();
  }

  private static Compare unchanged(Fact<String> fact) {
    return Compare.modRevision(fact.key(), Compare.Relation.EQUAL, fact.modRevision());
  }

  private static JobLock parse(Fact<String> fact) {
    return JobLock.of(fact)
        .orElseThrow(() ->
            new LockException(
                fact.key().text() + " is not a lock; delete it once its job is not running"));
  }

  /** Ignores interrupts, so that an interrupted job can unlock. The request timeout applies. */
  private static <T> T await(CompletableFuture<T> request) {
    try {
      return request.join();
    } catch (CompletionException e) {
      throw e.getCause() instanceof RuntimeException cause ? cause : e;
    }
  }
}
