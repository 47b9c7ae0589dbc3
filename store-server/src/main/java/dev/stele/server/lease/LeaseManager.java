// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.lease;

import dev.stele.server.common.ChangeQueue;
import dev.stele.server.common.WorkerThread;
import dev.stele.server.core.auth.Principal;
import dev.stele.server.core.command.CallerCommand;
import dev.stele.server.core.command.Command;
import dev.stele.server.core.kind.Leases;
import dev.stele.server.core.kind.SessionTag;
import dev.stele.server.core.model.Change;
import dev.stele.server.core.model.Fact;
import dev.stele.server.core.model.LeaseRef;
import dev.stele.server.core.model.Limits;
import dev.stele.server.core.model.Reason;
import dev.stele.server.port.CommandLog;
import dev.stele.server.port.CommandLog.Origin;
import dev.stele.server.port.CommandLog.Proposal;
import dev.stele.server.port.FaultPolicy;
import dev.stele.server.port.Leadership;
import dev.stele.server.port.Leadership.Confirmer;
import dev.stele.server.port.Leadership.Confirmer.Confirmation;
import dev.stele.server.port.StateStore;
import dev.stele.server.port.Ticker;
import dev.stele.server.port.Vote;
import io.micrometer.core.instrument.Counter;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The leases of a node. One thread runs a {@link Lessor}, and other threads reach it through a
 * mailbox. The manager runs on every node, but only the leader runs lease timers.
 *
 * <p>The mailbox is bounded by the sources of its events. There are at most {@link #MAX_RENEWALS}
 * pending renewals and {@link #MAX_WAITERS_ALL} pending waits, with up to three events each
 * (arrival, cancellation, end of the turn). The other events are the outcomes of the Lessor's own
 * proposals, which are also limited, and at most one for each acquisition and release. Changes of
 * leases come through a {@link ChangeQueue}.
 */
public final class LeaseManager implements LeaseRequests, AutoCloseable {
  /** The maximum number of pending renewals: one per lease. */
  static final int MAX_RENEWALS = (int) Limits.LEASES_MAX;

  /**
   * The cap on the reported time already waited. Callers supply that value, and it determines their
   * queue order.
   */
  private static final long LONGEST_WAITED_NANOS = Duration.ofDays(1).toNanos();

  /** How often a thread without timers checks the leadership, in addition to being notified. */
  private static final long IDLE_NANOS = Duration.ofSeconds(1).toNanos();

  private static final Renewal TOO_MANY =
      new Renewal.NotConfirmed(Reason.OVERLOADED, "too many lease renewals are queued");

  private final Setup setup;
  private final Lessor lessor;
  private final LeaseMetrics metrics;
  private final Queue<Runnable> mailbox = new ConcurrentLinkedQueue<>();
  private final AtomicInteger renewals = new AtomicInteger();
  private final AtomicInteger waiters = new AtomicInteger();
  private final WorkerThread thread;

  /**
   * Held while the Lessor is called: by the lease thread, by {@link #tryHere}, and after the lease
   * thread exits, by threads with late events.
   */
  private final ReentrantLock turn = new ReentrantLock();

  private volatile boolean ended;
  private volatile boolean idle;

  /**
   * What the leases need from the rest of the node.
   *
   * @param feed must exist before the first entry is applied
   * @param log for ends and checkpoints of leases
   * @param confirmations of this node's leadership; they must arrive only after {@code feed} has
   *     received everything that was committed by then
   */
  public record Setup(
      ChangeQueue feed,
      CommandLog log,
      Leadership leadership,
      Confirmer confirmations,
      StateStore store,
      Ticker ticker,
      FaultPolicy faults,
      MeterRegistry meters) {}

  /** Makes a manager without a thread, for tests that call {@link #step} themselves. */
  LeaseManager(Setup setup) {
    this.setup = setup;
    metrics = new LeaseMetrics(setup.meters(), this::held, waiters::get);
    lessor =
        new Lessor(
            new Effects(),
            setup.leadership(),
            setup.ticker(),
            new StoredLeases(setup.store()),
            LeaseTimings.STANDARD,
            metrics);
    thread = new WorkerThread("stele-leases", this::work, this::failed, "the lease manager failed");
    setup.feed().open(this::leasesChanged);
    setup.leadership().onElected(thread::wake);
  }

  /**
   * Starts the lease manager of a node. The timers start as soon as this node is the leader and
   * ready.
   *
   * <p>Close it before the store. Close it before consensus too, so that waiting callers still
   * learn why their wait ends.
   */
  public static LeaseManager start(Setup setup) {
    LeaseManager manager = new LeaseManager(setup);
    manager.thread.start();
    return manager;
  }

  @Override
  public CompletableFuture<Renewal> renew(LeaseRef lease, Optional<Vote> vote, long deadlineNanos) {
    if (renewals.incrementAndGet() > MAX_RENEWALS) {
      renewals.decrementAndGet();
      metrics.answered(TOO_MANY);
      return CompletableFuture.completedFuture(TOO_MANY);
    }
    PendingRenewal renewal = new PendingRenewal(lease, vote, deadlineNanos);
    submit(() -> lessor.renew(renewal));
    return renewal;
  }

  @Override
  public CompletableFuture<Turn> awaitTurn(
      String name, Optional<SessionTag> tag, long waitedNanos, long deadlineNanos) {
    if (waiters.incrementAndGet() > MAX_WAITERS_ALL) {
      waiters.decrementAndGet();
      return CompletableFuture.completedFuture(new Turn.Full());
    }
    long waited = Math.max(0, Math.min(LONGEST_WAITED_NANOS, waitedNanos));
    Waiter waiter = new Waiter(name, tag, setup.ticker().nanos() - waited, deadlineNanos);
    submit(() -> lessor.join(waiter));
    CompletableFuture<Turn> unused =
        waiter.whenComplete((given, cancelled) -> {
          if (cancelled != null) {
            submit(() -> lessor.leave(waiter));
          }
        });
    return waiter;
  }

  @Override
  public Optional<Turn.Yours> tryTurn(String name, Optional<SessionTag> tag, long deadlineNanos) {
    Waiter waiter = new Waiter(name, tag, setup.ticker().nanos(), deadlineNanos);
    tryHere(() -> {
      waiters.incrementAndGet();
      if (!lessor.joinIfFree(waiter)) {
        waiters.decrementAndGet();
      }
    });
    return waiter.getNow(null) instanceof Turn.Yours yours ? Optional.of(yours) : Optional.empty();
  }

  @Override
  public void releasing(LeaseRef lease, Origin origin) {
    Runnable event = () -> lessor.releasing(lease, origin);
    if (waiters(lease.name()) > 0 && !tryHere(event)) {
      submit(event);
    }
  }

  /**
   * Runs {@code event} on this thread, unless that would block or overtake another event. This
   * saves a handoff to the lease thread.
   */
  private boolean tryHere(Runnable event) {
    if (turn.isHeldByCurrentThread() || !turn.tryLock()) {
      return false;
    }
    try {
      boolean isNext = mailbox.isEmpty() && setup.feed().isEmpty();
      if (isNext) {
        event.run();
      }
      return isNext;
    } finally {
      turn.unlock();
    }
  }

  @Override
  public OptionalLong remainingMillis(LeaseRef lease) {
    return lessor.remainingMillis(lease);
  }

  @Override
  public OptionalLong token(String name) {
    return lessor.token(name);
  }

  @Override
  public int heldBy(String caller, String... except) {
    return lessor.heldBy(caller, except);
  }

  @Override
  public void whenCounted(Runnable action) {
    submit(action);
  }

  @Override
  public int waiters(String name) {
    return lessor.waiters(name);
  }

  private int held() {
    return lessor.held();
  }

  /**
   * Stops the thread. All waiting callers, and all later ones, get the response that this node is
   * not the leader.
   */
  @Override
  public void close() {
    thread.close();
    end();
  }

  private void submit(Runnable event) {
    mailbox.add(event);
    thread.wake();
    if (ended) {
      // The thread may have ended before it saw this event.
      end();
    }
  }

  /** A follower only discards changes, so it lets them accumulate for a scan interval. */
  private void leasesChanged() {
    if (idle || setup.leadership().role() == Leadership.Role.LEADER) {
      thread.wake();
    }
  }

  private long work() {
    turn.lock();
    try {
      boolean quiet = setup.feed().isEmpty();
      step();
      idle = quiet && lessor.sleepIfIdle();
      return idle ? IDLE_NANOS : lessor.restNanos();
    } finally {
      turn.unlock();
    }
  }

  private void failed(String what, Throwable cause) {
    try {
      setup.faults().fatal(what, cause);
    } finally {
      end();
    }
  }

  /** Handles all events so far, and lets the Lessor do what is due. */
  void step() {
    turn.lock();
    try {
      // Only the events that are there now, so that new ones can't delay leases that are due.
      int count = mailbox.size();
      for (int i = 0; i < count; i++) {
        notifyNext();
      }
      drainChanges();
      lessor.tick();
    } finally {
      turn.unlock();
    }
  }

  /**
   * Handles changes before each event. If an event is about a change that was applied, the Lessor
   * must know that change.
   */
  private void notifyNext() {
    Runnable event = mailbox.poll();
    if (event != null) {
      drainChanges();
      event.run();
    }
  }

  private void drainChanges() {
    List<Change> changes = new ArrayList<>(0);
    boolean missed = setup.feed().drainTo(changes::add);
    if (!changes.isEmpty()) {
      lessor.changed(changes);
    }
    if (missed) {
      lessor.missed();
    }
  }

  private void end() {
    turn.lock();
    try {
      lessor.close();
      ended = true;
      for (Runnable event = mailbox.poll(); event != null; event = mailbox.poll()) {
        event.run();
      }
    } finally {
      turn.unlock();
    }
  }

  /** Connects the Lessor with the rest of the node. */
  private final class Effects implements LeaseEffects {
    @Override
    public void propose(Command command, long deadlineNanos, Consumer<Proposal> outcome) {
      CompletableFuture<Void> unused =
          setup
              .log()
              .propose(
                  CallerCommand.of(Principal.STORE, command, setup.store().meta()), deadlineNanos)
              .thenAccept(proposal -> submit(() -> outcome.accept(proposal)));
    }

    @Override
    public void confirm(long deadlineNanos, Consumer<Confirmation> outcome) {
      CompletableFuture<Void> unused =
          setup
              .confirmations()
              .confirm(deadlineNanos)
              .thenAccept(confirmation -> submit(() -> outcome.accept(confirmation)));
    }

    @Override
    public void confirmByVote(Vote vote, long deadlineNanos, Consumer<Confirmation> outcome) {
      CompletableFuture<Void> unused =
          setup
              .confirmations()
              .confirmByVote(vote, deadlineNanos)
              .thenAccept(confirmation -> submit(() -> outcome.accept(confirmation)));
    }

    @Override
    public void answer(PendingRenewal renewal, Renewal answer) {
      renewals.decrementAndGet();
      metrics.answered(answer);
      renewal.complete(answer);
    }

    @Override
    public boolean answer(Waiter waiter, Turn answer) {
      waiters.decrementAndGet();
      return waiter.complete(answer);
    }

    @Override
    public void later(Runnable event) {
      submit(event);
    }
  }

  /** Reads the held leases from the store. */
  static final class StoredLeases implements LeaseSource {
    private final StateStore store;

    StoredLeases(StateStore store) {
      this.store = store;
    }

    @Override
    public long load(Consumer<Holding> visitor) {
      try (StateStore.Snapshot snapshot = store.snapshot()) {
        snapshot.scanFacts(
            Leases.ALL,
            row -> {
              if (row instanceof Fact fact) {
                visitor.accept(holding(fact, snapshot));
              }
              return true;
            });
        return snapshot.meta().revision();
      }
    }

    @Override
    public long boundFacts(String name) {
      try (StateStore.Snapshot snapshot = store.snapshot()) {
        return snapshot.leaseState(name).boundFacts();
      }
    }

    private static Holding holding(Fact fact, StateStore.Snapshot snapshot) {
      String name = fact.key().name();
      return new Holding(
          name,
          fact.modRevision(),
          Leases.record(fact).ttlMillis(),
          snapshot.leaseState(name).checkpointMillis(),
          fact.by());
    }
  }

  /** Metrics and log lines about a node's leases. */
  static final class LeaseMetrics implements LeaseNotes {
    private static final Logger LOG = LoggerFactory.getLogger(Lessor.class);

    private final Map<Loss, Counter> lost = new EnumMap<>(Loss.class);
    private final Counter renewed;
    private final Counter refused;
    private final Counter notConfirmed;

    /**
     * @param held the number of leases whose expiry this node tracks
     * @param waiters the number of callers that wait here for a lease
     */
    LeaseMetrics(MeterRegistry meters, Supplier<Number> held, Supplier<Number> waiters) {
      Gauge.builder("stele.leases", held)
          .description("Leases that are held; 0 except on the leader")
          .register(meters);
      Gauge.builder("stele.lease.waiters", waiters)
          .description("Requests waiting for a lease; leader only")
          .register(meters);
      for (Loss loss : Loss.values()) {
        lost.put(
            loss,
            Counter.builder("stele.leases.lost")
                .description("Leases that expired or were released; leader only")
                .tag("reason", loss.name())
                .register(meters));
      }
      renewed = renewals(meters, "renewed");
      refused = renewals(meters, "lost");
      notConfirmed = renewals(meters, "not_confirmed");
    }

    private static Counter renewals(MeterRegistry meters, String outcome) {
      return Counter.builder("stele.renewals")
          .description("Lease renewals")
          .tag("outcome", outcome)
          .register(meters);
    }

    void answered(Renewal answer) {
      switch (answer) {
        case Renewal.Renewed _ -> renewed.increment();
        case Renewal.Lost _ -> refused.increment();
        case Renewal.NotConfirmed _ -> notConfirmed.increment();
      }
    }

    @Override
    public void began(long term, int leases) {
      LOG.atInfo()
          .addKeyValue("term", term)
          .addKeyValue("leases", leases)
          .log("started tracking lease expiry as the leader");
    }

    @Override
    public void ended(long term) {
      LOG.atInfo()
          .addKeyValue("term", term)
          .log("stopped tracking lease expiry: no longer the leader");
    }

    @Override
    public void lost(LeaseRef lease, Loss loss) {
      lost.get(loss).increment();
      // A busy lock is released thousands of times per second.
      (loss == Loss.RELEASED ? LOG.atDebug() : LOG.atInfo())
          .addKeyValue("lease", lease.name())
          .addKeyValue("token", lease.token())
          .addKeyValue("reason", loss.name().toLowerCase(Locale.ROOT))
          .log("lease {} ended: {}", lease.name(), loss.name().toLowerCase(Locale.ROOT));
    }

    @Override
    public void stalled(Duration stall) {
      LOG.atWarn()
          .addKeyValue("millis", stall.toMillis())
          .log(
              "this node was paused for {} ms; all leases are extended by that time",
              stall.toMillis());
    }

    @Override
    public void endUnknown(LeaseRef lease, String message) {
      LOG.atWarn()
          .addKeyValue("lease", lease.name())
          .addKeyValue("token", lease.token())
          .addKeyValue("why", message)
          .log("unknown whether lease {} has ended: {}", lease.name(), message);
    }
  }
}
