// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis;

import dev.stele.server.consensus.ratis.transport.TransportType;
import dev.stele.server.consensus.ratis.transport.WinnerRule;
import io.micrometer.core.instrument.Counter;
import io.micrometer.core.instrument.MeterRegistry;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.function.Supplier;
import org.apache.ratis.server.RaftServer.Division;

/** Applies the {@link WinnerRule} to Ratis, and counts its refusals. */
final class WinnerGate {
  private final Supplier<Division> division;
  private final Counter refusals;

  WinnerGate(Supplier<Division> division, MeterRegistry meters) {
    this.division = division;
    this.refusals =
        Counter.builder("stele.raft.leaderships.refused")
            .description("Times that this node refused to lead after an election thread stalled")
            .register(meters);
  }

  /**
   * Runs while Ratis constructs its leader state. The exception ends the election thread, which
   * Ratis has already shut down and so does not report.
   *
   * @throws IllegalStateException if this node has not won its term
   */
  void beforeLeading() {
    try {
      if (!TransportType.winner(division.get()).admit(division.get())) {
        refusals.increment();
        throw new IllegalStateException("this node has not won its term");
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  void maintain() {
    try {
      if (TransportType.winner(division.get()).recover(division.get())) {
        refusals.increment();
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
