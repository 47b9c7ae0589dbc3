// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.replica;

import dev.stele.client.Fact;
import dev.stele.client.Watch;
import dev.stele.client.WatchBatch;
import dev.stele.client.WatchBuilder;
import dev.stele.client.WatchEvent;
import dev.stele.client.WatchInitial;
import dev.stele.client.WatchProgress;
import dev.stele.client.WatchStatus;
import dev.stele.client.error.CompactedException;
import dev.stele.client.error.FencedException;
import dev.stele.client.error.ForbiddenException;
import dev.stele.client.error.InvalidRequestException;
import dev.stele.client.error.SteleException;
import dev.stele.client.error.WrongEpochException;
import dev.stele.client.internal.concurrent.SerialExecutor;
import dev.stele.client.internal.replica.DiskCopy.CopyWriter;
import dev.stele.client.internal.replica.ReplicaProblems.About;
import dev.stele.client.internal.replica.SnapshotFiles.PublishedSnapshots;
import dev.stele.client.internal.transport.EpochTracker.Expectation;
import dev.stele.client.internal.watch.Subscription.AwaitedListener;
import dev.stele.client.internal.watch.Subscription.FreshnessListener;
import dev.stele.client.replica.ReplicaSource;
import dev.stele.snapshot.SnapshotHeader;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Decides where a replica gets its state: first from files, then from a watch that resumes at their
 * revision. It lists all facts from the store only if no file is recent enough. Its steps run one
 * at a time.
 *
 * <p>A thousand replicas may do this at once. So anything that costs the store more than a watch
 * from a recent revision is delayed with random jitter, except the first attempt of a start.
 */
final class ReplicaSync {
  /** If the disk copy is no older than this, the replica does not look for a published snapshot. */
  static final Duration RECENT = Duration.ofMinutes(5);

  /**
   * Replicas that start from a file connect to the store at a random moment within this time.
   * Otherwise a thousand that start together would all connect together.
   */
  static final long FOLLOW_SPREAD_NANOS = TimeUnit.SECONDS.toNanos(2);

  /** The jitter window before a full list, for replicas that already have facts to serve. */
  static final long LIST_SPREAD_NANOS = TimeUnit.SECONDS.toNanos(10);

  /** The jitter window before a repeated list, for replicas that have no state yet. */
  static final long EMPTY_SPREAD_NANOS = TimeUnit.SECONDS.toNanos(1);

  /** After failures the jitter window doubles up to this. */
  static final long MAX_SPREAD_NANOS = TimeUnit.MINUTES.toNanos(5);

  /**
   * While a replica has no state, or a place fails, it polls for published snapshots at 50% to 100%
   * of this interval.
   */
  static final long POLL_NANOS = TimeUnit.SECONDS.toNanos(20);

  private static final int MAX_DOUBLINGS = 9;
  private static final int MAX_FORBIDDEN_DOUBLINGS = 3;

  final TracedWrites traces = new TracedWrites();
  final Set<SkippedFacts> skipped = ConcurrentHashMap.newKeySet();

  /** How many callers wait for the first state or for a revision. */
  final AtomicInteger callers = new AtomicInteger();

  final Removals removals;
  final Startup startup;

  /** Why the store rejects the filter; null once a node has accepted it. */
  volatile @Nullable InvalidRequestException invalidFilter;

  volatile Informers.@Nullable Observer observer;

  private final ReplicaContext context;
  private final CacheStreams streams;
  private final SerialExecutor steps;
  private final Optional<DiskCopy> copy;
  private final PublishedSnapshots published;
  private final Duration progress;
  private final @Nullable CopyWriter copyWriter;
  private final AtomicInteger failures = new AtomicInteger();
  private @Nullable String name;
  private @Nullable DefaultReplicaView base;
  private volatile @Nullable WatchApplier follower;
  private Expectation history = Expectation.NONE;
  private volatile @Nullable Watch watch;
  private int waits;
  private volatile boolean closed;
  private volatile boolean hasWatchedState;

  ReplicaSync(
      ReplicaContext context,
      CacheStreams streams,
      SerialExecutor steps,
      Optional<DiskCopy> copy,
      @Nullable CopyWriter copyWriter,
      PublishedSnapshots published,
      Duration progress,
      @Nullable String name) {
    this.context = context;
    this.streams = streams;
    this.steps = steps;
    this.removals = new Removals(context.selection());
    this.copy = copy;
    this.copyWriter = copyWriter;
    this.startup = new Startup(context.time(), context.publisher(), context.outage());
    this.published = published;
    this.progress = progress;
    this.name = name;
  }

  void begin() {
    steps.post(() -> {
      copy.flatMap(DiskCopy::load).ifPresent(this::beginWithCopy);
      checkForNewer();
      startup.skipDuringOutage();
      follow();
    });
  }

  private void beginWithCopy(DefaultReplicaView own) {
    Optional<String> refusal = evaluate(own);
    if (refusal.isEmpty()) {
      Objects.requireNonNull(copyWriter).has(own);
      base = own;
    } else {
      refusedCopy(refusal.get());
    }
  }

  private void refusedCopy(String why) {
    context.problems().passOver("the disk copy: " + why);
    retryCopy();
  }

  /** During an outage, nothing else would give the validator another chance. */
  private void retryCopy() {
    context.time().schedule(ViewPublisher.AGAIN_NANOS, () -> steps.post(this::offerCopyAgain));
  }

  private void offerCopyAgain() {
    if (closed || hasWatchedState || context.publisher().served() != null) {
      return;
    }
    Optional<DefaultReplicaView> own = copy.flatMap(DiskCopy::load);
    if (own.isPresent() && adopt(own.get()).isEmpty()) {
      base = own.get();
      Optional.ofNullable(watch).ifPresent(Watch::close);
      follow();
    } else if (own.isPresent()) {
      retryCopy();
    }
  }

  private Optional<String> evaluate(DefaultReplicaView file) {
    if (context.epochs().isOtherCluster(file.clusterId())) {
      return Optional.of("it is of another cluster, " + file.clusterId());
    }
    if (waits == 0) {
      startup.begin();
    }
    return context.publisher().defer(file, why -> steps.post(() -> refusedLate(file, why)))
        ? Optional.empty()
        : context.publisher().evaluate(file);
  }

  /** The validator has refused a file that it saw only after the wait for the store. */
  private void refusedLate(DefaultReplicaView file, String why) {
    if (!hasWatchedState) {
      base = context.publisher().served();
      pollAgain();
    }
    if (file.source() == ReplicaSource.DISK_COPY) {
      refusedCopy(why);
    }
  }

  /** Takes a published snapshot if the replica has nothing, or only something old. */
  private void checkForNewer() {
    DefaultReplicaView own = base;
    if (own != null && own.age().compareTo(RECENT) <= 0) {
      return;
    }
    Predicate<SnapshotHeader> newer = header -> own == null || isNewer(header, own);
    published.newest(newer, this::adopt).ifPresent(found -> base = found);
    if ((base == null && !published.isEmpty()) || published.hasFailed()) {
      double share = (1 + context.time().random()) / 2;
      context.time().schedule((long) (POLL_NANOS * share), () -> steps.post(this::pollAgain));
    }
  }

  private boolean needsFile() {
    DefaultReplicaView served = context.publisher().served();
    return served == null || (served == base && !hasWatchedState);
  }

  /**
   * The watch runs during a download. Only the first of the two counts, so readers never go back.
   */
  private synchronized Optional<String> adopt(DefaultReplicaView file) {
    Optional<String> refusal =
        needsFile() ? evaluate(file) : Optional.of("the store responded first");
    if (refusal.isEmpty()) {
      follower = null;
    }
    return refusal;
  }

  /** Whether {@code applier} may offer a state, because no file has replaced its base. */
  private synchronized boolean admit(WatchApplier applier) {
    if (applier != follower) {
      return false;
    }
    hasWatchedState = true;
    return true;
  }

  private static boolean isNewer(SnapshotHeader header, DefaultReplicaView than) {
    return header.clusterId().equals(than.clusterId())
        && (header.epoch() > than.epoch()
            || (header.epoch() == than.epoch() && header.revision() > than.revision()));
  }

  /** Checks for published snapshots again: their location may recover before the store does. */
  private void pollAgain() {
    if (closed || !needsFile()) {
      return;
    }
    context.problems().search();
    checkForNewer();
    Watch old = watch;
    if (follower == null && old != null) {
      old.close();
      follow();
    }
  }

  /** Begins a watch after {@code base}, soon, or later if that costs the store more. */
  private void follow() {
    waits++;
    int wait = waits;
    long delayNanos = (long) (spreadNanos() * context.time().random());
    if (delayNanos == 0) {
      watch();
    } else {
      context
          .time()
          .schedule(
              delayNanos,
              () ->
                  steps.post(() -> {
                    if (wait == waits) {
                      watch();
                    }
                  }));
    }
  }

  /** The jitter window for the start of the next watch. */
  private long spreadNanos() {
    int failed = failures.get();
    long doubledNanos = TimeUnit.SECONDS.toNanos(1L << Math.min(failed, MAX_DOUBLINGS));
    if (context.isPrompt()) {
      return failed <= 1 ? 0 : Math.min(LIST_SPREAD_NANOS, doubledNanos);
    }
    long spreadNanos = FOLLOW_SPREAD_NANOS;
    // A program waits for its first state, and the starts of its processes are already spread.
    long emptyNanos = waits == 1 ? 0 : EMPTY_SPREAD_NANOS;
    DefaultReplicaView served = context.publisher().served();
    if (startup.isWaiting() && (served == null || served.source() == ReplicaSource.DISK_COPY)) {
      // The program is waiting, and this costs the store no more than a start without the file.
      spreadNanos = emptyNanos;
    } else if (base == null) {
      spreadNanos = served == null ? emptyNanos : LIST_SPREAD_NANOS;
    }
    return failed <= 1
        ? spreadNanos
        : Math.min(MAX_SPREAD_NANOS, Math.max(spreadNanos, doubledNanos));
  }

  private void watch() {
    if (closed) {
      return;
    }
    DefaultReplicaView behind = base;
    history =
        behind == null
            ? history.orLater()
            : context.epochs().resuming(behind.clusterId(), behind.epoch());
    CacheStreams.Stream stream = streams.join(history, context.isPrompt());
    WatchBuilder plan = context.selection().watch(stream.watches).progressEvery(progress);
    if (behind == null) {
      plan.fromInitialState();
    } else {
      plan.from(behind.revision() + 1);
    }
    if (name != null) {
      plan.named(name);
    }
    WatchApplier next = new WatchApplier(context, this, stream, behind, name != null);
    follower = next;
    Watch started = plan.start(next);
    watch = started;
    if (closed) {
      started.close();
    }
  }

  /** The watch has caught up, and has offered that state. */
  void isHealthy() {
    failures.set(0);
    startup.storeResponded();
    startup.end();
    context.publisher().afterOffers(this::caughtUp);
  }

  private void caughtUp() {
    DefaultReplicaView served = context.publisher().served();
    if (copyWriter != null && served != null) {
      copyWriter.confirmed(served);
    }
  }

  /** Called when a watch has ended and delivered all its events. */
  void isOver(WatchApplier which, WatchStatus status) {
    steps.post(() -> {
      if (which == follower && !closed) {
        proceed(which, status);
      }
    });
  }

  private void proceed(WatchApplier over, WatchStatus status) {
    Throwable cause = status.cause().orElse(null);
    if (cause == null) {
      return;
    }
    context.problems().begin(About.STORE, String.valueOf(cause));
    if (!(cause instanceof CompactedException || cause instanceof WrongEpochException)) {
      report(cause, true);
    }
    invalidFilter =
        cause instanceof InvalidRequestException invalid && context.selection().isFiltered()
            ? invalid
            : null;
    if (invalidFilter != null && context.publisher().served() == null) {
      context.publisher().signal();
    }
    DefaultReplicaView last = over.seen();
    failures.incrementAndGet();
    // A watch retries an unavailable store by itself, so only a response ends it.
    startup.storeResponded();
    if (cause instanceof ForbiddenException) {
      startup.end();
    }
    if (cause instanceof FencedException) {
      // Another process uses the name now. This replica continues without reports, because the data
      // matter more.
      context.problems().begin(About.REPORTS, "another process uses the watcher name " + name);
      name = null;
      base = last;
    } else if (cause instanceof CompactedException compacted && last != null) {
      long floor = compacted.floor();
      base = aside(header -> isNewer(header, last) && header.revision() >= floor);
    } else if (cause instanceof WrongEpochException) {
      base = failures.get() > 1 ? null : aside(header -> isLaterEpoch(header, last));
    } else if (!(cause instanceof ForbiddenException)) {
      // The facts, or the way in which they were requested, cannot be trusted any more.
      base = null;
    } else {
      // A rejection costs the store little, and a grant should not take minutes to have an effect.
      failures.updateAndGet(count -> Math.min(count, MAX_FORBIDDEN_DOUBLINGS));
      base = last;
    }
    follow();
  }

  private void report(Throwable cause, boolean isRefusal) {
    Optional.ofNullable(observer).ifPresent(it -> it.onTrouble(cause, isRefusal));
  }

  /** Returns a snapshot that stays hidden from readers until a node has started a watch from it. */
  private @Nullable DefaultReplicaView aside(Predicate<SnapshotHeader> wanted) {
    context.problems().search();
    return published.newest(wanted, view -> Optional.empty()).orElse(null);
  }

  private boolean isLaterEpoch(SnapshotHeader header, @Nullable DefaultReplicaView than) {
    return than != null
        && header.clusterId().equals(than.clusterId())
        && !context.epochs().isOtherCluster(header.clusterId())
        && header.epoch() > than.epoch();
  }

  /** Requests a progress notification, for when no selected fact changes. */
  void requestProgress() {
    steps.post(() -> {
      Watch last = watch;
      if (last != null) {
        last.requestProgress();
      }
    });
  }

  /** Ends the watch and begins no other one. */
  void close() {
    closed = true;
    Optional.ofNullable(watch).ifPresent(Watch::close);
  }

  /**
   * Applies the events of one watch, and offers each complete state to {@link ViewPublisher}. A
   * state from a file is offered only after a node has started the watch from it. So readers never
   * go back to an older state, or to that of another cluster.
   */
  static final class WatchApplier implements FreshnessListener, AwaitedListener {
    private final ReplicaContext context;
    private final ReplicaSync sync;
    private final CacheStreams.Stream stream;
    private final boolean named;
    private final boolean acceptsOldState;
    private FactTable.Loader first = new FactTable.Loader();
    private long firstNanos;
    private @Nullable DefaultReplicaView seen;
    // Ahead of the published state while a revision arrives in several parts.
    private FactTable facts;
    private @Nullable Watch watch;
    private boolean shown;
    private boolean healthy;

    /**
     * Applies one watch.
     *
     * @param base the state after which the watch begins; null if it begins with all facts
     * @param named whether the watch can send reports
     */
    WatchApplier(
        ReplicaContext context,
        ReplicaSync sync,
        CacheStreams.Stream stream,
        @Nullable DefaultReplicaView base,
        boolean named) {
      this.context = context;
      this.sync = sync;
      this.stream = stream;
      this.named = named;
      this.acceptsOldState =
          !context.isPrompt()
              && !context.publisher().isDeferring()
              && context.publisher().served() == null;
      this.seen = base;
      this.facts = base == null ? FactTable.EMPTY : base.facts();
    }

    /** The newest complete state; null before the first. Call this when the watch is over. */
    @Nullable DefaultReplicaView seen() {
      return seen;
    }

    @Override
    public boolean isAwaited() {
      return sync.callers.get() > 0;
    }

    @Override
    public void onStart(Watch started) {
      watch = started;
    }

    /**
     * Not for informers, and never in place of a state that readers have seen, which may be newer.
     */
    @Override
    public boolean acceptsOldState() {
      return acceptsOldState;
    }

    @Override
    public void onListingAt(long nanoTime) {
      firstNanos = nanoTime;
    }

    @Override
    public void onInitial(WatchInitial page) {
      if (page.first()) {
        first = new FactTable.Loader();
      }
      for (Fact<byte[]> fact : page.facts()) {
        if (context.selection().has(fact.key().utf8())) {
          first.add(context.slim().of(fact));
        }
      }
      page.undecided().forEach(first::add);
      context.limit().check(first.bytes());
      if (page.last()) {
        facts = first.table();
        first = new FactTable.Loader();
        sync.removals.relisted();
        DefaultReplicaView served = context.publisher().served();
        if (served != null) {
          facts = facts.keepingUndecidedOf(served.facts());
          sync.skipped.forEach(one -> one.relisted(served.facts(), facts, page.revision()));
        }
        show(context.listed(stream.epochs.known(), page.revision(), facts, firstNanos));
      }
    }

    @Override
    public void onBatch(WatchBatch batch) {
      batch.events().forEach(sync.traces::add);
      List<WatchEvent> events =
          batch.events().stream()
              .filter(event -> context.selection().has(event.key().utf8()))
              .map(event ->
                  event.fact().isEmpty()
                      ? event
                      : new WatchEvent(
                          event.type(),
                          event.key(),
                          event.revision(),
                          event.fact().map(context.slim()::of),
                          event.previous()))
              .toList();
      if (!events.isEmpty()) {
        long epoch = stream.epochs.known().header().getEpoch();
        events.forEach(event -> sync.removals.add(event, epoch));
        sync.skipped.forEach(one -> one.applying(facts, events));
        facts = facts.with(events);
        context.limit().check(facts.bytes());
      }
      if (!batch.partial()) {
        through(batch.revision());
      }
    }

    @Override
    public void onProgress(WatchProgress notification) {
      through(notification.revision());
    }

    private void through(long revision) {
      DefaultReplicaView before = seen;
      if (before == null) {
        throw new IllegalStateException("received changes before the initial state");
      }
      show(before.after(revision, stream.epochs.known().storeTimeMillis(), facts));
    }

    private void show(DefaultReplicaView view) {
      seen = view;
      if (!shown) {
        sync.startup.storeResponded();
      }
      shown = true;
      if (sync.admit(this)) {
        context.publisher().offer(view, named ? watch : null);
      }
    }

    @Override
    public void onPresentAt(long nanoTime) {
      DefaultReplicaView newest = seen;
      if (newest == null) {
        return;
      }
      newest.presentAt(nanoTime);
      if (!shown) {
        show(newest);
      }
      if (!healthy) {
        healthy = true;
        sync.isHealthy();
      }
    }

    @Override
    public void onStatus(WatchStatus status) {
      switch (status.state()) {
        case CONNECTING -> {
          // The next call brings the state.
        }
        case CATCHING_UP -> sync.invalidFilter = null;
        case LIVE -> {
          sync.invalidFilter = null;
          context.problems().end(About.STORE);
        }
        case RECONNECTING -> {
          String why = status.cause().map(Throwable::getMessage).orElse("no node");
          context.problems().begin(About.STORE, why);
          status.cause().ifPresent(cause -> sync.report(cause, false));
          sync.startup.endAfter(Startup.AFTER_FAILURE_NANOS);
        }
        case COMPACTED, CLOSED, FAILED -> {
          stream.leave(status.cause().orElse(null) instanceof WrongEpochException);
          sync.isOver(this, status);
        }
      }
    }

    @Override
    public void onReportRefused(SteleException reason) {
      context.problems().begin(About.REPORTS, "a report was rejected: " + reason.getMessage());
    }
  }
}
