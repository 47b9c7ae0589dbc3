// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.storage.codec;

import dev.stele.server.core.model.BinaryReader;
import dev.stele.server.core.model.BinaryWriter;
import dev.stele.server.core.model.ClusterIdentity;
import dev.stele.server.core.model.EntryProgress;
import dev.stele.server.core.model.MalformedException;
import dev.stele.server.core.model.PersistentMap;
import dev.stele.server.core.model.Position;
import dev.stele.server.core.model.SessionUsage;
import dev.stele.server.core.model.StoreMeta;
import dev.stele.server.core.model.TenantUsage;
import dev.stele.server.core.model.Usage;
import dev.stele.server.port.LogPosition;
import dev.stele.server.port.StoreFault;
import dev.stele.server.storage.codec.RowCodec.SessionCodec;
import dev.stele.server.storage.rocks.ColumnFamily;
import dev.stele.server.storage.rocks.RocksDatabase;
import java.util.EnumSet;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import org.rocksdb.ReadOptions;
import org.rocksdb.RocksIterator;

/**
 * Encodes the first row of the family {@code meta}. Its first byte is the format of the whole
 * store, including the layout of this row. It is the first byte that is read of a store.
 */
public final class MetaCodec {
  /**
   * The oldest format that can be read. Formats 1 (without sessions), 2 (without leases) and 3
   * (other history) were never released. Format 5 has the same row, and may store replies
   * separately from their sessions: see {@link SessionCodec}.
   */
  public static final int FORMAT_MIN = 4;

  /**
   * The format of a store that has ever had rows with caller names: see {@link RowCodec}. Only
   * named callers change permissions, so older formats need no permissions revision. This format
   * may also have separately stored replies.
   */
  private static final int FORMAT_NAMED = 6;

  /**
   * The format of a store only while it includes a part of a log entry. The row has that part's
   * {@link EntryProgress}, followed by a row of an older format. Earlier releases would apply the
   * part twice, so they must refuse the store until the entry is complete.
   */
  static final int FORMAT_PARTIAL = 7;

  /**
   * The format of a store that has ever had an etcd key or an etcd compaction. It has the index of
   * {@link HeadCodec}, and may have everything that format 6 has.
   */
  private static final int FORMAT_ETCD = 8;

  /**
   * The format of a store that has ever had a tenant. The row ends with the usage of each, and the
   * store may have everything that format 8 has.
   */
  private static final int FORMAT_TENANTS = 9;

  /**
   * The format of a store whose rows may have times: see {@link RowCodec}. The row ends with the
   * store's own time, and the store may have everything that format 9 has.
   */
  private static final int FORMAT_TIMES = 10;

  /**
   * The format that every store gets at its next write. It is like format 10, but the row ends with
   * the time since which changes have times.
   */
  public static final int FORMAT = 11;

  /**
   * The format of a store only while it retains replaced facts in place: see {@code RowSlots}. The
   * row has the revision of the last change that retains one, followed by a row of an older format.
   */
  static final int FORMAT_RETAINING = 12;

  public static final int FORMAT_MAX = FORMAT_RETAINING;

  private static final byte[] KEY = {'m'};

  private MetaCodec() {}

  public static byte[] key() {
    return KEY.clone();
  }

  /** Whether this build can read {@code format}. */
  public static boolean isKnown(int format) {
    return format >= FORMAT_MIN && format <= FORMAT_MAX;
  }

  public static void write(Standing standing, BinaryWriter out) {
    if (standing.retainsThrough() > 0) {
      out.putByte(FORMAT_RETAINING);
      out.putVarint(standing.retainsThrough());
    }
    if (!standing.progress().equals(EntryProgress.NONE)) {
      out.putByte(FORMAT_PARTIAL);
      out.putVarint(standing.progress().commands());
      out.putVarint(standing.progress().loadedBytes());
    }
    write(standing.applied(), standing.meta(), out);
  }

  public static void write(LogPosition applied, StoreMeta meta, BinaryWriter out) {
    out.putByte(FORMAT);
    out.putVarint(applied.term());
    out.putVarint(applied.index());
    out.putVarint(meta.featureLevel());
    out.putVarint(meta.revision());
    out.putVarint(meta.floor());
    out.putVarint(meta.storeTimeMillis());
    out.putByte(meta.identity().isPresent() ? 1 : 0);
    if (meta.identity().isPresent()) {
      out.putText(meta.identity().get().clusterId());
      out.putVarint(meta.identity().get().epoch());
    }
    out.putVarint(meta.usage().bytes());
    out.putVarint(meta.usage().byKind().size());
    for (Map.Entry<String, Long> kind : meta.usage().byKind().entrySet()) {
      out.putText(kind.getKey());
      out.putVarint(kind.getValue());
    }
    out.putVarint(meta.kindsRevision());
    out.putVarint(meta.sessions().count());
    out.putVarint(meta.sessions().bytes());
    out.putLong(meta.contentHash());
    out.putVarint(meta.authRevision());
    out.putVarint(meta.etcdCompacted());
    out.putVarint(meta.tenants().size());
    meta.tenants()
        .forEach((name, usage) -> {
          out.putText(name);
          out.putVarint(usage.facts());
          out.putVarint(usage.bytes());
          out.putVarint(usage.leases());
        });
    out.putVarint(meta.timeMillis());
    out.putVarint(meta.timesSinceMillis());
  }

  /** Reads the store's format between entries, whatever else {@code value} contains. */
  static int format(byte[] value) throws MalformedException {
    BinaryReader in = new BinaryReader(value);
    int format = in.readByte();
    if (format == FORMAT_RETAINING) {
      in.readVarint();
      format = in.readByte();
    }
    if (format != FORMAT_PARTIAL) {
      return format;
    }
    in.readSize();
    in.readVarint();
    return in.readByte();
  }

  public static Standing read(byte[] value) throws MalformedException {
    BinaryReader in = new BinaryReader(value);
    int format = in.readByte();
    long retainsThrough = 0;
    if (format == FORMAT_RETAINING) {
      retainsThrough = in.readVarint();
      format = in.readByte();
    }
    EntryProgress progress = EntryProgress.NONE;
    if (format == FORMAT_PARTIAL) {
      progress = new EntryProgress(in.readSize(), in.readVarint());
      format = in.readByte();
    }
    if (!isKnown(format) || format == FORMAT_PARTIAL || format == FORMAT_RETAINING) {
      throw new MalformedException("its format is " + format);
    }
    LogPosition applied = new LogPosition(in.readVarint(), in.readVarint());
    int featureLevel = in.readSize();
    long revision = in.readVarint();
    long floor = in.readVarint();
    long storeTimeMillis = in.readVarint();
    Optional<ClusterIdentity> identity = Optional.empty();
    if (in.readByte() != 0) {
      identity = Optional.of(new ClusterIdentity(in.readText(), in.readVarint()));
    }
    long bytes = in.readVarint();
    SortedMap<String, Long> byKind = new TreeMap<>();
    for (int left = in.readSize(); left > 0; left--) {
      byKind.put(in.readText(), in.readVarint());
    }
    long kindsRevision = in.readVarint();
    SessionUsage sessions = new SessionUsage(in.readVarint(), in.readVarint());
    long contentHash = in.readLong();
    long authRevision = format >= FORMAT_NAMED ? in.readVarint() : 0;
    long etcdCompacted = format >= FORMAT_ETCD ? in.readVarint() : 0;
    PersistentMap<TenantUsage> tenants =
        format >= FORMAT_TENANTS ? readTenants(in) : PersistentMap.empty();
    long timeMillis = format >= FORMAT_TIMES ? in.readVarint() : 0;
    long timesSinceMillis = format >= FORMAT ? in.readVarint() : 0;
    in.requireEnd();
    StoreMeta meta =
        new StoreMeta(
            identity,
            featureLevel,
            revision,
            floor,
            storeTimeMillis,
            new Usage(byKind, bytes),
            kindsRevision,
            sessions,
            contentHash,
            authRevision,
            etcdCompacted,
            tenants,
            timeMillis,
            timesSinceMillis);
    return new Standing(format, applied, meta, progress, retainsThrough);
  }

  private static PersistentMap<TenantUsage> readTenants(BinaryReader in) throws MalformedException {
    PersistentMap<TenantUsage> tenants = PersistentMap.empty();
    for (int left = in.readSize(); left > 0; left--) {
      tenants =
          tenants.with(
              in.readText(), new TenantUsage(in.readVarint(), in.readVarint(), in.readVarint()));
    }
    return tenants;
  }

  /**
   * The content of the row.
   *
   * @param format of the whole store between entries, as it was read
   * @param progress in the entry after {@code applied}
   * @param retainsThrough the revision of the last change that retains a fact; 0 if none does
   */
  public record Standing(
      int format,
      LogPosition applied,
      StoreMeta meta,
      EntryProgress progress,
      long retainsThrough) {
    public Standing(int format, LogPosition applied, StoreMeta meta, EntryProgress progress) {
      this(format, applied, meta, progress, 0);
    }

    public Standing(int format, LogPosition applied, StoreMeta meta) {
      this(format, applied, meta, EntryProgress.NONE);
    }

    /** The format that a reader of the store must know. */
    public int storedFormat() {
      if (retainsThrough > 0) {
        return FORMAT_RETAINING;
      }
      return progress.equals(EntryProgress.NONE) ? format : Math.max(format, FORMAT_PARTIAL);
    }
  }

  /**
   * Encodes the row of the family {@code meta} that records how far this replica has reclaimed
   * history: a version byte and the position of the last reclaimed delete. It is written by the
   * first reclaim, and is not replicated state.
   */
  public static final class ReclaimedCodec {
    static final int VERSION = 1;

    private static final byte[] KEY = {'r'};

    private ReclaimedCodec() {}

    public static byte[] key() {
      return KEY.clone();
    }

    public static void write(Position through, BinaryWriter out) {
      out.putByte(VERSION);
      RowCodec.writePosition(through, out);
    }

    public static Position read(byte[] value) throws MalformedException {
      BinaryReader in = new BinaryReader(value);
      RowCodec.requireVersion(in, VERSION);
      Position through = RowCodec.readPosition(in);
      in.requireEnd();
      return through;
    }
  }

  /** Reads the rows of the family {@code meta} when a store is opened. */
  public static final class MetaRows {
    private MetaRows() {}

    /**
     * The position and metadata of the store.
     *
     * @throws StoreFault if this build does not know the format, or if the row is damaged
     */
    public static MetaCodec.Standing standing(RocksDatabase database) {
      try (ReadOptions options = new ReadOptions()) {
        return standing(database, options);
      }
    }

    /** The position and metadata of the store as of the snapshot in {@code options}. */
    public static MetaCodec.Standing standing(RocksDatabase database, ReadOptions options) {
      try {
        byte[] row = database.get(ColumnFamily.META, options, MetaCodec.key());
        if (row == null) {
          requireEmpty(database, options);
          return new MetaCodec.Standing(MetaCodec.FORMAT, LogPosition.NONE, StoreMeta.EMPTY);
        }
        requireFormat(database, MetaCodec.format(row));
        return MetaCodec.read(row);
      } catch (MalformedException e) {
        throw new StoreFault(
            "damaged metadata row in " + database.directory() + ": " + e.getMessage(), e);
      }
    }

    /** The position of the last reclaimed delete. */
    public static Position reclaimed(RocksDatabase database) {
      try (ReadOptions options = new ReadOptions()) {
        byte[] row = database.get(ColumnFamily.META, options, ReclaimedCodec.key());
        return row == null ? Position.NONE : ReclaimedCodec.read(row);
      } catch (MalformedException e) {
        throw new StoreFault(
            "damaged row of the reclaimed revision in "
                + database.directory()
                + ": "
                + e.getMessage(),
            e);
      }
    }

    private static void requireFormat(RocksDatabase database, int format) {
      if (!MetaCodec.isKnown(format)) {
        throw new StoreFault(
            String.format(
                Locale.ROOT,
                "cannot open %s: it has format %d, but this version supports formats %d to %d."
                    + " Run the version that wrote it: %s",
                database.directory(),
                format,
                MetaCodec.FORMAT_MIN,
                MetaCodec.FORMAT_MAX,
                format > MetaCodec.FORMAT_MAX
                    ? "a newer version"
                    : "a build from before the first release"));
      }
    }

    private static void requireEmpty(RocksDatabase database, ReadOptions options) {
      // Other families may have rows: history is written first, so a node that was killed soon
      // after its first start has nothing else.
      for (ColumnFamily family :
          EnumSet.complementOf(EnumSet.of(ColumnFamily.META, ColumnFamily.HISTORY))) {
        try (RocksIterator iterator = database.iterator(family, options)) {
          iterator.seekToFirst();
          database.check(family, iterator);
          if (iterator.isValid()) {
            throw new StoreFault(
                database.directory()
                    + " is damaged: it contains "
                    + family.label()
                    + ", but no metadata");
          }
        }
      }
    }
  }
}
