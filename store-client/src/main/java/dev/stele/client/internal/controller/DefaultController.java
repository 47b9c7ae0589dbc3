// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.controller;

import com.google.protobuf.ByteString;
import dev.stele.client.Facts;
import dev.stele.client.LeaseInfo;
import dev.stele.client.LeaseOptions;
import dev.stele.client.Leases;
import dev.stele.client.controller.Controller;
import dev.stele.client.controller.Effect.Seen;
import dev.stele.client.controller.Elector.ElectorState;
import dev.stele.client.controller.Elector.ElectorStatus;
import dev.stele.client.controller.Problem;
import dev.stele.client.controller.ShardStatus;
import dev.stele.client.controller.Term;
import dev.stele.client.error.ForbiddenException;
import dev.stele.client.error.UnavailableException;
import dev.stele.client.internal.background.ApplicationCode;
import dev.stele.client.internal.background.BackgroundSteps;
import dev.stele.client.internal.call.ClientFuture;
import dev.stele.client.internal.life.Effects;
import dev.stele.client.internal.life.LifeKey;
import dev.stele.client.internal.life.LifeSpec;
import dev.stele.client.internal.replica.Informers;
import dev.stele.client.replica.ReplicaStatus.State;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.function.ToIntFunction;
import org.jspecify.annotations.Nullable;

/**
 * A controller. Its informer always runs, so that a standby is ready, and it runs a term whenever
 * this process may act. Thread-safe.
 */
final class DefaultController<T> extends Component implements Controller {
  private static final long CONTROL_KIND_NANOS = TimeUnit.SECONDS.toNanos(5);
  private static final long CATCH_UP_NANOS = TimeUnit.SECONDS.toNanos(5);

  /** Hung reconciliations have been interrupted by then, and still occupy all threads. */
  private static final long BUSY_NANOS = Task.HUNG_NANOS * 3 / 2;

  private final ControllerContext<T> context;

  private final BackgroundSteps steps;
  private final Runs runs;
  private final KeyFeed feed;
  private final WorkerSlots slots;

  /** The term of each shard, until its reconciliations have returned. */
  private final Map<Integer, ControllerTerm<T>> terms = new ConcurrentSkipListMap<>();

  /** What decides when the controller may act. */
  interface Runs extends Activity {
    void begin();

    ElectorStatus status();

    CacheHealth cache();

    boolean isReady();

    List<Problem> problems();

    default Optional<ShardStatus> shards() {
      return Optional.empty();
    }
  }

  /** Creates the strategy that starts the terms of {@code controller}. */
  interface RunsFactory {
    Runs of(DefaultController<?> controller);
  }

  DefaultController(ControllerContext<T> context, RunsFactory runs, Closer closer) {
    super(closer, context.threads(), context.informer());
    this.context = context;
    this.steps = new BackgroundSteps(context.owner(), context.time());
    this.feed = new KeyFeed(context);
    this.slots = new WorkerSlots(context.spec().workers());
    this.runs = runs.of(this);
  }

  void begin() {
    Informers.includeSkipped(
        context.informer().listen((Informers.ReadOnlyListener) feed::changed), feed::missed);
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
    if (isClosed()) {
      return;
    }
    CompletableFuture<?> made =
        isCacheFine()
            ? ClientFuture.completed(true)
            : steps.retry(
                ControlKind.STEP,
                () -> ControlKind.ensure(context.facts()),
                failure -> isClosed() || isCacheFine());
    made.whenComplete(
        (done, failure) -> context.time().schedule(CONTROL_KIND_NANOS, this::keepControlKind));
  }

  private boolean isCacheFine() {
    return context.informer().status().trouble().isEmpty();
  }

  ControllerContext<T> context() {
    return context;
  }

  /** Begins a term of a shard; 0 if there are no shards. */
  CompletableFuture<?> begin(int shard, Mandate mandate) {
    ControllerTerm<T> next = new ControllerTerm<>(context, shard, mandate, feed, slots);
    terms.put(shard, next);
    CompletableFuture<?> over = next.begin();
    context.time().schedule(CATCH_UP_NANOS, () -> reportIfBehind(shard, mandate.token(), over));
    return over.whenComplete((done, failure) -> terms.remove(shard, next));
  }

  /** A term reconciles nothing until the cache has the writes of earlier terms. */
  private void reportIfBehind(int shard, long token, CompletableFuture<?> over) {
    String step = context.spec().shards() == 0 ? "begin its term" : "begin shard " + shard;
    long revision = context.informer().status().state().map(State::revision).orElse(token);
    if (over.isDone() || revision >= token) {
      steps.forget(step);
      return;
    }
    steps.failed(step, "its cache is at revision " + revision + ", and must reach " + token);
    context.time().schedule(CATCH_UP_NANOS / 5, () -> reportIfBehind(shard, token, over));
  }

  /** Begins no more passes in a shard. */
  void end(int shard, boolean interrupt) {
    ControllerTerm<T> now = terms.get(shard);
    if (now != null) {
      now.end(null, interrupt);
    }
  }

  /** See {@link ControllerTerm#handOver}. */
  void handOver(int shard, @Nullable Runnable release) {
    ControllerTerm<T> now = terms.get(shard);
    if (now != null) {
      now.handOver(release);
    } else if (release != null) {
      release.run();
    }
  }

  /** Why no shard can work. */
  Optional<String> workObstacle() {
    return slots
        .obstacle()
        .or(() -> context.threads().obstacle(context.time().nanoTime(), BUSY_NANOS));
  }

  Optional<String> termObstacle(int shard) {
    return Optional.ofNullable(terms.get(shard)).flatMap(ControllerTerm::obstacle);
  }

  /** Why a controller without shards cannot work. */
  private Optional<String> termObstacle() {
    return termObstacle(0).or(this::workObstacle);
  }

  @Override
  public ControllerStatus status() {
    List<Problem> problems = new ArrayList<>();
    if (!isClosed()) {
      runs.cache().problem().or(runs.cache()::undecided).ifPresent(problems::add);
      problems.addAll(steps.problems());
    }
    problems.addAll(runs.problems());
    problems.addAll(feed.problems());
    problems.addAll(list(ControllerTerm::problems, Problem.MAX_LISTED));
    return new ControllerStatus(
        runs.status(),
        cacheAge(),
        sum(ControllerTerm::changes),
        sum(ControllerTerm::bulk),
        sum(ControllerTerm::running),
        list(ControllerTerm::failing, ControllerStatus.MAX_LISTED),
        list(ControllerTerm::stuck, ControllerStatus.MAX_LISTED),
        runs.isReady(),
        problems,
        runs.shards());
  }

  private int sum(ToIntFunction<ControllerTerm<T>> count) {
    return terms.values().stream().mapToInt(count).sum();
  }

  private <E> List<E> list(Function<ControllerTerm<T>, List<E>> entries, int most) {
    return terms.values().stream().map(entries).flatMap(List::stream).limit(most).toList();
  }

  /** Entries that the current terms keep for keys. */
  int remembered() {
    return sum(ControllerTerm::remembered);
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
    ControllerTerm<T> now = terms.get(context.spec().shardOf(name));
    if (now != null) {
      now.ask(List.of(name));
      now.wake(name, atLeast);
    }
  }

  @Override
  public boolean settle(String name, String action, Seen seen) throws InterruptedException {
    Objects.requireNonNull(name, "name");
    if (Objects.requireNonNull(seen, "seen") == Seen.UNKNOWN) {
      throw new IllegalArgumentException(
          "an effect must be settled as DONE or NOT_DONE, not UNKNOWN");
    }
    if (!context.spec().lives().effects()) {
      throw Effects.notEnabled();
    }
    LifeKey key = new LifeKey(context.spec().kind().name(), name, context.spec().name());
    return context
        .threads()
        .await(Effects.settle(context.facts(), key, LifeSpec.word("action", action), seen));
  }

  @Override
  Activity activity() {
    return runs;
  }

  /** Leader-elected mode: one process at a time, and a term lasts as long as its lease. */
  static final class Elected implements Runs, Campaign.Office {
    /** A process that gets the lease at once need not read it. */
    private static final long FIRST_COUNT_NANOS = TimeUnit.MILLISECONDS.toNanos(250);

    private final DefaultController<?> controller;
    private final Leases leases;
    private final CacheHealth cache;
    private final Campaign campaign;
    private final ShardCount count;
    private final KeyConflicts keys;
    private volatile boolean countChecked;

    Elected(DefaultController<?> controller, Election election) {
      ControllerContext<?> context = controller.context;
      this.controller = controller;
      this.leases = election.leases();
      this.cache = new CacheHealth(context.informer(), CacheHealth.MAX_AGE);
      this.count = new ShardCount(context, election);
      this.keys = new KeyConflicts(context, election.controllers());
      LeaseOptions options = LeaseOptions.ttl(election.ttl()).metadata(keys.metadata());
      this.campaign =
          new Campaign(
              election,
              context.facts(),
              new Campaign.Seat(context.owner(), context.spec().lease(), options),
              election.offices().apply(this));
    }

    @Override
    @SuppressWarnings("FutureReturnValueIgnored") // the campaign also checks regularly
    public void begin() {
      keys.begin();
      campaign.begin();
      Informers.loaded(controller.context.informer()).thenRun(campaign::check);
      controller.context.time().schedule(FIRST_COUNT_NANOS, this::checkCount);
    }

    /** Sharded processes never hand the lease over, so a standby behind them must say so. */
    @SuppressWarnings("FutureReturnValueIgnored") // its result leads to the next step
    private void checkCount() {
      if (controller.isClosed()) {
        return;
      }
      CompletableFuture<?> read =
          leads() ? ClientFuture.completed(true) : count.read().thenAccept(this::compareKeys);
      read.whenComplete((info, failure) -> {
        countChecked = true;
        // Holding a lease does not need the permission to read it.
        if (failure != null && ApplicationCode.unwrap(failure) instanceof ForbiddenException) {
          forgetLeader();
        } else {
          controller.context.time().schedule(Campaign.CAMPAIGN_PAUSE_NANOS, this::checkCount);
        }
      });
    }

    private void compareKeys(Optional<LeaseInfo> lease) {
      keys.compare(
          lease
              .filter(held -> !leads())
              .map(held -> Map.of(held.holder(), ByteString.copyFrom(held.metadata())))
              .orElse(Map.of()));
    }

    private void forgetLeader() {
      count.forget();
      keys.compare(Map.of());
    }

    private boolean leads() {
      return campaign.status().state() == ElectorState.LEADING;
    }

    @Override
    public CompletableFuture<?> begin(Term next) {
      forgetLeader();
      return controller.begin(0, new Mandate.OfLease(next, leases, cache, Optional.empty()));
    }

    @Override
    public void end(boolean interrupt) {
      controller.end(0, interrupt);
    }

    @Override
    public Optional<String> obstacle() {
      return controller.isClosed()
          ? Optional.empty()
          : cache.obstacle().or(controller::termObstacle);
    }

    @Override
    public ElectorStatus status() {
      ElectorStatus status = campaign.status();
      Optional<String> trouble =
          refusal()
              .or(status::trouble)
              .or(() -> keys.problems().stream().findFirst().map(Problem::toString))
              .or(() ->
                  countChecked || status.state() != ElectorState.CAMPAIGNING
                      ? Optional.empty()
                      : Optional.of("it has not read its lease yet"));
      return new ElectorStatus(status.state(), status.token(), trouble);
    }

    /** A refused process stays in the queue, so that it takes over once the shards are gone. */
    private Optional<String> refusal() {
      return controller.isClosed() || leads() ? Optional.empty() : count.refusal();
    }

    @Override
    public CacheHealth cache() {
      return cache;
    }

    @Override
    public boolean isReady() {
      return campaign.isReady() && (leads() || countChecked);
    }

    @Override
    public List<Problem> problems() {
      List<Problem> problems = new ArrayList<>(campaign.problems());
      refusal().ifPresent(refused -> problems.addAll(count.problems()));
      problems.addAll(keys.problems());
      return problems;
    }

    @Override
    public CompletableFuture<?> stop() {
      keys.end();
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
      controller.begin(0, mandate).whenComplete((done, failure) -> over(failure));
      if (isClosing()) {
        controller.end(0, false);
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
        controller.end(0, false);
        controller.context.time().schedule(Campaign.DRAIN_NANOS, () -> controller.end(0, true));
      }
      return stopped.copy();
    }

    @Override
    public void interrupt() {
      controller.end(0, true);
    }
  }
}
