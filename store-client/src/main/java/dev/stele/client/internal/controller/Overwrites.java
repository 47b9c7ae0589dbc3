// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.controller;

import dev.stele.client.controller.Controller.Trouble;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Detects that a key keeps repeating a write because another writer keeps undoing it. Writers that
 * take turns with different bodies are cooperating. Times are those of the term. Not thread-safe.
 */
final class Overwrites {
  /** Only a write that is undone within this time counts. */
  static final long PROMPT_NANOS = TimeUnit.SECONDS.toNanos(5);

  /** Well below {@link #PROMPT_NANOS}, so that both sides still notice when both are slowed. */
  static final long DELAY_NANOS = TimeUnit.SECONDS.toNanos(1);

  private static final int MAX_FACTS = 100;

  private final Map<String, Rounds> rounds = new HashMap<>();
  private String worst = "";
  private long lastNanos;

  private record Rounds(int checksum, int count) {}

  /** Another writer has replaced the key's write of this fact. A null body is a delete. */
  void add(String fact, byte @Nullable [] own, byte @Nullable [] other, long now) {
    if (isQuiet(now)) {
      rounds.clear();
    }
    if (rounds.size() < MAX_FACTS || rounds.containsKey(fact)) {
      lastNanos = now;
      int checksum = Arrays.deepHashCode(new byte[][] {own, other});
      Rounds old = rounds.get(fact);
      int count = old != null && old.checksum() == checksum ? old.count() + 1 : 1;
      rounds.put(fact, new Rounds(checksum, count));
      worst = count > most() ? fact : worst;
    }
  }

  private int most() {
    Rounds most = rounds.get(worst);
    return most == null ? 0 : most.count();
  }

  private boolean isQuiet(long now) {
    return now - lastNanos > 2 * PROMPT_NANOS;
  }

  boolean isLoop(long now) {
    return !isQuiet(now) && most() > SelfWakes.FREE;
  }

  Optional<Trouble> trouble(String name, long now) {
    if (!isLoop(now)) {
      return Optional.empty();
    }
    return Optional.of(
        new Trouble(
            name,
            most(),
            "keeps undoing another writer's changes of "
                + worst
                + ", and is slowed: give each writer a kind of its own"));
  }
}
