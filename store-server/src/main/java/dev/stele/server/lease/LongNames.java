// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.lease;

import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.ArrayList;
import java.util.List;

/**
 * Keeps the long names of leases off the heap, where the longest would take up to 96 MB. A lease is
 * found by its {@link #id}, and needs its name only for a checkpoint and at its end.
 *
 * <p>A name is a chain of equal blocks, so freed memory fits any later name. The memory is reused
 * and never released: at most 49 MiB. Single-threaded, except for {@link #id}.
 */
final class LongNames {
  /** The handle of no name. */
  static final int NONE = -1;

  /** The length of a SHA-256. Shorter ids are names. */
  private static final int DIGEST_CHARS = 32;

  /** The next block, or the number of bytes in the last block, negated. */
  private static final int LINK_BYTES = Integer.BYTES;

  private static final int TEXT_BYTES = 60;
  private static final int BLOCK_BYTES = LINK_BYTES + TEXT_BYTES;
  private static final int SLAB_BLOCKS = 1 << 10;

  private final List<ByteBuffer> slabs = new ArrayList<>();
  private int usedBlocks;
  private int firstFree = NONE;

  /** Identifies {@code name} in at most 32 characters. A short name is its own id. */
  static String id(String name) {
    if (!isLong(name)) {
      return name;
    }
    try {
      byte[] digest =
          MessageDigest.getInstance("SHA-256").digest(name.getBytes(StandardCharsets.UTF_8));
      return new String(digest, StandardCharsets.ISO_8859_1);
    } catch (NoSuchAlgorithmException e) {
      throw new LinkageError("every JDK has SHA-256", e);
    }
  }

  static boolean isLong(String name) {
    return name.length() >= DIGEST_CHARS;
  }

  /** Stores a name that is not empty, and returns its handle. */
  int add(String name) {
    byte[] text = name.getBytes(StandardCharsets.UTF_8);
    int lastFrom = (text.length - 1) / TEXT_BYTES * TEXT_BYTES;
    int link = lastFrom - text.length;
    for (int from = lastFrom; from >= 0; from -= TEXT_BYTES) {
      int block = allocate();
      slab(block)
          .putInt(offset(block), link)
          .put(offset(block) + LINK_BYTES, text, from, Math.min(TEXT_BYTES, text.length - from));
      link = block;
    }
    return link;
  }

  String get(int handle) {
    int length = 0;
    int link = handle;
    for (; link >= 0; link = link(link)) {
      length += TEXT_BYTES;
    }
    byte[] text = new byte[length - TEXT_BYTES - link];
    for (int block = handle, from = 0; block >= 0; block = link(block), from += TEXT_BYTES) {
      slab(block)
          .get(offset(block) + LINK_BYTES, text, from, Math.min(TEXT_BYTES, text.length - from));
    }
    return new String(text, StandardCharsets.UTF_8);
  }

  void remove(int handle) {
    int block = handle;
    while (block >= 0) {
      int next = link(block);
      slab(block).putInt(offset(block), firstFree);
      firstFree = block;
      block = next;
    }
  }

  /** Removes all names. */
  void clear() {
    usedBlocks = 0;
    firstFree = NONE;
  }

  /** The direct memory that was allocated. */
  long capacityBytes() {
    return (long) slabs.size() * SLAB_BLOCKS * BLOCK_BYTES;
  }

  private int allocate() {
    if (firstFree != NONE) {
      int block = firstFree;
      firstFree = link(block);
      return block;
    }
    if (usedBlocks == slabs.size() * SLAB_BLOCKS) {
      slabs.add(ByteBuffer.allocateDirect(SLAB_BLOCKS * BLOCK_BYTES));
    }
    return usedBlocks++;
  }

  private int link(int block) {
    return slab(block).getInt(offset(block));
  }

  private ByteBuffer slab(int block) {
    return slabs.get(block / SLAB_BLOCKS);
  }

  private static int offset(int block) {
    return block % SLAB_BLOCKS * BLOCK_BYTES;
  }
}
