// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.life;

import dev.stele.client.Compare;
import dev.stele.client.FactKey;
import dev.stele.client.Facts;
import dev.stele.client.Operation;
import dev.stele.client.Txn;
import dev.stele.client.TxnResult;
import dev.stele.client.internal.call.ClientFuture;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.LongConsumer;

/**
 * Writes the records of many keys in one transaction, ahead of their reconciliations. A worker that
 * waited for each record would halve a controller's throughput. Thread-safe.
 */
public final class RecordBatches {
  /** Each record has two of a transaction's 128 conditions. */
  private static final int MAX_RECORDS = 64;

  private static final int MAX_RECORD_BYTES = 4 * 1024;
  private static final int MAX_IN_FLIGHT = 4;
  private static final int MAX_WAITING = 1_000;

  private final Facts facts;
  private final Deque<Waiting> waiting = new ArrayDeque<>();
  private int inFlight;

  /** The write of one record. */
  @SuppressWarnings("ArrayRecordComponent") // never compared
  public record Put(List<Compare> conditions, FactKey<byte[]> key, byte[] body) {}

  private record Waiting(Put put, LongConsumer then) {}

  /** {@code facts} is fenced by the term's lease. */
  public RecordBatches(Facts facts) {
    this.facts = facts;
  }

  /** Whether {@link #add} should take this write. Otherwise the reconciliation makes it. */
  public synchronized boolean hasRoomFor(Put put) {
    return waiting.size() < MAX_WAITING && put.body().length <= MAX_RECORD_BYTES;
  }

  /**
   * Queues a write.
   *
   * @param then receives the revision, or 0 after any failure. The reconciliation then repeats the
   *     write, and handles the error
   */
  public void add(Put put, LongConsumer then) {
    synchronized (this) {
      waiting.add(new Waiting(put, then));
    }
    send();
  }

  /** Drops the writes that have not been sent. */
  public synchronized void clear() {
    waiting.clear();
  }

  private void send() {
    List<Waiting> batch = new ArrayList<>();
    synchronized (this) {
      // A few records wait for the batch in flight, instead of taking a commit each.
      int limit = waiting.size() < MAX_RECORDS ? 1 : MAX_IN_FLIGHT;
      while (inFlight < limit && batch.size() < MAX_RECORDS && !waiting.isEmpty()) {
        batch.add(waiting.remove());
      }
      if (batch.isEmpty()) {
        return;
      }
      inFlight++;
    }
    var _ =
        ClientFuture.completed(batch)
            .thenCompose(this::commit)
            .whenComplete((result, _) -> {
              synchronized (this) {
                inFlight--;
              }
              send();
              batch.forEach(it -> it.then().accept(result == null ? 0 : result.revision()));
            });
  }

  private CompletableFuture<TxnResult> commit(List<Waiting> batch) {
    Txn txn = facts.txn();
    for (Waiting each : batch) {
      Put put = each.put();
      txn = txn.when(put.conditions().toArray(Compare[]::new));
      txn = txn.then(Operation.put(put.key(), put.body()));
    }
    return txn.commit();
  }
}
