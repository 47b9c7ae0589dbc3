// SPDX-License-Identifier: Apache-2.0
package dev.stele.cli.command.fact;

import dev.stele.cli.CliException;
import dev.stele.client.Compare;
import dev.stele.client.FactKey;
import dev.stele.client.Operation;
import dev.stele.client.StoreClient;
import dev.stele.client.Txn;
import dev.stele.client.error.LimitExceededException;
import dev.stele.client.error.Reason;
import dev.stele.client.error.RefusedException;
import dev.stele.client.error.SteleException;
import dev.stele.server.core.model.Limits;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;

/** Sends puts in transactions that fit the store's limits and the write budgets of their kinds. */
final class ImportBatches {
  /** Leaves room for the encoding, and fits the largest body. */
  private static final int MAX_BYTES = Limits.TXN_MAX_BYTES * 3 / 4;

  private static final Duration BACKOFF = Duration.ofSeconds(1);

  private final StoreClient client;
  private final boolean checkOnly;
  private final List<Put> queued = new ArrayList<>();
  private int queuedBytes;
  private long written;

  /** A fact to write, and its place in the file. */
  @SuppressWarnings("ArrayRecordComponent") // never compared
  record Put(String place, FactKey<byte[]> key, byte[] body) {
    CliException rejected(SteleException why) {
      String message = String.valueOf(why.getMessage()).replace("then[0].put.", "");
      return new CliException(why.reason(), place + " (" + key + "): " + message, null);
    }
  }

  /**
   * Starts with nothing queued.
   *
   * @param checkOnly puts them in a branch that cannot run. The leader still checks keys, bodies,
   *     schemas and permissions.
   */
  ImportBatches(StoreClient client, boolean checkOnly) {
    this.client = client;
    this.checkOnly = checkOnly;
  }

  /** How many the store has accepted. */
  long written() {
    return written;
  }

  void add(Put put) throws InterruptedException {
    int bytes = put.key().utf8().length + put.body().length;
    if (queued.size() == Limits.TXN_MAX_OPERATIONS || queuedBytes + bytes > MAX_BYTES) {
      flush();
    }
    queued.add(put);
    queuedBytes += bytes;
  }

  void flush() throws InterruptedException {
    if (!queued.isEmpty()) {
      send(queued);
    }
    queued.clear();
    queuedBytes = 0;
  }

  /** Halves a rejected batch, until it fits a budget or the fact at fault is found. */
  private void send(List<Put> puts) throws InterruptedException {
    try {
      commit(puts);
      written += puts.size();
    } catch (RefusedException rejected) {
      if (puts.size() == 1) {
        throw puts.get(0).rejected(rejected);
      }
      send(puts.subList(0, puts.size() / 2));
      send(puts.subList(puts.size() / 2, puts.size()));
    }
  }

  private void commit(List<Put> puts) throws InterruptedException {
    FactKey<byte[]> any = puts.get(0).key();
    Txn txn =
        client
            .facts()
            .txn()
            .when(
                checkOnly
                    ? new Compare[] {Compare.exists(any), Compare.absent(any)}
                    : new Compare[0])
            .then(
                puts.stream()
                    .map(put -> Operation.put(put.key(), put.body()))
                    .toArray(Operation[]::new));
    while (true) {
      try {
        txn.commit().join();
        return;
      } catch (CompletionException failed) {
        if (failed.getCause() instanceof LimitExceededException limit
            && limit.reason() == Reason.OVER_BUDGET) {
          TimeUnit.NANOSECONDS.sleep(limit.retryAfter().orElse(BACKOFF).toNanos());
        } else {
          throw failed.getCause() instanceof SteleException known ? known : failed;
        }
      }
    }
  }
}
