// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.storage.scan;

import dev.stele.server.core.kind.LeaseState;
import dev.stele.server.core.kind.Session;
import dev.stele.server.core.kind.SessionId;
import dev.stele.server.core.kind.StoredReply;
import dev.stele.server.core.model.BinaryReader;
import dev.stele.server.core.model.BinaryWriter;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.Change;
import dev.stele.server.core.model.EtcdHead;
import dev.stele.server.core.model.EtcdKeys;
import dev.stele.server.core.model.Fact;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.KeyRange;
import dev.stele.server.core.model.MalformedException;
import dev.stele.server.core.model.Position;
import dev.stele.server.core.model.Row;
import dev.stele.server.core.model.Row.Tombstone;
import dev.stele.server.core.view.History;
import dev.stele.server.core.view.View;
import dev.stele.server.port.StoreFault;
import dev.stele.server.storage.codec.HeadCodec;
import dev.stele.server.storage.codec.IndexedKinds;
import dev.stele.server.storage.codec.RowCodec;
import dev.stele.server.storage.codec.RowCodec.ChangeCodec;
import dev.stele.server.storage.codec.RowCodec.LeaseRows;
import dev.stele.server.storage.codec.RowCodec.SessionCodec;
import dev.stele.server.storage.codec.RowCodec.TombstoneCodec;
import dev.stele.server.storage.rocks.ColumnFamily;
import dev.stele.server.storage.rocks.RocksDatabase;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;
import java.util.function.BiPredicate;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.rocksdb.ReadOptions;
import org.rocksdb.RocksIterator;
import org.rocksdb.Slice;

/**
 * Reads rows from RocksDB as of the snapshot in {@code options}. Any thread, as long as the
 * snapshot exists.
 */
public final class RocksView {
  /** The initial size of the buffers of a scan. */
  private static final int BUFFER_BYTES = 128;

  private final RocksDatabase database;
  private final ReadOptions options;
  private final boolean mayRetain;
  private final Facts facts = new Facts();
  private final Heads heads = new Heads();
  private final HashedHeads hashedHeads = new HashedHeads();

  private volatile @Nullable IndexedKinds indexedKinds;

  public RocksView(RocksDatabase database, ReadOptions options) {
    this(database, options, true);
  }

  /**
   * @param mayRetain false if no key has more than one of the {@link RowSlots}, which saves lookups
   */
  public RocksView(RocksDatabase database, ReadOptions options, boolean mayRetain) {
    this.mayRetain = mayRetain;
    this.database = database;
    this.options = options;
  }

  public Optional<Row> row(Key key) {
    return facts.get(key);
  }

  public IndexedKinds indexedKinds() {
    IndexedKinds known = database.mayIndexKinds() ? indexedKinds : IndexedKinds.NONE;
    if (known == null) {
      byte[] row = database.get(ColumnFamily.META, options, IndexedKinds.key());
      try {
        known = row == null ? IndexedKinds.NONE : IndexedKinds.read(row);
      } catch (MalformedException e) {
        throw damaged(ColumnFamily.META, "of the indexed kinds", e);
      }
      indexedKinds = known;
    }
    return known;
  }

  /** Whether {@link #hashedHeads} has every row of {@code range}, from feature level 7. */
  public boolean hasHeads(KeyRange range) {
    if (isWithin(range, EtcdKeys.ALL)) {
      return true;
    }
    String kind = Key.trusted(range.from()).kind();
    return indexedKinds().isComplete(kind) && isWithin(range, IndexedKinds.range(kind));
  }

  /** The same for one key. */
  public boolean hasHead(Key key) {
    return EtcdKeys.contains(key) || indexedKinds().isComplete(key.kind());
  }

  private static boolean isWithin(KeyRange range, KeyRange outer) {
    return range.from().compareTo(outer.from()) >= 0
        && range.to().isPresent()
        && range.to().get().compareTo(outer.to().orElseThrow()) <= 0;
  }

  /** The slot that has the current row of {@code key}, or would have it. */
  public int lastSlot(Key key) {
    int slot = 0;
    while (mayRetain
        && database.get(ColumnFamily.FACTS, options, RowSlots.key(key, slot + 1)) != null) {
      slot++;
    }
    return slot;
  }

  /** The row in one of the {@link RowSlots} of {@code key}. */
  public Optional<Row> row(Key key, int slot) {
    byte[] value = database.get(ColumnFamily.FACTS, options, RowSlots.key(key, slot));
    return value == null ? Optional.empty() : Optional.of(facts.read(key, new BinaryReader(value)));
  }

  /** The fact that {@code change} replaced, if it is retained in a slot. */
  public Optional<Row> retainedBefore(Change change) {
    for (int slot = 0; ; slot++) {
      Optional<Row> row = row(change.key(), slot);
      if (row.isEmpty() || row.get().modified().equals(change.previous())) {
        return row;
      }
    }
  }

  public Optional<Session> session(SessionId id) {
    BinaryWriter key = new BinaryWriter(SessionId.BYTES);
    SessionCodec.writeKey(id, key);
    byte[] value = database.get(ColumnFamily.SESSIONS, options, key.toBytes());
    return value == null ? Optional.empty() : Optional.of(decode(id, value));
  }

  /** Reads a reply that is stored apart from its session. */
  public Bytes reply(SessionId id, long sequence) {
    byte[] key = SessionCodec.replyKey(id, sequence).unsafeArray();
    byte[] row = database.get(ColumnFamily.SESSIONS, options, key);
    if (row != null) {
      try {
        return SessionCodec.readReply(row);
      } catch (MalformedException e) {
        throw damagedReply(id, sequence, e);
      }
    }
    for (StoredReply reply : repliesInRow(id)) {
      if (reply.sequence() == sequence) {
        return reply.reply().orElseThrow();
      }
    }
    throw damagedReply(id, sequence, new MalformedException("it is missing"));
  }

  /**
   * The replies that are in the row of a session, however long they are. Format 4 stored all
   * replies there.
   */
  public List<StoredReply> repliesInRow(SessionId id) {
    BinaryWriter key = new BinaryWriter(SessionId.BYTES);
    SessionCodec.writeKey(id, key);
    byte[] row = database.get(ColumnFamily.SESSIONS, options, key.toBytes());
    try {
      return row == null ? List.of() : SessionCodec.readWhole(row);
    } catch (MalformedException e) {
      throw damaged(ColumnFamily.SESSIONS, id, e);
    }
  }

  /**
   * Reads the replies of {@code session} that are stored apart. Throws if one is missing or differs
   * from the original reply.
   */
  public void checkReplies(Session session) {
    if (!session.hasRepliesApart() || !repliesInRow(session.id()).isEmpty()) {
      return;
    }
    for (StoredReply reply : session.replies()) {
      if (reply.isApart() && !reply.is(reply(session.id(), reply.sequence()))) {
        throw damagedReply(
            session.id(),
            reply.sequence(),
            new MalformedException("it does not match the session's record"));
      }
    }
  }

  private StoreFault damagedReply(SessionId id, long sequence, MalformedException e) {
    return damaged(ColumnFamily.SESSIONS, id + " reply " + sequence, e);
  }

  /**
   * Passes the sessions with ids after {@code after} to {@code visitor}, until it returns false.
   */
  public void scanSessions(Optional<SessionId> after, Predicate<Session> visitor) {
    try (RocksIterator iterator = database.iterator(ColumnFamily.SESSIONS, options)) {
      BinaryWriter from = new BinaryWriter(SessionId.BYTES + 1);
      after.ifPresent(id -> {
        SessionCodec.writeKey(id, from);
        // The next key in order.
        from.putByte(0);
      });
      boolean wantsMore = true;
      iterator.seek(from.toBytes());
      while (wantsMore && iterator.isValid()) {
        byte[] key = iterator.key();
        if (key.length > SessionId.BYTES) {
          // Skip the replies of the previous session.
          seekBehind(iterator, Bytes.wrap(Arrays.copyOf(key, SessionId.BYTES)));
        } else {
          wantsMore = visitor.test(decode(sessionId(key), iterator.value()));
          iterator.next();
        }
      }
      database.check(ColumnFamily.SESSIONS, iterator);
    }
  }

  private static void seekBehind(RocksIterator iterator, Bytes prefix) {
    Optional<Bytes> end = prefix.prefixEnd();
    if (end.isPresent()) {
      iterator.seek(end.get().unsafeArray());
    } else {
      iterator.seekToLast();
      iterator.next();
    }
  }

  public Optional<Change> change(Position position) {
    byte[] value = changeRow(position);
    try {
      return value == null ? Optional.empty() : Optional.of(ChangeCodec.read(position, value));
    } catch (MalformedException e) {
      throw damaged(ColumnFamily.HISTORY, position, e);
    }
  }

  /** The row that the change at {@code position} replaced, if history stores it with the change. */
  public Optional<Row> keptBefore(Position position) {
    byte[] value = changeRow(position);
    try {
      return value == null ? Optional.empty() : ChangeCodec.readBefore(value);
    } catch (MalformedException e) {
      throw damaged(ColumnFamily.HISTORY, position, e);
    }
  }

  private byte @Nullable [] changeRow(Position position) {
    BinaryWriter key = new BinaryWriter(12);
    ChangeCodec.writeKey(position, key);
    return database.get(ColumnFamily.HISTORY, options, key.toBytes());
  }

  /**
   * Visits changes from {@code from} on. Returns whether the visitor still wanted more after the
   * last one.
   */
  public boolean scanChanges(Position from, History.ChangeVisitor visitor) {
    BinaryWriter key = new BinaryWriter(12);
    ChangeCodec.writeKey(from, key);
    boolean wantsMore = true;
    byte[] start = new byte[ChangeCodec.KEY_WITHIN_BYTES];
    try (RocksIterator iterator = database.iterator(ColumnFamily.HISTORY, options)) {
      for (iterator.seek(key.toBytes()); wantsMore && iterator.isValid(); iterator.next()) {
        database.countRowsRead(1);
        wantsMore = offerChange(iterator, start, visitor);
      }
      database.check(ColumnFamily.HISTORY, iterator);
    }
    return wantsMore;
  }

  /** Copies only the start of the row, into {@code start}, unless the visitor wants the change. */
  private boolean offerChange(RocksIterator iterator, byte[] start, History.ChangeVisitor visitor) {
    byte[] key = iterator.key();
    try {
      Position at = ChangeCodec.readKey(key);
      int size = iterator.value(start);
      History.Step step = visitor.preview(at, ChangeCodec.readChangedKey(start, size));
      if (step != History.Step.VISIT) {
        return step == History.Step.SKIP;
      }
      byte[] value = size <= start.length ? Arrays.copyOf(start, size) : iterator.value();
      return visitor.visit(ChangeCodec.read(at, value));
    } catch (MalformedException e) {
      throw damaged(ColumnFamily.HISTORY, HexFormat.of().formatHex(key), e);
    }
  }

  /** Visits tombstones from {@code from} on, until the visitor returns false. */
  public void scanTombstones(Position from, Predicate<Tombstone> visitor) {
    BinaryWriter key = new BinaryWriter(12);
    TombstoneCodec.writeKey(from, key);
    try (RocksIterator iterator = database.iterator(ColumnFamily.TOMBSTONES, options)) {
      boolean wantsMore = true;
      for (iterator.seek(key.toBytes()); wantsMore && iterator.isValid(); iterator.next()) {
        wantsMore = visitor.test(decodeTombstone(iterator.key(), iterator.value()));
      }
      database.check(ColumnFamily.TOMBSTONES, iterator);
    }
  }

  private Tombstone decodeTombstone(byte[] key, byte[] value) {
    try {
      return TombstoneCodec.read(key, value);
    } catch (MalformedException e) {
      throw damaged(ColumnFamily.TOMBSTONES, HexFormat.of().formatHex(key), e);
    }
  }

  /** The first change of {@code key} from {@code from} on that the {@link VersionIndex} has. */
  public Optional<Change> sampledChange(Key key, Position from) {
    return VersionIndex.next(database, options, key, from)
        .flatMap(this::change)
        .filter(change -> change.key().equals(key));
  }

  public void scan(KeyRange range, View.RowVisitor visitor) {
    facts.scan(range, visitor::visit);
  }

  /**
   * Visits the heads in {@code range}, which has an upper bound, until the visitor returns false.
   */
  public void scanHeads(KeyRange range, Predicate<EtcdHead> visitor) {
    heads.scan(range, visitor);
  }

  public SegmentScan.Table<Row> facts() {
    return facts;
  }

  public SegmentScan.Table<Indexed> hashedHeads() {
    return hashedHeads;
  }

  public SegmentScan.Table<EtcdHead> heads() {
    return heads;
  }

  /** The rows of one family, by the keys of their facts. */
  private abstract class Rows<T> implements SegmentScan.Table<T> {
    private final ColumnFamily family;
    private final int prefixBytes;

    Rows(ColumnFamily family, int prefixBytes) {
      this.family = family;
      this.prefixBytes = prefixBytes;
    }

    abstract byte[] rowKey(Bytes key);

    abstract T decode(Key key, BinaryReader value) throws MalformedException;

    T read(Key key, BinaryReader value) {
      try {
        return decode(key, value);
      } catch (MalformedException e) {
        throw damaged(family, key, e);
      }
    }

    @Override
    public void scan(KeyRange range, Predicate<T> visitor) {
      if (range.isEmpty()) {
        return;
      }
      long rows = -skipped();
      try (Slice end = range.to().isPresent() ? new Slice(rowKey(range.to().get())) : null;
          ReadOptions bounded =
              end == null ? null : new ReadOptions(options).setIterateUpperBound(end);
          RocksIterator iterator = database.iterator(family, bounded == null ? options : bounded)) {
        // Decoding copies what it keeps, and arrays that JNI allocates cost more than the copy.
        byte[] key = new byte[BUFFER_BYTES];
        byte[] value = new byte[BUFFER_BYTES];
        for (iterator.seek(rowKey(range.from())); iterator.isValid(); iterator.next()) {
          rows++;
          int keyBytes = iterator.key(key);
          key = keyBytes > key.length ? iterator.key() : key;
          int valueBytes = iterator.value(value);
          value = valueBytes > value.length ? iterator.value() : value;
          Bytes name = Bytes.wrap(Arrays.copyOfRange(key, prefixBytes, keyBytes));
          if (!visitor.test(read(Key.trusted(name), new BinaryReader(value, valueBytes)))) {
            break;
          }
        }
        database.check(family, iterator);
      } finally {
        database.countRowsRead(rows + skipped());
      }
    }

    @Override
    public Optional<T> get(Key key) {
      byte[] value = database.get(family, options, rowKey(key.bytes()));
      return value == null ? Optional.empty() : Optional.of(read(key, new BinaryReader(value)));
    }

    @Override
    public long skipped() {
      return database.deletesSkipped();
    }
  }

  private final class Facts extends Rows<Row> {
    Facts() {
      super(ColumnFamily.FACTS, 0);
    }

    @Override
    byte[] rowKey(Bytes key) {
      return key.unsafeArray();
    }

    @Override
    Row decode(Key key, BinaryReader value) throws MalformedException {
      return RowCodec.read(mayRetain ? RowSlots.owner(key) : key, value);
    }

    @Override
    public Optional<Row> get(Key key) {
      return row(key, lastSlot(key));
    }

    /** A row is known to be current only once the next one has another key. */
    @Override
    public void scan(KeyRange range, Predicate<Row> visitor) {
      if (!mayRetain) {
        super.scan(range, visitor);
        return;
      }
      @Nullable Row[] held = new Row[1];
      super.scan(
          RowSlots.covering(range),
          row -> {
            Row before = held[0];
            boolean wantsMore =
                before == null || before.key().equals(row.key()) || visitor.test(before);
            held[0] = wantsMore ? row : null;
            return wantsMore;
          });
      if (held[0] != null) {
        boolean unused = visitor.test(held[0]);
      }
    }

    @Override
    public Optional<Row> get(EtcdHead head) {
      return get(head.key());
    }

    @Override
    public EtcdHead head(Row row) {
      return EtcdHead.of(row);
    }
  }

  /**
   * A key as the index has it.
   *
   * @param row a {@link Fact.FactHead} instead of a fact, if the index has its hash
   */
  public record Indexed(EtcdHead head, Row row) {}

  private final class HashedHeads extends Rows<Indexed> {
    HashedHeads() {
      super(HeadCodec.FAMILY, HeadCodec.PREFIX_BYTES);
    }

    @Override
    byte[] rowKey(Bytes key) {
      return HeadCodec.key(key);
    }

    @Override
    Indexed decode(Key key, BinaryReader value) throws MalformedException {
      HeadCodec.Stored stored = HeadCodec.readStored(key, value);
      EtcdHead head = stored.head();
      if (stored.hashed() != null) {
        return new Indexed(head, stored.hashed());
      }
      return new Indexed(
          head,
          head.isTombstone()
              ? new Tombstone(key, head.modified())
              : row(key).orElseThrow(() -> new MalformedException("its fact is missing")));
    }

    @Override
    public Optional<Indexed> get(EtcdHead head) {
      return get(head.key());
    }

    @Override
    public EtcdHead head(Indexed row) {
      return row.head();
    }
  }

  private final class Heads extends Rows<EtcdHead> {
    Heads() {
      super(HeadCodec.FAMILY, HeadCodec.PREFIX_BYTES);
    }

    @Override
    byte[] rowKey(Bytes key) {
      return HeadCodec.key(key);
    }

    @Override
    EtcdHead decode(Key key, BinaryReader value) throws MalformedException {
      return HeadCodec.read(key, value);
    }

    @Override
    public Optional<EtcdHead> get(EtcdHead head) {
      return Optional.of(head);
    }

    @Override
    public EtcdHead head(EtcdHead head) {
      return head;
    }
  }

  public LeaseState leaseState(String name) {
    BinaryWriter key = new BinaryWriter(64);
    LeaseRows.writeKey(name, key);
    byte[] value = database.get(ColumnFamily.LEASES, options, key.toBytes());
    return value == null ? LeaseState.NONE : decodeLeaseState(name, value);
  }

  /** Visits the lease states with their names, until the visitor returns false. */
  public void scanLeaseStates(BiPredicate<String, LeaseState> visitor) {
    try (RocksIterator iterator = database.iterator(ColumnFamily.LEASES, options)) {
      boolean wantsMore = true;
      for (iterator.seekToFirst(); wantsMore && iterator.isValid(); iterator.next()) {
        String name = new String(iterator.key(), StandardCharsets.UTF_8);
        wantsMore = visitor.test(name, decodeLeaseState(name, iterator.value()));
      }
      database.check(ColumnFamily.LEASES, iterator);
    }
  }

  private LeaseState decodeLeaseState(String name, byte[] value) {
    try {
      return LeaseRows.read(value);
    } catch (MalformedException e) {
      throw damaged(ColumnFamily.LEASES, name, e);
    }
  }

  public void scanBound(String name, Consumer<Key> visitor) {
    Bytes prefix = LeaseRows.bindings(name);
    try (Slice end = new Slice(prefix.prefixEnd().orElseThrow().unsafeArray());
        ReadOptions bounded = new ReadOptions(options).setIterateUpperBound(end);
        RocksIterator iterator = database.iterator(ColumnFamily.BINDINGS, bounded)) {
      for (iterator.seek(prefix.unsafeArray()); iterator.isValid(); iterator.next()) {
        visitor.accept(LeaseRows.boundKey(iterator.key(), prefix));
      }
      database.check(ColumnFamily.BINDINGS, iterator);
    }
  }

  private SessionId sessionId(byte[] key) {
    try {
      return SessionCodec.readKey(key);
    } catch (MalformedException e) {
      throw damaged(ColumnFamily.SESSIONS, HexFormat.of().formatHex(key), e);
    }
  }

  private Session decode(SessionId id, byte[] value) {
    try {
      return SessionCodec.read(id, value);
    } catch (MalformedException e) {
      throw damaged(ColumnFamily.SESSIONS, id, e);
    }
  }

  private StoreFault damaged(ColumnFamily family, Object row, MalformedException e) {
    return new StoreFault(
        "damaged row %s in %s of %s: %s"
            .formatted(row, family.label(), database.directory(), e.getMessage()),
        e);
  }
}
