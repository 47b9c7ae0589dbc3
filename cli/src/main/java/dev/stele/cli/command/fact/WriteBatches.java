// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.fact;

import dev.stele.cli.CliException;
import dev.stele.client.Compare;
import dev.stele.client.Expect;
import dev.stele.client.FactKey;
import dev.stele.client.LeaseRef;
import dev.stele.client.Operation;
import dev.stele.client.PutOptions;
import dev.stele.client.StoreClient;
import dev.stele.client.Txn;
import dev.stele.client.TxnResult;
import dev.stele.client.error.AlreadyExistsException;
import dev.stele.client.error.CompareFailedException;
import dev.stele.client.error.LimitExceededException;
import dev.stele.client.error.Reason;
import dev.stele.client.error.RefusedException;
import dev.stele.client.error.SteleException;
import dev.stele.server.core.model.Limits;
import java.time.Duration;
import java.util.ArrayList;
import java.util.IntSummaryStatistics;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Sends writes in transactions that fit the store's limits and the write budgets of their kinds.
 */
final class WriteBatches {
  /** Leaves room for the encoding, and fits the largest body. */
  private static final int MAX_BYTES = Limits.TXN_MAX_BYTES * 3 / 4;

  private static final Duration BACKOFF = Duration.ofSeconds(1);

  private final StoreClient client;
  private final boolean checkOnly;
  private final Listener listener;
  private final List<Write> queued = new ArrayList<>();
  private int queuedBytes;
  private long written;

  /**
   * A fact to write.
   *
   * @param place where it comes from, for messages
   * @param body null for a delete
   * @param ifRevision the mod revision that the fact must have; 0 if it must not exist
   * @param lease to which the fact is bound
   */
  @SuppressWarnings("ArrayRecordComponent") // never compared
  record Write(
      String place,
      FactKey<byte[]> key,
      byte @Nullable [] body,
      OptionalLong ifRevision,
      Optional<LeaseRef> lease) {
    Write(String place, FactKey<byte[]> key, byte @Nullable [] body, OptionalLong ifRevision) {
      this(place, key, body, ifRevision, Optional.empty());
    }

    private Operation operation() {
      if (body == null) {
        return Operation.delete(key);
      }
      return lease.isPresent() ? Operation.put(key, body, lease.get()) : Operation.put(key, body);
    }

    CliException rejected(SteleException why) {
      return new CliException(why.reason(), place + " (" + key + "): " + message(why), null);
    }

    static String message(SteleException why) {
      return String.valueOf(why.getMessage())
          .replaceAll("(compares\\[\\d+]|then\\[\\d+]\\.(put|delete))\\.", "");
    }

    /** Only a put of its own takes an etcd key beyond the native limits. It fills a batch. */
    boolean isLarge() {
      return body != null
          && key.text().startsWith(KeyScope.ETCD_KEYS)
          && (body.length > Limits.BODY_MAX_BYTES || key.name().length() > Limits.NAME_MAX_BYTES);
    }

    private int bytes() {
      int keys = key.utf8().length * (ifRevision.isPresent() ? 2 : 1);
      return isLarge() ? MAX_BYTES : keys + (body == null ? 0 : body.length);
    }
  }

  /** Receives the outcomes. It may throw to stop. */
  interface Listener {
    default void committed(List<Write> batch, long revision) {}

    /**
     * The store rejected this batch. Returns whether to send its halves, if it has several writes.
     */
    default boolean rejected(List<Write> batch, RefusedException why) {
      if (batch.size() == 1) {
        throw batch.get(0).rejected(why);
      }
      return true;
    }

    /** A condition of this batch did not hold. It is halved next, unless it is a single write. */
    default void conflicted(List<Write> batch) {}
  }

  /**
   * Starts with nothing queued.
   *
   * @param checkOnly puts them in a branch that cannot run. The leader still checks keys, bodies,
   *     schemas and permissions.
   */
  WriteBatches(StoreClient client, boolean checkOnly, Listener listener) {
    this.client = client;
    this.checkOnly = checkOnly;
    this.listener = listener;
  }

  /** Writes, and stops at the first rejection. */
  WriteBatches(StoreClient client) {
    this(client, false, new Listener() {});
  }

  /** Whether these writes are sent as one batch. */
  static boolean fitOne(Stream<Write> writes) {
    IntSummaryStatistics sizes =
        writes.limit(Limits.TXN_MAX_OPERATIONS + 1).mapToInt(Write::bytes).summaryStatistics();
    return sizes.getCount() <= Limits.TXN_MAX_OPERATIONS && sizes.getSum() <= MAX_BYTES;
  }

  /** How many the store has accepted. */
  long written() {
    return written;
  }

  void add(Write write) throws InterruptedException {

    if (queued.size() == Limits.TXN_MAX_OPERATIONS || queuedBytes + write.bytes() > MAX_BYTES) {
      flush();
    }
    queued.add(write);
    queuedBytes += write.bytes();
  }

  void flush() throws InterruptedException {
    if (!queued.isEmpty()) {
      send(queued);
    }
    queued.clear();
    queuedBytes = 0;
  }

  /** Halves a batch that failed, until it fits a budget or the facts at fault are found. */
  private void send(List<Write> batch) throws InterruptedException {
    try {
      OptionalLong revision = commitWithinBudget(batch);
      if (revision.isPresent()) {
        written += batch.size();
        listener.committed(batch, revision.getAsLong());
        return;
      }
      listener.conflicted(batch);
    } catch (RefusedException rejected) {
      if (!listener.rejected(batch, rejected)) {
        return;
      }
    }
    if (batch.size() > 1) {
      send(batch.subList(0, batch.size() / 2));
      send(batch.subList(batch.size() / 2, batch.size()));
    }
  }

  /** Returns the revision; empty if a condition did not hold. */
  private OptionalLong commitWithinBudget(List<Write> batch) throws InterruptedException {
    while (true) {
      if (Thread.interrupted()) {
        throw new InterruptedException();
      }
      try {
        return batch.get(0).isLarge() && !checkOnly ? put(batch.get(0)) : commit(batch);
      } catch (CompletionException failed) {
        if (!(failed.getCause() instanceof SteleException known)) {
          throw failed;
        }
        if (batch.get(0).isLarge()
            && (known instanceof CompareFailedException
                || known instanceof AlreadyExistsException)) {
          return OptionalLong.empty();
        }
        if (!(known instanceof LimitExceededException limit)
            || limit.reason() != Reason.OVER_BUDGET) {
          throw known;
        }
        TimeUnit.NANOSECONDS.sleep(limit.retryAfter().orElse(BACKOFF).toNanos());
      }
    }
  }

  private OptionalLong commit(List<Write> batch) {
    FactKey<byte[]> any = batch.get(0).key();
    List<Compare> conditions =
        new ArrayList<>(checkOnly ? List.of(Compare.exists(any), Compare.absent(any)) : List.of());
    List<Operation> operations = new ArrayList<>();
    for (Write write : batch) {
      write
          .ifRevision()
          .ifPresent(revision ->
              conditions.add(Compare.modRevision(write.key(), Compare.Relation.EQUAL, revision)));
      operations.add(write.operation());
    }
    Txn txn = client.facts().txn().when(conditions.toArray(Compare[]::new));
    TxnResult result = txn.then(operations.toArray(Operation[]::new)).commit().join();
    return result.succeeded() || checkOnly
        ? OptionalLong.of(result.revision())
        : OptionalLong.empty();
  }

  private OptionalLong put(Write write) {
    PutOptions options = new PutOptions(Expect.anything(), write.lease(), List.of(), false);
    if (write.ifRevision().isPresent()) {
      long revision = write.ifRevision().getAsLong();
      options = options.expect(revision == 0 ? Expect.absent() : Expect.revision(revision));
    }
    byte[] body = Objects.requireNonNull(write.body());
    return OptionalLong.of(client.facts().raw().put(write.key(), body, options).join().revision());
  }
}
