// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.maintenance;

import dev.stele.server.common.ChangeQueue;
import dev.stele.server.common.WorkerThread;
import dev.stele.server.core.command.ClusterCommands.ExpireSessions;
import dev.stele.server.core.command.ClusterCommands.ExpireSessions.Expired;
import dev.stele.server.core.kind.Session;
import dev.stele.server.core.kind.SessionId;
import dev.stele.server.core.model.Limits;
import dev.stele.server.port.CommandLog;
import dev.stele.server.port.CommandLog.Proposal;
import dev.stele.server.port.CommandLog.Proposal.Decided;
import dev.stele.server.port.FaultPolicy;
import dev.stele.server.port.Leadership;
import dev.stele.server.port.Leadership.Role;
import dev.stele.server.port.Leadership.Standing;
import dev.stele.server.port.StateStore;
import dev.stele.server.port.Ticker;
import io.micrometer.core.instrument.MeterRegistry;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs the {@link LeaderTask}s of a node in turn, on one thread. Every node has this thread, but
 * only the leader's tasks change anything. If a task fails for one item, it continues with the
 * next, and no task waits for another.
 */
public final class LeaderTasks implements AutoCloseable {
  /** The time between two rounds if nothing is urgent. */
  static final Duration REST = Duration.ofMillis(100);

  /** The time between two rounds while no drain is timed and no task has done anything. */
  static final Duration IDLE = Duration.ofSeconds(1);

  /**
   * The time between two rounds while a task has more to do, so that the thread uses only part of a
   * CPU.
   */
  static final Duration BREATH = Duration.ofMillis(10);

  private final Setup setup;
  private final List<LeaderTask> tasks;
  private final WorkerThread thread;
  private final DrainTimeouts drains;
  private volatile boolean idle;
  private boolean worked;
  private volatile BooleanSupplier diskIsLow = () -> false;
  private volatile LongSupplier oldestListed = () -> Long.MAX_VALUE;

  /**
   * What the tasks need from the rest of the node.
   *
   * @param drains must exist before the first entry is applied
   * @param history how much of it to keep
   * @param log for the commands of the tasks
   */
  public record Setup(
      ChangeQueue drains,
      CompactionPolicy history,
      CommandLog log,
      Leadership leadership,
      StateStore store,
      Ticker ticker,
      FaultPolicy faults,
      MeterRegistry meters) {}

  /** Creates the tasks without a thread, for tests that call {@link #round} themselves. */
  LeaderTasks(Setup setup) {
    this.setup = setup;
    thread =
        new WorkerThread(
            "stele-janitor",
            this::step,
            setup.faults(),
            "background maintenance on the leader failed");
    CommandLog log = setup.log();
    StateStore store = setup.store();
    Ticker ticker = setup.ticker();
    MeterRegistry meters = setup.meters();
    drains = new DrainTimeouts(setup.drains(), log, store, ticker, meters, thread::wake);
    drains.onChange(this::wakeIfIdle);
    tasks =
        List.of(
            new AutoCompactor(
                setup.history(),
                log,
                store::meta,
                store::historyBytesAfter,
                () -> diskIsLow.getAsBoolean(),
                () -> oldestListed.getAsLong(),
                ticker,
                meters),
            new SessionExpiry(log, store, ticker, meters),
            drains);
  }

  /**
   * Starts the thread. The tasks work as soon as this node is the leader and ready. Close it before
   * the store.
   */
  public static LeaderTasks start(Setup setup) {
    LeaderTasks leaderTasks = new LeaderTasks(setup);
    setup.leadership().onElected(leaderTasks.thread::wake);
    leaderTasks.thread.start();
    return leaderTasks;
  }

  /**
   * From now on, history is compacted further while {@code isLow} says that puts lack disk space.
   */
  public void watchDisks(BooleanSupplier isLow) {
    diskIsLow = isLow;
  }

  /** From now on, compaction waits for the list that reads {@code oldestRevision}. */
  public void watchLists(LongSupplier oldestRevision) {
    oldestListed = oldestRevision;
  }

  private long step() {
    idle = false;
    worked = !setup.drains().isEmpty();
    if (round()) {
      return BREATH.toNanos();
    }
    idle = !worked && drains.counted() == 0;
    return (idle && setup.drains().isEmpty() ? IDLE : REST).toNanos();
  }

  /** While claims keep changing, the thread takes them in rounds. */
  private void wakeIfIdle() {
    if (idle) {
      thread.wake();
    }
  }

  /** Lets every task take a step. Returns whether one of them has more to do. */
  boolean round() {
    Standing standing = setup.leadership().standing();
    boolean leads = standing.role() == Role.LEADER && standing.ready();
    OptionalLong term = leads ? OptionalLong.of(standing.term()) : OptionalLong.empty();
    boolean more = false;
    for (LeaderTask task : tasks) {
      long began = setup.ticker().nanos();
      LeaderTask.Step step = task.maintain(term);
      if (step != LeaderTask.Step.NONE) {
        worked = true;
        task.meters().stepped(setup.ticker().nanos() - began);
      }
      more |= step == LeaderTask.Step.MORE;
    }
    return more;
  }

  /** Whether the thread runs, for tests. */
  boolean isAlive() {
    return thread.isAlive();
  }

  /**
   * Stops the thread after the current step. Commands that were already proposed may still take
   * effect.
   */
  @Override
  public void close() {
    thread.close();
  }

  /**
   * Expires client sessions that have had no write for the session TTL, in store time. The leader
   * scans its own state for them in small steps, and proposes a command if it finds any. The
   * command checks each session again. Used by one thread.
   */
  static final class SessionExpiry implements LeaderTask {
    /** The time between two scans over all sessions. */
    static final Duration PAUSE = Duration.ofMinutes(1);

    /** Maximum sessions scanned per step. */
    static final int STEP_SESSIONS = Limits.EXPIRE_MAX_SESSIONS;

    /** Maximum total size of these sessions, including their replies. One session may exceed it. */
    static final long STEP_BYTES = 8 << 20;

    private static final Duration DEADLINE = Duration.ofSeconds(5);
    private static final Logger LOG = LoggerFactory.getLogger(SessionExpiry.class);

    private final CommandLog log;
    private final StateStore store;
    private final Ticker ticker;
    private final TaskMeters meters;
    private final AtomicBoolean proposing = new AtomicBoolean();

    /** Whether the last proposal failed and was logged. */
    private final AtomicBoolean failing = new AtomicBoolean();

    private Optional<SessionId> walkedTo = Optional.empty();
    private long dueNanos;

    SessionExpiry(CommandLog log, StateStore store, Ticker ticker, MeterRegistry registry) {
      this.log = log;
      this.store = store;
      this.ticker = ticker;
      this.meters = new TaskMeters(registry, "sessions");
      this.dueNanos = ticker.nanos();
    }

    @Override
    public TaskMeters meters() {
      return meters;
    }

    @Override
    public Step maintain(OptionalLong term) {
      long now = ticker.nanos();
      if (now - dueNanos < 0 || proposing.get() || term.isEmpty()) {
        return Step.NONE;
      }
      Scan scan;
      try (StateStore.Snapshot snapshot = store.snapshot()) {
        scan = new Scan(snapshot.meta().storeTimeMillis());
        snapshot.scanSessions(walkedTo, scan::at);
      }
      walkedTo = scan.full() ? scan.last : Optional.empty();
      dueNanos = scan.full() ? now : now + PAUSE.toNanos();
      if (!scan.expired.isEmpty()) {
        propose(scan.expired, now);
      }
      return Step.TAKEN;
    }

    /** The sessions of one step. */
    private static final class Scan {
      private final long storeTimeMillis;
      private final List<SessionId> expired = new ArrayList<>();
      private Optional<SessionId> last = Optional.empty();
      private int sessions;
      private long bytes;

      Scan(long storeTimeMillis) {
        this.storeTimeMillis = storeTimeMillis;
      }

      /** Looks at a session. Returns whether to continue. */
      boolean at(Session session) {
        last = Optional.of(session.id());
        sessions++;
        bytes += session.sizeBytes();
        if (session.expired(storeTimeMillis)) {
          expired.add(session.id());
        }
        return !full();
      }

      boolean full() {
        return sessions >= STEP_SESSIONS || bytes >= STEP_BYTES;
      }
    }

    private void propose(List<SessionId> expired, long now) {
      proposing.set(true);
      CompletableFuture<Void> unused =
          log.propose(new ExpireSessions(expired), now + DEADLINE.toNanos())
              .thenAccept(proposal -> decided(expired.size(), proposal));
    }

    private void decided(int sessions, Proposal proposal) {
      if (proposal instanceof Decided decided && decided.result() instanceof Expired gone) {
        meters.done(gone.count());
        // The others were used meanwhile.
        meters.refused(sessions - gone.count());
        failing.set(false);
        LOG.atInfo()
            .addKeyValue("sessions", gone.count())
            .log("expired {} client sessions that were idle for an hour", gone.count());
      } else {
        meters.failed(sessions);
        if (failing.compareAndSet(false, true)) {
          LOG.atWarn()
              .addKeyValue("sessions", sessions)
              .addKeyValue("outcome", proposal)
              .log("cannot expire idle client sessions; will retry");
        }
      }
      proposing.set(false);
    }
  }
}
