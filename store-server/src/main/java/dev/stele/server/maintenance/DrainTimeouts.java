// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.maintenance;

import dev.stele.server.common.ChangeQueue;
import dev.stele.server.common.TimerQueue;
import dev.stele.server.core.auth.Principal;
import dev.stele.server.core.command.CallerCommand;
import dev.stele.server.core.command.ClaimCommands.EndDrain;
import dev.stele.server.core.command.Refusal;
import dev.stele.server.core.kind.ClaimCodec;
import dev.stele.server.core.kind.ClaimRecord;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.Fact;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.KeyRange;
import dev.stele.server.core.model.KindNames;
import dev.stele.server.core.model.MalformedException;
import dev.stele.server.core.model.Position;
import dev.stele.server.core.model.Reason;
import dev.stele.server.core.model.Row;
import dev.stele.server.core.view.View;
import dev.stele.server.port.CommandLog;
import dev.stele.server.port.CommandLog.Proposal;
import dev.stele.server.port.CommandLog.Proposal.Decided;
import dev.stele.server.port.StateStore;
import dev.stele.server.port.Ticker;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Queue;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Revokes claims that were not released within their drain deadline. The leader measures this time
 * on its monotonic clock, from when it first saw the drain. A new leader does not know what the
 * previous one measured. So a drain may outlast its deadline, but is never ended early.
 */
final class DrainTimeouts implements LeaderTask {
  private final ChangeQueue feed;
  private final CommandLog log;
  private final StateStore store;
  private final Ticker ticker;
  private final Runnable wake;
  private final TaskMeters meters;
  private Runnable onChange = () -> {};
  private volatile Optional<DrainCount> count = Optional.empty();

  /**
   * @param wake runs, on other threads, when there is something to do before the next round
   */
  DrainTimeouts(
      ChangeQueue feed,
      CommandLog log,
      StateStore store,
      Ticker ticker,
      MeterRegistry registry,
      Runnable wake) {
    this.feed = feed;
    this.log = log;
    this.store = store;
    this.ticker = ticker;
    this.wake = wake;
    this.meters = new TaskMeters(registry, "drains");
    Gauge.builder("stele.janitor.drains", this, it -> it.counted())
        .description("Draining claims whose deadline is being timed; 0 except on the leader")
        .register(registry);
  }

  /** Runs {@code listener} when claims change at the leader. Call it before the first round. */
  void onChange(Runnable listener) {
    onChange = listener;
  }

  @Override
  public TaskMeters meters() {
    return meters;
  }

  @Override
  public Step maintain(OptionalLong term) {
    if (count.isPresent() && !(term.isPresent() && count.get().term() == term.getAsLong())) {
      feed.close();
      count = Optional.empty();
    }
    if (count.isEmpty() && term.isPresent()) {
      // Open the queue before the first claim is read, so that no later change is missed.
      feed.open(onChange);
      count = Optional.of(new DrainCount(term.getAsLong(), feed, log, store, ticker, meters, wake));
    }
    return count.map(DrainCount::step).orElse(Step.NONE);
  }

  /** The number of drains that are being timed here. Callable from any thread. */
  int counted() {
    return count.map(DrainCount::counted).orElse(0);
  }

  /**
   * Tracks drains during one leadership term of this node. It finds them with one scan over all
   * claims, and then from changes. If changes were missed, or if there were too many drains, all
   * claims are scanned again. Drains that are already known keep their deadlines.
   */
  static final class DrainCount {
    /** Maximum proposals in flight to end drains, so that they take up only part of a log entry. */
    static final int MAX_IN_FLIGHT = 128;

    /** The initial backoff after a failed proposal. It doubles up to {@link #LONGEST_RETRY}. */
    static final Duration FIRST_RETRY = Duration.ofSeconds(1);

    static final Duration LONGEST_RETRY = Duration.ofMinutes(1);

    /** The time between two scans while there are too many drains. */
    static final Duration CROWDED_PAUSE = Duration.ofSeconds(10);

    private static final Duration DEADLINE = Duration.ofSeconds(5);
    private static final Logger LOG = LoggerFactory.getLogger(DrainTimeouts.class);

    private final long term;
    private final ChangeQueue feed;
    private final CommandLog log;
    private final StateStore store;
    private final Ticker ticker;
    private final TaskMeters meters;
    private final Runnable wake;
    private final ClaimWalk walk;
    private final Drains drains = new Drains();
    private final Queue<Outcome> outcomes = new ConcurrentLinkedQueue<>();
    private int inFlight;
    private boolean crowded;
    private long crowdedNanos;
    private volatile int counted;

    DrainCount(
        long term,
        ChangeQueue feed,
        CommandLog log,
        StateStore store,
        Ticker ticker,
        TaskMeters meters,
        Runnable wake) {
      this.term = term;
      this.feed = feed;
      this.log = log;
      this.store = store;
      this.ticker = ticker;
      this.meters = meters;
      this.wake = wake;
      this.walk = new ClaimWalk(store);
    }

    private record Outcome(Drain drain, Proposal proposal) {}

    long term() {
      return term;
    }

    /** The number of known drains. Any thread. */
    int counted() {
      return counted;
    }

    /**
     * Handles changes and outcomes, takes a step of the scan if there is one, and ends the drains
     * that are due.
     */
    LeaderTask.Step step() {
      long now = ticker.nanos();
      boolean took = takeOutcomes(now);
      if (feed.drainTo(change -> see(change.row(), now))) {
        LOG.atWarn().log("too many claims changed at once; scanning all claims again");
        walk.restart();
      }
      if (crowded && drains.hasRoom() && now - crowdedNanos >= CROWDED_PAUSE.toNanos()) {
        crowded = false;
        walk.restart();
      }
      boolean walked = !walk.isThrough();
      if (walked) {
        walk(now);
      }
      boolean proposed = endDue(now);
      counted = drains.size();
      if (!walk.isThrough()) {
        return LeaderTask.Step.MORE;
      }
      return took || walked || proposed ? LeaderTask.Step.TAKEN : LeaderTask.Step.NONE;
    }

    private void walk(long now) {
      ClaimWalk.Page page = walk.step();
      Set<Key> standing = new HashSet<>();
      for (Row row : page.rows()) {
        see(row, now);
        standing.add(row.key());
      }
      for (Drain drain : drains.within(page.after(), page.last())) {
        if (!standing.contains(drain.key()) && drain.since().compareTo(page.at()) <= 0) {
          drains.remove(drain);
        }
      }
    }

    /** Handles the current or a recent row of a claim. Ignores it if a newer one is known. */
    private void see(Row row, long now) {
      Optional<Drain> known = drains.find(row.key());
      if (known.isPresent()) {
        if (known.get().since().compareTo(row.modified()) >= 0) {
          return;
        }
        drains.remove(known.get());
      }
      if (row instanceof Fact fact) {
        see(fact, now);
      }
    }

    private void see(Fact fact, long now) {
      ClaimRecord claim;
      try {
        claim = ClaimCodec.decode(fact.body());
      } catch (MalformedException e) {
        meters.failed(1);
        LOG.atError()
            .addKeyValue("claim", fact.key())
            .setCause(e)
            .log(
                "cannot parse claim {}; if it is draining, its deadline is not enforced",
                fact.key());
        return;
      }
      // A claim without a pool may drain without a deadline.
      if (claim.state() != ClaimRecord.State.DRAINING || claim.drainMillis() == 0) {
        return;
      }
      if (!drains.hasRoom()) {
        if (!crowded) {
          crowded = true;
          crowdedNanos = now;
          LOG.atWarn()
              .addKeyValue("counted", drains.size())
              .log(
                  "too many claims are draining; the deadlines of the rest start as others finish");
        }
        return;
      }
      long due = now + TimeUnit.MILLISECONDS.toNanos(claim.drainMillis());
      drains.add(fact.key(), claim.epoch(), fact.modified(), due);
    }

    private boolean endDue(long now) {
      boolean any = false;
      while (inFlight < MAX_IN_FLIGHT) {
        Optional<Drain> due = drains.pollDue(now);
        if (due.isEmpty()) {
          break;
        }
        any = true;
        end(due.get(), now);
      }
      return any;
    }

    private void end(Drain drain, long now) {
      inFlight++;
      EndDrain end = new EndDrain(term, drain.key(), drain.since().revision());
      CompletableFuture<Void> unused =
          log.propose(
                  CallerCommand.of(Principal.STORE, end, store.meta()), now + DEADLINE.toNanos())
              .thenAccept(proposal -> {
                outcomes.add(new Outcome(drain, proposal));
                wake.run();
              });
    }

    private boolean takeOutcomes(long now) {
      boolean any = false;
      // The loop terminates, because outcomes are bounded by the proposals in flight.
      for (Outcome next = outcomes.poll(); next != null; next = outcomes.poll()) {
        any = true;
        inFlight--;
        take(next.drain(), next.proposal(), now);
      }
      return any;
    }

    private void take(Drain drain, Proposal proposal, long now) {
      if (proposal instanceof Decided decided && !(decided.result() instanceof Refusal)) {
        meters.done(1);
        drains.remove(drain);
        LOG.atInfo()
            .addKeyValue("claim", drain.key())
            .addKeyValue("epoch", drain.epoch())
            .log("revoked claim {}, because its drain timed out", drain.key());
        return;
      }
      if (proposal instanceof Decided decided && decided.result() instanceof Refusal refusal) {
        meters.refused(1);
        if (refusal.reason() == Reason.NOT_FOUND || refusal.reason() == Reason.INVALID_FIELD) {
          // This is a plain fact, not a claim of a pool. It may drain indefinitely.
          drains.remove(drain);
          return;
        }
      } else {
        meters.failed(1);
      }
      // Otherwise the claim was released meanwhile, or has a new deadline: nothing to report.
      if (drains.contains(drain)) {
        if (drain.tries() == 0) {
          LOG.atWarn()
              .addKeyValue("claim", drain.key())
              .addKeyValue("epoch", drain.epoch())
              .addKeyValue("outcome", proposal)
              .log("cannot revoke claim {} after its drain timed out; will retry", drain.key());
        }
        drains.again(drain, now + retryNanos(drain.tries()));
      }
    }

    private static long retryNanos(int tries) {
      // Enough doublings to reach the longest delay, and too few to overflow.
      long nanos = FIRST_RETRY.toNanos() << Math.min(tries, 16);
      return Math.min(nanos, LONGEST_RETRY.toNanos());
    }
  }

  /** The known drains, by key and by deadline. One thread. */
  static final class Drains {
    /** The maximum number of tracked drains. */
    static final int MAX = 100_000;

    /** Their approximate heap limit. */
    static final long MAX_BYTES = 32L << 20;

    /** Heap of a drain without its key. */
    private static final int DRAIN_BYTES = 256;

    private final NavigableMap<Key, Drain> byKey = new TreeMap<>();
    private final TimerQueue<Drain> order = new TimerQueue<>();
    private long bytes;

    int size() {
      return byKey.size();
    }

    /** Whether another drain can be added. */
    boolean hasRoom() {
      return byKey.size() < MAX && bytes < MAX_BYTES;
    }

    /** The drain of the claim {@code key}. */
    Optional<Drain> find(Key key) {
      return Optional.ofNullable(byKey.get(key));
    }

    /** Whether {@code drain} is still known. */
    boolean contains(Drain drain) {
      return byKey.get(drain.key()) == drain;
    }

    /** Adds a drain. There must be capacity, and no other drain with this key. */
    void add(Key key, long epoch, Position since, long dueNanos) {
      Drain drain = new Drain(key, epoch, since);
      byKey.put(key, drain);
      bytes += bytes(drain);
      order.schedule(drain, dueNanos);
    }

    void remove(Drain drain) {
      if (byKey.remove(drain.key(), drain)) {
        bytes -= bytes(drain);
      }
      order.cancel(drain);
    }

    private static long bytes(Drain drain) {
      return (long) DRAIN_BYTES + drain.key().bytes().length();
    }

    /** Schedules another attempt to end {@code drain}, which {@link #pollDue} returned. */
    void again(Drain drain, long nanos) {
      drain.failed();
      order.schedule(drain, nanos);
    }

    /** Returns the next drain that is due. Each is returned once. */
    Optional<Drain> pollDue(long now) {
      return order.pollDue(now);
    }

    /**
     * The drains with keys after {@code after} and up to {@code last}. An empty bound is no bound.
     */
    List<Drain> within(Optional<Key> after, Optional<Key> last) {
      NavigableMap<Key, Drain> part = byKey;
      if (after.isPresent()) {
        part = part.tailMap(after.get(), false);
      }
      if (last.isPresent()) {
        part = part.headMap(last.get(), true);
      }
      return new ArrayList<>(part.values());
    }
  }

  /** The drain of a claim, with its epoch and the change that started it. */
  static final class Drain extends TimerQueue.Timer {
    private final Key key;
    private final long epoch;
    private final Position since;
    private int tries;

    /**
     * @param since the change that started the drain, or set a new deadline
     */
    Drain(Key key, long epoch, Position since) {
      this.key = key;
      this.epoch = epoch;
      this.since = since;
    }

    Key key() {
      return key;
    }

    long epoch() {
      return epoch;
    }

    Position since() {
      return since;
    }

    /** How many proposals to end it have failed. */
    int tries() {
      return tries;
    }

    /** Counts a failed proposal. */
    void failed() {
      tries++;
    }
  }

  /** Scans all claims in limited steps. One thread. */
  static final class ClaimWalk {
    /** Maximum rows per step, including the tombstones of claims. */
    static final int STEP_ROWS = 1_000;

    /** A step ends when its keys and bodies have this size. */
    static final long STEP_BYTES = 1 << 20;

    private static final KeyRange CLAIMS = KeyRange.prefix(Bytes.utf8(KindNames.CLAIM + "/"));

    private final StateStore store;
    private Optional<Key> walkedTo = Optional.empty();
    private boolean through;

    /** Starts with the first claim. */
    ClaimWalk(StateStore store) {
      this.store = store;
    }

    /** Whether the last claim was reached. */
    boolean isThrough() {
      return through;
    }

    /** Starts again with the first claim. */
    void restart() {
      walkedTo = Optional.empty();
      through = false;
    }

    /** Reads the next claims from the store. */
    Page step() {
      Optional<Key> after = walkedTo;
      KeyRange rest = after.map(CLAIMS::after).orElse(CLAIMS);
      Rows rows = new Rows();
      Position at;
      try (StateStore.Snapshot snapshot = store.snapshot()) {
        at = Position.endOf(snapshot.meta().revision());
        snapshot.scan(rest, rows);
      }
      through = !rows.isFull();
      walkedTo =
          through ? Optional.empty() : Optional.of(rows.seen.get(rows.seen.size() - 1).key());
      return new Page(after, walkedTo, at, rows.seen);
    }

    /** The rows of one step. */
    private static final class Rows implements View.RowVisitor {
      private final List<Row> seen = new ArrayList<>();
      private long bytes;

      @Override
      public boolean visit(Row row) {
        seen.add(row);
        bytes += row instanceof Fact fact ? fact.sizeBytes() : row.key().bytes().length();
        return !isFull();
      }

      boolean isFull() {
        return seen.size() >= STEP_ROWS || bytes >= STEP_BYTES;
      }
    }

    /**
     * All rows of claims with keys after {@code after} and up to {@code last}. An empty bound is no
     * bound.
     *
     * @param at a position after all changes that the rows include
     */
    record Page(Optional<Key> after, Optional<Key> last, Position at, List<Row> rows) {}
  }
}
