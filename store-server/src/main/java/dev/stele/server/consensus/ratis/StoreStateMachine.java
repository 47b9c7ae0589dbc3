// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.ratis;

import dev.stele.server.consensus.apply.AfterCommit;
import dev.stele.server.consensus.apply.LogApplier;
import dev.stele.server.consensus.entry.DecodedEntry;
import dev.stele.server.consensus.entry.EntryCodec;
import dev.stele.server.consensus.propose.ProposedEntry;
import dev.stele.server.core.command.Result;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.StoreMeta;
import dev.stele.server.port.FaultPolicy;
import dev.stele.server.port.LogPosition;
import dev.stele.server.port.StateStore;
import dev.stele.server.port.Ticker;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Timer;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.RaftConfigurationProto;
import org.apache.ratis.protocol.Message;
import org.apache.ratis.protocol.RaftClientRequest;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.protocol.RaftGroupMemberId;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.protocol.exceptions.StateMachineException;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.server.storage.RaftStorage;
import org.apache.ratis.statemachine.SnapshotInfo;
import org.apache.ratis.statemachine.TransactionContext;
import org.apache.ratis.statemachine.impl.BaseStateMachine;
import org.apache.ratis.statemachine.impl.FileListSnapshotInfo;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteOutput;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.apache.ratis.thirdparty.com.google.protobuf.UnsafeByteOperations;
import org.apache.ratis.util.LifeCycle;

/**
 * Applies committed entries to the store, in order, on Ratis's single updater thread.
 *
 * <p>Each entry becomes one store commit, unless {@link LogApplier} splits it. Any failure along
 * the way is fatal: a replica that skipped an entry that it could not apply would diverge from the
 * others.
 *
 * <p>The store itself is Ratis's snapshot: it reports to Ratis that everything up to the store's
 * durable position is in a snapshot. So after a restart Ratis replays the log from there, and
 * entries that the store has already applied are skipped.
 */
final class StoreStateMachine extends BaseStateMachine {

  private static final CompletableFuture<Message> APPLIED =
      CompletableFuture.completedFuture(Message.EMPTY);

  private final StateStore store;
  private final LogApplier applier;
  private final Ticker ticker;
  private final Timer applyTimer;
  private final FaultPolicy faults;
  private final Runnable onLeadership;
  private final VoteSync votes;
  private final AppendedEntries appended;
  private final Path raftDirectory;

  private volatile Optional<SnapshotInfo> snapshot = Optional.empty();
  private volatile boolean broken;
  private volatile Bytes configuration = Bytes.EMPTY;
  private volatile Consumer<LogEntryProto> afterApply = entry -> {};

  StoreStateMachine(
      StateStore store,
      AfterCommit after,
      Ticker ticker,
      MeterRegistry meters,
      FaultPolicy faults,
      Runnable onLeadership,
      VoteSync votes,
      AppendedEntries appended,
      ConsensusSettings settings) {
    this.store = store;
    this.ticker = ticker;
    this.applyTimer =
        Timer.builder("stele.apply").description("Time to apply a log entry").register(meters);
    this.faults = faults;
    this.onLeadership = onLeadership;
    this.votes = votes;
    this.appended = appended;
    this.raftDirectory = settings.raftDirectory();
    this.applier =
        new LogApplier(store, after, ticker, settings.maxFeatureLevel(), this::noteFormation);
  }

  private void noteFormation(LogPosition position, StoreMeta next) {
    if (next.identity().isPresent() && store.meta().identity().isEmpty()) {
      try {
        if (store.meta().awaitsEpoch()) {
          RaftDirectory.noteEpoch(raftDirectory, next.identity().get().epoch());
        } else {
          RaftDirectory.noteCluster(raftDirectory, next.identity().get().clusterId());
        }
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    }
  }

  /** The store's metadata after the last applied entry. Any thread. */
  StoreMeta meta() {
    return applier.meta();
  }

  /** Passes each applied entry that has commands to {@code listener}, on the apply thread. */
  void afterApply(Consumer<LogEntryProto> listener) {
    afterApply = listener;
  }

  @Override
  public void initialize(RaftServer server, RaftGroupId groupId, RaftStorage storage)
      throws IOException {
    super.initialize(server, groupId, storage);
    votes.opened(storage, raftDirectory);
    getLifeCycle().startAndTransition(this::replayFromDurable);
  }

  @Override
  public void pause() {
    getLifeCycle().transition(LifeCycle.State.PAUSING);
    getLifeCycle().transition(LifeCycle.State.PAUSED);
  }

  @Override
  public void reinitialize() {
    getLifeCycle().startAndTransition(this::replayFromDurable);
  }

  /** Leaves the store open: the part that opened it closes it. */
  @Override
  public void close() {
    getLifeCycle().checkStateAndClose();
  }

  private void replayFromDurable() {
    LogPosition durable = store.durable();
    setLastAppliedTermIndex(
        durable.index() < 0
            ? TermIndex.INITIAL_VALUE
            : TermIndex.valueOf(durable.term(), durable.index()));
  }

  /** Refuses Ratis's own clients; see {@link RatisEntryLog}. */
  @Override
  public TransactionContext startTransaction(RaftClientRequest request) {
    return TransactionContext.newBuilder()
        .setStateMachine(this)
        .setClientRequest(request)
        .build()
        .setException(new StateMachineException("only this node's proposer writes entries"));
  }

  @Override
  public CompletableFuture<Message> applyTransaction(TransactionContext context) {
    LogEntryProto entry = context.getLogEntry();
    LogPosition position = new LogPosition(entry.getTerm(), entry.getIndex());
    if (isAhead(position)) {
      apply(position, () -> applyCommands(position, entry));
    }
    updateLastAppliedTermIndex(entry.getTerm(), entry.getIndex());
    afterApply.accept(entry);
    return APPLIED;
  }

  /** The entry of the last configuration that was applied; empty if none is known. */
  Bytes configuration() {
    return configuration;
  }

  void startWith(Bytes savedConfiguration) {
    configuration = savedConfiguration;
  }

  @Override
  public void notifyConfigurationChanged(long term, long index, RaftConfigurationProto nodes) {
    LogEntryProto.Builder entry = LogEntryProto.newBuilder().setTerm(term).setIndex(index);
    configuration = Bytes.wrap(entry.setConfigurationEntry(nodes).build().toByteArray());
  }

  /** Configuration entries change no fact, but the applied position must not stop at them. */
  @Override
  public void notifyTermIndexUpdated(long term, long index) {
    LogPosition position = new LogPosition(term, index);
    if (isAhead(position)) {
      apply(position, () -> applier.advance(position));
    }
    updateLastAppliedTermIndex(term, index);
  }

  private boolean isAhead(LogPosition position) {
    return position.index() > store.applied().index();
  }

  private void applyCommands(LogPosition position, LogEntryProto logged) {
    ProposedEntry batch = appended.take(position.term(), position.index());
    if (batch != null) {
      long startNanos = ticker.nanos();
      List<Result> results = new ArrayList<>(batch.commands().size());
      try {
        applier.decide(
            position,
            new DecodedEntry(batch.stamp(), batch.commands(), batch.traces()),
            results::add);
      } catch (RuntimeException | Error e) {
        batch.failed("this node could not apply the entry");
        throw e;
      }
      batch.decided(results, ticker.nanos() - startNanos);
    } else {
      DecodedEntry entry = EntryBytes.decode(logged.getStateMachineLogEntry().getLogData());
      applier.decide(position, entry, StoreStateMachine::answeredElsewhere);
    }
  }

  /**
   * Discards the result: no caller on this node is waiting for it, and an entry's results together
   * may be large.
   */
  private static void answeredElsewhere(Result result) {}

  private void apply(LogPosition position, Runnable step) {
    if (broken) {
      throw new IllegalStateException("an earlier entry could not be applied");
    }
    long startNanos = ticker.nanos();
    try {
      step.run();
    } catch (RuntimeException | Error e) {
      broken = true;
      faults.fatal("entry " + position.index() + " could not be applied", e);
      throw e;
    }
    applyTimer.record(ticker.nanos() - startNanos, TimeUnit.NANOSECONDS);
  }

  /** Never flushes, because this runs on the apply thread. */
  @Override
  public long takeSnapshot() {
    return store.durable().index();
  }

  @Override
  public SnapshotInfo getLatestSnapshot() {
    LogPosition durable = store.durable();
    if (durable.index() < 0) {
      return null;
    }
    Optional<SnapshotInfo> last = snapshot;
    if (last.isEmpty() || last.get().getIndex() != durable.index()) {
      last = Optional.of(new FileListSnapshotInfo(List.of(), durable.term(), durable.index()));
      snapshot = last;
    }
    return last.get();
  }

  @Override
  public void notifyLogFailed(Throwable cause, LogEntryProto failedEntry) {
    faults.fatal("cannot write the Raft log", cause);
  }

  /** Comes before a new leader makes its first entry. */
  @Override
  public void notifyLeaderChanged(RaftGroupMemberId self, RaftPeerId leader) {
    if (self.getPeerId().equals(leader)) {
      // A sole voter requests no votes, so its own vote may not be synced yet.
      votes.syncBeforeSend();
    }
    onLeadership.run();
  }

  @Override
  public void notifyLeaderReady() {
    onLeadership.run();
  }

  @Override
  public void notifyNotLeader(Collection<TransactionContext> pending) {
    appended.failAll("this node is no longer the leader");
    onLeadership.run();
  }

  /**
   * Finds the array that holds the bytes of an entry, so that they are decoded in place. A view of
   * them as a buffer would hide the array, and they would have to be copied.
   */
  static final class EntryBytes extends ByteOutput {
    private byte[] array = new byte[0];
    private int offset;
    private int length;

    private EntryBytes() {}

    /** Decodes {@code data}; see {@link EntryCodec#decode(byte[])}. */
    static DecodedEntry decode(ByteString data) {
      EntryBytes bytes = new EntryBytes();
      try {
        UnsafeByteOperations.unsafeWriteTo(data, bytes);
      } catch (IOException e) {
        throw new AssertionError("reading from memory", e);
      }
      // The bytes may be in several pieces, or not in an array.
      return bytes.length == data.size()
          ? EntryCodec.decode(bytes.array, bytes.offset, bytes.length)
          : EntryCodec.decode(data.toByteArray());
    }

    @Override
    public void writeLazy(byte[] value, int from, int count) {
      array = value;
      offset = from;
      length = count;
    }

    @Override
    public void writeLazy(ByteBuffer value) {
      length = 0;
    }

    @Override
    public void write(byte value) {
      length = 0;
    }

    /** The array is the caller's own. */
    @Override
    public void write(byte[] value, int from, int count) {
      length = 0;
    }

    @Override
    public void write(ByteBuffer value) {
      length = 0;
    }
  }
}
