// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.storage.scan;

import dev.stele.server.core.model.BinaryReader;
import dev.stele.server.core.model.BinaryWriter;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.Change;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.MalformedException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A summary of the rows that RocksDB has in one range of keys. A dense segment only counts its
 * facts. A sparse one, whose rows are mostly deleted, also lists their keys. Immutable.
 */
final class Segment {
  private static final int OBJECT_BYTES = 128;

  /** A dense segment is scanned again after this many creates and deletes, or half its size. */
  private static final int CHURN_MIN = 64;

  final Bytes from;

  /** Exclusive. */
  final Bytes to;

  final int facts;

  /** No row was modified after this revision. */
  final long modified;

  /** No tombstone is newer than this revision. Not maintained for a dense segment. */
  final long deleted;

  /** Each key as the length that it shares with its predecessor, and the rest. Null if dense. */
  private final byte @Nullable [] keys;

  private final int churn;

  private Segment(
      Bytes from,
      Bytes to,
      int facts,
      long modified,
      long deleted,
      byte @Nullable [] keys,
      int churn) {
    this.from = from;
    this.to = to;
    this.facts = facts;
    this.modified = modified;
    this.deleted = deleted;
    this.keys = keys;
    this.churn = churn;
  }

  static Segment dense(Bytes from, Bytes to, int facts, long modified) {
    return new Segment(from, to, facts, modified, modified, null, 0);
  }

  /**
   * @param keys of the facts, in order
   */
  static Segment sparse(Bytes from, Bytes to, List<Key> keys, long modified, long deleted) {
    BinaryWriter out = new BinaryWriter(8 * keys.size());
    byte[] previous = from.unsafeArray();
    for (Key key : keys) {
      byte[] bytes = key.bytes().unsafeArray();
      int mismatch = Arrays.mismatch(previous, bytes);
      int shared = mismatch < 0 ? bytes.length : mismatch;
      out.putVarint(shared);
      out.putSized(Arrays.copyOfRange(bytes, shared, bytes.length));
      previous = bytes;
    }
    return new Segment(from, to, keys.size(), modified, deleted, out.finish(), 0);
  }

  boolean isSparse() {
    return keys != null;
  }

  /** Whether a scan that needs no tombstone through {@code revision} can read just the keys. */
  boolean listsAllAfter(long revision) {
    return keys != null && deleted <= revision;
  }

  /** The keys of the facts of a sparse segment. */
  List<Key> keys() {
    if (keys == null || facts == 0) {
      return List.of();
    }
    List<Key> all = new ArrayList<>(facts);
    BinaryReader in = new BinaryReader(keys);
    byte[] key = from.unsafeArray();
    try {
      while (all.size() < facts) {
        int shared = in.readSize();
        int rest = in.readSize();
        key = Arrays.copyOf(key, shared + rest);
        System.arraycopy(in.readBytes(rest).unsafeArray(), 0, key, shared, rest);
        all.add(Key.trusted(Bytes.wrap(key)));
      }
    } catch (MalformedException e) {
      throw new AssertionError("this class wrote the keys", e);
    }
    return all;
  }

  /** The segment after a change of one of its keys. Null if it has to be scanned again. */
  @Nullable Segment after(Change change) {
    int added = change instanceof Change.Put put ? (put.creates() ? 1 : 0) : -1;
    if (added != 0 && (isSparse() || churn >= Math.max(CHURN_MIN, facts / 2))) {
      return null;
    }
    long revision = change.at().revision();
    return new Segment(from, to, facts + added, revision, deleted, keys, churn + Math.abs(added));
  }

  /** One segment for this one and {@code next}, which are adjacent and both dense or both empty. */
  Segment join(Segment next) {
    return new Segment(
        from,
        next.to,
        facts + next.facts,
        Math.max(modified, next.modified),
        Math.max(deleted, next.deleted),
        keys,
        churn + next.churn);
  }

  long heapBytes() {
    return (long) OBJECT_BYTES + from.length() + to.length() + (keys == null ? 0 : keys.length);
  }
}
