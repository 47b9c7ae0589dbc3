// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis;

import dev.stele.server.common.DeadlineSweeper;
import dev.stele.server.common.DurableFiles;
import dev.stele.server.consensus.apply.AfterCommit;
import dev.stele.server.consensus.entry.EntryCodec;
import dev.stele.server.consensus.propose.ProposedEntry;
import dev.stele.server.consensus.ratis.LogPurger.CopyHolds;
import dev.stele.server.consensus.readindex.AppliedIndex;
import dev.stele.server.consensus.readindex.StateHashes;
import dev.stele.server.core.command.Command;
import dev.stele.server.core.model.Stamp;
import dev.stele.server.port.FaultPolicy;
import dev.stele.server.port.LogPosition;
import dev.stele.server.port.NodeAddress;
import dev.stele.server.port.StateStore;
import dev.stele.server.port.Ticker;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.RaftPeerRole;
import org.apache.ratis.proto.RaftProtos.StateMachineLogEntryProto;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.statemachine.TransactionContext;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;

/**
 * The part of a node below Raft: the state machine, the purging of the log, and any store. It gets
 * its entries as Ratis would hand them over. One thread applies entries, another one calls the
 * periodic work.
 */
public final class Replica {
  private final StateStore store;
  private final ScriptedLog log;
  private final StoreStateMachine machine;
  private final LogPurger retention;
  private final AppendedEntries appended = new AppendedEntries();

  /** As a start does, up to where the replay begins. */
  public Replica(StateStore store, Path logDirectory, FaultPolicy faults) {
    this.store = store;
    log = new ScriptedLog(logDirectory);
    AppliedIndex applied =
        new AppliedIndex(Runnable::run, new DeadlineSweeper(Ticker.SYSTEM, faults));
    machine =
        new StoreStateMachine(
            store,
            new AfterCommit(new StateHashes(applied), List.of(), applied),
            Ticker.SYSTEM,
            new SimpleMeterRegistry(),
            faults,
            () -> {},
            new VoteSync(DurableFiles.REAL, faults),
            appended,
            ConsensusSettings.of(
                "c", "self", List.of(new NodeAddress("self", "h:1", "h:2")), logDirectory));
    machine.reinitialize();
    retention =
        new LogPurger(
            log.division(),
            Long.MAX_VALUE,
            Runtime.getRuntime().maxMemory(),
            new CopyHolds(Ticker.SYSTEM));
  }

  /** The first entry that the log still has. */
  public long firstInLog() throws IOException {
    return log.first();
  }

  /** The next entry that Ratis would hand over. */
  public long next() {
    TermIndex last = machine.getLastAppliedTermIndex();
    return last.equals(TermIndex.INITIAL_VALUE) ? 0 : last.getIndex() + 1;
  }

  /** The snapshot index that is reported to Ratis; -1 if there is none. */
  public long snapshotIndex() {
    return machine.takeSnapshot();
  }

  /** Makes Ratis start again from the durable position, which is before the last applied entry. */
  public void reinitialize() {
    machine.pause();
    machine.reinitialize();
  }

  /** An entry that this node proposed, as it was waiting for it. */
  public ProposedEntry applyOwn(LogPosition position, Stamp stamp, List<Command> commands)
      throws IOException {
    ProposedEntry batch = new ProposedEntry(stamp, commands, EntryCodec.encode(stamp, commands));
    appended.add(position.index(), batch);
    apply(position, batch.encoded());
    return batch;
  }

  /** An entry that comes out of the log. */
  public void apply(LogPosition position, Stamp stamp, List<Command> commands) throws IOException {
    apply(position, EntryCodec.encode(stamp, commands));
  }

  /** The same with whatever stands in it. */
  void apply(LogPosition position, byte[] written) throws IOException {
    log.append(position.index());
    LogEntryProto entry =
        LogEntryProto.newBuilder()
            .setTerm(position.term())
            .setIndex(position.index())
            .setStateMachineLogEntry(
                StateMachineLogEntryProto.newBuilder().setLogData(ByteString.copyFrom(written)))
            .build();
    TransactionContext context =
        TransactionContext.newBuilder()
            .setServerRole(RaftPeerRole.FOLLOWER)
            .setStateMachine(machine)
            .setLogEntry(entry)
            .build();
    machine.applyTransaction(context).join();
  }

  /** An entry of Raft's own. */
  public void applyConfiguration(LogPosition position) throws IOException {
    log.append(position.index());
    machine.notifyTermIndexUpdated(position.term(), position.index());
  }

  /** Purges what may go, as the node does a few times a second and after each flush. */
  public void maintain() {
    retention.purge(store.durable());
  }
}
