// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.storage;

import dev.stele.server.core.model.HistoryDistance;
import dev.stele.server.core.model.Position;
import dev.stele.server.core.model.Row.Tombstone;
import dev.stele.server.storage.StateVersion.BaseSnapshot;
import dev.stele.server.storage.StateVersion.OpenStates;
import dev.stele.server.storage.WriteBatches.ReclaimBatch;
import dev.stele.server.storage.codec.RowCodec.ChangeCodec;
import dev.stele.server.storage.rocks.ColumnFamily;
import dev.stele.server.storage.rocks.RocksDatabase;
import dev.stele.server.storage.scan.RocksView;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.rocksdb.ReadOptions;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Deletes tombstones and whole files of history that can no longer be read. */
final class HistoryPruner {
  private HistoryPruner() {}

  /**
   * Finds the next tombstones to reclaim and deletes them. Callers make sure that only one thread
   * uses it at a time.
   */
  static final class TombstonePruner {
    private final RocksDatabase database;
    private final ReclaimBatch batch;

    TombstonePruner(RocksDatabase database) {
      this.database = database;
      this.batch = new ReclaimBatch(database::id);
    }

    /**
     * The next deletes after those that were already reclaimed, through revision {@code through}.
     *
     * @param base in use by the caller
     */
    static List<Tombstone> next(BaseSnapshot base, long through, int maxDeletes) {
      List<Tombstone> next = new ArrayList<>();
      base.view()
          .scanTombstones(
              base.reclaimed(),
              tombstone -> {
                if (tombstone.modified().revision() > through) {
                  return false;
                }
                next.add(tombstone);
                return next.size() < maxDeletes;
              });
      return next;
    }

    /**
     * Deletes the tombstones of {@code deletes}. The caller holds the lock for changes of RocksDB's
     * content.
     *
     * @param reclaimed how far history is reclaimed afterwards
     */
    void write(List<Tombstone> deletes, Position reclaimed) {
      // Read the present rows and not those of an earlier snapshot: a key may have been written
      // since.
      try (ReadOptions now = new ReadOptions().setVerifyChecksums(true)) {
        RocksView view = new RocksView(database, now);
        database.write(batch.encode(deletes, reclaimed, row -> stands(view, row)));
      }
    }

    private static boolean stands(RocksView view, Tombstone row) {
      return view.row(row.key()).equals(Optional.of(row));
    }
  }

  /**
   * Deletes history in whole files. Positions only grow, so history files do not overlap, and
   * RocksDB moves them to its last level unchanged. A file that is too old to be needed is deleted
   * without being read.
   *
   * <p>The deletion is immediate and permanent, even for RocksDB snapshots and after a crash. So
   * neither the durable state nor any open state may need the file.
   *
   * <p>One thread at a time uses it.
   */
  static final class HistoryFiles {
    /** Files are checked again once this many more revisions have become deletable. */
    static final long STRIDE_REVISIONS = HistoryDistance.REVISIONS / 4;

    private static final Logger LOG = LoggerFactory.getLogger(HistoryFiles.class);

    private final RocksDatabase database;
    private final OpenStates open;
    private long dropped;

    HistoryFiles(RocksDatabase database, OpenStates open) {
      this.database = database;
      this.open = open;
    }

    /**
     * Deletes the files that nobody needs. A file stays while part of it is needed, or while it is
     * still in level 0.
     *
     * @param durablyReclaimed the revision through which history would be reclaimed in a store that
     *     is opened after a crash
     */
    void drop(long durablyReclaimed) {
      long through = HistoryDistance.unneeded(Math.min(durablyReclaimed, open.leastReclaimed()));
      if (!isWorthwhile(through - dropped)) {
        return;
      }
      byte[] end = ChangeCodec.key(Position.behind(through));
      database.dropFiles(ColumnFamily.HISTORY, new byte[0], end);
      dropped = through;
      LOG.atDebug().addKeyValue("through", through).log("deleted files of compacted history");
    }

    private static boolean isWorthwhile(long revisions) {
      return revisions >= STRIDE_REVISIONS;
    }
  }
}
