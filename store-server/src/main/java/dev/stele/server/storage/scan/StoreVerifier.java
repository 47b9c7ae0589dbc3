// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.storage.scan;

import dev.stele.server.core.kind.Session;
import dev.stele.server.core.model.BinaryWriter;
import dev.stele.server.core.model.EtcdHead;
import dev.stele.server.core.model.EtcdKeys;
import dev.stele.server.core.model.Fact;
import dev.stele.server.core.model.Fingerprint;
import dev.stele.server.core.model.KeyRange;
import dev.stele.server.core.model.MalformedException;
import dev.stele.server.core.model.Row;
import dev.stele.server.core.model.StoreMeta;
import dev.stele.server.port.DiskCheck.Pace;
import dev.stele.server.port.StoreFault;
import dev.stele.server.storage.codec.HeadCodec;
import dev.stele.server.storage.codec.IndexedKinds;
import dev.stele.server.storage.codec.MetaCodec.MetaRows;
import dev.stele.server.storage.rocks.RocksDatabase;
import dev.stele.server.storage.rocks.RocksDatabase.DataFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import org.rocksdb.BlockBasedTableConfig;
import org.rocksdb.BloomFilter;
import org.rocksdb.Options;
import org.rocksdb.ReadOptions;
import org.rocksdb.RocksDBException;
import org.rocksdb.Snapshot;
import org.rocksdb.SstFileReader;
import org.rocksdb.Status;

/**
 * Looks for damage in RocksDB: first in its files, then in the content of all rows. The meta row
 * contains the sum of the hashes of all rows, and RocksDB always contains whole entries with the
 * meta row of the last one. So in each of its snapshots the sum must match, even while others
 * write.
 *
 * <p>It uses a snapshot of RocksDB and not one of the store. A snapshot of the store would keep
 * replaced rows in the heap during the whole check.
 */
public final class StoreVerifier {
  /** Bytes that are counted for a row besides its content. */
  private static final int ROW_BYTES = 32;

  /** {@link Pace} is called after this many bytes of rows. */
  private static final long STEP_BYTES = 64 << 10;

  private static final long READAHEAD_BYTES = 256 << 10;

  private final RocksDatabase database;
  private final Pace pace;
  private long sum;

  /** The hashes of the heads that the rows should have, minus those of the heads in the index. */
  private long headsDifference;

  private long unpaced;
  private boolean continues = true;

  private StoreVerifier(RocksDatabase database, Pace pace) {
    this.database = database;
    this.pace = pace;
  }

  /** See {@link dev.stele.server.port.DiskCheck#damage}. */
  public static Optional<String> damage(RocksDatabase database, Pace pace) {
    StoreVerifier verifier = new StoreVerifier(database, pace);
    Optional<String> files =
        new DataFiles(database).damage(bytes -> verifier.continues = pace.read(bytes));
    return files.isPresent() || !verifier.continues ? files : verifier.rows();
  }

  private Optional<String> rows() {
    Snapshot snapshot = database.pin();
    try (ReadOptions options =
        new ReadOptions()
            .setVerifyChecksums(true)
            .setSnapshot(snapshot)
            .setFillCache(false)
            .setReadaheadSize(READAHEAD_BYTES)) {
      StoreMeta meta = MetaRows.standing(database, options).meta();
      add(new RocksView(database, options), meta);
      if (continues && sum == meta.contentHash() && headsDifference != 0) {
        return Optional.of(
            "the index of keys in %s does not match the facts".formatted(database.directory()));
      }
      return !continues || sum == meta.contentHash()
          ? Optional.empty()
          : Optional.of(
              String.format(
                  Locale.ROOT,
                  "the content hash of %s is %016x, but should be %016x at revision %d",
                  database.directory(),
                  sum,
                  meta.contentHash(),
                  meta.revision()));
    } catch (StoreFault e) {
      if (isDamage(e)) {
        return Optional.of(e.getMessage());
      }
      throw e;
    } finally {
      database.unpin(snapshot);
    }
  }

  private void add(RocksView view, StoreMeta meta) {
    IndexedKinds indexed = view.indexedKinds();
    view.scan(
        KeyRange.ALL,
        row -> {
          long hash = row instanceof Fact fact ? fact.hash() : 0;
          if (HeadCodec.isIndexed(row.key(), meta) || indexed.isComplete(row.key().kind())) {
            headsDifference += hash(EtcdHead.of(row), meta) + hash;
          }
          return add(hash, row instanceof Fact fact ? fact.sizeBytes() : ROW_BYTES);
        });
    if (continues) {
      view.hashedHeads().scan(EtcdKeys.ALL, it -> subtract(it, meta));
    }
    for (String kind : indexed.kinds().keySet()) {
      if (continues && indexed.isComplete(kind)) {
        view.hashedHeads().scan(IndexedKinds.range(kind), it -> subtract(it, meta));
      }
    }
    if (continues) {
      view.scanSessions(Optional.empty(), session -> add(view, session));
    }
    if (continues) {
      view.scanLeaseStates((name, leaseState) -> add(leaseState.hash(name), name.length()));
    }
  }

  /** A head without a hash, as below feature level 7, has cost a second read of its fact. */
  private boolean subtract(RocksView.Indexed it, StoreMeta meta) {
    headsDifference -= hash(it.head(), meta);
    return switch (it.row()) {
      case Fact fact -> {
        headsDifference -= fact.hash();
        yield add(0, fact.sizeBytes());
      }
      case Fact.FactHead head -> {
        headsDifference -= head.hash();
        yield add(0, it.head().key().bytes().length());
      }
      case Row.Tombstone _ -> add(0, it.head().key().bytes().length());
    };
  }

  /** Compacted tombstones count as 0: those from before feature level 4 have no heads. */
  private static long hash(EtcdHead head, StoreMeta meta) {
    if (head.isTombstone() && head.modRevision() <= Math.max(meta.floor(), meta.etcdCompacted())) {
      return 0;
    }
    BinaryWriter value = new BinaryWriter(32);
    HeadCodec.write(head, value);
    return Fingerprint.of(0).add(head.key().bytes()).add(value.finish()).value();
  }

  private boolean add(RocksView view, Session session) {
    view.checkReplies(session);
    return add(session.hash(), session.sizeBytes());
  }

  /** Adds the hash of a row. Returns whether to continue. */
  private boolean add(long hash, long bytes) {
    sum += hash;
    unpaced += bytes + ROW_BYTES;
    if (unpaced >= STEP_BYTES) {
      continues = pace.read(unpaced);
      unpaced = 0;
    }
    return continues;
  }

  public static boolean isDamage(StoreFault fault) {
    return fault.getCause() instanceof MalformedException
        || (fault.getCause() instanceof RocksDBException e && DataFiles.isCorruption(e));
  }

  /**
   * Reads RocksDB's files again, block by block, and checks the checksum of each block. Files never
   * change after they are written, so this delays nobody. A file may be merged into others
   * meanwhile and disappear.
   *
   * <p>The files are read past RocksDB's cache, and past the cache of the operating system if the
   * file system supports that: caches may be correct while the disk is not. Each file is read in
   * one go, so {@link Pace} is called after each file.
   */
  static final class DataFiles {
    private final RocksDatabase database;

    DataFiles(RocksDatabase database) {
      this.database = database;
    }

    /** Describes the first damaged or missing file. Empty if there is none. */
    Optional<String> damage(Pace pace) {
      for (DataFile file : database.files()) {
        Optional<String> damage = damage(file);
        if (damage.isPresent()) {
          return damage;
        }
        if (!pace.read(file.bytes())) {
          return Optional.empty();
        }
      }
      return Optional.empty();
    }

    private Optional<String> damage(DataFile file) {
      try {
        try {
          read(file, true);
        } catch (RocksDBException e) {
          if (isCorruption(e)) {
            throw e;
          }
          // Not every file system supports reads past its cache.
          read(file, false);
        }
        return Optional.empty();
      } catch (RocksDBException e) {
        if (!isLive(file)) {
          return Optional.empty();
        }
        if (isCorruption(e) || Files.notExists(file.path())) {
          return Optional.of(
              "file %s of column family %s is damaged: %s"
                  .formatted(file.path(), file.family(), e.getMessage()));
        }
        throw new StoreFault("cannot read " + file.path() + ": " + e.getMessage(), e);
      }
    }

    private static void read(DataFile file, boolean pastCache) throws RocksDBException {
      // Without a filter policy, RocksDB would not read the filter's partitions.
      try (BloomFilter filter = new BloomFilter();
          Options options =
              new Options()
                  .setUseDirectReads(pastCache)
                  .setTableFormatConfig(new BlockBasedTableConfig().setFilterPolicy(filter));
          SstFileReader reader = new SstFileReader(options)) {
        reader.open(file.path().toString());
        reader.verifyChecksum();
      }
    }

    private boolean isLive(DataFile file) {
      Set<Path> live = database.files().stream().map(DataFile::path).collect(Collectors.toSet());
      return live.contains(file.path());
    }

    static boolean isCorruption(RocksDBException e) {
      return e.getStatus() != null && e.getStatus().getCode() == Status.Code.Corruption;
    }
  }
}
