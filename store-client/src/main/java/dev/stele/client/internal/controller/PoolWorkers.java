// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.controller;

import dev.stele.client.ClaimHandle;
import dev.stele.client.Fact;
import dev.stele.client.FactKey;
import dev.stele.client.LeaseRef;
import dev.stele.client.LeaseState;
import dev.stele.client.controller.Elector.ElectorState;
import dev.stele.client.controller.Elector.ElectorStatus;
import dev.stele.client.controller.Problem;
import dev.stele.client.controller.Term;
import dev.stele.client.controller.Workers;
import dev.stele.client.error.FencedException;
import dev.stele.client.error.PoolExhaustedException;
import dev.stele.client.error.Reason;
import dev.stele.client.error.RefusedException;
import dev.stele.client.error.SteleException;
import dev.stele.client.informer.Change;
import dev.stele.client.informer.Informer;
import dev.stele.client.internal.background.ApplicationCode;
import dev.stele.client.internal.call.ClientFuture;
import dev.stele.client.internal.controller.PoolItem.Failures;
import dev.stele.client.internal.controller.PoolItem.Setting;
import dev.stele.client.kind.Claim;
import dev.stele.client.kind.Kinds;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.SequencedSet;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Acquires items of a pool while it holds a lease, and requests more when a worker becomes idle.
 * The cache only signals when to ask, so without it the workers continue by polling. Thread-safe;
 * no lock is held during calls to other components.
 */
final class PoolWorkers extends Component implements Workers, Campaign.Office {
  /** The polling interval for items that the informer misses. */
  static final long POLL_NANOS = TimeUnit.SECONDS.toNanos(30);

  /**
   * While this many items back off or wait for their failure record, one is released before another
   * is taken.
   */
  static final int MAX_PARKED = 1_000;

  /**
   * After a failed attempt, new items come before retries for this many times its duration. So jobs
   * that keep failing get about a fifth of the time while others wait.
   */
  private static final int YIELD_FACTOR = 4;

  private static final long MAX_YIELD_NANOS = TimeUnit.MINUTES.toNanos(1);

  /** A {@linkplain FailureStreak#isSuspect suspect} process takes one item in this time. */
  private static final long PROBE_NANOS = TimeUnit.SECONDS.toNanos(5);

  private static final String TAKE = "take an item";

  private final Setting setting;
  private final Informer informer;
  private final Campaign campaign;
  private final FailureStreak streak;

  private volatile @Nullable Shift shift;

  /**
   * Workers that have no lease yet.
   *
   * @param informer of the pool's claims
   */
  PoolWorkers(Setting setting, Informer informer, Election election, Closer closer) {
    super(closer, setting.threads(), informer);
    this.setting = setting;
    this.informer = informer;
    this.streak = new FailureStreak(setting.time());
    // Below the pool's name, the lease belongs to the pool's tenant.
    String leases = setting.pool() + "/_workers/";
    this.campaign = election.campaign(setting.steps().owner(), leases, setting.facts(), this);
  }

  void begin() {
    informer.listen(this::changed);
    campaign.begin();
  }

  private void changed(List<Change> changes) {
    Shift now = shift;
    if (now == null) {
      return;
    }
    now.released.changed(changes);
    if (changes.stream().anyMatch(change -> isFinishedByAnother(change, now.term))) {
      streak.anotherFinished();
      now.handOver();
    }
    if (now.limit != null || changes.stream().anyMatch(PoolWorkers::isIdle)) {
      now.mayHaveItems();
    }
  }

  private static boolean isFinishedByAnother(Change change, Term term) {
    try {
      return change
              .after(Kinds.CLAIM)
              .filter(claim -> claim.body().state() == Claim.State.RETIRED)
              .isPresent()
          && change
              .before(Kinds.CLAIM)
              .flatMap(Fact::lease)
              .filter(lease -> !lease.equals(term.lease().ref()))
              .isPresent();
    } catch (IllegalArgumentException unreadable) {
      return false;
    }
  }

  private static boolean isIdle(Change change) {
    return after(change).filter(claim -> claim.body().state() == Claim.State.IDLE).isPresent();
  }

  /** The claim after a change; empty if it was deleted or is unreadable. */
  static Optional<Fact<Claim>> after(Change change) {
    try {
      return change.after(Kinds.CLAIM);
    } catch (IllegalArgumentException unreadable) {
      return Optional.empty();
    }
  }

  @Override
  public CompletableFuture<?> begin(Term term) {
    Shift next = new Shift(term);
    shift = next;
    next.poll();
    next.finished.poll();
    return next.over;
  }

  @Override
  public void end(boolean interrupt) {
    Shift now = shift;
    if (now != null) {
      now.end(interrupt);
    }
  }

  /** A job may take any time, so jobs that wait behind running ones are no obstacle. */
  @Override
  public Optional<String> obstacle() {
    return setting.threads().obstacle(setting.time().nanoTime(), Long.MAX_VALUE);
  }

  @Override
  public int running() {
    Shift now = shift;
    return now == null ? 0 : now.size();
  }

  @Override
  public WorkersStatus status() {
    List<Problem> problems = new ArrayList<>(campaign.problems());
    problems.addAll(setting.steps().problems());
    if (!isClosed()) {
      streak.problem().ifPresent(problems::add);
      new CacheHealth(informer, CacheHealth.MAX_AGE).problem().ifPresent(problems::add);
    }
    return new WorkersStatus(campaign.status(), running(), setting.givenUp().get(), problems);
  }

  @Override
  public List<String> waitingFor() {
    List<String> waits = new ArrayList<>();
    ElectorStatus lease = campaign.status();
    if (lease.state() == ElectorState.CAMPAIGNING || lease.state() == ElectorState.PAUSING) {
      waits.add("a lease" + lease.trouble().map(why -> ": " + why).orElse(""));
    }
    if (!isClosed() && informer.status().state().isEmpty()) {
      waits.add("the cache of the pool's claims to load");
    }
    Shift now = shift;
    if (now != null) {
      waits.addAll(now.waitingFor());
    }
    return List.copyOf(waits);
  }

  @Override
  Activity activity() {
    return campaign;
  }

  /** The work under one lease. */
  private final class Shift implements PoolItem.Owner {
    private final Term term;
    private final CompletableFuture<@Nullable Void> over = new ClientFuture<>();
    private final Set<PoolItem> items = new LinkedHashSet<>();
    private final Set<PoolItem> parked = new HashSet<>();
    private final Set<PoolItem> rejected = new HashSet<>();

    /** Parked items that need a slot to continue. */
    private final SequencedSet<PoolItem> due = new LinkedHashSet<>();

    private final FinishedItems finished;
    private final ReleasedItems released = new ReleasedItems(setting, informer);

    /** Until then, new items come before retries. */
    private long yieldNanos = setting.time().nanoTime();

    /** The item that may crash the process, and keeps other items from starting until then. */
    private @Nullable PoolItem alone;

    private long aloneUntilNanos;

    /** The item that is being released to make room. */
    private @Nullable PoolItem leaving;

    /** The requests for an item that are in flight. Each reserves a slot. */
    private int asking;

    private boolean exhausted;
    private boolean ending;

    /** This process is suspect, and has recently asked for an item. */
    private boolean probing;

    /** A request for an item had an unknown outcome: the lease may own claims without a job. */
    private boolean unsure;

    private boolean orphansDue;

    /** Why the pool's rules allowed no further claim. Any change may then free capacity. */
    private volatile @Nullable String limit;

    Shift(Term term) {
      this.term = term;
      this.finished = new FinishedItems(setting, informer, term.facts(), this::isEnding);
    }

    void poll() {
      synchronized (this) {
        if (ending) {
          return;
        }
        orphansDue = unsure;
      }
      setting.time().schedule(POLL_NANOS, this::poll);
      releaseOrphans();
      mayHaveItems();
    }

    void mayHaveItems() {
      synchronized (this) {
        exhausted = false;
      }
      fill();
    }

    private synchronized boolean isFull() {
      return items.size() - parked.size() >= setting.concurrency();
    }

    private synchronized boolean retriesYield() {
      return yieldNanos - setting.time().nanoTime() > 0;
    }

    private synchronized boolean mayAsk() {
      return !ending
          && (asking == 0 || mayAskConcurrently())
          && !exhausted
          && alone == null
          && rejected.isEmpty()
          && parked.size() < MAX_PARKED
          && !(probing && streak.isSuspect());
    }

    /**
     * While anything fails or is limited, each answer decides what to request next. The search for
     * orphans needs a moment without a request in flight.
     */
    private boolean mayAskConcurrently() {
      return items.size() + asking < setting.concurrency()
          && parked.isEmpty()
          && released.isEmpty()
          && limit == null
          && !orphansDue
          && !streak.isSuspect();
    }

    /** Leaves the failing items to other processes if this one is suspect. */
    void handOver() {
      if (streak.isSuspect()) {
        failing().forEach(item -> item.release(released));
      }
    }

    private void endProbe() {
      handOver();
      synchronized (this) {
        probing = false;
      }
      fill();
    }

    private synchronized @Nullable PoolItem nextDue() {
      PoolItem item = nextAlone();
      if (alone == null && !isFull()) {
        boolean newFirst = retriesYield() && (asking > 0 || mayAsk());
        item = due.stream().filter(it -> it.attempt() == 1).findFirst().orElse(null);
        item = item != null || newFirst || due.isEmpty() ? item : due.getFirst();
      }
      due.remove(item);
      parked.remove(item);
      return item;
    }

    /**
     * Starts and ends the turns of items that must run alone. Returns such an item once the process
     * owns no other, so that a crash counts against no other.
     */
    private @Nullable PoolItem nextAlone() {
      boolean late = setting.time().nanoTime() - aloneUntilNanos >= 0;
      if (alone != null && !due.contains(alone) && (late || !alone.owners().suggestCrashes())) {
        alone = null;
      }
      if (alone == null) {
        alone = due.stream().filter(it -> it.owners().suggestCrashes()).findFirst().orElse(null);
        if (alone == null) {
          return null;
        }
        late = false;
        startTurn(alone);
      }
      if (!due.contains(alone) || isFull() || asking > 0 || (items.size() > 1 && !late)) {
        return null;
      }
      startTurn(alone);
      return alone;
    }

    private void startTurn(PoolItem item) {
      long nanos = item.owners().aloneNanos();
      aloneUntilNanos = setting.time().nanoTime() + nanos;
      setting.time().schedule(nanos, this::fill);
    }

    /** The waiting items to release now, because they are in the way of others. */
    private synchronized List<PoolItem> inTheWay(boolean limited) {
      if (alone != null) {
        return items.stream().filter(it -> it != alone && it.isWaiting()).toList();
      }
      boolean crowded = limited || parked.size() >= MAX_PARKED;
      if (!crowded || ending || leaving != null || !released.needsRoom()) {
        return List.of();
      }
      leaving = failing().stream().findFirst().orElse(null);
      return leaving == null ? List.of() : List.of(leaving);
    }

    /**
     * @param limited whether the pool's limits have refused another item
     */
    private void makeRoom(boolean limited) {
      for (PoolItem item : inTheWay(limited)) {
        if (!item.release(released)) {
          synchronized (this) {
            leaving = leaving == item ? null : leaving;
          }
        }
      }
    }

    /** Gives the free worker slots to retries, or requests one more item. */
    @SuppressWarnings("FutureReturnValueIgnored") // its result leads to the next step
    private void fill() {
      for (PoolItem item = nextDue(); item != null; item = nextDue()) {
        item.proceed();
      }
      makeRoom(false);
      boolean probe;
      synchronized (this) {
        if (!mayAsk() || isFull()) {
          return;
        }
        asking++;
        // Until the answer, or a change, says otherwise.
        exhausted = true;
        probe = !probing && streak.isSuspect();
        probing |= probe;
      }
      if (probe) {
        setting.time().schedule(PROBE_NANOS, this::endProbe);
      }
      setting
          .steps()
          .retry(TAKE, this::take, this::isAnswer)
          .thenCompose(this::prepare)
          .whenComplete((item, failure) -> taken(item));
    }

    private CompletableFuture<PoolItem> prepare(ClaimHandle claim) {
      Failures earlier = released.taken(claim.grant().item()).orElse(null);
      if (earlier == null) {
        return EarlierOwners.read(setting, claim.grant())
            .thenApply(owners -> new PoolItem(setting, term, claim, this, owners));
      }
      PoolItem item = new PoolItem(setting, term, claim, this, earlier.owners());
      item.resume(earlier);
      return ClientFuture.completed(item);
    }

    private CompletableFuture<ClaimHandle> take() {
      Fact<Claim> chosen = released.choose(!streak.isSuspect(), retriesYield()).orElse(null);
      if (chosen == null) {
        return setting.claims().next(setting.pool(), term.lease());
      }
      // The cache may be behind the store.
      return setting
          .claims()
          .takeover(chosen.key(), chosen.body().epoch(), term.lease())
          .exceptionallyCompose(failure ->
              ApplicationCode.unwrap(failure) instanceof RefusedException
                  ? setting.claims().next(setting.pool(), term.lease())
                  : ClientFuture.failed(failure));
    }

    private boolean isAnswer(Throwable failure) {
      boolean lost = failure instanceof FencedException && term.lease().state() == LeaseState.LOST;
      boolean limited =
          failure instanceof SteleException rule && rule.reason() == Reason.LIMIT_REACHED;
      limit = limited ? failure.getMessage() : null;
      synchronized (this) {
        unsure |= failure instanceof SteleException stele && stele.mayHaveHappened();
        return ending || lost || limited || failure instanceof PoolExhaustedException;
      }
    }

    private void taken(@Nullable PoolItem item) {
      boolean late;
      synchronized (this) {
        // Atomically, so that no other thread sees a free slot in between.
        asking--;
        late = ending;
        if (item != null && !late) {
          if (isFull()) {
            // A retry has taken the slot meanwhile.
            parked.add(item);
          }
          items.add(item);
          limit = null;
          exhausted = false;
        }
      }
      if (item != null && late) {
        item.abandon();
      } else if (item != null) {
        item.start();
      } else if (limit != null) {
        makeRoom(true);
      }
      releaseOrphans();
      fill();
    }

    private synchronized List<PoolItem> failing() {
      return items.stream()
          .filter(it -> parked.contains(it) && it.isWaiting())
          .filter(it -> it.attempt() > 1 || it.owners().suggestCrashes())
          .toList();
    }

    /** Releases claims that the store granted but whose responses this process never received. */
    @SuppressWarnings("FutureReturnValueIgnored") // the next poll finds what this misses
    private void releaseOrphans() {
      synchronized (this) {
        if (!orphansDue || ending) {
          return;
        }
      }
      List<Fact<Claim>> owned = ownedInCache();
      Set<FactKey<Claim>> known = new HashSet<>();
      synchronized (this) {
        if (asking > 0) {
          // One of them may belong to the request in flight.
          return;
        }
        orphansDue = false;
        items.forEach(item -> known.add(item.key()));
      }
      for (Fact<Claim> claim : owned) {
        if (!known.contains(claim.key())) {
          setting.claims().release(claim.key(), claim.body().epoch(), term.lease().ref(), false);
        }
      }
    }

    private List<Fact<Claim>> ownedInCache() {
      if (informer.status().state().isEmpty()) {
        return List.of();
      }
      Optional<LeaseRef> lease = Optional.of(term.lease().ref());
      return informer.view().skippingUnreadable().list(Kinds.CLAIM, setting.pool() + "/").stream()
          .filter(claim -> claim.lease().equals(lease))
          .toList();
    }

    @Override
    public synchronized boolean isEnding() {
      return ending;
    }

    @Override
    public void park(PoolItem item) {
      synchronized (this) {
        if (items.contains(item)) {
          parked.add(item);
        }
      }
      fill();
    }

    @Override
    public void backsOff(PoolItem item, long tookNanos) {
      long nanos = Math.min(MAX_YIELD_NANOS, YIELD_FACTOR * tookNanos);
      synchronized (this) {
        // New items that fail must not put off the retries of others without end.
        long until = setting.time().nanoTime() + nanos;
        if ((item.attempt() > 2 || parked.isEmpty()) && until - yieldNanos > 0) {
          yieldNanos = until;
        }
        exhausted &= limit == null;
      }
      park(item);
    }

    @Override
    public void ready(PoolItem item) {
      boolean waits;
      synchronized (this) {
        boolean needsTurn = item.owners().suggestCrashes() && item != alone;
        waits = !ending && items.contains(item) && (parked.contains(item) || needsTurn);
        if (waits) {
          parked.add(item);
          due.add(item);
        }
      }
      if (waits) {
        fill();
      } else {
        item.proceed();
      }
    }

    @Override
    public void succeeded() {
      streak.succeeded();
    }

    @Override
    public void failed(PoolItem item, String reason) {
      // Counted attempts all take place in one process.
      if (item.attempt() == 1 && setting.retries().attempts() == null) {
        streak.failed(reason);
      }
    }

    @Override
    public void gaveUp(String reason) {
      streak.gaveUp(reason);
    }

    @Override
    public void rejected(PoolItem item, boolean is) {
      boolean changed;
      synchronized (this) {
        changed = is ? rejected.add(item) : rejected.remove(item);
      }
      if (changed) {
        fill();
      }
    }

    @Override
    public void settled(PoolItem item) {
      boolean last;
      synchronized (this) {
        items.remove(item);
        parked.remove(item);
        due.remove(item);
        rejected.remove(item);
        alone = alone == item ? null : alone;
        leaving = leaving == item ? null : leaving;
        last = ending && items.isEmpty();
      }
      if (last) {
        released.clear();
        over.complete(null);
      } else {
        mayHaveItems();
      }
    }

    void end(boolean interrupt) {
      List<PoolItem> left;
      synchronized (this) {
        ending = true;
        left = List.copyOf(items);
      }
      if (left.isEmpty()) {
        released.clear();
        over.complete(null);
      }
      left.forEach(item -> item.stop(interrupt));
    }

    synchronized List<String> waitingFor() {
      List<String> waits = new ArrayList<>();
      if (!ending && !isFull()) {
        String why = limit;
        if (asking > 0) {
          waits.add("the store to hand out an item");
        } else if (alone != null) {
          waits.add("item " + alone.item() + " to run alone, because it may crash the process");
        } else if (exhausted) {
          waits.add(why == null ? "an idle item" : "capacity in the pool: " + why);
        } else if (probing && streak.isSuspect()) {
          waits.add("a pause to end, because its jobs fail while other processes finish theirs");
        } else if (parked.size() >= MAX_PARKED) {
          waits.add(
              "one of " + parked.size() + " failing items to make room, before it takes more");
        }
      }
      items.stream().limit(Problem.MAX_LISTED).forEach(item -> waits.add(item.waitingFor()));
      return waits;
    }

    synchronized int size() {
      return items.size();
    }
  }
}
