// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.controller;

import dev.stele.client.Fact;
import dev.stele.client.Facts;
import dev.stele.client.Leases;
import dev.stele.client.controller.Controller;
import dev.stele.client.controller.Effect.Seen;
import dev.stele.client.controller.Elector.ElectorState;
import dev.stele.client.controller.Elector.ElectorStatus;
import dev.stele.client.controller.Problem;
import dev.stele.client.controller.Term;
import dev.stele.client.error.UnavailableException;
import dev.stele.client.informer.Change;
import dev.stele.client.internal.background.ApplicationCode;
import dev.stele.client.internal.background.BackgroundSteps;
import dev.stele.client.internal.call.ClientFuture;
import dev.stele.client.internal.concurrent.Scheduler;
import dev.stele.client.internal.controller.Controllers.Parts;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * A controller. Its informer always runs, so that a standby is ready, and it runs a term whenever
 * this process may act. Thread-safe.
 */
final class DefaultController<T> implements Controller, Closer.Participant {
  private static final long CONTROL_KIND_NANOS = TimeUnit.SECONDS.toNanos(5);

  /** Hung reconciliations have been interrupted by then, and still occupy all threads. */
  private static final long BUSY_NANOS = Task.HUNG_NANOS * 3 / 2;

  private final ControllerContext<T> context;
  private final Closer closer;
  private final BackgroundSteps steps;
  private final Runs runs;
  private volatile @Nullable ControllerTerm<T> term;
  private volatile long heard;
  private volatile boolean closed;

  /** What decides when the controller may act. */
  interface Runs {
    void begin();

    ElectorStatus status();

    CacheHealth cache();

    boolean isReady();

    List<Problem> problems();

    /** Completes once all passes have returned, and the lease is released if there is one. */
    CompletableFuture<?> stop();

    void interrupt();

    default void resign(boolean release) {}
  }

  /** Creates the strategy that starts the terms of {@code controller}. */
  interface RunsFactory {
    Runs of(DefaultController<?> controller);
  }

  DefaultController(ControllerContext<T> context, RunsFactory runs, Closer closer) {
    this.closer = closer;
    this.context = context;
    this.steps = new BackgroundSteps(context.owner(), context.time());
    this.runs = runs.of(this);
  }

  void begin() {
    context.informer().listen(this::changed);
    runs.begin();
    if (context.spec().sources().selects(ControlKind.KIND)) {
      context.time().schedule(CONTROL_KIND_NANOS, this::keepControlKind);
    }
  }

  /**
   * The cache cannot load without the kind, which may be missing after an outage at startup or a
   * restore.
   */
  @SuppressWarnings("FutureReturnValueIgnored") // its result leads to the next step
  private void keepControlKind() {
    if (closed) {
      return;
    }
    CompletableFuture<?> made =
        isCacheFine()
            ? ClientFuture.completed(true)
            : steps.retry(
                ControlKind.STEP,
                () -> ControlKind.ensure(context.facts()),
                failure -> closed || isCacheFine());
    made.whenComplete(
        (done, failure) -> context.time().schedule(CONTROL_KIND_NANOS, this::keepControlKind));
  }

  private boolean isCacheFine() {
    return context.informer().status().trouble().isEmpty();
  }

  private void changed(List<Change> changes) {
    long newest = heard;
    for (Change change : changes) {
      newest = Math.max(newest, change.after().map(Fact::modRevision).orElse(0L));
    }
    heard = newest;
    ControllerTerm<T> now = term;
    if (now != null) {
      now.changed(changes);
    }
  }

  private CompletableFuture<?> begin(Mandate mandate) {
    ControllerTerm<T> next = new ControllerTerm<>(context, mandate, () -> heard);
    term = next;
    return next.begin();
  }

  /** Begins no more passes. */
  private void end(boolean interrupt) {
    ControllerTerm<T> now = term;
    if (now != null) {
      now.end(null, interrupt);
    }
  }

  private Optional<String> termObstacle() {
    ControllerTerm<T> now = term;
    return Optional.ofNullable(now)
        .flatMap(ControllerTerm::obstacle)
        .or(() -> context.threads().obstacle(context.time().nanoTime(), BUSY_NANOS));
  }

  @Override
  public ControllerStatus status() {
    ControllerTerm<T> now = term;
    List<Problem> problems = new ArrayList<>();
    if (!closed) {
      runs.cache().problem().ifPresent(problems::add);
      problems.addAll(steps.problems());
    }
    problems.addAll(runs.problems());
    problems.addAll(now == null ? List.of() : now.problems());
    return new ControllerStatus(
        runs.status(),
        cacheAge(),
        now == null ? 0 : now.changes(),
        now == null ? 0 : now.bulk(),
        now == null ? 0 : now.running(),
        now == null ? List.of() : now.failing(),
        now == null ? List.of() : now.stuck(),
        runs.isReady(),
        problems);
  }

  /** Entries that the current term keeps for keys. */
  int remembered() {
    ControllerTerm<T> now = term;
    return now == null ? 0 : now.remembered();
  }

  private Optional<Duration> cacheAge() {
    try {
      return Optional.of(context.informer().view().age());
    } catch (UnavailableException nothingYet) {
      return Optional.empty();
    }
  }

  @Override
  public void wake(String name, long atLeast) {
    if (!context.spec().sources().isOurs(name)) {
      throw new IllegalArgumentException(
          "the controller " + context.spec().name() + " does not select the key " + name);
    }
    ControllerTerm<T> now = term;
    if (now != null) {
      now.wake(name, atLeast);
    }
  }

  @Override
  public boolean settle(String name, String action, Seen seen) throws InterruptedException {
    if (seen == Seen.UNKNOWN) {
      throw new IllegalArgumentException(
          "an effect must be settled as DONE or NOT_DONE, not UNKNOWN");
    }
    EffectLog log = context.spec().effects().orElseThrow(DefaultPass::noEffects);
    return context.threads().await(log.settle(context.facts(), name, action, seen));
  }

  @Override
  public void close() {
    closer.close(this);
  }

  @Override
  public void interrupt() {
    runs.interrupt();
  }

  @Override
  public void resign(boolean release) {
    runs.resign(release);
  }

  @Override
  public WorkThreads threads() {
    return context.threads();
  }

  /** Passes in flight keep the view that they have. */
  @Override
  public CompletableFuture<?> stop() {
    closed = true;
    CompletableFuture<?> stopped = runs.stop();
    context.informer().close();
    return stopped;
  }

  /** Leader-elected mode: one process at a time, and a term lasts as long as its lease. */
  static final class Elected implements Runs, Campaign.Office {
    private final DefaultController<?> controller;
    private final Leases leases;
    private final CacheHealth cache;
    private final Campaign campaign;

    Elected(
        DefaultController<?> controller,
        Facts facts,
        Leases leases,
        Duration ttl,
        Parts parts,
        Scheduler watchdog) {
      ControllerContext<?> context = controller.context;
      this.controller = controller;
      this.leases = leases;
      this.cache = new CacheHealth(context.informer(), CacheHealth.MAX_AGE);
      Campaign.Seat seat =
          new Campaign.Seat(
              context.owner(),
              "controllers/" + context.spec().name(),
              ttl,
              context.threads(),
              watchdog);
      this.campaign = new Campaign(leases, facts, context.time(), seat, parts.office(this));
    }

    @Override
    @SuppressWarnings("FutureReturnValueIgnored") // the campaign also checks regularly
    public void begin() {
      campaign.begin();
      controller.context.informer().atLeast(0).thenRun(campaign::check);
    }

    @Override
    public CompletableFuture<?> begin(Term next) {
      return controller.begin(new Mandate.OfLease(next, leases, cache));
    }

    @Override
    public void end(boolean interrupt) {
      controller.end(interrupt);
    }

    @Override
    public Optional<String> obstacle() {
      return controller.closed ? Optional.empty() : cache.obstacle().or(controller::termObstacle);
    }

    @Override
    public ElectorStatus status() {
      return campaign.status();
    }

    @Override
    public CacheHealth cache() {
      return cache;
    }

    @Override
    public boolean isReady() {
      return campaign.isReady();
    }

    @Override
    public List<Problem> problems() {
      return campaign.problems();
    }

    @Override
    public CompletableFuture<?> stop() {
      return campaign.stop();
    }

    @Override
    public void interrupt() {
      campaign.interrupt();
    }

    @Override
    public void resign(boolean release) {
      campaign.resign(release);
    }
  }

  /** Every process runs independently: one term, and a new one after each restore of the store. */
  static final class Everywhere implements Runs {
    private static final String STEP = "reconcile";

    private final DefaultController<?> controller;
    private final CacheHealth cache;
    private final Mandate mandate;
    private final CompletableFuture<@Nullable Void> stopped = new ClientFuture<>();
    private boolean inTerm;
    private long terms;
    private boolean closing;

    Everywhere(DefaultController<?> controller, Facts facts, Duration maxAge) {
      this.controller = controller;
      this.cache = new CacheHealth(controller.context.informer(), maxAge);
      this.mandate = new Mandate.OfEachProcess(facts, cache);
    }

    @Override
    @SuppressWarnings("FutureReturnValueIgnored") // its result leads to the next term
    public void begin() {
      long number;
      synchronized (this) {
        if (closing) {
          return;
        }
        inTerm = true;
        number = ++terms;
      }
      controller.context.time().schedule(Campaign.CAMPAIGN_PAUSE_NANOS, () -> lasted(number));
      controller.begin(mandate).whenComplete((done, failure) -> over(failure));
      if (isClosing()) {
        controller.end(false);
      }
    }

    private synchronized boolean isClosing() {
      return closing;
    }

    private void lasted(long number) {
      synchronized (this) {
        if (!inTerm || number != terms) {
          return;
        }
      }
      controller.steps.succeeded(STEP);
    }

    private void over(@Nullable Throwable failure) {
      synchronized (this) {
        inTerm = false;
      }
      if (isClosing()) {
        stopped.complete(null);
        return;
      }
      BackgroundSteps steps = controller.steps;
      int failures = failure == null ? 1 : steps.failed(STEP, ApplicationCode.unwrap(failure));
      long delay =
          steps.backoffNanos(failures, Campaign.FIRST_PAUSE_NANOS, Campaign.CAMPAIGN_PAUSE_NANOS);
      controller.context.time().schedule(delay, this::begin);
    }

    @Override
    public ElectorStatus status() {
      if (isClosing()) {
        return new ElectorStatus(ElectorState.CLOSED, OptionalLong.empty(), Optional.empty());
      }
      Optional<String> trouble =
          cache
              .obstacle()
              .or(controller::termObstacle)
              .or(() -> controller.steps.problems().stream().findFirst().map(Problem::toString));
      return new ElectorStatus(ElectorState.LEADING, OptionalLong.empty(), trouble);
    }

    @Override
    public CacheHealth cache() {
      return cache;
    }

    @Override
    public boolean isReady() {
      synchronized (this) {
        if (closing || !inTerm) {
          return false;
        }
      }
      return mandate.allows() && controller.termObstacle().isEmpty();
    }

    @Override
    public List<Problem> problems() {
      return List.of();
    }

    @Override
    public CompletableFuture<?> stop() {
      boolean idle;
      synchronized (this) {
        closing = true;
        idle = !inTerm;
      }
      if (idle) {
        stopped.complete(null);
      } else {
        controller.end(false);
        controller.context.time().schedule(Campaign.DRAIN_NANOS, () -> controller.end(true));
      }
      return stopped.copy();
    }

    @Override
    public void interrupt() {
      controller.end(true);
    }
  }
}
