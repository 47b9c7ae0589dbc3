// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.storage.codec;

import dev.stele.server.core.model.BinaryReader;
import dev.stele.server.core.model.BinaryWriter;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.KeyRange;
import dev.stele.server.core.model.MalformedException;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * The kinds that the {@linkplain HeadCodec index of heads} covers besides etcd's keys. Each node
 * chooses its own, from feature level 7. They are a row in the family {@code meta}, with a version
 * byte, their number, and each one's name and a byte that says whether it is complete.
 *
 * @param kinds whose writes update the index, and whether their older rows are in it too
 */
public record IndexedKinds(SortedMap<String, Boolean> kinds) {
  public static final IndexedKinds NONE = new IndexedKinds(new TreeMap<>());

  private static final int VERSION = 1;

  public static byte[] key() {
    return new byte[] {'k'};
  }

  /** The keys of {@code kind}. */
  public static KeyRange range(String kind) {
    return KeyRange.prefix(Bytes.utf8(kind + "/"));
  }

  public boolean contains(String kind) {
    return kinds.containsKey(kind);
  }

  public boolean isComplete(String kind) {
    return kinds.getOrDefault(kind, false);
  }

  public IndexedKinds with(String kind, boolean isComplete) {
    SortedMap<String, Boolean> next = new TreeMap<>(kinds);
    next.put(kind, isComplete);
    return new IndexedKinds(next);
  }

  public void write(BinaryWriter out) {
    out.putByte(VERSION);
    out.putVarint(kinds.size());
    kinds.forEach((kind, isComplete) -> {
      out.putText(kind);
      out.putByte(isComplete ? 1 : 0);
    });
  }

  public static IndexedKinds read(byte[] row) throws MalformedException {
    BinaryReader in = new BinaryReader(row);
    int version = in.readByte();
    if (version != VERSION) {
      throw new MalformedException("its version is " + version + ", but only 1 is supported");
    }
    SortedMap<String, Boolean> kinds = new TreeMap<>();
    for (int left = in.readSize(); left > 0; left--) {
      kinds.put(in.readText(), in.readByte() == 1);
    }
    in.requireEnd();
    return new IndexedKinds(kinds);
  }
}
