// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.replica;

import static org.assertj.core.api.Assertions.assertThat;

import dev.stele.client.Keys;
import dev.stele.client.Selector;
import dev.stele.snapshot.SnapshotFact;
import dev.stele.snapshot.SnapshotHeader;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** What is selected, and which snapshots have all of it. */
final class SelectionTest {
  private static boolean has(Selector selector, String key) {
    return new Selection(selector).has(Keys.raw(key).utf8());
  }

  private static boolean isWithin(Selector selector, String... kinds) {
    return new Selection(selector)
        .isWithin(new SnapshotHeader("c", 0, 1, 1, 0, Instant.EPOCH, List.of(kinds), "test"));
  }

  @Test
  void prefixSelectsMatchingKeys() {
    assertThat(has(Selector.prefix("desired/a"), "desired/a")).isTrue();
    assertThat(has(Selector.prefix("desired/a"), "desired/a\uDBFF\uDFFF")).isTrue();
    assertThat(has(Selector.prefix("desired/a"), "desired/b")).isFalse();
    assertThat(has(Selector.prefix("desired/a"), "desired/")).isFalse();
    assertThat(has(Selector.prefix(""), "x/y")).isTrue();
    assertThat(has(Selector.all(), "x/y")).isTrue();
  }

  /** Watches leave them out too, so nobody would tell the replica of later changes. */
  @Test
  void selectAllExcludesPermissions() {
    SnapshotHeader withPermissions =
        new SnapshotHeader(
            "c", 0, 1, 1, 3, Instant.EPOCH, List.of(), "test", 2, false, Optional.empty());
    SnapshotHeader before = new SnapshotHeader("c", 0, 1, 1, 2, Instant.EPOCH, List.of(), "test");
    SnapshotFact mode = new SnapshotFact("stele-auth/mode", new byte[0], 1, 1, 1, Optional.empty());
    assertThat(new Selection(Selector.all()).has(mode, withPermissions)).isFalse();
    assertThat(new Selection(Selector.prefix("stele-auth/")).has(mode, withPermissions)).isTrue();
    assertThat(new Selection(Selector.prefix("config/")).has(mode, withPermissions)).isFalse();
    // Then it was a kind like others.
    assertThat(new Selection(Selector.all()).has(mode, before)).isTrue();
  }

  @Test
  void rangeEndIsExclusive() {
    Selector range = Selector.range("desired/a", "desired/c");
    assertThat(has(range, "desired/a")).isTrue();
    assertThat(has(range, "desired/b")).isTrue();
    assertThat(has(range, "desired/c")).isFalse();
  }

  @Test
  void fullSnapshotCoversEverySelection() {
    assertThat(isWithin(Selector.all())).isTrue();
    assertThat(isWithin(Selector.prefix("des"))).isTrue();
  }

  @Test
  void partialSnapshotCoversSelectionsWithinItsKinds() {
    assertThat(isWithin(Selector.prefix("desired/"), "config", "desired")).isTrue();
    assertThat(isWithin(Selector.prefix("desired/prod/"), "desired")).isTrue();
    assertThat(isWithin(Selector.range("desired/a", "desired/b"), "desired")).isTrue();
    assertThat(isWithin(Selector.range("desired/a", "desired0"), "desired")).isTrue();
    assertThat(isWithin(Selector.range("desired/a", "desirf"), "desired")).isFalse();
    assertThat(isWithin(Selector.prefix("desired"), "desired")).isFalse();
    assertThat(isWithin(Selector.prefix("desired/"), "config")).isFalse();
    assertThat(isWithin(Selector.all(), "desired")).isFalse();
  }

  @Test
  void copyOfAPrefixDoesNotClaimTheWholeKind() {
    assertThat(new Selection(Selector.all()).kinds()).isEmpty();
    assertThat(new Selection(Selector.prefix("desired/")).kinds()).containsExactly("desired");
    List<String> part = new Selection(Selector.prefix("desired/prod/")).kinds();
    assertThat(isWithin(Selector.prefix("desired/prod/"), part.toArray(String[]::new))).isFalse();
  }

  @Test
  void distinguishesTwoSelections() {
    assertThat(new Selection(Selector.prefix("a")).id())
        .isEqualTo(new Selection(Selector.range("a", "b")).id())
        .isNotEqualTo(new Selection(Selector.range("a", "c")).id());
    assertThat(new Selection(Selector.all()).id())
        .isNotEqualTo(new Selection(Selector.prefix("a")).id());
  }

  @Test
  void severalPrefixesSelectOnlyTheirKeys() {
    Selection both = Selection.ofPrefixes(List.of("member/", "desired/prod/"));
    assertThat(both.has(Keys.raw("desired/prod/web").utf8())).isTrue();
    assertThat(both.has(Keys.raw("desired/test/web").utf8())).isFalse();
    assertThat(both.has(Keys.raw("member/n1").utf8())).isTrue();
    assertThat(both.kinds()).isEqualTo(new Selection(Selector.prefix("desired/prod/")).kinds());
    assertThat(Selection.ofPrefixes(List.of("member/", "desired/")).kinds())
        .containsExactly("desired", "member");
    assertThat(both.id()).isEqualTo(Selection.ofPrefixes(List.of("desired/prod/", "member/")).id());
    assertThat(Selection.ofPrefixes(List.of("desired/")).id())
        .isEqualTo(new Selection(Selector.prefix("desired/")).id());
  }
}
