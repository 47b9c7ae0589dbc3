// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.storage;

import dev.stele.server.core.model.Change;
import dev.stele.server.core.model.Position;
import java.util.AbstractList;
import java.util.Arrays;

/**
 * Changes in memory, in the order of their positions. One thread appends. Any thread may read the
 * first {@code count} changes if it received {@code count} after they were appended.
 */
final class ChangeList extends AbstractList<Change> {
  private static final int CHUNK = 1 << 10;

  private volatile Change[][] chunks = new Change[8][];

  /** Only for the appending thread, until the last change is appended. */
  private int size;

  void append(Change change) {
    int chunk = size / CHUNK;
    if (size % CHUNK == 0) {
      if (chunk == chunks.length) {
        chunks = Arrays.copyOf(chunks, 2 * chunk);
      }
      chunks[chunk] = new Change[CHUNK];
    }
    chunks[chunk][size % CHUNK] = change;
    size++;
  }

  /** The number of changes. For the appending thread, or after the last change was appended. */
  @Override
  public int size() {
    return size;
  }

  @Override
  public Change get(int index) {
    return chunks[index / CHUNK][index % CHUNK];
  }

  /**
   * The index, among the first {@code count} changes, of the first one at or after {@code from}.
   * {@code count} if there is none.
   */
  int seek(Position from, int count) {
    int low = 0;
    int high = count;
    while (low < high) {
      int middle = (low + high) >>> 1;
      if (get(middle).at().compareTo(from) < 0) {
        low = middle + 1;
      } else {
        high = middle;
      }
    }
    return low;
  }
}
