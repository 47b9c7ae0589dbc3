// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.stele.server.common.DeadlineSweeper;
import dev.stele.server.consensus.apply.AfterCommit;
import dev.stele.server.consensus.entry.EntryCodec;
import dev.stele.server.consensus.propose.ProposedEntry;
import dev.stele.server.consensus.readindex.AppliedIndex;
import dev.stele.server.consensus.readindex.StateHashes;
import dev.stele.server.core.command.Command;
import dev.stele.server.core.command.LeaseCommands.ExpireLease;
import dev.stele.server.core.model.LeaseRef;
import dev.stele.server.core.model.Stamp;
import dev.stele.server.lifecycle.Lifecycle;
import dev.stele.server.port.FaultPolicy;
import dev.stele.server.port.NodeAddress;
import dev.stele.server.port.PeerIdentity;
import dev.stele.server.port.Ticker;
import dev.stele.server.storage.MapStateStore;
import dev.stele.server.testing.FreePorts;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Proposes an entry that was stamped before this node was elected again. */
@Tag("integration")
final class EarlierTermTest {
  private static final FaultPolicy NO_FAULTS =
      (what, cause) -> {
        throw new AssertionError(what, cause);
      };

  @TempDir Path directory;

  /**
   * Otherwise the clock of a leader that does not know a lease's last renewals could end the lease.
   */
  @Test
  void entryStampedInEarlierTermIsNotAppended() throws Exception {
    RatisNode node = lone();
    try {
      node.start();
      await().atMost(Duration.ofSeconds(20)).until(() -> node.leadership().standing().ready());
      long term = node.leadership().standing().term();
      assertThat(outcome(node, term - 1)).isInstanceOf(ProposedEntry.NotAppended.class);
      assertThat(outcome(node, term)).isInstanceOf(ProposedEntry.Decided.class);
      assertThat(node.leadership().standing().term()).as("it leads on").isEqualTo(term);
    } finally {
      node.close();
    }
  }

  private static ProposedEntry.Outcome outcome(RatisNode node, long term) throws Exception {
    Stamp stamp = new Stamp(term, 0, 0);
    List<Command> commands = List.of(new ExpireLease(term, new LeaseRef("leader", 7)));
    ProposedEntry batch = new ProposedEntry(stamp, commands, EntryCodec.encode(stamp, commands));
    node.entries().submit(batch);
    return batch.outcome().get(20, TimeUnit.SECONDS);
  }

  private RatisNode lone() throws IOException {
    NodeAddress self =
        new NodeAddress("n1", "127.0.0.1:" + FreePorts.find(), "127.0.0.1:" + FreePorts.find());
    AppliedIndex applied =
        new AppliedIndex(Runnable::run, new DeadlineSweeper(Ticker.SYSTEM, NO_FAULTS));
    return new RatisNode(
        ConsensusSettings.of("test", "n1", List.of(self), directory).withLog(8 << 20, 0),
        new PeerIdentity("n1", "none"),
        Lifecycle.SERVING,
        new MapStateStore(),
        new AfterCommit(new StateHashes(applied), List.of(), applied),
        Ticker.SYSTEM,
        new SimpleMeterRegistry(),
        NO_FAULTS,
        () -> {},
        need -> 0,
        RatisNode.Hooks.NONE);
  }
}
