// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.storage;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.server.storage.MergedView.MergeIterator;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import net.jqwik.api.Arbitraries;
import net.jqwik.api.Arbitrary;
import net.jqwik.api.Combinators;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.Provide;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Compares rows with versions to complete copies of the map for each stamp. */
final class VersionedRowsTest {
  private static final int KEYS = 5;
  private static final int STAMPS = 200_000;

  @Property
  void readAtStampSeesHistoricalValue(@ForAll("entries") List<Map<Integer, String>> all) {
    VersionedRows<Integer, String> layer = new VersionedRows<>(0);
    List<Map<Integer, String>> states = write(layer, all, false);
    for (int stamp = 0; stamp < states.size(); stamp++) {
      assertThat(read(layer, stamp)).isEqualTo(states.get(stamp));
      assertThat(ordered(layer, stamp)).isEqualTo(states.get(stamp));
    }
  }

  @Property
  void latestReadIsUnaffectedByPruning(@ForAll("entries") List<Map<Integer, String>> all) {
    VersionedRows<Integer, String> layer = new VersionedRows<>(0);
    List<Map<Integer, String>> states = new ArrayList<>();
    for (int stamp = 0; stamp < all.size(); stamp++) {
      states.addAll(write(layer, all.subList(stamp, stamp + 1), stamp, states, true));
      assertThat(read(layer, stamp)).isEqualTo(states.get(stamp));
      if (stamp > 0) {
        // A reader that took the previous state still sees it.
        assertThat(read(layer, stamp - 1)).isEqualTo(states.get(stamp - 1));
      }
    }
    assertThat(layer.sorted())
        .extracting(cell -> Map.entry(cell.key(), cell.newest()))
        .containsExactlyElementsOf(last(states).entrySet());
  }

  @Tag("integration")
  @Test
  void aReaderFindsEachKeyInOrderWhileOthersAreWritten() {
    VersionedRows<Integer, Long> layer = new VersionedRows<>(0);
    AtomicLong shown = new AtomicLong(-1);
    CompletableFuture<Void> reader =
        CompletableFuture.runAsync(() -> {
          while (shown.get() < STAMPS - 1) {
            readInOrder(layer, shown.get());
          }
        });
    CompletableFuture<Void> other =
        CompletableFuture.runAsync(() -> {
          while (shown.get() < STAMPS - 1) {
            readInOrder(layer, shown.get());
          }
        });
    for (long stamp = 0; stamp < STAMPS; stamp++) {
      // A new key in every hundredth entry, and one key that every entry writes.
      layer.put((int) (stamp / 100), stamp, stamp, false);
      layer.put(-1, stamp, stamp, false);
      shown.set(stamp);
    }
    reader.join();
    other.join();
  }

  private static void readInOrder(VersionedRows<Integer, Long> layer, long stamp) {
    if (stamp < 0) {
      return;
    }
    long expected = -1;
    for (VersionedRows.Cell<Integer, Long> cell : layer.ordered().values()) {
      Long value = cell.at(stamp);
      if (cell.key() == -1) {
        assertThat(value).isEqualTo(stamp);
      } else if (value != null) {
        expected++;
        assertThat((long) cell.key()).isEqualTo(expected);
        assertThat(value).isEqualTo(Math.min(stamp, 100 * expected + 99));
      }
    }
    assertThat(expected).isEqualTo(stamp / 100);
  }

  @Provide
  Arbitrary<List<Map<Integer, String>>> entries() {
    Arbitrary<Map.Entry<Integer, String>> puts =
        Combinators.combine(
                Arbitraries.integers().between(0, KEYS - 1), Arbitraries.of("a", "b", "c", "d"))
            .as(Map::entry);
    Arbitrary<Map<Integer, String>> entry =
        puts.list()
            .ofMaxSize(3)
            .map(list -> {
              Map<Integer, String> map = new TreeMap<>();
              list.forEach(put -> map.put(put.getKey(), put.getValue()));
              return map;
            });
    return entry.list().ofMinSize(1).ofMaxSize(20);
  }

  private static List<Map<Integer, String>> write(
      VersionedRows<Integer, String> layer,
      List<Map<Integer, String>> entries,
      boolean onlyLatestIsRead) {
    return write(layer, entries, 0, List.of(), onlyLatestIsRead);
  }

  private static List<Map<Integer, String>> write(
      VersionedRows<Integer, String> layer,
      List<Map<Integer, String>> entries,
      int firstStamp,
      List<Map<Integer, String>> before,
      boolean onlyLatestIsRead) {
    List<Map<Integer, String>> states = new ArrayList<>();
    Map<Integer, String> state = before.isEmpty() ? new TreeMap<>() : new TreeMap<>(last(before));
    int stamp = firstStamp;
    for (Map<Integer, String> entry : entries) {
      for (Map.Entry<Integer, String> put : entry.entrySet()) {
        // Written twice in one entry: nobody may see the first value.
        assertThat(layer.put(put.getKey(), "unseen", stamp, onlyLatestIsRead))
            .isEqualTo(state.get(put.getKey()));
        layer.put(put.getKey(), put.getValue(), stamp, onlyLatestIsRead);
        state.put(put.getKey(), put.getValue());
      }
      states.add(new TreeMap<>(state));
      stamp++;
    }
    return states;
  }

  private static Map<Integer, String> last(List<Map<Integer, String>> states) {
    return states.get(states.size() - 1);
  }

  private static Map<Integer, String> read(VersionedRows<Integer, String> layer, long stamp) {
    Map<Integer, String> found = new TreeMap<>();
    for (int key = 0; key < KEYS; key++) {
      String value = layer.at(key, stamp);
      if (value != null) {
        found.put(key, value);
      }
    }
    return found;
  }

  private static Map<Integer, String> ordered(VersionedRows<Integer, String> layer, long stamp) {
    Map<Integer, String> found = new TreeMap<>();
    layer
        .ordered()
        .forEach((key, cell) -> {
          String value = cell.at(stamp);
          if (value != null) {
            found.put(key, value);
          }
        });
    return found;
  }

  @Property
  void layersMergeInKeyOrder(
      @ForAll("entries") List<Map<Integer, String>> young,
      @ForAll("entries") List<Map<Integer, String>> old,
      @ForAll("entries") List<Map<Integer, String>> lowest) {
    VersionedRows<Integer, String> younger = new VersionedRows<>(0);
    VersionedRows<Integer, String> older = new VersionedRows<>(0);
    Map<Integer, String> below = last(write(new VersionedRows<>(0), lowest, true));
    Map<Integer, String> expected = new TreeMap<>(below);
    expected.putAll(last(write(older, old, true)));
    // These stamps are higher, and not all of them are read.
    List<Map<Integer, String>> states = write(younger, young, old.size(), List.of(), false);
    int counting = states.size() / 2;
    expected.putAll(states.get(counting));
    int stamp = old.size() + counting;

    for (int most = 1; most <= expected.size() + 1; most++) {
      assertThat(overlaid(younger, older, below, stamp, most))
          .containsExactlyElementsOf(expected.entrySet().stream().limit(most).toList());
    }
  }

  private static List<Map.Entry<Integer, String>> overlaid(
      VersionedRows<Integer, String> younger,
      VersionedRows<Integer, String> older,
      Map<Integer, String> below,
      long stamp,
      int most) {
    List<Map.Entry<Integer, String>> seen = new ArrayList<>();
    MergeIterator<Integer, String> merge =
        new MergeIterator<>(
            younger.ordered(),
            older.ordered(),
            stamp,
            (key, value) -> seen.add(Map.entry(key, value)) && seen.size() < most);
    boolean wantsMore = true;
    for (Map.Entry<Integer, String> row : below.entrySet()) {
      wantsMore = wantsMore && merge.below(row.getKey(), row.getValue());
    }
    merge.finish();
    return seen;
  }
}
