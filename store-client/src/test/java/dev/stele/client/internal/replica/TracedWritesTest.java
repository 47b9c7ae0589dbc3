// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.replica;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.client.Keys;
import dev.stele.client.WatchEvent;
import dev.stele.client.informer.Change;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

final class TracedWritesTest {
  private final TracedWrites writes = new TracedWrites();

  private void delete(int key, long revision) {
    writes.add(
        new WatchEvent(
            WatchEvent.Type.DELETE,
            Keys.raw("config/" + key),
            revision,
            Optional.empty(),
            Optional.empty(),
            "",
            "trace " + revision,
            0));
  }

  private String between(int key, long after, long through) {
    Change change = new Change(Keys.raw("config/" + key), Optional.empty(), Optional.empty());
    return writes.attach(List.of(change), after, through).get(0).traceparent();
  }

  @Test
  void aChangeGetsOnlyAWriteBetweenItsTwoStates() {
    delete(0, 5);

    assertThat(between(0, 4, 5)).isEqualTo("trace 5");
    assertThat(between(0, 3, 4)).isEmpty();
    assertThat(between(0, 5, 6)).isEmpty();
  }

  @Test
  void theOldestKeyIsForgotten() {
    for (int key = 0; key <= TracedWrites.MAX_KEYS; key++) {
      delete(key, 1);
    }

    assertThat(between(0, 0, 1)).isEmpty();
    assertThat(between(1, 0, 1)).isEqualTo("trace 1");
  }
}
