// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.admission;

import dev.stele.server.core.command.Refusal;
import dev.stele.server.core.model.Cause;
import dev.stele.server.core.model.EtcdRevisions;
import dev.stele.server.core.model.Footprint;
import dev.stele.server.core.model.Footprint.DeleteStep;
import dev.stele.server.core.model.Footprint.Step;
import dev.stele.server.core.model.KindNames;
import dev.stele.server.core.model.Reason;
import dev.stele.server.core.model.Row;
import dev.stele.server.core.model.StoreMeta;
import dev.stele.server.core.view.View;
import dev.stele.server.port.StateStore;
import dev.stele.server.port.Ticker;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.LongSupplier;

/**
 * Keeps deletes from filling this node's disk: until it is compacted, a delete takes space for its
 * keys. If there is none, a small overdraft remains. It is renewed once its deletes are compacted
 * and their space is freed, so that it cannot use up what freeing needs. Thread-safe.
 */
final class DeleteLimit {
  static final long OVERDRAFT_BYTES = 1 << 20;

  /** A deleted key is written to the facts, history, the tombstones and the heads. */
  private static final int COPIES = 4;

  /** What each of those rows takes besides the key. */
  private static final int ROW_BYTES = 24;

  /** A refusal advises less than fits, because the compaction and other clients take some. */
  private static final int ADVISED_EIGHTHS = 7;

  /** With this much spare space, deletes are not counted. */
  private static final long AMPLE_BYTES = 512L << 20;

  private final StateStore store;
  private final LongSupplier spareBytes;
  private final RecentBytes recent;
  private long overdrawnBytes;

  /** The store's revision before the first delete that used the present overdraft. */
  private long overdrawnAt;

  DeleteLimit(StateStore store, LongSupplier spareBytes, Ticker ticker) {
    this.store = store;
    this.spareBytes = spareBytes;
    recent = new RecentBytes(ticker);
  }

  /** Whether {@link #refusal} may scan keys, even if the space shrinks until it is called. */
  boolean mayScan(List<Step> steps) {
    if (spareBytes.getAsLong() < 2 * AMPLE_BYTES) {
      for (int i = 0; i < steps.size(); i++) {
        if (steps.get(i) instanceof DeleteStep delete && !delete.range().isSingle()) {
          return true;
        }
      }
    }
    return false;
  }

  /** Counts the deletes of both branches of the command, or refuses it. */
  Optional<Refusal> refusal(Footprint footprint) {
    long spare = spareBytes.getAsLong();
    if (spare >= AMPLE_BYTES) {
      return Optional.empty();
    }
    Cost cost = null;
    List<Step> steps = footprint.all();
    for (int i = 0; i < steps.size(); i++) {
      if (steps.get(i) instanceof DeleteStep delete && isCounted(delete.kind())) {
        cost = cost == null ? new Cost(Math.max(spare, OVERDRAFT_BYTES)) : cost;
        count(delete, cost);
      }
    }
    return cost == null || cost.keys == 0 ? Optional.empty() : take(cost, spare);
  }

  /**
   * The core refuses a delete outside of any kind. Permissions are few, and an admin must be able
   * to revoke those of a caller that has used up the overdraft.
   */
  private static boolean isCounted(String kind) {
    return !kind.isEmpty() && !kind.equals(KindNames.AUTH);
  }

  private void count(DeleteStep delete, Cost cost) {
    if (delete.range().isSingle()) {
      cost.add(delete.range().from().length());
    } else if (!delete.range().isEmpty()) {
      try (StateStore.Snapshot snapshot = store.snapshot()) {
        snapshot.scanFacts(delete.range(), cost);
      }
    }
  }

  private synchronized Optional<Refusal> take(Cost cost, long spare) {
    long unmeasured = recent.bytes();
    long room = spare - unmeasured;
    if (cost.bytes > room) {
      StoreMeta meta = store.meta();
      if (Math.max(meta.floor(), meta.etcdCompacted()) > overdrawnAt) {
        overdrawnBytes = store.freedThrough() > overdrawnAt ? 0 : overdrawnBytes;
      } else if (meta.revision() <= EtcdRevisions.compacted(meta)
          && store.freedThrough() >= meta.floor()) {
        // Deletes that changed nothing leave no revision to compact. Only those in flight count.
        overdrawnBytes = Math.min(overdrawnBytes, unmeasured);
      }
      long overdraft = OVERDRAFT_BYTES - overdrawnBytes;
      if (cost.bytes > overdraft) {
        long keys = Math.max(room, OVERDRAFT_BYTES) / 8 * ADVISED_EIGHTHS * cost.keys / cost.bytes;
        return Optional.of(tooLarge(Math.max(1, keys), meta.revision()));
      }
      if (overdrawnBytes == 0) {
        overdrawnAt = meta.revision();
      }
      overdrawnBytes += cost.bytes;
    }
    recent.add(cost.bytes);
    return Optional.empty();
  }

  private static Refusal tooLarge(long keys, long revision) {
    String message =
        "DISK_LOW: the leader has too little disk space for this delete. Compact up to revision "
            + revision
            + ", then delete at most about "
            + keys
            + " keys at a time and compact after each delete. Retry while the leader frees their space."
            + " Or free disk space";
    return new Refusal(
            Reason.STORE_FULL,
            "",
            message,
            new TreeMap<>(Map.of(Refusal.MAX_KEYS, Long.toString(keys))))
        .because(Cause.DISK_LOW);
  }

  /** The space that deleting some keys takes. A scan stops once that exceeds the limit. */
  private static final class Cost implements View.RowVisitor {
    private final long limitBytes;
    private long keys;
    private long bytes;

    Cost(long limitBytes) {
      this.limitBytes = limitBytes;
    }

    void add(int keyBytes) {
      keys++;
      bytes += (long) COPIES * (keyBytes + ROW_BYTES);
    }

    @Override
    public boolean visit(Row row) {
      if (!(row instanceof Row.Tombstone)) {
        add(row.key().bytes().length());
      }
      return bytes <= limitBytes;
    }

    @Override
    public boolean acceptsHeads() {
      return true;
    }
  }
}
