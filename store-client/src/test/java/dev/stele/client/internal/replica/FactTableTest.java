// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.replica;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assertions.assertSame;

import dev.stele.client.Fact;
import dev.stele.client.Keys;
import dev.stele.client.WatchEvent;
import dev.stele.client.informer.Change;
import dev.stele.client.internal.replica.FactTable.Interner;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.Random;
import java.util.SortedMap;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

/** Tables of facts against sorted maps. */
final class FactTableTest {
  private static final Comparator<String> BY_BYTES =
      Comparator.comparing(text -> Keys.raw(text).utf8(), Arrays::compareUnsigned);

  private static Fact<byte[]> fact(String key, long revision) {
    return new Fact<>(
        Keys.raw(key), new byte[(int) (revision % 50)], revision, revision, 1, Optional.empty());
  }

  private static WatchEvent event(String key, long revision, boolean put) {
    return new WatchEvent(
        put ? WatchEvent.Type.PUT : WatchEvent.Type.DELETE,
        Keys.raw(key),
        revision,
        put ? Optional.of(fact(key, revision)) : Optional.empty(),
        Optional.empty());
  }

  @Test
  void factsOfOneCallerShareItsNameHoweverManyCallersThereAre() {
    Interner interner = new Interner();
    String name = interned("alice", interner);
    assertThat(interned("alice", interner)).isEqualTo("alice").isSameAs(name);
    for (int i = 0; i < Interner.MAX_NAMES; i++) {
      assertThat(interned("job-" + i, interner)).isEqualTo("job-" + i);
    }
    assertThat(interned("alice", interner)).isEqualTo("alice").isNotSameAs(name);
  }

  private static String interned(String by, Interner interner) {
    // As a message has it: a string of its own.
    String own = String.valueOf(by.toCharArray());
    return interner
        .of(new Fact<>(Keys.raw("a/b"), new byte[0], 1, 1, 1, Optional.empty(), own, 0))
        .by();
  }

  /** Not in the order of Java's strings: some are beyond the basic plane. */
  private static String key(Random random, int keys) {
    int number = random.nextInt(keys);
    return "desired/" + (number % 3 == 0 ? "\uD83D\uDE00" : "\uFFE6") + number;
  }

  @Test
  void behavesLikeASortedMap() {
    for (int keys : new int[] {1, 40, 5_000}) {
      Random random = new Random(keys);
      TreeMap<String, Fact<byte[]>> model = new TreeMap<>(BY_BYTES);
      FactTable table = FactTable.EMPTY;
      for (int revision = 1; revision <= 400; revision++) {
        List<WatchEvent> events = new ArrayList<>();
        int changes = 1 + random.nextInt(random.nextInt(20) == 0 ? 3_000 : 5);
        boolean mostlyPuts = revision / 100 % 2 == 0;
        for (int i = 0; i < changes; i++) {
          WatchEvent event =
              event(key(random, keys), revision, random.nextInt(4) == 0 ^ mostlyPuts);
          events.add(event);
          event
              .fact()
              .ifPresentOrElse(
                  fact -> model.put(fact.key().text(), fact),
                  () -> model.remove(event.key().text()));
        }
        table = table.with(events);
        check(table, model);
      }
    }
  }

  private static void check(FactTable table, SortedMap<String, Fact<byte[]>> model) {
    List<Fact<byte[]>> all = new ArrayList<>();
    table.forEach(all::add);
    assertThat(all).isEqualTo(List.copyOf(model.values()));
    assertThat(table.size()).isEqualTo(model.size());
    assertThat(table.bytes()).isEqualTo(all.stream().mapToLong(FactTable::bytes).sum());
    for (Fact<byte[]> fact : model.values()) {
      assertSame(fact, table.get(fact.key().utf8()).orElseThrow());
    }
    assertThat(table.get(Keys.raw("desired/none").utf8())).isEmpty();
  }

  @Test
  void earlierTableIsUnaffectedByChanges() {
    FactTable before = FactTable.EMPTY.with(List.of(event("a/a", 1, true), event("a/b", 1, true)));
    FactTable after = before.with(List.of(event("a/a", 2, false), event("a/c", 2, true)));
    assertThat(before).extracting(fact -> fact.key().text()).containsExactly("a/a", "a/b");
    assertThat(after).extracting(fact -> fact.key().text()).containsExactly("a/b", "a/c");
  }

  @Test
  void diffTransformsOneTableIntoTheOther() {
    for (int keys : new int[] {1, 40, 3_000}) {
      Random random = new Random(keys);
      FactTable before = FactTable.EMPTY;
      FactTable now = FactTable.EMPTY;
      for (int revision = 1; revision <= 200; revision++) {
        List<WatchEvent> events = new ArrayList<>();
        for (int i = random.nextInt(revision % 50 == 0 ? 2_000 : 4); i >= 0; i--) {
          events.add(event(key(random, keys), revision, random.nextInt(3) > 0));
        }
        now = now.with(events);
        if (random.nextInt(3) == 0) {
          checkChanges(before, now);
          before = now;
        }
      }
    }
  }

  private static void checkChanges(FactTable before, FactTable now) {
    List<WatchEvent> events = new ArrayList<>();
    for (Change change : before.changesTo(now)) {
      byte[] key = change.key().utf8();
      assertThat(change.before()).isEqualTo(before.get(key));
      assertThat(change.after()).isEqualTo(now.get(key)).isNotEqualTo(change.before());
      events.add(
          new WatchEvent(
              change.after().isPresent() ? WatchEvent.Type.PUT : WatchEvent.Type.DELETE,
              Keys.raw(change.key().text()),
              1,
              change.after(),
              Optional.empty()));
    }
    assertThat(List.copyOf(all(events.isEmpty() ? before : before.with(events))))
        .isEqualTo(all(now));
    assertThat(now.changesTo(now)).isEmpty();
  }

  private static List<Fact<byte[]>> all(FactTable table) {
    List<Fact<byte[]>> all = new ArrayList<>();
    table.forEach(all::add);
    return all;
  }

  @Test
  void aWalkMayBeginAnywhere() {
    FactTable.Loader loader = new FactTable.Loader();
    for (int i = 0; i < 1_000; i++) {
      loader.add(fact(String.format(Locale.ROOT, "a/%04d", i), 1));
    }
    FactTable table = loader.table();
    assertThat(table.from(Keys.raw("a/0500").utf8()).next().key().text()).isEqualTo("a/0500");
    assertThat(table.from(Keys.raw("a/0500x").utf8()).next().key().text()).isEqualTo("a/0501");
    assertThat(table.from(Keys.raw("a/2").utf8()).hasNext()).isFalse();
    assertThat(table.from(Keys.raw("0").utf8()).next().key().text()).isEqualTo("a/0000");
  }

  @Test
  void manyDeletesDoNotLeaveManySmallPages() {
    FactTable.Loader loader = new FactTable.Loader();
    List<WatchEvent> deletes = new ArrayList<>();
    for (int i = 0; i < 100_000; i++) {
      String key = "a/" + Integer.toString(1_000_000 + i).substring(1);
      loader.add(fact(key, 1));
      if (i % 100 != 0) {
        deletes.add(event(key, 2, false));
      }
    }
    assertThat(loader.table().with(deletes).pages()).isLessThan(1_000 / (FactTable.PAGE_FACTS / 4));
  }
}
