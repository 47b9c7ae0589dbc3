// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.common;

import dev.stele.server.core.auth.Share;
import java.util.HashMap;
import java.util.Map;

/**
 * Counts the entries of a bounded table by owner, and gives each its {@link Share}. Thread-safe.
 */
public final class SharedSlots {
  private final int capacity;
  private final Map<String, Integer> held = new HashMap<>();
  private int used;

  public SharedSlots(int capacity) {
    this.capacity = capacity;
  }

  /** Takes one slot. Returns false if the table or the share is used up. */
  public synchronized boolean tryTake(Share share) {
    if (!share.admits(capacity, used, held.getOrDefault(share.owner(), 0))) {
      return false;
    }
    used++;
    held.merge(share.owner(), 1, Integer::sum);
    return true;
  }

  public synchronized void giveBack(Share share) {
    used--;
    held.computeIfPresent(share.owner(), (owner, count) -> count == 1 ? null : count - 1);
  }
}
