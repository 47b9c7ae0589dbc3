// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.etcd.snapshot;

import com.google.protobuf.ByteString;
import dev.stele.snapshot.SnapshotException;
import dev.stele.snapshot.SnapshotException.Problem;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.util.BitSet;
import java.util.Comparator;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;

/**
 * Walks the buckets of a bbolt file. It trusts nothing in it: every offset is checked against its
 * node, and no page is visited twice. Not thread-safe.
 */
final class BoltReader {
  private static final int MIN_PAGE_BYTES = 512;
  private static final int MAX_PAGE_BYTES = 1 << 20;
  private static final int MAX_KEY_BYTES = 32_768;

  /** Branches have at least two children, so no real tree is nearly this deep. */
  private static final int MAX_DEPTH = 64;

  private static final int WINDOW_BYTES = 16 << 10;

  private final FileChannel file;
  private final long size;
  private final BitSet visited = new BitSet();
  private final Map<ByteString, Span> buckets = new HashMap<>();
  private final ByteBuffer window = Bolt.allocate(WINDOW_BYTES).limit(0);
  private final Meta meta;
  private long windowOffset;

  /** A part of the file. */
  record Span(long offset, long bytes) {}

  interface EntryConsumer {
    void visit(ByteString key, Span value) throws IOException;
  }

  private record Meta(int pageBytes, long root, long pages, long transaction) {}

  /**
   * @param size of the database at the start of {@code file}
   * @param wanted the buckets that {@link #forEach} is called for
   */
  BoltReader(FileChannel file, long size, Set<ByteString> wanted) throws IOException {
    this.file = file;
    this.size = size;
    meta = newestMeta();
    walk(
        page(meta.root(), 0),
        0,
        Bolt.IS_BUCKET,
        (name, bucket) -> {
          if (wanted.contains(name)) {
            buckets.put(name, bucket);
          }
        });
  }

  static SnapshotException damaged(long offset, String what) {
    return new SnapshotException(Problem.DAMAGED, offset, "the snapshot is damaged: " + what);
  }

  /** Like bbolt, takes the newer of the two meta pages, or the one that is intact. */
  private Meta newestMeta() throws IOException {
    Optional<Meta> first = meta(0);
    Optional<Meta> second = meta(first.map(Meta::pageBytes).orElse(4_096));
    Meta newest =
        Stream.concat(first.stream(), second.stream())
            .max(Comparator.comparingLong(Meta::transaction))
            .orElseThrow(() -> damaged(0, "both meta pages are invalid"));
    if (newest.pages() < 0
        || newest.pages() > Math.min(Integer.MAX_VALUE, size / newest.pageBytes())) {
      throw new SnapshotException(
          Problem.TRUNCATED,
          size,
          "the snapshot is truncated: it should have " + newest.pages() + " pages");
    }
    return newest;
  }

  private Optional<Meta> meta(long offset) throws IOException {
    ByteBuffer page = read(offset, Bolt.HEADER_BYTES + Bolt.META_BYTES + Long.BYTES);
    int at = Bolt.HEADER_BYTES;
    int pageBytes = page.getInt(at + 8);
    boolean isValid =
        page.getInt(at) == Bolt.MAGIC
            && page.getInt(at + 4) == Bolt.VERSION
            && page.getLong(at + Bolt.META_BYTES) == Bolt.checksum(page)
            && pageBytes >= MIN_PAGE_BYTES
            && pageBytes <= MAX_PAGE_BYTES;
    return isValid
        ? Optional.of(
            new Meta(
                pageBytes, page.getLong(at + 16), page.getLong(at + 40), page.getLong(at + 48)))
        : Optional.empty();
  }

  /** Visits the keys of a bucket in order, once. Returns false if there is no such bucket. */
  boolean forEach(ByteString name, EntryConsumer visitor) throws IOException {
    Span bucket = buckets.get(name);
    if (bucket == null) {
      return false;
    }
    long root = read(within(bucket, 0, Bolt.BUCKET_BYTES)).getLong();
    Span node =
        root == 0
            ? within(bucket, Bolt.BUCKET_BYTES, bucket.bytes() - Bolt.BUCKET_BYTES)
            : page(root, bucket.offset());
    ByteString[] last = {ByteString.EMPTY};
    walk(
        node,
        0,
        0,
        (key, value) -> {
          if (ByteString.unsignedLexicographicalComparator().compare(last[0], key) >= 0) {
            throw damaged(value.offset(), "the keys of a bucket are out of order");
          }
          last[0] = key;
          visitor.visit(key, value);
        });
    return true;
  }

  /**
   * The node that begins at page {@code id}.
   *
   * @param from the offset of the reference, for errors
   */
  private Span page(long id, long from) throws IOException {
    if (id < 2 || id >= meta.pages()) {
      throw damaged(from, "page " + id + " does not exist");
    }
    long offset = id * meta.pageBytes();
    ByteBuffer header = read(offset, Bolt.HEADER_BYTES);
    long end = id + 1 + Integer.toUnsignedLong(header.getInt(12));
    if (header.getLong(0) != id || end > meta.pages()) {
      throw damaged(offset, "page " + id + " has an invalid header");
    }
    for (int page = (int) id; page < end; page++) {
      if (visited.get(page)) {
        throw damaged(from, "page " + page + " is used twice");
      }
      visited.set(page);
    }
    return new Span(offset, (end - id) * meta.pageBytes());
  }

  /**
   * @param flags that every leaf element must have
   */
  private void walk(Span node, int depth, int flags, EntryConsumer visitor) throws IOException {
    ByteBuffer header = read(within(node, 0, Bolt.HEADER_BYTES));
    short type = header.getShort(8);
    int count = Short.toUnsignedInt(header.getShort(10));
    if (depth > MAX_DEPTH || (type != Bolt.LEAF && (type != Bolt.BRANCH || count == 0))) {
      throw damaged(node.offset(), "a page of a tree is neither a valid branch nor a leaf");
    }
    ByteBuffer index = read(within(node, Bolt.HEADER_BYTES, (long) count * Bolt.ELEMENT_BYTES));
    // Elements that overlap would let a small file describe any amount of data.
    long used = 0;
    for (int at = 0; at < index.limit(); at += Bolt.ELEMENT_BYTES) {
      if (type == Bolt.BRANCH) {
        walk(page(index.getLong(at + 8), node.offset()), depth + 1, flags, visitor);
        continue;
      }
      long keyAt = Bolt.HEADER_BYTES + at + Integer.toUnsignedLong(index.getInt(at + 4));
      Span key = within(node, keyAt, Integer.toUnsignedLong(index.getInt(at + 8)));
      Span value = within(node, keyAt + key.bytes(), Integer.toUnsignedLong(index.getInt(at + 12)));
      if (index.getInt(at) != flags || key.bytes() > MAX_KEY_BYTES || keyAt < used) {
        throw damaged(node.offset(), "a leaf has an invalid element");
      }
      used = keyAt + key.bytes() + value.bytes();
      visitor.visit(ByteString.copyFrom(read(key)), value);
    }
  }

  /** The part of {@code outer} that begins {@code at} bytes into it. */
  static Span within(Span outer, long at, long bytes) throws SnapshotException {
    if (bytes < 0 || at + bytes > outer.bytes()) {
      throw damaged(outer.offset(), "an element reaches beyond its page");
    }
    return new Span(outer.offset() + at, bytes);
  }

  /** The caller must have limited the size of {@code span}. */
  ByteBuffer read(Span span) throws IOException {
    return read(span.offset(), Math.toIntExact(span.bytes()));
  }

  private ByteBuffer read(long offset, int bytes) throws IOException {
    if (offset + bytes > size) {
      throw new SnapshotException(Problem.TRUNCATED, size, "the snapshot is truncated");
    }
    ByteBuffer result = Bolt.allocate(bytes);
    if (bytes > WINDOW_BYTES) {
      return fill(result, offset);
    }
    if (offset < windowOffset || offset + bytes > windowOffset + window.limit()) {
      windowOffset = offset;
      fill(window.clear().limit((int) Math.min(WINDOW_BYTES, size - offset)), offset);
    }
    return result.put(0, window, (int) (offset - windowOffset), bytes);
  }

  private ByteBuffer fill(ByteBuffer buffer, long offset) throws IOException {
    while (buffer.hasRemaining()) {
      if (file.read(buffer, offset + buffer.position()) < 0) {
        throw new SnapshotException(
            Problem.TRUNCATED, offset, "the snapshot shrank while it was read");
      }
    }
    return buffer.flip();
  }
}
