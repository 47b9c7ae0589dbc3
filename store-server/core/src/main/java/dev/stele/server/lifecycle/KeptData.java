// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.lifecycle;

import java.util.List;
import java.util.Optional;

/**
 * Data that a node has set aside.
 *
 * @param damage as recorded beside that data
 */
public record KeptData(String directory, Damage damage) {
  private static final String KEEP =
      "Keep it, because it may have the only copy of acknowledged writes";

  /** Assumes the worst: that the data is the only copy. */
  public static KeptData withUnknownCause(String directory) {
    return new KeptData(directory, new Damage(Damage.Kind.UNKNOWN, "its cause is unreadable"));
  }

  /** The text of the alarm SET_ASIDE; empty if there is no such data. */
  public static Optional<String> alarm(List<KeptData> kept, State state) {
    if (kept.isEmpty()) {
      return Optional.empty();
    }
    String advice;
    if (mayDelete(kept, state)) {
      advice = "Check the disk, and then delete that data";
    } else if (mayBeOnlyCopy(kept)) {
      advice = KEEP + ". Save them with `stele snapshot recover`, and then move that data away";
    } else {
      advice = KEEP + " until this node has rejoined";
    }
    return Optional.of(
        "this node's earlier data is in "
            + kept.stream().map(KeptData::directory).toList()
            + ", where the file CAUSE says why. "
            + advice);
  }

  /** Whether the alarm advises to delete the data. */
  public static boolean mayDelete(List<KeptData> kept, State state) {
    return state instanceof State.Serving && !mayBeOnlyCopy(kept);
  }

  private static boolean mayBeOnlyCopy(List<KeptData> kept) {
    return kept.stream().anyMatch(data -> data.damage().kind().mayBeOnlyCopy());
  }
}
