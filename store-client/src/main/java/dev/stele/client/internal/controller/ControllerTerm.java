// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.controller;

import dev.stele.client.Fact;
import dev.stele.client.FactKey;
import dev.stele.client.Keys;
import dev.stele.client.ReadMode;
import dev.stele.client.controller.Controller.Trouble;
import dev.stele.client.controller.Next;
import dev.stele.client.controller.Problem;
import dev.stele.client.controller.WorkQueue.Lane;
import dev.stele.client.error.WrongEpochException;
import dev.stele.client.informer.Change;
import dev.stele.client.informer.InformerView;
import dev.stele.client.internal.background.ApplicationCode;
import dev.stele.client.internal.background.ApplicationCode.Outcome;
import dev.stele.client.internal.background.BackgroundSteps;
import dev.stele.client.internal.call.ClientFuture;
import dev.stele.client.internal.codec.UnreadableException;
import dev.stele.client.internal.controller.KeyStates.Again;
import dev.stele.client.internal.controller.KeyStates.Result;
import dev.stele.client.internal.controller.KeyStates.Start;
import dev.stele.client.internal.life.DefaultPass;
import dev.stele.client.internal.life.HandOver;
import dev.stele.client.internal.life.LifeContext;
import dev.stele.client.internal.life.LifeKey;
import dev.stele.client.internal.life.LifeRecord;
import dev.stele.client.internal.life.RecordBatches;
import dev.stele.client.internal.replica.Informers;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A controller, or one of its shards, during one mandate. It picks the next key, decides which
 * state its reconciliation may see, and handles the result. All per-key state is dropped when the
 * term ends; the next term starts with all keys.
 *
 * <p>Thread-safe. No lock is held while application code runs or during calls to other components.
 */
final class ControllerTerm<T> {
  /** How often the term checks for hung code and drops state that it no longer needs. */
  private static final long POLL_NANOS = TimeUnit.SECONDS.toNanos(10);

  /** How often the term checks whether reconciliations may resume. */
  private static final long ALLOWED_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

  /** How long a reconciliation may hold back its shard's other keys for a hand-over, at first. */
  private static final long HAND_OVER_NANOS = TimeUnit.SECONDS.toNanos(5);

  private static final long NEVER = Long.MAX_VALUE;
  private static final String OBSERVE = "record the observation stele.reconcile";

  private final ControllerContext<T> context;
  private final int shard;
  private final Mandate mandate;
  private final KeyQueue<String> queue;
  private final KeyStates states;
  private final SelfWakes selfWakes;
  private final BackgroundSteps steps;
  private final KeyFeed feed;
  private final WorkerSlots slots;
  private final LifeContext lives;
  private final RecordBatches records;
  private final long origin;
  private final CompletableFuture<@Nullable Void> over = new ClientFuture<>();
  private final Set<Run> runs = new LinkedHashSet<>();

  /** For queued keys, the trace context of the last traced write that woke them. */
  private final Map<String, String> traces = new HashMap<>();

  private String cluster = "";
  private long epoch;
  private boolean open;
  private boolean ending;
  private @Nullable Throwable cause;
  private long wakeNanos = NEVER;
  private volatile @Nullable ReconcileReports reports;

  /** Releases the shard; null unless another process should own it. */
  private @Nullable Runnable release;

  private long handOverNanos = HAND_OVER_NANOS;

  /** A reconciliation that is running or about to start. */
  private static final class Run {
    private final String name;
    private final Start start;
    private final Lane lane;
    private final Task task;
    private final String traceparent;
    private final OwnWrites writes;
    private volatile boolean hung;
    private boolean lent;

    private Run(
        String name, Start start, Lane lane, String traceparent, OwnWrites writes, long nowNanos) {
      this.lane = lane;
      this.writes = writes;
      this.traceparent = traceparent;
      this.name = name;
      this.start = start;
      this.task = new Task(nowNanos);
    }

    private String step() {
      return "finish reconciling the key " + name;
    }
  }

  /**
   * A term that has not begun.
   *
   * @param shard 0 if the controller has no shards
   */
  ControllerTerm(
      ControllerContext<T> context, int shard, Mandate mandate, KeyFeed feed, WorkerSlots slots) {
    this.shard = shard;
    this.feed = feed;
    this.slots = slots;
    this.context = context;
    this.mandate = mandate;
    this.lives = context.lives(mandate);
    this.records = new RecordBatches(mandate.facts());
    this.queue = context.queues().get();
    this.states = new KeyStates(context.spec().name(), context.time());
    this.selfWakes = new SelfWakes(context.owner(), context.spec().kind().name(), context.time());
    this.steps = new BackgroundSteps(context.owner(), context.time());
    this.origin = context.time().nanoTime();
  }

  private long now() {
    return context.time().nanoTime() - origin;
  }

  /**
   * Starts once the informer has caught up with the writes of earlier terms.
   *
   * @return completes when the term is over and all its reconciliations have returned
   */
  @SuppressWarnings("FutureReturnValueIgnored") // its result leads to the next step
  CompletableFuture<@Nullable Void> begin() {
    mandate
        .confirm()
        .thenCompose(_ -> Informers.atLeastUnselected(context.informer(), mandate.token()))
        .thenAccept(this::open)
        .whenComplete((opened, failure) -> {
          if (failure != null) {
            end(failure, false);
          }
        });
    return over;
  }

  private void open(InformerView view) {
    synchronized (this) {
      if (ending) {
        return;
      }
      cluster = view.clusterId();
      epoch = view.epoch();
    }
    context.time().schedule(POLL_NANOS, this::pollAll);
    // The reports must exist before the first pass ends.
    List<FactKey<byte[]>> inherited = context.watcher().map(this::report).orElse(List.of());
    synchronized (this) {
      open = true;
    }
    feed.add(shard, this);
    if (isEnding()) {
      feed.remove(shard, this);
    }
    // The feed knows nothing of a fact that was deleted in between.
    InformerView fed = context.informer().view();
    add(ownersOf(inherited.stream().filter(key -> !has(fed, key)).toList()), Lane.BULK);
  }

  /** A fact on which the filter is undecided exists. */
  private static boolean has(InformerView view, FactKey<?> key) {
    try {
      return view.get(Keys.raw(key.text())).isPresent();
    } catch (UnreadableException _) {
      return true;
    }
  }

  private boolean owns(String name) {
    return context.spec().shardOf(name) == shard;
  }

  private List<String> ownersOf(List<FactKey<byte[]>> facts) {
    return facts.stream().flatMap(key -> context.spec().sources().ownerOf(key).stream()).toList();
  }

  /** Starts the reports, and returns the facts whose keys they wait for. */
  private List<FactKey<byte[]>> report(ReportName name) {
    InformerView view = context.informer().view();
    List<FactKey<byte[]>> keys = new ArrayList<>();
    for (Fact<byte[]> fact : Informers.readOnly(view)) {
      if (context.spec().sources().wokenBy(fact.key(), false).filter(this::owns).isPresent()) {
        keys.add(fact.key());
      }
    }
    ReconcileReports made =
        new ReconcileReports(
            name.watches(shard, mandate.token()),
            name::clash,
            context.time(),
            steps,
            this::owns,
            this::wake);
    made.inherit(ownersOf(keys), context.spec().sweep().isEmpty());
    reports = made;
    made.begin(view.revision() + 1);
    if (isEnding()) {
      made.close();
    }
    return keys;
  }

  /** Notes the keys of a sweep that began during this term, before they are queued. */
  void swept(Collection<String> names, boolean complete) {
    ReconcileReports current = reports;
    if (current != null) {
      current.inherit(names, complete);
    }
  }

  /** Queues keys, each for the changes of one fact. */
  void changed(List<Map.Entry<String, Trigger>> wakes) {
    InformerView view = context.informer().view();
    synchronized (this) {
      if (ending) {
        return;
      }
      long now = now();
      for (Map.Entry<String, Trigger> wake : wakes) {
        String name = wake.getKey();
        Change change = wake.getValue().latest();
        if (isOwnRecord(change)) {
          if (change.before().isEmpty() && !has(view, key(name))) {
            // A revert or an import has put the record back, and its key may follow.
            queueAt(name, now + HandOver.POLL.toNanos(), now);
          }
          continue;
        }
        String traceparent = change.traceparent();
        if (!traceparent.isEmpty()) {
          traces.put(name, traceparent);
        }
        selfWakes.changed(name, wake.getValue(), now).ifPresent(due -> queueAt(name, due, now));
      }
    }
    work();
  }

  /** The reconciler does not read its key's record, so it has nothing to learn from the write. */
  private boolean isOwnRecord(Change change) {
    return LifeKey.covers(change.key().text())
        && change
            .after()
            .filter(it -> LifeRecord.isOfTerm(it.body(), cluster, mandate.token()))
            .isPresent();
  }

  /** Notes that the application has named these keys. Call it before they are queued. */
  synchronized void ask(Collection<String> names) {
    if (!ending) {
      names.forEach(states::ask);
    }
  }

  /** The same for keys that a scan has queued. One that has been reconciled needs nothing more. */
  void askAfterScan(Collection<String> names) {
    InformerView view = context.informer().view();
    synchronized (this) {
      List<String> named =
          names.stream().filter(it -> queue.isWaiting(it) || !has(view, key(it))).toList();
      if (!ending) {
        ask(named);
        named.forEach(name -> queue.add(name, Lane.BULK, now(), now()));
      }
    }
    work();
  }

  /** Call with the lock held. A delayed change has no priority. */
  private void queueAt(String name, long due, long now) {
    queue.add(name, due > now ? Lane.BULK : Lane.CHANGE, due, now);
  }

  /** A filter has rejected these updates of a key's own fact. */
  void ignored(Trigger updates) {
    ReconcileReports current = reports;
    if (current != null) {
      long to = updates.latest().after().orElseThrow().modRevision();
      long from = updates.earlier().stream().mapToLong(Fact::modRevision).min().orElse(to);
      current.ignored(updates.latest().key().name(), from, to);
    }
  }

  /** Queues a key for reconciliation at this revision or a later one. */
  void wake(String name, long atLeast) {
    synchronized (this) {
      if (ending) {
        return;
      }
      states.needs(name, atLeast);
    }
    add(List.of(name), Lane.CHANGE);
  }

  void add(Collection<String> names, Lane lane) {
    synchronized (this) {
      if (ending || names.isEmpty()) {
        return;
      }
      long now = now();
      names.forEach(name -> queue.add(name, lane, now, now));
    }
    work();
  }

  /** Starts reconciliations while there are ready keys and free worker slots. */
  private void work() {
    work(context.threads()::start);
  }

  private void work(Function<Runnable, WorkThreads.Running> threads) {
    slots.work(this, threads);
  }

  /**
   * Takes the next ready key for a free worker slot. Returns what starts it; null if none is due.
   */
  synchronized @Nullable Runnable next(Function<Runnable, WorkThreads.Running> threads) {
    if (!open || ending) {
      return null;
    }
    long now = now();
    if (!mandate.allows() || (release != null && overdue().isEmpty())) {
      wakeAt(now + ALLOWED_NANOS);
      return null;
    }
    String name = queue.poll(now);
    if (name == null) {
      queue.nextNanos().ifPresent(this::wakeAt);
      return null;
    }
    OwnWrites writes =
        new OwnWrites(key -> !LifeKey.covers(key) && context.spec().sources().selects(key));
    Run run =
        new Run(
            name, states.start(name), queue.lastLane(), traces.getOrDefault(name, ""), writes, now);
    runs.add(run);
    return () -> begin(run, threads);
  }

  /**
   * Call with the lock held. {@link #pollAll} sets the timer for a more distant time, so that
   * timers do not accumulate.
   */
  private void wakeAt(long nanos) {
    long delay = Math.max(0, nanos - now());
    if (nanos < wakeNanos && delay <= POLL_NANOS) {
      wakeNanos = nanos;
      context
          .time()
          .schedule(
              delay,
              () -> {
                synchronized (this) {
                  wakeNanos = wakeNanos == nanos ? NEVER : wakeNanos;
                }
                work();
              });
    }
  }

  @SuppressWarnings("FutureReturnValueIgnored") // its result leads to the next step
  private void begin(Run run, Function<Runnable, WorkThreads.Running> threads) {
    ReconcileReports current = reports;
    long needs = Math.max(run.start.needs(), current == null ? 0 : current.starts(run.name));
    InformerView view = context.informer().view();
    if (view.epoch() != epoch) {
      leave(run);
      endAsRestored();
    } else if (run.start.readsFirst()) {
      leave(run);
      readRevision(run.name);
    } else if (view.revision() < needs) {
      leave(run);
      context
          .informer()
          .atLeast(needs)
          .whenComplete((reached, failure) -> again(run.name, run.lane, failure));
    } else {
      Throwable noThread = run.task.start(threads, () -> onThread(run, view));
      if (noThread != null) {
        started(run, view);
        ended(run, view, new Result(PassEnd.FAILED, view.revision(), 0, null, noThread, false));
      }
    }
  }

  /** An executor can start a task long after its term, when another process leads. */
  private void onThread(Run run, InformerView view) {
    if (isEnding()) {
      leave(run);
      work();
      return;
    }
    Outcome<Optional<Fact<T>>> read = ApplicationCode.call(() -> view.get(key(run.name)));
    Optional<Fact<T>> fact = read.value();
    if (fact == null) {
      // The fact is neither absent nor deleted: skip it until it changes.
      Next stuck =
          new Next(
              Optional.of(HandOver.POLL).filter(_ -> context.spec().lives().isFiltered()),
              Optional.of("cannot decode the fact: " + read.failure()));
      started(run, view);
      ended(run, view, new Result(PassEnd.DONE, view.revision(), 0, stuck, null, false));
      return;
    }
    DefaultPass<T> pass =
        new DefaultPass<>(
            lives,
            key(run.name),
            fact,
            view,
            run.start.attempt(),
            target -> context.spec().sources().isLostTo(run.name, target));
    Optional<RecordBatches.Put> record =
        run.start.recorded() ? Optional.empty() : pass.recordAhead().filter(records::hasRoomFor);
    if (record.isPresent()) {
      leave(run);
      records.add(record.get(), revision -> recorded(run, revision));
      work(context.threads()::startNext);
    } else {
      started(run, view);
      ended(run, view, reconcile(run, view, pass));
    }
  }

  private synchronized void started(Run run, InformerView view) {
    traces.remove(run.name, run.traceparent);
    selfWakes.started(run.name, view.revision(), run.writes, now());
  }

  private void recorded(Run run, long revision) {
    synchronized (this) {
      if (!ending) {
        states.recorded(run.name, revision);
      }
    }
    again(run.name, run.lane, null);
  }

  private void endAsRestored() {
    end(
        new WrongEpochException("the store was restored, so all keys are reconciled again", null),
        false);
  }

  /**
   * The next reconciliation sees a state newer than now. If a write with unknown outcome is still
   * in flight, either it or the next reconciliation's write fails its condition.
   */
  @SuppressWarnings("FutureReturnValueIgnored") // its result leads to the next step
  private void readRevision(String name) {
    steps
        .retry(
            "read the key " + name,
            () -> mandate.facts().raw().get(key(name), ReadMode.linearizable()),
            failure -> failure instanceof WrongEpochException || isEnding())
        .whenComplete((got, failure) -> {
          if (failure == null) {
            synchronized (this) {
              states.read(name, got.info().revision());
            }
          }
          again(name, Lane.CHANGE, failure);
        });
  }

  private FactKey<T> key(String name) {
    return FactKey.of(context.spec().kind(), name);
  }

  /** Requeues a key that was held back while waiting for a result. */
  private void again(String name, Lane lane, @Nullable Throwable failure) {
    if (failure != null && ApplicationCode.unwrap(failure) instanceof WrongEpochException) {
      end(failure, false);
      return;
    }
    synchronized (this) {
      if (ending) {
        return;
      }
      long now = now();
      queue.add(name, lane, failure == null ? now : now + KeyQueue.FIRST_PAUSE_NANOS, now);
      queue.done(name, now);
    }
    work();
  }

  /** Never throws: the reconciler and observation handlers are application code. */
  private Result reconcile(Run run, InformerView view, DefaultPass<T> pass) {
    Callable<Next> code = () -> pass.run(context.reconciler(), run.start.asks() > 0);
    PassObservation observation = new PassObservation(context, run.name, run.traceparent);
    Outcome<Next> outcome = run.writes.observe(() -> ApplicationCode.call(code));
    if (pass.hasProgressed()) {
      synchronized (this) {
        states.progressed(run.name);
      }
    }
    Throwable thrown = outcome.failure();
    String tag = thrown == null ? "ok" : PassEnd.of(thrown, false).name().toLowerCase(Locale.ROOT);
    Throwable unobserved = observation.stop(tag);
    if (unobserved == null) {
      steps.succeeded(OBSERVE);
    } else {
      steps.failed(OBSERVE, unobserved);
    }
    long written = pass.hasUsedFacts() ? context.lastRevision().getAsLong() : pass.written();
    return new Result(
        PassEnd.of(thrown, pass.isUnknown()),
        view.revision(),
        written,
        outcome.value(),
        thrown,
        pass.waitsForFormerLife());
  }

  private void ended(Run run, InformerView view, Result result) {
    long known = Math.max(result.seen(), context.lastRevision().getAsLong());
    synchronized (this) {
      if (!ending) {
        long now = now();
        Optional<Again> again = states.ended(run.name, run.start, result, known);
        again.ifPresent(it -> queue.add(run.name, it.lane(), now + it.delayNanos(), now));
        selfWakes
            .ended(
                run.name,
                result.end() == PassEnd.DONE ? result.next() : null,
                again.map(Again::delayNanos).orElse(0L),
                now)
            .ifPresent(due -> queueAt(run.name, due, now));
      }
    }
    ReconcileReports current = reports;
    Next next = result.next();
    if (current != null && next != null && result.end() == PassEnd.DONE && !result.ofFormerLife()) {
      boolean exists = has(view, key(run.name));
      current.reconciled(run.name, result.seen(), exists, next.stuck().orElse(null));
    }
    leave(run);
    if (result.end() == PassEnd.FENCED) {
      checkLeader(result.thrown());
    }
    free(run.name);
  }

  /** Frees the worker slot of a reconciliation that returned or never started. */
  private void leave(Run run) {
    boolean last;
    synchronized (this) {
      runs.remove(run);
      if (release != null && !run.hung) {
        // Otherwise a busy shard whose reconciliations are all slow would never move.
        handOverNanos =
            Math.min(Task.HUNG_NANOS, Math.max(handOverNanos, 2 * run.task.ageNanos(now())));
      }
      slots.release(run.lent);
      last = ending && runs.isEmpty();
    }
    if (run.hung) {
      steps.forget(run.step());
    }
    if (last) {
      complete();
    }
    releaseIfIdle();
  }

  /**
   * Holds back new reconciliations, and runs {@code action} once none is running. While one is
   * overdue, the hand-over is called off and the other keys continue. Call it regularly.
   *
   * @param action null to keep the shard
   */
  void handOver(@Nullable Runnable action) {
    Optional<Run> blocker;
    synchronized (this) {
      release = action;
      handOverNanos = action == null ? HAND_OVER_NANOS : handOverNanos;
      blocker = action == null ? Optional.empty() : overdue();
    }
    String step = "hand over shard " + shard;
    blocker.ifPresentOrElse(
        run -> steps.failed(step, "the key " + run.name + " is still being reconciled"),
        () -> steps.forget(step));
    releaseIfIdle();
  }

  /** Call with the lock held. The first run is the oldest. */
  private Optional<Run> overdue() {
    return runs.stream().findFirst().filter(run -> run.task.ageNanos(now()) >= handOverNanos);
  }

  private void releaseIfIdle() {
    Runnable action;
    synchronized (this) {
      action = release;
      if (action == null || !(ending || runs.isEmpty())) {
        return;
      }
      release = null;
      open = false;
    }
    action.run();
  }

  /** Allows the next reconciliation of a key, after the configured delay. */
  private void free(String name) {
    long pause = ApplicationCode.nanos(context.spec().pause());
    if (pause > 0) {
      context.time().schedule(pause, () -> freeNow(name));
      work(context.threads()::startNext);
    } else {
      freeNow(name);
    }
  }

  private void freeNow(String name) {
    synchronized (this) {
      queue.done(name, now());
    }
    // This thread has no further work, so it can be reused.
    work(context.threads()::startNext);
  }

  private synchronized boolean isEnding() {
    return ending;
  }

  /**
   * The reconciliation may have used a different lease, so only the store knows whether this term
   * is over.
   */
  @SuppressWarnings("FutureReturnValueIgnored") // if there is no answer, the lease tells by itself
  private void checkLeader(@Nullable Throwable fenced) {
    mandate
        .isOver()
        .thenAccept(isOver -> {
          if (isOver) {
            end(fenced, true);
          }
        });
  }

  private void pollAll() {
    if (over.isDone()) {
      return;
    }
    context.time().schedule(POLL_NANOS, this::pollAll);
    interruptHung();
    feed.interruptHungSweep();
    lives.lateCalls().expire();
    InformerView view = context.informer().view();
    if (view.epoch() != epoch) {
      endAsRestored();
    }
    synchronized (this) {
      states.reached(view.revision());
      selfWakes.expire(now());
    }
    work();
  }

  private void interruptHung() {
    List<Run> hung = new ArrayList<>();
    long now = now();
    synchronized (this) {
      for (Run run : runs) {
        if (run.task.becomesHung(now, Task.HUNG_NANOS)) {
          run.hung = true;
          hung.add(run);
        }
        if (run.hung && !run.lent) {
          run.lent = slots.lend();
        }
      }
    }
    for (Run run : hung) {
      steps.failed(run.step(), run.task.interruptAsHung(now));
      synchronized (this) {
        if (!runs.contains(run)) {
          steps.forget(run.step());
        }
      }
    }
  }

  /**
   * Starts no more reconciliations.
   *
   * @param why the failure that ends the term; null for a requested stop
   * @param interrupt whether to interrupt running reconciliations
   */
  void end(@Nullable Throwable why, boolean interrupt) {
    List<Run> left;
    synchronized (this) {
      cause = cause == null && why != null ? ApplicationCode.unwrap(why) : cause;
      ending = true;
      queue.clear();
      states.clear();
      selfWakes.clear();
      traces.clear();
      left = List.copyOf(runs);
    }
    records.clear();
    feed.remove(shard, this);
    ReconcileReports last = reports;
    if (last != null) {
      last.close();
    }
    if (interrupt) {
      left.forEach(run -> run.task.interrupt());
    }
    if (left.isEmpty()) {
      complete();
    }
  }

  private void complete() {
    Throwable why;
    synchronized (this) {
      why = cause;
    }
    if (why == null) {
      over.complete(null);
    } else {
      over.completeExceptionally(why);
    }
  }

  /** Why this term cannot reconcile although it is not over; empty if it can. */
  synchronized Optional<String> obstacle() {
    return cause == null || runs.isEmpty()
        ? Optional.empty()
        : Optional.of("the term is ending: " + ApplicationCode.text(cause));
  }

  List<Problem> problems() {
    return over.isDone() ? List.of() : steps.problems();
  }

  synchronized int changes() {
    return queue.ready(Lane.CHANGE);
  }

  synchronized int bulk() {
    return queue.ready(Lane.BULK);
  }

  synchronized int running() {
    return runs.size();
  }

  /** The total number of per-key entries. */
  synchronized int remembered() {
    return states.size() + selfWakes.size() + queue.size() + traces.size();
  }

  synchronized List<Trouble> failing() {
    return Stream.concat(states.failing().stream(), selfWakes.looping(now()).stream()).toList();
  }

  synchronized List<Trouble> stuck() {
    return states.stuck();
  }
}
