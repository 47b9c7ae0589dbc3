// SPDX-License-Identifier: Apache-2.0
package dev.stele.jepsen.check;

import dev.stele.jepsen.history.Operation;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.IntStream;

/** The data structures of {@link LinearizationSearch}. */
final class SearchState {
  private SearchState() {}

  /**
   * The operations in the order so far, as bits: answered ones by the order of their calls, and
   * separately the open ones.
   */
  static final class Linearized {
    private final long[] words;
    private final long[] openWords;
    private int firstGapWord;
    private int endWord;

    Linearized(int returned, int open) {
      words = new long[(returned + 63) / 64];
      openWords = new long[(open + 63) / 64];
    }

    void place(int operation) {
      int word = operation / 64;
      words[word] |= 1L << operation;
      endWord = Math.max(endWord, word + 1);
      while (firstGapWord < words.length && words[firstGapWord] == -1L) {
        firstGapWord++;
      }
    }

    void remove(int operation) {
      int word = operation / 64;
      words[word] &= ~(1L << operation);
      firstGapWord = Math.min(firstGapWord, word);
      while (endWord > 0 && words[endWord - 1] == 0) {
        endWord--;
      }
    }

    void flipOpen(int operation) {
      openWords[operation / 64] ^= 1L << operation;
    }

    boolean hasOpen(int operation) {
      return (openWords[operation / 64] & 1L << operation) != 0;
    }

    /** All words before it are full. */
    int firstGapWord() {
      return firstGapWord;
    }

    /** This word and all after it are empty. */
    int endWord() {
      return endWord;
    }

    long[] words() {
      return words;
    }

    long[] openWords() {
      return openWords;
    }
  }

  /**
   * The visited pairs of a set of operations and the state after them. Operations are chosen nearly
   * in the order of their calls, so of each set only the words between the first gap and the last
   * operation are kept.
   */
  static final class Visited {
    /**
     * The memory of a key without its words: an entry of the set, its node and an array's header.
     */
    private static final int OVERHEAD_BYTES = 100;

    private final Set<Key> keys = new HashSet<>();
    private final long maxBytes;
    private long bytes;

    /** Words with their cached hash. */
    private static final class Key {
      private final long[] words;
      private final int hash;

      Key(long[] words) {
        this.words = words;
        long mixed = 1;
        for (long word : words) {
          mixed = (mixed ^ word) * 0x9E3779B97F4A7C15L;
          mixed ^= mixed >>> 32;
        }
        hash = (int) mixed;
      }

      @Override
      public boolean equals(Object other) {
        return other instanceof Key key && hash == key.hash && Arrays.equals(words, key.words);
      }

      @Override
      public int hashCode() {
        return hash;
      }
    }

    Visited(long maxBytes) {
      this.maxBytes = maxBytes;
    }

    /** Whether it is new. */
    boolean add(Linearized linearized, int state, int stateBefore, int lastOpen) {
      int from = linearized.firstGapWord();
      int to = Math.max(from, linearized.endWord());
      long[] open = linearized.openWords();
      long[] words = new long[2 + to - from + open.length];
      words[0] = (long) state << 32 | (stateBefore & 0xFFFF_FFFFL);
      words[1] = (long) lastOpen << 32 | from;
      System.arraycopy(linearized.words(), from, words, 2, to - from);
      System.arraycopy(open, 0, words, 2 + to - from, open.length);
      boolean isNew = keys.add(new Key(words));
      if (isNew) {
        bytes += OVERHEAD_BYTES + (long) words.length * Long.BYTES;
      }
      return isNew;
    }

    boolean isFull() {
      return bytes > maxBytes;
    }

    int size() {
      return keys.size();
    }
  }

  /**
   * Calls and returns in the order of time, as a doubly linked list: an operation is removed and
   * restored in constant time. Event 0 is the head; an operation's call has its index plus 1, and
   * its return that plus their number.
   */
  static final class EventList {
    private static final int HEAD = 0;

    private final int size;
    private final long[] times;
    private final int[] next;
    private final int[] previous;

    /**
     * @param operations that returned, in the order of their calls
     */
    EventList(List<Operation> operations) {
      size = operations.size();
      times = new long[1 + 2 * size];
      next = new int[1 + 2 * size];
      previous = new int[1 + 2 * size];
      for (int i = 0; i < size; i++) {
        times[1 + i] = operations.get(i).call();
        times[1 + i + size] = operations.get(i).end();
      }
      // At the same time calls come before returns, so such operations overlap. Calls have the
      // lower numbers.
      int[] order =
          IntStream.rangeClosed(1, 2 * size)
              .boxed()
              .sorted(
                  Comparator.<Integer>comparingLong(event -> times[event])
                      .thenComparing(Comparator.naturalOrder()))
              .mapToInt(Integer::intValue)
              .toArray();
      int last = HEAD;
      for (int event : order) {
        next[last] = event;
        previous[event] = last;
        last = event;
      }
      next[last] = HEAD;
      previous[HEAD] = last;
    }

    int first() {
      return next[HEAD];
    }

    int after(int event) {
      return next[event];
    }

    boolean isCall(int event) {
      return event != HEAD && event <= size;
    }

    /** The first return from {@code event} on. */
    int returnFrom(int event) {
      int at = event;
      while (isCall(at)) {
        at = next[at];
      }
      return at;
    }

    int operation(int event) {
      return (event - 1) % size;
    }

    long time(int event) {
      return times[event];
    }

    /** Removes call and return. */
    void take(int operation) {
      unlink(1 + operation);
      unlink(1 + operation + size);
    }

    /** Restores the operation that was removed last. */
    void putBack(int operation) {
      link(1 + operation + size);
      link(1 + operation);
    }

    private void unlink(int event) {
      next[previous[event]] = next[event];
      previous[next[event]] = previous[event];
    }

    private void link(int event) {
      next[previous[event]] = event;
      previous[next[event]] = event;
    }
  }
}
