// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.common;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

final class FairQueueTest {
  private final FairQueue<Character, String> queue = new FairQueue<>(10);

  private void add(String... items) {
    for (String item : items) {
      queue.add(item.charAt(0), item);
    }
  }

  private List<String> drain() {
    return Stream.generate(queue::poll).limit(queue.size()).toList();
  }

  @Test
  void callersTakeTurnsAndKeepTheirOrder() {
    add("a1", "a2", "a3", "b1", "c1", "b2");
    assertThat(drain()).containsExactly("a1", "b1", "c1", "a2", "b2", "a3");
    assertThat(queue.poll()).isNull();
  }

  @Test
  void callersWithOneItemAtATimeGetSimilarSharesOfTheWork() {
    Map<String, Long> costs = Map.of("a", 10_000L, "b", 100L, "c", 100L, "d", 100L);
    Map<String, Long> used = new HashMap<>();
    add("a", "b", "c", "d");
    for (int i = 0; i < 10_000; i++) {
      String item = queue.poll();
      queue.charge(item.charAt(0), costs.get(item));
      used.merge(item, costs.get(item), Long::sum);
      add(item);
    }
    assertThat(used.get("a")).isBetween(used.get("b") * 4 / 5, used.get("b") * 5 / 4);
  }

  @Test
  void endlessNewCallersDoNotStarveADebtor() {
    FairQueue<Integer, Integer> numbers = new FairQueue<>(10);
    numbers.add(0, 0);
    numbers.charge(0, 1_000);
    int served = 0;
    do {
      numbers.add(++served, served);
    } while (numbers.poll() != 0 && served < 1_000);
    assertThat(served).isBetween(100, 102);
  }

  @Test
  void debtsEndWhenNothingWaits() {
    add("b1");
    queue.charge('a', 1_000);
    queue.poll();
    queue.charge('a', 1_000);
    add("a1", "b2");
    assertThat(drain()).containsExactly("a1", "b2");
  }

  @Test
  void itemsCanBeTakenOutOfTurnOrRemoved() {
    add("a1", "a2", "b1", "b2", "c1");
    assertThat(queue.peek(item -> item.endsWith("2"))).isNull();
    assertThat(queue.peek(item -> !item.startsWith("a"))).isEqualTo("b1");
    assertThat(queue.take('b')).isEqualTo("b1");
    queue.removeIf("a1"::equals);
    assertThat(drain()).containsExactly("a2", "c1", "b2");
  }
}
