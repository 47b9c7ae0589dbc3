// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.replica;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.client.Fact;
import dev.stele.client.Keys;
import dev.stele.client.WatchEvent;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** A listener gets each version that it has not seen, or learns that some are missing. */
final class SkippedFactsTest {
  private static final byte[] BODY = new byte[1 << 20];

  private int gaps;
  private final SkippedFacts skipped = new SkippedFacts(() -> gaps++);
  private FactTable facts = FactTable.EMPTY;
  private long revision;

  private Fact<byte[]> put() {
    return put("x/a");
  }

  private Fact<byte[]> put(String key) {
    revision++;
    Fact<byte[]> fact = new Fact<>(Keys.raw(key), BODY, 1, revision, 1, Optional.empty());
    apply(WatchEvent.Type.PUT, key, Optional.of(fact));
    return fact;
  }

  private void apply(WatchEvent.Type type, String key, Optional<Fact<byte[]>> fact) {
    List<WatchEvent> events =
        List.of(new WatchEvent(type, Keys.raw(key), revision, fact, Optional.empty()));
    skipped.applying(facts, events);
    facts = facts.with(events);
  }

  private List<Long> take() {
    return skipped.take(facts, revision).stream()
        .map(change -> change.before().orElseThrow().modRevision())
        .toList();
  }

  @Test
  void onlyVersionsBetweenTwoCallsAreAdded() {
    put();
    assertThat(take()).isEmpty();
    put();
    put();
    assertThat(take()).containsExactly(2L);
    assertThat(gaps).isZero();
  }

  @Test
  void keysOfDeletedFactsAreKeptBeyondTheLimit() {
    List<String> keys = IntStream.range(0, 100).mapToObj(i -> "x/" + i).toList();
    for (String key : keys) {
      put(key);
      revision++;
      apply(WatchEvent.Type.DELETE, key, Optional.empty());
    }
    assertThat(skipped.take(facts, revision)).map(change -> change.key().text()).isEqualTo(keys);
    assertThat(gaps).isOne();
  }

  @Test
  void versionsBeyondTheLimitAreOneGap() {
    int most = (int) (SkippedFacts.MAX_BYTES / FactTable.bytes(put()));
    for (int extra = 0; extra < 2; extra++) {
      take();
      for (int i = 0; i <= most + extra; i++) {
        put();
      }
      assertThat(take()).hasSize(most);
      assertThat(gaps).isEqualTo(extra);
    }
    take();
    assertThat(gaps).isOne();
  }
}
