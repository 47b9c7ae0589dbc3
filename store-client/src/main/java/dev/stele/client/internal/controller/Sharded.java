// SPDX-License-Identifier: Apache-2.0
package dev.stele.client.internal.controller;

import dev.stele.client.LeaseHandle;
import dev.stele.client.LeaseOptions;
import dev.stele.client.LeaseState;
import dev.stele.client.controller.Elector.ElectorState;
import dev.stele.client.controller.Elector.ElectorStatus;
import dev.stele.client.controller.Problem;
import dev.stele.client.controller.ShardStatus;
import dev.stele.client.controller.Term;
import dev.stele.client.informer.Informer;
import dev.stele.client.internal.background.ApplicationCode;
import dev.stele.client.internal.background.BackgroundSteps;
import dev.stele.client.internal.call.ClientFuture;
import dev.stele.client.internal.replica.Informers;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Sharded mode. A process joins the {@link ShardCount}, announces itself with a member lease, and
 * runs a {@link Campaign} for each shard that {@link ShardAssignment} gives it. Only the shards'
 * leases decide who acts, so a stale roster can delay a hand-over, but never causes two owners.
 *
 * <p>Thread-safe; no lock is held while a campaign starts or stops.
 */
final class Sharded implements DefaultController.Runs {
  private static final long TICK_NANOS = TimeUnit.SECONDS.toNanos(1);

  /** A process that cannot take one of its shards for so long withdraws, so that another does. */
  private static final int STUCK_TICKS = 10;

  /** It stays away for at least this long. */
  private static final int WITHDRAWN_TICKS = 60;

  private static final String JOIN = "join the other processes";
  private static final String RECEIVE = "receive its shards";

  private final DefaultController<?> controller;
  private final ControllerContext<?> context;
  private final Election election;
  private final String id;
  private final CacheHealth cache;
  private final CacheHealth leaseCache;
  private final ShardCount count;
  private final KeyConflicts keys;
  private final TtlChange ttlChange;
  private final BackgroundSteps steps;
  private final BackgroundSteps handOvers;
  private final Campaign member;
  private final Map<Integer, Shard> shards = new ConcurrentSkipListMap<>();
  private volatile ShardRoster roster = ShardRoster.EMPTY;
  private volatile @Nullable LeaseHandle group;
  private volatile @Nullable CompletableFuture<@Nullable Void> membership;
  private volatile @Nullable Problem withdrawal;
  private volatile boolean closing;

  /** Whether processes with another count have kept this one out, and it has not begun since. */
  private volatile boolean standsBy;

  private Set<Integer> wanted = Set.of();
  private boolean joining;
  private int stuckTicks;
  private int awaitingTicks;
  private int withdrawnTicks;

  /**
   * A process that has not joined yet.
   *
   * @param id unique among the processes
   * @param leases follows the leases of members and shards
   */
  Sharded(DefaultController<?> controller, Election election, String id, Informer leases) {
    this.controller = controller;
    this.context = controller.context();
    this.election = election;
    this.id = id;
    this.cache = new CacheHealth(context.informer(), CacheHealth.MAX_AGE);
    this.leaseCache = new CacheHealth(leases, CacheHealth.MAX_AGE);
    this.count = new ShardCount(context, election);
    this.steps = new BackgroundSteps(context.owner(), context.time());
    this.handOvers = new BackgroundSteps(context.owner(), context.time());
    this.keys = new KeyConflicts(context, election.controllers());
    this.ttlChange = new TtlChange(context, election, id);
    Campaign.Seat seat = seat(context.owner(), ShardRoster.memberLease(context.spec().lease(), id));
    this.member = new Campaign(election, context.facts(), seat, new Membership());
  }

  private Campaign.Seat seat(String owner, String lease) {
    LeaseOptions options = LeaseOptions.ttl(election.ttl()).holder(id).metadata(keys.metadata());
    return new Campaign.Seat(owner, lease, options);
  }

  @Override
  @SuppressWarnings("FutureReturnValueIgnored") // each tick also joins
  public void begin() {
    keys.begin();
    Informer leases = leaseCache.informer();
    leases.listen(changes -> {
      roster = ShardRoster.of(leases.view(), context.spec().lease(), context.spec().shards());
      keys.compare(roster.metadata());
      join();
      rebalance();
    });
    Informers.loaded(context.informer()).thenRun(this::join);
    member.begin();
    tick();
  }

  private void tick() {
    if (closing) {
      return;
    }
    context.time().schedule(TICK_NANOS, this::tick);
    LeaseHandle joined = group;
    if (joined != null && shards.isEmpty() && membership == null && obstacle().isPresent()) {
      // A process that cannot work must not keep out those with another count.
      count.leave();
      left(joined);
    }
    if (joined == null) {
      join();
    }
    if (withdraws()) {
      member.interrupt();
    }
    ttlChange.tick(group);
    rebalance();
    reportAwaited();
  }

  /** Lists a shard that another process has not handed over for a while. */
  private synchronized void reportAwaited() {
    Map<Integer, String> awaited = new TreeMap<>(roster.holders());
    awaited.entrySet().removeIf(it -> !wanted.contains(it.getKey()) || it.getValue().equals(id));
    awaitingTicks = awaited.isEmpty() ? 0 : Math.min(STUCK_TICKS, awaitingTicks + 1);
    if (awaitingTicks < STUCK_TICKS) {
      handOvers.succeeded(RECEIVE);
    } else {
      handOvers.failed(RECEIVE, "other processes still hold the shards " + awaited);
    }
  }

  /** Why this process cannot work on any shard. */
  private Optional<String> obstacle() {
    return closing
        ? Optional.empty()
        : cache.obstacle().or(leaseCache::obstacle).or(controller::workObstacle);
  }

  @SuppressWarnings("FutureReturnValueIgnored") // its result leads to the next step
  private void join() {
    synchronized (this) {
      if (closing || joining || group != null || obstacle().isPresent()) {
        return;
      }
      joining = true;
    }
    ClientFuture.completed(election.ttl())
        .thenCompose(count::join)
        .whenComplete((lease, failure) -> {
          if (failure == null) {
            steps.succeeded(JOIN);
          } else if (!closing) {
            steps.failed(JOIN, ApplicationCode.unwrap(failure));
          }
          standsBy = failure == null && (standsBy || lease.isEmpty());
          joined(failure == null ? lease.orElse(null) : null);
        });
  }

  @SuppressWarnings("FutureReturnValueIgnored") // its result leads to the next step
  private void joined(@Nullable LeaseHandle lease) {
    synchronized (this) {
      joining = false;
      group = lease;
    }
    if (lease != null && closing) {
      count.leave();
    } else if (lease != null) {
      lease.lost().thenRun(() -> left(lease));
      member.check();
    }
  }

  /** Processes with another count may start now, so all work must stop at once. */
  private void left(LeaseHandle lease) {
    List<Shard> all;
    synchronized (this) {
      if (group != lease) {
        return;
      }
      group = null;
      all = List.copyOf(shards.values());
    }
    all.forEach(Shard::stop);
    all.forEach(shard -> shard.campaign.interrupt());
    if (all.isEmpty() && ttlChange.isAttempting()) {
      // Staying a member keeps the assignment.
      join();
    } else {
      member.interrupt();
    }
  }

  /** Whether this process has just been unable to take one of its shards for too long. */
  private synchronized boolean withdraws() {
    Optional<Problem> stuck =
        shards.values().stream()
            .filter(shard -> withdrawal != null || wanted.contains(shard.number))
            .flatMap(Shard::problems)
            .findFirst();
    if (withdrawal != null) {
      withdrawnTicks = Math.max(0, withdrawnTicks - 1);
      withdrawal = withdrawnTicks == 0 && stuck.isEmpty() ? null : withdrawal;
      return false;
    }
    stuckTicks = stuck.isPresent() && membership != null ? stuckTicks + 1 : 0;
    if (stuckTicks < STUCK_TICKS) {
      return false;
    }
    stuckTicks = 0;
    withdrawnTicks = WITHDRAWN_TICKS;
    withdrawal = stuck.orElseThrow();
    return true;
  }

  /** Campaigns for the free shards that this process should own, and hands over the others. */
  private void rebalance() {
    List<Runnable> actions = new ArrayList<>();
    synchronized (this) {
      LeaseHandle joined = group;
      ShardRoster now = roster;
      boolean idle = closing || joined == null;
      if (joined != null && !idle && ttlChange.pausesShards(joined, now)) {
        idle = true;
        actions.add(() -> ttlChange.replaceIfIdle(joined, now));
      }
      wanted = idle ? Set.of() : share(now);
      for (Shard shard : shards.values()) {
        Runnable release = wanted.contains(shard.number) ? null : shard::stop;
        actions.add(() -> controller.handOver(shard.number, release));
      }
      for (int number : wanted) {
        // Queued acquisitions would occupy the client's sessions for as long as they wait.
        if (joined != null && !shards.containsKey(number) && !now.holders().containsKey(number)) {
          Shard shard = new Shard(number, joined);
          shards.put(number, shard);
          actions.add(shard.campaign::begin);
        }
      }
    }
    actions.forEach(Runnable::run);
  }

  private Set<Integer> share(ShardRoster now) {
    int all = context.spec().shards();
    Set<Integer> share = new TreeSet<>();
    if (withdrawal != null && now.members().stream().allMatch(id::equals)) {
      // No other process can take over, so this one does what it can.
      IntStream.range(0, all).forEach(share::add);
    } else if (membership != null) {
      Map<Integer, String> owners = ShardAssignment.owners(all, now.members(), now.holders());
      owners.keySet().stream().filter(shard -> id.equals(owners.get(shard))).forEach(share::add);
    }
    return share;
  }

  private static Optional<String> loss(LeaseHandle lease) {
    return lease.state() == LeaseState.LOST
        ? Optional.of("the lease " + lease.name() + " is lost")
        : Optional.empty();
  }

  /** Holds the member lease while this process can work. */
  private final class Membership implements Campaign.Office {
    @Override
    public CompletableFuture<?> begin(Term term) {
      CompletableFuture<@Nullable Void> over = new ClientFuture<>();
      membership = over;
      standsBy = false;
      rebalance();
      return over;
    }

    @Override
    public void end(boolean interrupt) {
      CompletableFuture<@Nullable Void> over;
      synchronized (Sharded.this) {
        over = membership;
        membership = null;
      }
      if (over != null) {
        over.complete(null);
      }
      rebalance();
    }

    @Override
    public Optional<String> obstacle() {
      return Sharded.this
          .obstacle()
          .or(count::refusal)
          .or(() -> Optional.ofNullable(withdrawal).map(why -> "it takes no shards: " + why))
          .or(() -> steps.problems().stream().findFirst().map(Problem::toString))
          .or(this::absence);
    }

    private Optional<String> absence() {
      LeaseHandle joined = group;
      return joined == null ? Optional.of("it has not joined yet") : loss(joined);
    }
  }

  /** The campaign for one shard, for as long as it is assigned to this process. */
  private final class Shard implements Campaign.Office {
    private final int number;
    private final LeaseHandle joined;
    private final Campaign campaign;
    private final AtomicBoolean stopping = new AtomicBoolean();

    Shard(int number, LeaseHandle joined) {
      this.number = number;
      this.joined = joined;
      this.campaign =
          new Campaign(
              election,
              context.facts().guardedBy(joined),
              seat(
                  "shard " + number + " of " + context.owner(),
                  ShardRoster.shardLease(context.spec().lease(), number)),
              election.offices().apply(this));
    }

    @Override
    public CompletableFuture<?> begin(Term term) {
      return controller.begin(
          number, new Mandate.OfLease(term, election.leases(), cache, Optional.of(joined)));
    }

    @Override
    public void end(boolean interrupt) {
      controller.end(number, interrupt);
    }

    @Override
    public Optional<String> obstacle() {
      return loss(joined).or(Sharded.this::obstacle).or(() -> controller.termObstacle(number));
    }

    @SuppressWarnings("FutureReturnValueIgnored") // its result leads to the next step
    void stop() {
      if (stopping.getAndSet(true)) {
        return;
      }
      campaign
          .stop()
          .thenRun(() -> {
            shards.remove(number, this);
            rebalance();
          });
    }

    /** A term also ends with the lease of the count. */
    ElectorStatus status() {
      ElectorStatus own = campaign.status();
      return own.state() == ElectorState.LEADING && joined.state() == LeaseState.LOST
          ? new ElectorStatus(ElectorState.ENDING, own.token(), own.trouble())
          : own;
    }

    Stream<Problem> problems() {
      return campaign.problems().stream()
          .map(it -> new Problem(it.step() + " for shard " + number, it.failures(), it.cause()));
    }
  }

  @Override
  public ElectorStatus status() {
    ElectorStatus own = member.status();
    List<ElectorState> states =
        shards.values().stream().map(shard -> shard.status().state()).toList();
    ElectorState state =
        Stream.of(ElectorState.LEADING, ElectorState.ENDING)
            .filter(states::contains)
            .findFirst()
            .orElse(own.state() == ElectorState.LEADING ? ElectorState.CAMPAIGNING : own.state());
    return new ElectorStatus(
        state,
        OptionalLong.empty(),
        own.trouble().or(() -> problems().stream().findFirst().map(Problem::toString)));
  }

  @Override
  public Optional<ShardStatus> shards() {
    Map<Integer, Long> tokens = new TreeMap<>();
    for (Shard shard : shards.values()) {
      ElectorStatus status = shard.status();
      if (status.state() == ElectorState.LEADING) {
        status.token().ifPresent(token -> tokens.put(shard.number, token));
      }
    }
    ShardRoster now = roster;
    int all = context.spec().shards();
    return Optional.of(
        new ShardStatus(all, tokens, all - now.holders().size(), now.members().size()));
  }

  @Override
  public CacheHealth cache() {
    return cache;
  }

  @Override
  public boolean isReady() {
    // A rolling deployment stops the processes with the old count only once this one is ready.
    return standsBy
        ? !closing && obstacle().isEmpty() && (group == null || member.problems().isEmpty())
        : membership != null && member.isReady();
  }

  @Override
  public List<Problem> problems() {
    List<Problem> problems = new ArrayList<>(member.problems());
    if (!closing) {
      problems.addAll(count.problems());
      problems.addAll(steps.problems());
      problems.addAll(keys.problems());
      problems.addAll(ttlChange.problems());
      problems.addAll(handOvers.problems());
      leaseCache
          .problem()
          .ifPresent(it -> problems.add(new Problem("follow its leases", 1, it.cause())));
      Optional.ofNullable(withdrawal)
          .ifPresent(why -> problems.add(new Problem("take its shards", 1, why.toString())));
    }
    shards.values().stream()
        .flatMap(Shard::problems)
        .limit(Problem.MAX_LISTED)
        .forEach(problems::add);
    return problems;
  }

  /**
   * The member lease goes at once, so that each shard moves as soon as its own work has returned.
   */
  @Override
  public CompletableFuture<?> stop() {
    synchronized (this) {
      closing = true;
    }
    keys.end();
    leaseCache.informer().close();
    return ClientFuture.all(campaigns().stream().map(Campaign::stop).toList())
        .thenRun(count::leave);
  }

  private List<Campaign> campaigns() {
    return Stream.concat(Stream.of(member), shards.values().stream().map(shard -> shard.campaign))
        .toList();
  }

  @Override
  public void interrupt() {
    campaigns().forEach(Campaign::interrupt);
  }

  @Override
  public void resign(boolean release) {
    campaigns().forEach(campaign -> campaign.resign(release));
    count.leave();
  }
}
