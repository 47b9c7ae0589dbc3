// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.storage.rocks;

import dev.stele.server.common.OpenFiles;
import dev.stele.server.core.model.Position;
import dev.stele.server.port.StoreFault;
import dev.stele.server.storage.StorageSettings;
import dev.stele.server.storage.codec.RowCodec.ChangeCodec;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Deque;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Properties;
import java.util.TreeSet;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.LongSupplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.rocksdb.AbstractNativeReference;
import org.rocksdb.BlockBasedTableConfig;
import org.rocksdb.BloomFilter;
import org.rocksdb.Cache;
import org.rocksdb.Checkpoint;
import org.rocksdb.ColumnFamilyDescriptor;
import org.rocksdb.ColumnFamilyHandle;
import org.rocksdb.ColumnFamilyOptions;
import org.rocksdb.CompactRangeOptions;
import org.rocksdb.CompactRangeOptions.BottommostLevelCompaction;
import org.rocksdb.CompactionOptions;
import org.rocksdb.CompressionType;
import org.rocksdb.DBOptions;
import org.rocksdb.FlushOptions;
import org.rocksdb.IndexType;
import org.rocksdb.IngestExternalFileOptions;
import org.rocksdb.LRUCache;
import org.rocksdb.LevelMetaData;
import org.rocksdb.MutableColumnFamilyOptions;
import org.rocksdb.Options;
import org.rocksdb.Range;
import org.rocksdb.ReadOptions;
import org.rocksdb.RocksDB;
import org.rocksdb.RocksDBException;
import org.rocksdb.RocksIterator;
import org.rocksdb.SizeApproximationFlag;
import org.rocksdb.Slice;
import org.rocksdb.Snapshot;
import org.rocksdb.SstFileMetaData;
import org.rocksdb.Status;
import org.rocksdb.WriteBatch;
import org.rocksdb.WriteOptions;

/**
 * RocksDB with its column families and all native objects that live as long. Any thread. Callers
 * must make sure that no call is in progress when {@link #close} is called, because RocksDB does
 * not check that.
 *
 * <p>Exceptions of RocksDB become a {@link StoreFault} that says what failed, and where.
 */
public final class RocksDatabase implements AutoCloseable {
  private final Path directory;
  private final Path anchored;
  private final Deque<AbstractNativeReference> owned = new ArrayDeque<>();
  private final Map<ColumnFamily, ColumnFamilyHandle> families = new EnumMap<>(ColumnFamily.class);
  private final Map<ColumnFamily, ColumnFamilyOptions> optionsOf =
      new EnumMap<>(ColumnFamily.class);
  private final Map<Integer, ColumnFamilyHandle> byId = new HashMap<>();
  private final DBOptions options;
  private volatile boolean mayIndexKinds = true;
  private final WriteOptions writeOptions;
  private final FlushOptions flushOptions;
  private final RocksDB rocks;
  private final LongAdder rowsRead = new LongAdder();
  private final SpaceLimits limits;
  private final CompactionGate gate;

  private RocksDatabase(Path directory, StorageSettings settings, long fileBytes)
      throws IOException, RocksDBException {
    this.directory = directory;
    anchored = AnchoredPath.of(directory);
    limits = new SpaceLimits(settings.reserveBytes());
    boolean startsPaused = usableBytes() - limits.marginBytes() < fileBytes;
    gate = new CompactionGate(this, limits, startsPaused);
    writeOptions = own(new WriteOptions().setDisableWAL(true));
    flushOptions = own(new FlushOptions().setWaitForFlush(true));
    options = own(RocksOptions.database(settings));
    Cache cache = own(RocksOptions.blockCache(settings));
    BloomFilter bloom = own(RocksOptions.bloom());
    List<ColumnFamilyDescriptor> descriptors = new ArrayList<>();
    // RocksDB always has this family. It stays empty.
    descriptors.add(
        new ColumnFamilyDescriptor(RocksDB.DEFAULT_COLUMN_FAMILY, own(new ColumnFamilyOptions())));
    for (ColumnFamily family : ColumnFamily.values()) {
      ColumnFamilyOptions familyOptions = own(RocksOptions.family(family, settings, cache, bloom));
      familyOptions.setDisableAutoCompactions(startsPaused);
      optionsOf.put(family, familyOptions);
      descriptors.add(new ColumnFamilyDescriptor(family.nameBytes(), familyOptions));
    }
    List<ColumnFamilyHandle> handles = new ArrayList<>();
    try {
      rocks = own(RocksDB.open(options, anchored.toString(), descriptors, handles));
    } catch (RocksDBException e) {
      releaseOwned();
      throw e;
    }
    handles.forEach(this::own);
    ColumnFamily[] inOrder = ColumnFamily.values();
    for (int i = 0; i < inOrder.length; i++) {
      families.put(inOrder[i], handles.get(1 + i));
      byId.put(id(inOrder[i]), handles.get(1 + i));
    }
  }

  /**
   * Opens the database in {@code directory}, and creates it if there is none.
   *
   * @throws StoreFault if it is damaged, in use by another process, or written by a version with
   *     more families
   */
  public static RocksDatabase open(Path directory, StorageSettings settings) {
    NativeLibrary.load();
    try {
      Files.createDirectories(directory);
      refuseStrangeFamilies(directory);
      return new RocksDatabase(directory, settings, fileBytes(directory));
    } catch (IOException e) {
      throw new StoreFault("cannot create " + directory, e);
    } catch (RocksDBException e) {
      throw fault("open", directory, e);
    }
  }

  private static long fileBytes(Path directory) throws IOException {
    try (Stream<Path> files = Files.list(directory)) {
      return files.mapToLong(file -> file.toFile().length()).sum();
    }
  }

  private static void refuseStrangeFamilies(Path directory) throws RocksDBException {
    if (Files.notExists(directory.resolve("CURRENT"))) {
      return;
    }
    TreeSet<String> strange = new TreeSet<>();
    try (Options options = new Options()) {
      for (byte[] name : RocksDB.listColumnFamilies(options, directory.toString())) {
        strange.add(new String(name, StandardCharsets.UTF_8));
      }
    }
    strange.remove(new String(RocksDB.DEFAULT_COLUMN_FAMILY, StandardCharsets.UTF_8));
    Arrays.stream(ColumnFamily.values()).map(ColumnFamily::label).forEach(strange::remove);
    if (!strange.isEmpty()) {
      throw new StoreFault(
          ("cannot open %s: it has the unknown column families %s. Run the version that"
                  + " wrote it: a newer version")
              .formatted(directory, strange));
    }
  }

  public Path directory() {
    return directory;
  }

  /** The parent of {@link #directory}, by a path that never leads into another volume. */
  public Path anchoredParent() {
    return anchored.resolve("..");
  }

  /** RocksDB's number of {@code family}. */
  public int id(ColumnFamily family) {
    return handle(family).getID();
  }

  /** The family whose {@link #id} this is. */
  public ColumnFamilyHandle handle(int id) {
    return Objects.requireNonNull(byId.get(id), "no column family has this id");
  }

  /** The rows that lookups and scans have read or passed over since the database was opened. */
  public long rowsRead() {
    return rowsRead.sum();
  }

  public void countRowsRead(long rows) {
    rowsRead.add(rows);
  }

  /** A counter of the deleted rows that this thread's iterators have passed over. */
  public long deletesSkipped() {
    return rocks.getPerfContext().getInternalDeleteSkippedCount();
  }

  public byte @Nullable [] get(ColumnFamily family, ReadOptions options, byte[] key) {
    rowsRead.increment();
    try {
      return rocks.get(handle(family), options, key);
    } catch (RocksDBException e) {
      throw fault("read " + family.label() + " of", directory, e);
    }
  }

  /** False while no state has indexed kinds, so that readers need not look for them. */
  public boolean mayIndexKinds() {
    return mayIndexKinds;
  }

  public void mayIndexKinds(boolean may) {
    mayIndexKinds = may;
  }

  /** An iterator that the caller must close. Call {@link #check} when it ends. */
  public RocksIterator iterator(ColumnFamily family, ReadOptions options) {
    return rocks.newIterator(handle(family), options);
  }

  /** Throws if {@code iterator} ended for another reason than the end of the rows. */
  public void check(ColumnFamily family, RocksIterator iterator) {
    try {
      iterator.status();
    } catch (RocksDBException e) {
      throw fault("scan " + family.label() + " of", directory, e);
    }
  }

  /** Writes a batch in RocksDB's own encoding: see {@code WriteBatches}. */
  public void write(byte[] serializedBatch) {
    try (WriteBatch batch = new WriteBatch(serializedBatch)) {
      write(batch);
    }
  }

  public void write(WriteBatch batch) {
    try {
      rocks.write(writeOptions, batch);
    } catch (RocksDBException e) {
      throw fault("write to", directory, e);
    }
  }

  /** Deletes the rows of {@code family} from the key {@code from} on. */
  public void deleteFrom(ColumnFamily family, byte[] from) {
    // This is after every key: all keys are as long as this one and start with a smaller byte.
    byte[] end = new byte[from.length];
    Arrays.fill(end, (byte) 0xff);
    try {
      rocks.deleteRange(handle(family), writeOptions, from, end);
    } catch (RocksDBException e) {
      throw fault("delete from", directory, e);
    }
  }

  /**
   * Makes everything durable that was written before this call, in all families at once. Blocks.
   */
  public void flush() {
    long sequence = rocks.getLatestSequenceNumber();
    try {
      // RocksDB's atomic flush can return once an earlier flush has ended, before its own has: it
      // pairs the families with each other's memtable ids while it waits.
      do {
        rocks.flush(flushOptions, List.copyOf(families.values()));
      } while (!isFlushedThrough(sequence));
    } catch (RocksDBException e) {
      throw fault("flush", directory, e);
    }
  }

  /** Call after a flush has sealed the write buffers. Flushes take effect in order. */
  private boolean isFlushedThrough(long sequence) throws RocksDBException {
    return rocks.getAggregatedLongProperty("rocksdb.num-immutable-mem-table") == 0
        || rocks.getLiveFilesMetaData().stream().anyMatch(file -> file.largestSeqno() >= sequence);
  }

  /**
   * Flushes, and links the files into a new folder.
   *
   * @throws IOException if that fails; the database may still be fine
   */
  public void copyTo(Path folder) throws IOException {
    flush();
    try (Checkpoint checkpoint = Checkpoint.create(rocks)) {
      checkpoint.createCheckpoint(folder.toString());
    } catch (RocksDBException e) {
      throw new IOException("cannot copy " + directory + ": " + e.getMessage(), e);
    }
  }

  /** Deletes the files whose rows are all in the range from {@code from} to before {@code to}. */
  public void dropFiles(ColumnFamily family, byte[] from, byte[] to) {
    try {
      rocks.deleteFilesInRanges(handle(family), List.of(from, to), false);
    } catch (RocksDBException e) {
      throw fault("drop files of " + family.label() + " of", directory, e);
    }
  }

  /** The files that contain rows now. Merges replace them. */
  public List<DataFile> files() {
    return rocks.getLiveFilesMetaData().stream()
        .map(file ->
            new DataFile(
                Path.of(directory.toString(), file.fileName()),
                new String(file.columnFamilyName(), StandardCharsets.UTF_8),
                file.size()))
        .toList();
  }

  /**
   * Whether a reader uses a state from before sequence number {@code number}. Compactions then keep
   * the rows of that state.
   */
  public boolean isReadBefore(long number) {
    try {
      return rocks.getLongProperty("rocksdb.oldest-snapshot-sequence") < number;
    } catch (RocksDBException e) {
      throw fault("measure", directory, e);
    }
  }

  /**
   * Rewrites the files of {@code family}, a few at a time, without the rows that were overwritten
   * or deleted. Needs extra disk space meanwhile, and stops if there is not enough. Blocks for
   * long.
   *
   * @param first the first key to cover; null for no bound
   * @param last the last key to cover; null for no bound
   * @param liveBytes at least the size of the rows that remain
   * @return how much more free space it needs; 0 if it is complete, and -1 if {@code pace} ended it
   */
  public long rewrite(
      ColumnFamily family,
      byte @Nullable [] first,
      byte @Nullable [] last,
      long liveBytes,
      Throttle pace,
      LongSupplier freeBytes)
      throws InterruptedException {
    FileRewriter rewriter = new FileRewriter(rocks.getLiveFilesMetaData(), family, first, last);
    try (CompactRangeOptions options =
        new CompactRangeOptions().setExclusiveManualCompaction(false)) {
      for (FileRewriter.Part part : rewriter.parts(limits.baseLevelBytes())) {
        long output = Math.min(liveBytes, CompactionSize.largest(levels(family), limits));
        long missing = output + limits.marginBytes() - freeBytes.getAsLong();
        if (missing > 0) {
          return missing;
        }
        options.setBottommostLevelCompaction(BottommostLevelCompaction.kIfHaveCompactionFilter);
        rocks.compactRange(handle(family), part.from(), part.to(), options);
        // Check afterwards: a background compaction may just have moved deletes to the last level.
        if (new FileRewriter(rocks.getLiveFilesMetaData(), family, part.from(), part.to())
            .hasDeletes()) {
          options.setBottommostLevelCompaction(BottommostLevelCompaction.kForceOptimized);
          rocks.compactRange(handle(family), part.from(), part.to(), options);
        }
        if (!pace.next()) {
          return -1;
        }
      }
      return 0;
    } catch (RocksDBException e) {
      throw fault("rewrite " + family.label() + " of", directory, e);
    }
  }

  /** The files of {@code family} by level. Below level 0 they are in key order. */
  List<List<SstFileMetaData>> levels(ColumnFamily family) {
    return rocks.getColumnFamilyMetaData(handle(family)).levels().stream()
        .map(LevelMetaData::files)
        .toList();
  }

  /**
   * Merges adjacent files of one level. Blocks.
   *
   * @return false if nothing was done, because the disk lacks the space or RocksDB has started to
   *     compact, move or delete one of the files
   */
  boolean merge(ColumnFamily family, int level, List<SstFileMetaData> files) {
    if (freeAfterFlushBytes() - limits.marginBytes()
        < 2 * files.stream().mapToLong(SstFileMetaData::size).sum()) {
      return false;
    }
    List<String> names = files.stream().map(SstFileMetaData::fileName).toList();
    // This constant selects the compression of the column family.
    try (CompactionOptions options =
        new CompactionOptions().setCompression(CompressionType.DISABLE_COMPRESSION_OPTION)) {
      rocks.compactFiles(options, handle(family), names, level, 0, null);
      return true;
    } catch (RocksDBException e) {
      Status.Code code = e.getStatus() == null ? null : e.getStatus().getCode();
      if (code == Status.Code.Aborted || code == Status.Code.InvalidArgument) {
        return false;
      }
      throw fault("merge files of " + family.label() + " of", directory, e);
    }
  }

  /** The approximate size in files of the history from {@code from} to before {@code to}. */
  public long historyBytes(Position from, Position to) {
    try (Slice start = new Slice(ChangeCodec.key(from));
        Slice limit = new Slice(ChangeCodec.key(to))) {
      return rocks
          .getApproximateSizes(
              handle(ColumnFamily.HISTORY),
              List.of(new Range(start, limit)),
              SizeApproximationFlag.INCLUDE_FILES)[0];
    }
  }

  public SpaceLimits limits() {
    return limits;
  }

  /** See {@link CompactionGate#adjust}. */
  public long adjustCompactions() {
    return gate.adjust();
  }

  void pauseCompactions(ColumnFamily family, boolean pauses) {
    try {
      rocks.setOptions(
          handle(family),
          MutableColumnFamilyOptions.builder().setDisableAutoCompactions(pauses).build());
    } catch (RocksDBException e) {
      // The option is in effect even if a full disk has no space for the file that records it.
      if (e.getStatus() == null || e.getStatus().getCode() != Status.Code.IOError) {
        throw fault("set an option of", directory, e);
      }
    }
  }

  /** The size of the write buffers, which is the most that their flush will put on the disk. */
  public long unflushedBytes() {
    try {
      return rocks.getAggregatedLongProperty("rocksdb.cur-size-all-mem-tables");
    } catch (RocksDBException e) {
      throw fault("measure", directory, e);
    }
  }

  public long freeAfterFlushBytes() {
    return usableBytes() - unflushedBytes();
  }

  public long usableBytes() {
    // A FileStore parses the mount table. It is needed only to tell an error from a full disk.
    long bytes = directory.toFile().getUsableSpace();
    try {
      return bytes > 0 ? bytes : Files.getFileStore(directory).getUsableSpace();
    } catch (IOException e) {
      throw new StoreFault("cannot read the free space of " + directory, e);
    }
  }

  public Snapshot pin() {
    return rocks.getSnapshot();
  }

  public void unpin(Snapshot snapshot) {
    rocks.releaseSnapshot(snapshot);
  }

  public long sizeBytes() {
    try {
      return rocks.getAggregatedLongProperty("rocksdb.total-sst-files-size") + unflushedBytes();
    } catch (RocksDBException e) {
      throw fault("measure", directory, e);
    }
  }

  /** Closes the database without a flush. */
  @Override
  public void close() {
    releaseOwned();
  }

  private ColumnFamilyHandle handle(ColumnFamily family) {
    return families.get(family);
  }

  private <T extends AbstractNativeReference> T own(T reference) {
    owned.push(reference);
    return reference;
  }

  /** The options that the files of {@code family} are written with. The caller closes them. */
  Options newOptions(ColumnFamily family) {
    return new Options(options, Objects.requireNonNull(optionsOf.get(family)));
  }

  /** Moves a finished file into the database. */
  void ingest(ColumnFamily family, Path file) throws RocksDBException {
    try (IngestExternalFileOptions how = new IngestExternalFileOptions()) {
      rocks.ingestExternalFile(handle(family), List.of(file.toString()), how.setMoveFiles(true));
    }
  }

  private void releaseOwned() {
    while (!owned.isEmpty()) {
      owned.pop().close();
    }
  }

  static StoreFault fault(String doing, Path directory, RocksDBException e) {
    String status =
        e.getStatus() == null
            ? ""
            : " (%s, %s)".formatted(e.getStatus().getCode(), e.getStatus().getSubCode());
    boolean disk = e.getStatus() != null && e.getStatus().getCode() == Status.Code.IOError;
    return new StoreFault(
        "cannot " + doing + " " + directory + ": " + e.getMessage() + status,
        // An IOException as the cause lets callers recognise faults of the disk without knowing
        // RocksDB.
        disk ? new IOException(e.getMessage(), e) : e);
  }

  /**
   * RocksDB's options with the reasons for them. The caller closes the objects that are created
   * here.
   */
  public static final class RocksOptions {
    /** The fewest write buffers of one family. One takes writes while the other is flushed. */
    private static final int MIN_BUFFERS = 2;

    private static final int MAX_BUFFERS = 8;

    /**
     * The files in level 0 at which facts are compacted. Each time rewrites the base level, which
     * is the largest cost of writing large values. A lookup checks the filter of each file.
     */
    private static final int FACT_FLUSHES = 16;

    /** The size of the filter of a write buffer of facts, as a share of that buffer. */
    private static final double BUFFER_FILTER_SHARE = 0.005;

    /** With the default of 4 KiB, each large value would pay for a block in every compaction. */
    private static final int VALUE_BLOCK_BYTES = 16 << 10;

    /** A buffer grows in such blocks, and a nearly empty one counts a whole block as its size. */
    private static final long ARENA_MAX_BYTES = 512 << 10;

    /**
     * Facts, history and sessions. The other families hold little: the meta row is overwritten with
     * each write, and lease states and bindings are smaller than the history of the same writes.
     */
    private static final int FAMILIES_THAT_GROW = 3;

    private static final int INFO_LOG_FILES = 3;
    private static final long INFO_LOG_BYTES = 4L << 20;

    /**
     * Each flush appends to the MANIFEST, which is read at every start and sent with every
     * snapshot. RocksDB starts a new one at this size, or at six times the size of its live records
     * if that is more.
     */
    public static final long MANIFEST_BYTES = 256L << 10;

    private static final long BYTES_PER_SYNC = 1L << 20;
    private static final double BLOOM_BITS_PER_KEY = 10;
    private static final int INDEX_PART_BYTES = 4096;
    private static final int AUTOMATIC_SHARDS = -1;
    private static final double INDEX_CACHE_SHARE = 0.5;
    private static final Duration BOTTOMMOST_DELAY = Duration.ofDays(1);

    private RocksOptions() {}

    public static DBOptions database(StorageSettings settings) {
      return new DBOptions()
          .setCreateIfMissing(true)
          .setCreateMissingColumnFamilies(true)
          .setParanoidChecks(true)
          // Without a write-ahead log, all families must be flushed together. Otherwise a crash
          // could leave half an entry.
          .setAtomicFlush(true)
          // The Raft log has these rows, so a stop need not wait for them. After a crash they are
          // missing too.
          .setAvoidFlushDuringShutdown(true)
          // Only one thread writes.
          .setAllowConcurrentMemtableWrite(false)
          // A failed flush stops the node, so RocksDB need not retry it. (If the disk is full, it
          // still does so as soon as there is space, whatever is set here.)
          .setMaxBgErrorResumeCount(0)
          .setMaxBackgroundJobs(settings.backgroundJobs())
          .setMaxOpenFiles(OpenFiles.ofThisProcess().tables())
          // Sync files while they are written. One large sync at the end would delay those of the
          // Raft log.
          .setBytesPerSync(BYTES_PER_SYNC)
          .setMaxManifestFileSize(MANIFEST_BYTES)
          .setManifestPreallocationSize(MANIFEST_BYTES)
          .setKeepLogFileNum(INFO_LOG_FILES)
          .setMaxLogFileSize(INFO_LOG_BYTES)
          .setStatsDumpPeriodSec(0)
          .setStatsPersistPeriodSec(0);
    }

    public static ColumnFamilyOptions family(
        ColumnFamily family, StorageSettings settings, Cache cache, BloomFilter bloom) {
      BlockBasedTableConfig table =
          new BlockBasedTableConfig()
              .setBlockCache(cache)
              // Indexes and filters count against the cache, so that memory does not grow with the
              // data.
              .setCacheIndexAndFilterBlocks(true)
              .setCacheIndexAndFilterBlocksWithHighPriority(true)
              .setPinL0FilterAndIndexBlocksInCache(true)
              // Split indexes into small parts. The whole index of a large file does not fit into a
              // shard of the cache, and would be read and decompressed for each read of a fact.
              .setIndexType(IndexType.kTwoLevelIndexSearch)
              .setMetadataBlockSize(INDEX_PART_BYTES)
              .setPinTopLevelIndexAndFilter(true);
      if (family == ColumnFamily.FACTS || family == ColumnFamily.HISTORY) {
        table.setBlockSize(VALUE_BLOCK_BYTES);
      }
      if (family == ColumnFamily.FACTS) {
        // Puts of new keys, and compares for absence, look for keys that don't exist.
        table.setFilterPolicy(bloom).setPartitionFilters(true);
      }
      long familyBytes = settings.writeBufferBytes() / FAMILIES_THAT_GROW;
      SpaceLimits limits = new SpaceLimits(settings.reserveBytes());
      int buffers =
          (int) Math.max(MIN_BUFFERS, Math.min(MAX_BUFFERS, familyBytes / limits.bufferBytes()));
      ColumnFamilyOptions options = withBottommostDelay();
      if (family == ColumnFamily.FACTS) {
        options
            .setLevel0FileNumCompactionTrigger(FACT_FLUSHES)
            .setLevel0SlowdownWritesTrigger(2 * FACT_FLUSHES)
            .setLevel0StopWritesTrigger(3 * FACT_FLUSHES)
            .setMemtableWholeKeyFiltering(true)
            .setMemtablePrefixBloomSizeRatio(BUFFER_FILTER_SHARE);
      }
      return options
          .setMaxBytesForLevelBase(limits.baseLevelBytes(family))
          .setTargetFileSizeBase(limits.fileBytes())
          .setMaxCompactionBytes(limits.stepBytes())
          .setTableFormatConfig(table)
          .setWriteBufferSize(familyBytes / buffers)
          .setArenaBlockSize(Math.min(ARENA_MAX_BYTES, familyBytes / buffers / 8))
          .setMaxWriteBufferNumber(buffers)
          .setCompressionType(compression(settings))
          // Set per level, it also disables a shortcut that takes a file out of level 0 without
          // cutting it. One sparse file could then make a compaction rewrite a whole level.
          .setCompressionPerLevel(List.of(compression(settings)));
    }

    private static CompressionType compression(StorageSettings settings) {
      return switch (settings.compression()) {
        case NONE -> CompressionType.NO_COMPRESSION;
        case LZ4 -> CompressionType.LZ4_COMPRESSION;
      };
    }

    /**
     * Once no snapshot is older than a file of the last level, RocksDB rewrites that file only to
     * remove the sequence numbers of its rows. That would be every file of history, and these are
     * to be deleted without being read. So a file must first reach a certain age. The Java library
     * has no setter for this option.
     */
    private static ColumnFamilyOptions withBottommostDelay() {
      Properties delay = new Properties();
      delay.setProperty(
          "bottommost_file_compaction_delay", Long.toString(BOTTOMMOST_DELAY.toSeconds()));
      return Objects.requireNonNull(
          ColumnFamilyOptions.getColumnFamilyOptionsFromProps(delay), "RocksDB knows the option");
    }

    public static Cache blockCache(StorageSettings settings) {
      // Without this share, which Java's default omits, data blocks evict indexes and filters.
      return new LRUCache(settings.blockCacheBytes(), AUTOMATIC_SHARDS, false, INDEX_CACHE_SHARE);
    }

    public static BloomFilter bloom() {
      return new BloomFilter(BLOOM_BITS_PER_KEY);
    }
  }

  /**
   * A file of RocksDB.
   *
   * @param family whose rows it contains
   */
  public record DataFile(Path path, String family, long bytes) {}
}
