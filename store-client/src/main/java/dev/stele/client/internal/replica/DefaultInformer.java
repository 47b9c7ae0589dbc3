// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.replica;

import dev.stele.client.controller.Problem;
import dev.stele.client.error.WrongEpochException;
import dev.stele.client.informer.Change;
import dev.stele.client.informer.Informer;
import dev.stele.client.informer.InformerView;
import dev.stele.client.internal.background.ApplicationCode;
import dev.stele.client.internal.background.BackgroundSteps;
import dev.stele.client.internal.background.RunningCalls;
import dev.stele.client.internal.call.ClientFuture;
import dev.stele.client.internal.codec.FactCopies;
import dev.stele.client.internal.concurrent.Scheduler;
import dev.stele.client.internal.concurrent.SerialExecutor;
import dev.stele.client.internal.replica.SharedReplicas.Attachment;
import dev.stele.client.internal.transport.EpochTracker;
import dev.stele.client.internal.watch.Subscription;
import dev.stele.client.replica.ReplicaStatus;
import java.util.AbstractList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** An informer: a replica, plus the listeners and callers that wait for its states. */
final class DefaultInformer implements Informer {
  private static final long PAUSE_NANOS = TimeUnit.SECONDS.toNanos(1);
  private static final long MAX_PAUSE_NANOS = TimeUnit.MINUTES.toNanos(1);

  private final Informers informers;
  private final Informers.@Nullable Observer observer;
  private final ViewIndexer indexer;
  private final Scheduler time;
  private final Attachment attachment;
  private final DefaultReplica replica;
  private final RevisionWaits waits;
  private final Set<Listening> listeners = ConcurrentHashMap.newKeySet();
  private final BackgroundSteps steps;
  private final AtomicInteger listenerNumbers = new AtomicInteger();
  private final RunningCalls running;
  private final AtomicBoolean reindex = new AtomicBoolean();
  private final CompletableFuture<Boolean> ended = new ClientFuture<>();
  private volatile @Nullable DefaultInformerView view;

  /** What listeners see: the view, once the {@link Startup} is over. */
  private volatile @Nullable DefaultInformerView announced;

  private volatile boolean stopped;
  private boolean reindexScheduled;
  private int reindexes;

  /**
   * Creates an informer without starting it.
   *
   * @param attach subscribes a consumer to the states of a replica
   * @param client tracks the cluster and epoch of the client's requests
   */
  DefaultInformer(
      Informers informers,
      Scheduler time,
      ViewIndexer indexer,
      Function<SharedReplicas.Receiver, Attachment> attach,
      EpochTracker client,
      Informers.@Nullable Observer observer) {
    this.observer = observer;
    this.informers = informers;
    this.indexer = indexer;
    this.time = time;
    this.attachment = attach.apply(this::show);
    this.replica = attachment.replica();
    this.steps = new BackgroundSteps("the informer of " + replica.selected(), time);
    this.running = new RunningCalls(steps.owner(), time);
    this.waits =
        new RevisionWaits(
            client, time, replica.executor(), replica::requestProgress, replica::invalidFilter);
  }

  void begin() {
    if (observer != null) {
      replica.observe(observer);
    }
    attachment.begin();
  }

  /** The replica delivers one state at a time. */
  private void show(DefaultReplicaView state, boolean starting) {
    DefaultInformerView now = running.get("decode and index its facts", () -> index(state));
    view = now;
    if (starting) {
      return;
    }
    DefaultInformerView before = announced;
    announced = now;
    if (before == null || before.facts() != now.facts()) {
      listeners.forEach(Listening::post);
    }
    waits.reached(now);
  }

  /** Codecs and index functions that threw are called again, with backoff. */
  private DefaultInformerView index(DefaultReplicaView state) {
    DefaultInformerView now = indexer.show(view, state);
    if (reindex.getAndSet(false)) {
      reindexScheduled = false;
      now = indexer.retry(now, state);
    }
    if (!indexer.hasFailed(now)) {
      reindexes = 0;
    } else if (!reindexScheduled && !stopped) {
      reindexScheduled = true;
      reindexes++;
      time.schedule(
          steps.backoffNanos(reindexes, PAUSE_NANOS, MAX_PAUSE_NANOS),
          () -> {
            if (!stopped) {
              reindex.set(true);
              attachment.post();
            }
          });
    }
    return now;
  }

  @Override
  public InformerView view() {
    DefaultInformerView now = view;
    if (now == null) {
      throw replica.nothingYet();
    }
    return now;
  }

  @Override
  public CompletableFuture<InformerView> atLeast(long revision) {
    return replica.awaitedUntil(waits.await(revision));
  }

  void requestProgress() {
    replica.requestProgress();
  }

  @Override
  public Subscription listen(Consumer<? super List<Change>> listener) {
    Listening added = new Listening(Objects.requireNonNull(listener, "listener"));
    listeners.add(added);
    added.post();
    return added;
  }

  @Override
  public ReplicaStatus status() {
    return status(true);
  }

  ReplicaStatus status(boolean withUndecided) {
    ReplicaStatus below = replica.status(withUndecided);
    // The informer's own view, which lags behind the replica's if a codec or an index blocks.
    Optional<ReplicaStatus.State> state = Optional.ofNullable(view).map(DefaultReplica::state);
    Optional<String> trouble =
        below
            .trouble()
            .or(() -> steps.problems().stream().findFirst().map(Problem::toString))
            .or(() -> running.problems().stream().findFirst().map(Problem::toString));
    return new ReplicaStatus(state, below.refused(), trouble, below.passedOver());
  }

  /** Makes the watch leave a silent node soon, for as long as this informer is open. */
  void awaitedUntilClosed() {
    CompletableFuture<?> unused = replica.awaitedUntil(ended);
  }

  void clientClosed() {
    endWaits();
    if (observer != null) {
      replica.executor().execute(observer::onClientClosed);
    }
  }

  private void endWaits() {
    stopped = true;
    ended.complete(true);
    waits.close();
  }

  @Override
  public void close() {
    informers.closed(this);
    listeners.forEach(Listening::stopCollecting);
    listeners.clear();
    attachment.close();
    endWaits();
  }

  /** A listener, and the facts that it knows of. */
  final class Listening implements Subscription {
    private final Consumer<? super List<Change>> listener;
    private final SerialExecutor calls;
    private final String step = "notify listener " + listenerNumbers.incrementAndGet();
    private @Nullable FactTable delivered;
    private long deliveredRevision;
    private final AtomicBoolean retrying = new AtomicBoolean();
    private volatile boolean closed;
    private volatile @Nullable SkippedFacts skipped;

    Listening(Consumer<? super List<Change>> listener) {
      this.listener = listener;
      this.calls = new SerialExecutor(replica.executor(), bug -> steps.failed(step, bug));
    }

    void includeSkipped(Runnable onGap) {
      SkippedFacts made = new SkippedFacts(onGap);
      skipped = made;
      replica.skipped().add(made);
    }

    private void stopCollecting() {
      Optional.ofNullable(skipped).ifPresent(replica.skipped()::remove);
    }

    private List<Change> withSkipped(List<Change> difference, DefaultInformerView now) {
      SkippedFacts collected = skipped;
      if (collected == null) {
        return difference;
      }
      List<Change> all = collected.take(now.facts(), now.revision());
      all.addAll(difference);
      return all;
    }

    void post() {
      calls.postReplaceable(this::announce);
    }

    private void announce() {
      DefaultInformerView now = announced;
      FactTable before = delivered;
      if (closed || now == null || before == now.facts()) {
        return;
      }
      List<Change> difference =
          before == null
              ? FactTable.EMPTY.changesTo(now.facts())
              : replica
                  .traces()
                  .attach(before.changesTo(now.facts()), deliveredRevision, now.revision());
      Removals.Verdicts verdicts = replica.removals().judge(withSkipped(difference, now), now);
      if (verdicts.isComplete()) {
        announce(now, verdicts.changes());
        return;
      }
      calls.pause(() -> announce(now, verdicts.changes()));
      var _ =
          steps
              .retry(
                  "find out whether facts were deleted, to " + step,
                  () -> verdicts.complete(informers.existing),
                  failure -> closed || stopped || isOutdated(now, failure))
              .whenComplete((_, _) -> calls.resume());
    }

    /** Whether the store has another history now, and so cannot answer for this view. */
    private boolean isOutdated(InformerView old, Throwable failure) {
      return failure instanceof WrongEpochException || view().epoch() != old.epoch();
    }

    private void announce(DefaultInformerView now, List<Change> changes) {
      if (closed) {
        return;
      }
      Throwable failure =
          delivered != null && changes.isEmpty()
              ? null
              : ApplicationCode.run(() -> running.run(step, () -> deliver(changes)));
      if (failure == null) {
        delivered = now.facts();
        deliveredRevision = now.revision();
        steps.succeeded(step);
      } else if (!closed) {
        int failures = steps.failed(step, failure);
        if (!retrying.getAndSet(true)) {
          time.schedule(steps.backoffNanos(failures, PAUSE_NANOS, MAX_PAUSE_NANOS), this::retry);
        }
      }
    }

    private void deliver(List<Change> changes) {
      listener.accept(listener instanceof Informers.ReadOnlyListener ? changes : copies(changes));
    }

    /** Copies on demand, because the first call has all facts. */
    private static List<Change> copies(List<Change> changes) {
      return new AbstractList<>() {
        @Override
        public Change get(int index) {
          Change it = changes.get(index);
          return new Change(
              it.key(),
              it.before().map(FactCopies::copy),
              it.after().map(FactCopies::copy),
              it.traceparent(),
              it.isUnmatched());
        }

        @Override
        public Change set(int index, Change change) {
          Change old = get(index);
          changes.set(index, change);
          return old;
        }

        @Override
        public void add(int index, Change change) {
          changes.add(index, change);
        }

        @Override
        public Change remove(int index) {
          Change old = get(index);
          changes.remove(index);
          return old;
        }

        @Override
        public int size() {
          return changes.size();
        }
      };
    }

    private void retry() {
      retrying.set(false);
      post();
    }

    @Override
    public void close() {
      closed = true;
      listeners.remove(this);
      stopCollecting();
      steps.forget(step);
    }
  }
}
