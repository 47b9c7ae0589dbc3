// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.controller;

import dev.stele.client.controller.Controller.Trouble;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.TimeUnit;

/**
 * Detects that a key and another writer keep undoing each other's writes of one fact. Times are
 * those of the term. Not thread-safe.
 */
final class Overwrites {
  /** Only a write that is undone within this time counts. */
  static final long PROMPT_NANOS = TimeUnit.SECONDS.toNanos(5);

  /** Well below {@link #PROMPT_NANOS}, so that both sides still notice when both are slowed. */
  static final long DELAY_NANOS = TimeUnit.SECONDS.toNanos(1);

  private static final int MAX_FACTS = 100;

  private final Map<String, Integer> rounds = new HashMap<>();
  private String worst = "";
  private long lastNanos;

  /** Another writer has undone the key's write of this fact. */
  void add(String fact, long now) {
    if (isQuiet(now)) {
      rounds.clear();
    }
    if (rounds.size() < MAX_FACTS || rounds.containsKey(fact)) {
      lastNanos = now;
      if (rounds.merge(fact, 1, Integer::sum) > rounds.getOrDefault(worst, 0)) {
        worst = fact;
      }
    }
  }

  private boolean isQuiet(long now) {
    return now - lastNanos > 2 * PROMPT_NANOS;
  }

  boolean isLoop(long now) {
    return !isQuiet(now) && rounds.getOrDefault(worst, 0) > SelfWakes.FREE;
  }

  Optional<Trouble> trouble(String name, long now) {
    if (!isLoop(now)) {
      return Optional.empty();
    }
    return Optional.of(
        new Trouble(
            name,
            rounds.getOrDefault(worst, 0),
            "keeps undoing another writer's changes of "
                + worst
                + ", and is slowed: give each writer a kind of its own"));
  }
}
