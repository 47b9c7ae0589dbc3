// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.maintenance;

import dev.stele.server.core.auth.Principal;
import dev.stele.server.core.command.CallerCommand;
import dev.stele.server.core.command.ClusterCommands.Compact;
import dev.stele.server.core.command.Command;
import dev.stele.server.core.command.Refusal;
import dev.stele.server.core.model.EtcdRevisions;
import dev.stele.server.core.model.StoreMeta;
import dev.stele.server.maintenance.RevisionAges.Note;
import dev.stele.server.port.CommandLog;
import dev.stele.server.port.CommandLog.Proposal;
import dev.stele.server.port.CommandLog.Proposal.Decided;
import dev.stele.server.port.Ticker;
import io.micrometer.core.instrument.MeterRegistry;
import java.time.Duration;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;
import java.util.function.LongUnaryOperator;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Compacts history that exceeds a limit of the {@link CompactionPolicy}. Only the leader proposes
 * compactions. But every node regularly records its revision, so that a new leader knows how old
 * its history is. These records start with the process, and ages are measured by its monotonic
 * clock. So after a restart history may be kept too long, but never too short. One thread.
 */
public final class AutoCompactor implements LeaderTask {
  /** The shortest time between two proposals. */
  static final Duration PAUSE = Duration.ofSeconds(5);

  /** The longest time for which open lists defer a compaction. */
  static final Duration DEFERRAL_MAX = Duration.ofHours(1);

  private static final Duration DEADLINE = Duration.ofSeconds(5);
  private static final Logger LOG = LoggerFactory.getLogger(AutoCompactor.class);

  private final CompactionPolicy policy;
  private final CommandLog log;
  private final Supplier<StoreMeta> meta;
  private final LongUnaryOperator bytesAfter;
  private final Ticker ticker;
  private final BooleanSupplier diskIsLow;
  private final LongSupplier oldestListed;
  private final TaskMeters meters;
  private final AtomicBoolean proposing = new AtomicBoolean();

  /** Whether the last proposal failed and was logged. */
  private final AtomicBoolean failing = new AtomicBoolean();

  private final RevisionAges retained;

  /** The history that the compactions of etcd clients do not drop yet. */
  private final RevisionAges spared;

  private long dueNanos;

  /** When the limits by age and number were last applied. */
  private long retentionNanos;

  /** When the size of history is measured next. */
  private long measureNanos;

  /** Whether reaching the size limit was logged, and history has not shrunk to half since. */
  private boolean oversized;

  /** The first compaction that an open list has deferred, until it is done. */
  private @Nullable Note deferred;

  /**
   * @param bytesAfter the size on disk of the history after a revision
   * @param oldestListed the oldest revision that a client is listing at this node
   */
  AutoCompactor(
      CompactionPolicy policy,
      CommandLog log,
      Supplier<StoreMeta> meta,
      LongUnaryOperator bytesAfter,
      BooleanSupplier diskIsLow,
      LongSupplier oldestListed,
      Ticker ticker,
      MeterRegistry registry) {
    this.policy = policy;
    this.log = log;
    this.meta = meta;
    this.bytesAfter = bytesAfter;
    this.diskIsLow = diskIsLow;
    this.oldestListed = oldestListed;
    this.ticker = ticker;
    this.meters = new TaskMeters(registry, "history");
    this.retained = new RevisionAges(policy.keepAge());
    this.spared = new RevisionAges(policy.interval());
    this.dueNanos = ticker.nanos();
    this.measureNanos = dueNanos;
    this.retentionNanos = dueNanos;
  }

  @Override
  public TaskMeters meters() {
    return meters;
  }

  @Override
  public Step maintain(OptionalLong term) {
    long now = ticker.nanos();
    StoreMeta standing = meta.get();
    retained.note(now, standing.revision());
    spared.note(now, standing.revision());
    if (now - dueNanos < 0 || proposing.get() || term.isEmpty()) {
      return Step.NONE;
    }
    long floor = 0;
    if (now - retentionNanos >= policy.interval().toNanos()) {
      retentionNanos = now;
      floor = Math.max(retained.atStart(now), byCount(standing.revision()));
    }
    if (policy.followsEtcd()) {
      // etcd clients may watch from their compact revision, which must be above the store's
      // compaction revision.
      long followed = standing.etcdCompacted() - 1;
      floor =
          Math.max(
              floor,
              policy.interval().isZero() ? followed : Math.min(followed, spared.atStart(now)));
    }
    floor = sparingLists(floor, standing.floor(), now);
    if (policy.limitsSize() && now - measureNanos >= 0) {
      measureNanos = now + PAUSE.toNanos();
      floor = bySize(Math.max(floor, standing.floor()), standing.revision());
    }
    floor =
        diskIsLow.getAsBoolean()
            ? onLowDisk(floor, standing)
            : Math.min(floor, EtcdRevisions.maxFloor(standing));
    if (floor <= standing.floor()) {
      return Step.NONE;
    }
    dueNanos = now + PAUSE.toNanos();
    // Clients also compact, so the command names the store itself as its caller.
    propose(floor, CallerCommand.of(Principal.STORE, new Compact(floor), standing), now);
    return Step.TAKEN;
  }

  /**
   * While puts are refused the revision stands still, and its change is the delete that frees
   * space. etcd clients cannot compact the revision after the floor, so that is never left as the
   * last one.
   */
  private static long onLowDisk(long wanted, StoreMeta standing) {
    long floor = Math.max(wanted, standing.etcdCompacted());
    boolean leavesOne = floor > standing.floor() && floor == EtcdRevisions.maxFloor(standing);
    return leavesOne ? standing.revision() : floor;
  }

  /**
   * Lowers {@code wanted} to the revision of an open list, such as a backup. The time limit is on
   * the compaction and not on the list, so that no sequence of lists can keep history forever.
   */
  private long sparingLists(long wanted, long floor, long now) {
    if (deferred != null && deferred.revision() <= floor) {
      deferred = null;
    }
    long due = deferred == null ? wanted : Math.max(wanted, deferred.revision());
    long listed = oldestListed.getAsLong();
    if (due <= listed || diskIsLow.getAsBoolean()) {
      return due;
    }
    if (deferred == null) {
      deferred = new Note(now, due);
    }
    boolean isOverdue = now - deferred.nanos() >= DEFERRAL_MAX.toNanos();
    return isOverdue ? Math.max(listed, deferred.revision()) : listed;
  }

  private long byCount(long revision) {
    return policy.keepRevisions() == 0 ? 0 : Math.max(0, revision - policy.keepRevisions());
  }

  /**
   * The lowest compaction revision, at least {@code least}, that keeps history within the size
   * limit.
   */
  private long bySize(long least, long revision) {
    long bytes = bytesAfter.applyAsLong(least);
    if (bytes <= policy.keepBytes()) {
      oversized &= bytes > policy.keepBytes() / 2;
      return least;
    }
    if (!oversized) {
      oversized = true;
      LOG.atWarn()
          .addKeyValue("keepBytes", policy.keepBytes())
          .log(
              "history exceeds compaction.keep-size and is compacted earlier than keep-age and"
                  + " keep-revisions require");
    }
    long tooLow = least;
    long enough = revision;
    while (enough - tooLow > 1) {
      long middle = tooLow + (enough - tooLow) / 2;
      if (bytesAfter.applyAsLong(middle) > policy.keepBytes()) {
        tooLow = middle;
      } else {
        enough = middle;
      }
    }
    return enough;
  }

  private void propose(long floor, Command compact, long now) {
    proposing.set(true);
    CompletableFuture<Void> unused =
        log.propose(compact, now + DEADLINE.toNanos())
            .thenAccept(proposal -> decided(floor, proposal));
  }

  private void decided(long floor, Proposal proposal) {
    boolean done = proposal instanceof Decided decided && !(decided.result() instanceof Refusal);
    if (done) {
      meters.done(1);
      failing.set(false);
    } else if (proposal instanceof Decided) {
      meters.refused(1);
    } else {
      meters.failed(1);
    }
    if (!done && failing.compareAndSet(false, true)) {
      LOG.atWarn()
          .addKeyValue("floor", floor)
          .addKeyValue("outcome", proposal)
          .log("compaction to revision {} failed; will retry", floor);
    }
    LOG.atDebug()
        .addKeyValue("floor", floor)
        .addKeyValue("outcome", proposal)
        .log("proposed to compact history");
    proposing.set(false);
  }

  /** The number of records, for tests of the limit. */
  int notes() {
    return retained.size();
  }
}
