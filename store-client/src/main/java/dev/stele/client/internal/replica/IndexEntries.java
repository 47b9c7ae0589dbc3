// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.replica;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Consumer;

/**
 * The entries of an index in byte order, each an indexed value followed by a fact key. Like a
 * {@link FactTable}, it is immutable and shares pages with earlier and later versions. An entry is
 * a single array, since a process may have as many entries as facts.
 */
final class IndexEntries {
  static final IndexEntries EMPTY = new IndexEntries(List.of());

  /** How many entries a page has at most. */
  static final int PAGE_ENTRIES = 256;

  /** No page is empty. */
  private final List<byte[][]> pages;

  private IndexEntries(List<byte[][]> pages) {
    this.pages = pages;
  }

  /** Entries to add and remove. */
  static final class Changes {
    private final SortedMap<byte[], Boolean> there = new TreeMap<>(Arrays::compareUnsigned);

    void add(byte[] entry) {
      there.put(entry, true);
    }

    void remove(byte[] entry) {
      there.put(entry, false);
    }
  }

  /** Returns the entries after these changes, which it consumes. */
  IndexEntries with(Changes changes) {
    SortedMap<byte[], Boolean> left = changes.there;
    List<byte[][]> next = new ArrayList<>();
    int done = 0;
    while (!left.isEmpty()) {
      int touched = pages.isEmpty() ? 0 : pageOf(left.firstKey());
      next.addAll(pages.subList(done, touched));
      byte[][] page = pages.isEmpty() ? new byte[0][] : pages.get(touched);
      done = Math.min(touched + 1, pages.size());
      SortedMap<byte[], Boolean> here =
          done == pages.size() ? left : left.headMap(pages.get(done)[0]);
      add(merged(page, here), next);
      here.clear();
    }
    next.addAll(pages.subList(done, pages.size()));
    return new IndexEntries(next);
  }

  private static byte[][] merged(byte[][] page, SortedMap<byte[], Boolean> changes) {
    TreeSet<byte[]> entries = new TreeSet<>(Arrays::compareUnsigned);
    entries.addAll(Arrays.asList(page));
    changes.forEach((entry, isThere) -> {
      if (isThere) {
        entries.add(entry);
      } else {
        entries.remove(entry);
      }
    });
    return entries.toArray(byte[][]::new);
  }

  /** Splits entries that exceed one page, and merges a small number into the previous page. */
  private static void add(byte[][] entries, List<byte[][]> to) {
    byte[][] rest = entries;
    int last = to.size() - 1;
    if (last >= 0 && to.get(last).length + rest.length <= PAGE_ENTRIES / 2) {
      byte[][] before = to.remove(last);
      rest = Arrays.copyOf(before, before.length + entries.length);
      System.arraycopy(entries, 0, rest, before.length, entries.length);
    }
    int parts = (rest.length + PAGE_ENTRIES - 1) / PAGE_ENTRIES;
    for (int i = 0; i < parts; i++) {
      int from = (int) ((long) rest.length * i / parts);
      int until = (int) ((long) rest.length * (i + 1) / parts);
      to.add(Arrays.copyOfRange(rest, from, until));
    }
  }

  /** The last page whose first entry is this or a lesser one; the first page if there is none. */
  private int pageOf(byte[] entry) {
    int low = 0;
    int high = pages.size() - 1;
    while (low < high) {
      int middle = (low + high + 1) >>> 1;
      if (Arrays.compareUnsigned(pages.get(middle)[0], entry) <= 0) {
        low = middle;
      } else {
        high = middle - 1;
      }
    }
    return low;
  }

  /** Passes the suffix of each entry that starts with {@code prefix} to the consumer, in order. */
  void forEach(byte[] prefix, Consumer<byte[]> rest) {
    if (pages.isEmpty()) {
      return;
    }
    int page = pageOf(prefix);
    int found = Arrays.binarySearch(pages.get(page), prefix, Arrays::compareUnsigned);
    int at = found < 0 ? -found - 1 : found;
    for (; page < pages.size(); page++) {
      for (; at < pages.get(page).length; at++) {
        byte[] entry = pages.get(page)[at];
        if (!beginsWith(entry, prefix)) {
          return;
        }
        rest.accept(Arrays.copyOfRange(entry, prefix.length, entry.length));
      }
      at = 0;
    }
  }

  private static boolean beginsWith(byte[] entry, byte[] prefix) {
    return entry.length >= prefix.length
        && Arrays.equals(entry, 0, prefix.length, prefix, 0, prefix.length);
  }
}
