// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.storage.scan;

import dev.stele.server.core.model.BinaryReader;
import dev.stele.server.core.model.BinaryWriter;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.Change;
import dev.stele.server.core.model.EtcdHead;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.MalformedException;
import dev.stele.server.storage.codec.HeadCodec;
import java.util.Arrays;
import java.util.List;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * A summary of the rows that RocksDB has in one range of keys. A dense segment only counts its
 * facts. A sparse one, whose rows are mostly deleted, also lists their heads. Immutable.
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

  /**
   * For each fact: the length that its key shares with the previous one, the rest, and its numbers.
   * Null if dense.
   */
  private final byte @Nullable [] keys;

  /** The newest revision when the heads were listed. */
  private final long listed;

  private final int churn;

  private Segment(
      Bytes from,
      Bytes to,
      int facts,
      long modified,
      long deleted,
      byte @Nullable [] keys,
      long listed,
      int churn) {
    this.listed = listed;
    this.from = from;
    this.to = to;
    this.facts = facts;
    this.modified = modified;
    this.deleted = deleted;
    this.keys = keys;
    this.churn = churn;
  }

  static Segment dense(Bytes from, Bytes to, int facts, long modified) {
    return new Segment(from, to, facts, modified, modified, null, 0, 0);
  }

  /**
   * @param heads of the facts, in order
   */
  static Segment sparse(Bytes from, Bytes to, List<EtcdHead> heads, long modified, long deleted) {
    BinaryWriter out = new BinaryWriter(16 * heads.size());
    BinaryWriter numbers = new BinaryWriter(32);
    byte[] previous = from.unsafeArray();
    for (EtcdHead head : heads) {
      byte[] bytes = head.key().bytes().unsafeArray();
      int mismatch = Arrays.mismatch(previous, bytes);
      int shared = mismatch < 0 ? bytes.length : mismatch;
      out.putVarint(shared);
      out.putSized(Arrays.copyOfRange(bytes, shared, bytes.length));
      numbers.clear();
      HeadCodec.write(head, numbers);
      out.putSized(numbers);
      previous = bytes;
    }
    return new Segment(from, to, heads.size(), modified, deleted, out.finish(), modified, 0);
  }

  boolean isSparse() {
    return keys != null;
  }

  /** Whether a scan that needs no tombstone through {@code revision} can read just the keys. */
  boolean listsAllAfter(long revision) {
    return keys != null && deleted <= revision;
  }

  /** Whether the listed heads are current. Their keys always are. */
  boolean hasCurrentHeads() {
    return modified == listed;
  }

  /** Visits the listed heads from {@code start} on, until {@code visitor} returns false. */
  void scanListed(Bytes start, Predicate<EtcdHead> visitor) {
    if (keys == null) {
      return;
    }
    BinaryReader in = new BinaryReader(keys);
    Bytes key = from;
    try {
      for (int i = 0; i < facts; i++) {
        int shared = in.readSize();
        int rest = in.readSize();
        byte[] bytes = Arrays.copyOf(key.unsafeArray(), shared + rest);
        System.arraycopy(in.readBytes(rest).unsafeArray(), 0, bytes, shared, rest);
        key = Bytes.wrap(bytes);
        if (key.compareTo(start) < 0) {
          in.skipSized();
        } else if (!visitor.test(
            HeadCodec.read(Key.trusted(key), new BinaryReader(in.readSized().unsafeArray())))) {
          return;
        }
      }
    } catch (MalformedException e) {
      throw new AssertionError("this class wrote the list", e);
    }
  }

  /** The segment after a change of one of its keys. Null if it has to be scanned again. */
  @Nullable Segment after(Change change) {
    int added = change instanceof Change.Put put ? (put.creates() ? 1 : 0) : -1;
    // Without this rule, a small segment would stay dense after all its facts have been deleted.
    boolean isDrained = added < 0 && churn + 1 >= facts - 1;
    if (isDrained || (added != 0 && (isSparse() || churn >= Math.max(CHURN_MIN, facts / 2)))) {
      return null;
    }
    long revision = change.at().revision();
    return new Segment(
        from, to, facts + added, revision, deleted, keys, listed, churn + Math.abs(added));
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
        listed,
        churn + next.churn);
  }

  long heapBytes() {
    return (long) OBJECT_BYTES + from.length() + to.length() + (keys == null ? 0 : keys.length);
  }
}
