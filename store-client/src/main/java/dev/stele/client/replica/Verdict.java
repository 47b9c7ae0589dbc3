// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.replica;

import java.util.Optional;

/**
 * A validator's decision about a new state.
 *
 * @param refusal why the state is refused; empty if it is accepted
 */
public record Verdict(Optional<String> refusal) {
  /** The maximum length of a reason; longer ones are truncated. */
  public static final int MAX_REASON = 1_024;

  private static final Verdict ACCEPTED = new Verdict(Optional.empty());

  public Verdict {
    refusal =
        refusal.map(reason -> {
          String said = reason.isBlank() ? "no reason given" : reason;
          return said.substring(0, Math.min(said.length(), MAX_REASON));
        });
  }

  /** Accepts the state: the replica switches to it. */
  public static Verdict accept() {
    return ACCEPTED;
  }

  /**
   * Refuses the state: the replica keeps its current one.
   *
   * @param reason human-readable; reported to the store, up to {@link #MAX_REASON} characters
   */
  public static Verdict refuse(String reason) {
    return new Verdict(Optional.of(reason));
  }
}
