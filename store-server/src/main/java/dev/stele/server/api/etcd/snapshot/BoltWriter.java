// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.api.etcd.snapshot;

import com.google.protobuf.ByteString;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Writes a bbolt file front to back, and holds one node per level in memory. The first pages
 * describe the rest, so the same content is run twice: {@link #measure} needs only the sizes of the
 * values.
 */
final class BoltWriter {
  private static final int PAGE_BYTES = 4_096;

  /**
   * A leaf is padded to whole pages. Spanning several keeps that waste small for any value size.
   */
  private static final int LEAF_BYTES = 8 * PAGE_BYTES;

  /** This many etcd keys fit into a one-page branch. */
  private static final int FANOUT = 100;

  private static final int FREE_LIST_PAGE = 2;
  private static final byte[] PADDING = new byte[PAGE_BYTES];

  /** Null while measuring. */
  private final @Nullable OutputStream out;

  private final List<Element> buckets = new ArrayList<>();
  private final List<Element> leaf = new ArrayList<>();

  /** The unwritten elements of each level of branches, from the lowest up. */
  private final List<List<Element>> branches = new ArrayList<>();

  private int leafBytes;
  private long nextPage = FREE_LIST_PAGE + 1;

  /** Adds the buckets, in the order of their names. */
  interface Content {
    void addTo(BoltWriter writer) throws IOException;
  }

  /** Writes exactly the announced number of bytes. */
  interface Value {
    void writeTo(OutputStream out) throws IOException;
  }

  record Layout(long root, long pages) {
    long bytes() {
      return pages * PAGE_BYTES;
    }
  }

  /**
   * @param child a branch element's page
   */
  private record Element(ByteString key, int valueBytes, Value value, long child) {
    int bytes() {
      return Bolt.ELEMENT_BYTES + key.size() + valueBytes;
    }
  }

  private BoltWriter(@Nullable OutputStream out) {
    this.out = out;
  }

  static Layout measure(Content content) throws IOException {
    return new BoltWriter(null).run(content);
  }

  static void write(Content content, Layout layout, OutputStream out) throws IOException {
    for (int id = 0; id < FREE_LIST_PAGE; id++) {
      ByteBuffer meta = header(PAGE_BYTES, id, Bolt.META, 0, 0);
      meta.putInt(Bolt.MAGIC).putInt(Bolt.VERSION).putInt(PAGE_BYTES).putInt(0);
      meta.putLong(layout.root()).putLong(0);
      meta.putLong(FREE_LIST_PAGE).putLong(layout.pages()).putLong(id);
      write(meta.putLong(Bolt.checksum(meta)), out);
    }
    write(header(PAGE_BYTES, FREE_LIST_PAGE, Bolt.FREE_LIST, 0, 0), out);
    if (!new BoltWriter(out).run(content).equals(layout)) {
      throw new IllegalStateException("the content changed after it was measured");
    }
  }

  private static void write(ByteBuffer whole, OutputStream out) throws IOException {
    out.write(whole.array(), whole.arrayOffset(), whole.capacity());
  }

  private Layout run(Content content) throws IOException {
    content.addTo(this);
    long root = node(Bolt.LEAF, Bolt.IS_BUCKET, buckets);
    return new Layout(root, nextPage);
  }

  /** Adds the next key of the current bucket. Keys must ascend. */
  void put(ByteString key, int valueBytes, Value value) throws IOException {
    Element element = new Element(key, valueBytes, value, 0);
    if (!leaf.isEmpty() && Bolt.HEADER_BYTES + leafBytes + element.bytes() > LEAF_BYTES) {
      endLeaf();
    }
    leaf.add(element);
    leafBytes += element.bytes();
  }

  void put(ByteString key, ByteString value) throws IOException {
    put(key, value.size(), value::writeTo);
  }

  /** Makes a bucket of the keys since the previous one. */
  void endBucket(ByteString name) throws IOException {
    endLeaf();
    int level = 0;
    while (level < branches.size() - 1 || branches.get(level).size() > 1) {
      addToBranch(level + 1, parentOf(Bolt.BRANCH, branches.get(level)));
      level++;
    }
    byte[] bucket =
        Bolt.allocate(Bolt.BUCKET_BYTES).putLong(branches.get(level).get(0).child()).array();
    buckets.add(new Element(name, bucket.length, to -> to.write(bucket), 0));
    branches.clear();
  }

  private void endLeaf() throws IOException {
    addToBranch(0, parentOf(Bolt.LEAF, leaf));
    leaf.clear();
    leafBytes = 0;
  }

  private void addToBranch(int level, Element child) throws IOException {
    if (level == branches.size()) {
      branches.add(new ArrayList<>());
    }
    List<Element> open = branches.get(level);
    open.add(child);
    // Two elements are held back, because bbolt panics when it deletes below a branch with one
    // child.
    if (open.size() == FANOUT + 2) {
      List<Element> full = open.subList(0, FANOUT);
      addToBranch(level + 1, parentOf(Bolt.BRANCH, full));
      full.clear();
    }
  }

  /** Writes a node, and returns the branch element that points to it. */
  private Element parentOf(short type, List<Element> elements) throws IOException {
    ByteString first = elements.isEmpty() ? ByteString.EMPTY : elements.get(0).key();
    return new Element(first, 0, to -> {}, node(type, 0, elements));
  }

  /** Returns the node's first page. */
  private long node(short type, int flags, List<Element> elements) throws IOException {
    int bytes = Bolt.HEADER_BYTES + elements.stream().mapToInt(Element::bytes).sum();
    int pages = (bytes + PAGE_BYTES - 1) / PAGE_BYTES;
    long id = nextPage;
    nextPage += pages;
    if (out == null) {
      return id;
    }
    int data = Bolt.HEADER_BYTES + elements.size() * Bolt.ELEMENT_BYTES;
    ByteBuffer index = header(data, id, type, elements.size(), pages - 1);
    for (Element element : elements) {
      int offset = data - index.position();
      if (type == Bolt.BRANCH) {
        index.putInt(offset).putInt(element.key().size()).putLong(element.child());
      } else {
        index
            .putInt(flags)
            .putInt(offset)
            .putInt(element.key().size())
            .putInt(element.valueBytes());
      }
      data += element.key().size() + element.valueBytes();
    }
    write(index, out);
    for (Element element : elements) {
      element.key().writeTo(out);
      element.value().writeTo(out);
    }
    out.write(PADDING, 0, pages * PAGE_BYTES - bytes);
    return id;
  }

  private static ByteBuffer header(int capacity, long id, short type, int count, int overflow) {
    return Bolt.allocate(capacity)
        .putLong(id)
        .putShort(type)
        .putShort((short) count)
        .putInt(overflow);
  }
}
