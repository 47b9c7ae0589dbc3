// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.replica;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.testsupport.Seeds;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;

/** An index has what a sorted set would have, also after it was changed. */
final class IndexEntriesTest {
  private static byte[] utf8(String text) {
    return text.getBytes(StandardCharsets.UTF_8);
  }

  private static List<String> behind(IndexEntries entries, String prefix) {
    List<String> found = new ArrayList<>();
    entries.forEach(utf8(prefix), rest -> found.add(new String(rest, StandardCharsets.UTF_8)));
    return found;
  }

  @Test
  void behavesLikeAnImmutableSortedSet() {
    long seed = Seeds.of("index.seed");
    System.out.println("changes of an index from seed " + seed);
    Random random = new Random(seed);
    TreeSet<String> model = new TreeSet<>();
    IndexEntries entries = IndexEntries.EMPTY;
    for (int round = 0; round < 200; round++) {
      IndexEntries.Changes changes = new IndexEntries.Changes();
      TreeSet<String> next = new TreeSet<>(model);
      boolean grows = round / 50 % 2 == 0;
      for (int i = random.nextInt(random.nextInt(10) == 0 ? 2_000 : 20); i > 0; i--) {
        String entry = random.nextInt(30) + ":" + random.nextInt(200);
        if (random.nextInt(10) < (grows ? 8 : 1)) {
          changes.add(utf8(entry));
          next.add(entry);
        } else {
          changes.remove(utf8(entry));
          next.remove(entry);
        }
      }
      IndexEntries after = entries.with(changes);
      assertThat(behind(entries, "")).as("seed " + seed).isEqualTo(List.copyOf(model));
      assertThat(behind(after, "")).as("seed " + seed).isEqualTo(List.copyOf(next));
      String value = random.nextInt(30) + ":";
      assertThat(behind(after, value))
          .as("seed " + seed)
          .containsExactlyElementsOf(
              next.stream()
                  .filter(entry -> entry.startsWith(value))
                  .map(entry -> entry.substring(value.length()))
                  .toList());
      entries = after;
      model = next;
    }
  }
}
