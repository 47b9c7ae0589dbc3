// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.consensus.propose;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.stele.server.common.DeadlineSweeper;
import dev.stele.server.consensus.ManualTicker;
import dev.stele.server.core.command.Command;
import dev.stele.server.core.command.Expect;
import dev.stele.server.core.command.FactCommands.Put;
import dev.stele.server.core.command.Result;
import dev.stele.server.core.model.Bytes;
import dev.stele.server.core.model.Key;
import dev.stele.server.core.model.Limits;
import dev.stele.server.port.CommandLog.Origin;
import dev.stele.server.port.CommandLog.Proposal;
import dev.stele.server.port.FaultPolicy;
import dev.stele.server.port.Leadership.Role;
import dev.stele.server.port.Leadership.Standing;
import dev.stele.server.port.Ticker;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Executors;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.constraints.IntRange;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Runs the proposer with its thread, and callers on other threads. */
@Tag("integration")
@net.jqwik.api.Tag("integration")
final class ProposerPropertyTest {
  /** A put of this kind may scan. */
  private static final String HEAVY = "pool";

  private static final Standing LEADER =
      new Standing(Role.LEADER, 1, Optional.of("n0"), true, 0, 0);
  private static final FaultPolicy FAULTS =
      (what, cause) -> {
        throw new AssertionError(what, cause);
      };

  /** Its thread ends when it is idle. */
  private static final ScheduledExecutorService THREAD = Executors.newScheduledThreadPool(0);

  @Property(tries = 30)
  void noCommandIsLostDuplicatedOrReordered(
      @ForAll @IntRange(min = 1, max = 4) int callers,
      @ForAll @IntRange(min = 1, max = 1_500) int each)
      throws InterruptedException {
    BlockingQueue<ProposedEntry> log = new LinkedBlockingQueue<>();
    List<String> decided = new ArrayList<>();
    Thread raft = new Thread(() -> decideAll(log, decided, callers * each));
    raft.start();
    Map<CompletableFuture<Proposal>, String> proposals = new HashMap<>();
    try (DeadlineSweeper sweep = new DeadlineSweeper(Ticker.SYSTEM, FAULTS);
        Proposer proposer = proposer(log::add, sweep)) {
      sweep.start();
      proposer.start(THREAD);
      List<Thread> threads = new ArrayList<>();
      ConcurrentLinkedQueue<Map<CompletableFuture<Proposal>, String>> made =
          new ConcurrentLinkedQueue<>();
      for (int caller = 0; caller < callers; caller++) {
        int number = caller;
        Thread thread = new Thread(() -> made.add(callMany(proposer, number, each)));
        threads.add(thread);
        thread.start();
      }
      for (Thread thread : threads) {
        thread.join();
      }
      made.forEach(proposals::putAll);
      raft.join();
      // Each caller gets the result of its own command.
      proposals.forEach((future, key) -> {
        Proposal proposal = future.join();
        assertThat(proposal).isInstanceOf(Proposal.Decided.class);
        Put.Written written = (Put.Written) ((Proposal.Decided) proposal).result();
        assertThat(decided.get((int) written.revision())).isEqualTo(key);
      });
    }
    Set<String> distinct = new HashSet<>(decided);
    assertThat(distinct).hasSize(callers * each).hasSameSizeAs(decided);
    for (int caller = 0; caller < callers; caller++) {
      String name = "/c" + caller + "-";
      List<String> own = decided.stream().filter(key -> key.contains(name)).toList();
      for (int i = 0; i < each; i++) {
        assertThat(own.get(i)).endsWith(name + i);
      }
    }
  }

  @Test
  void aCommandIsProposedAfterAnIdleTimeAndWhenTheLeaderGetsReady() throws InterruptedException {
    BlockingQueue<ProposedEntry> log = new LinkedBlockingQueue<>();
    AtomicReference<Standing> standing =
        new AtomicReference<>(new Standing(Role.LEADER, 1, Optional.of("n0"), false, 0, 0));
    try (DeadlineSweeper sweep = new DeadlineSweeper(Ticker.SYSTEM, FAULTS);
        Proposer proposer =
            new Proposer(
                standing::get,
                () -> Limits.FEATURE_LEVEL_MAX,
                log::add,
                new StoreClock(Ticker.SYSTEM, () -> 0, () -> 0),
                Ticker.SYSTEM,
                sweep,
                FAULTS,
                new SimpleMeterRegistry())) {
      proposer.start(THREAD);
      CompletableFuture<Proposal> first = propose(proposer, "desired/first");
      assertThat(log.poll(30, TimeUnit.MILLISECONDS)).isNull();
      standing.set(LEADER);
      proposer.leadershipChanged();
      ProposedEntry batch = log.poll(10, TimeUnit.SECONDS);
      assertThat(batch).isNotNull();
      batch.decided(List.of(new Put.Written(1, 1, 1)));
      assertThat(first).isCompleted();
      assertThat(propose(proposer, "desired/second")).isNotDone();
      assertThat(log.poll(10, TimeUnit.SECONDS)).isNotNull();
    }
  }

  @Test
  void aDeadlinePassesEvenWhileTheLogBlocks() {
    CompletableFuture<Void> blocked = new CompletableFuture<>();
    try (DeadlineSweeper sweep = new DeadlineSweeper(Ticker.SYSTEM, FAULTS);
        Proposer proposer = proposer(batch -> blocked.join(), sweep)) {
      sweep.start();
      proposer.start(THREAD);
      CompletableFuture<Proposal> flying =
          proposer.propose(put("desired/a"), Ticker.SYSTEM.nanos() + TimeUnit.SECONDS.toNanos(1));
      CompletableFuture<Proposal> waiting =
          proposer.propose(put("desired/b"), Ticker.SYSTEM.nanos() + TimeUnit.SECONDS.toNanos(1));
      await().atMost(Duration.ofSeconds(10)).until(() -> flying.isDone() && waiting.isDone());
      blocked.complete(null);
    }
  }

  /** The proposer slept then, and the command's caller waited for ever. */
  @Test
  void deadlineFiresWhenSweepRacesWithBatching() {
    CompletableFuture<Void> blocked = new CompletableFuture<>();
    AtomicReference<Thread> sweeper = new AtomicReference<>();
    Ticker onceTheSweepSleeps =
        () -> {
          await().until(() -> sweeper.get().getState() == Thread.State.WAITING);
          return Ticker.SYSTEM.nanos();
        };
    // The deadline passes only once the command has left the queue.
    ManualTicker ticker = new ManualTicker();
    EntryLog log =
        batch -> {
          ticker.advanceMillis(2_000);
          blocked.join();
        };
    try (DeadlineSweeper sweep = new DeadlineSweeper(ticker, FAULTS);
        Proposer proposer =
            proposer(log, new StoreClock(onceTheSweepSleeps, () -> 0, () -> 0), ticker, sweep)) {
      sweep.add(now -> {
        sweeper.set(Thread.currentThread());
        return false;
      });
      sweep.start();
      await().until(() -> sweeper.get() != null);
      proposer.start(THREAD);

      CompletableFuture<Proposal> flying = proposer.propose(put("desired/a"), ticker.in(1_000));
      await().atMost(Duration.ofSeconds(10)).until(flying::isDone);
      assertThat(flying.join()).isInstanceOf(Proposal.Unknown.class);
      blocked.complete(null);
    }
  }

  private static Proposer proposer(EntryLog log, DeadlineSweeper sweep) {
    return proposer(log, new StoreClock(Ticker.SYSTEM, () -> 0, () -> 0), Ticker.SYSTEM, sweep);
  }

  private static Proposer proposer(
      EntryLog log, StoreClock clock, Ticker ticker, DeadlineSweeper sweep) {
    return new Proposer(
        () -> LEADER,
        () -> Limits.FEATURE_LEVEL_MAX,
        log,
        clock,
        ticker,
        sweep,
        FAULTS,
        new SimpleMeterRegistry());
  }

  private static Map<CompletableFuture<Proposal>, String> callMany(
      Proposer proposer, int caller, int each) {
    Map<CompletableFuture<Proposal>, String> proposals = new HashMap<>();
    for (int i = 0; i < each; i++) {
      String key = (i % 100 == 7 ? HEAVY : "desired") + "/c" + caller + "-" + i;
      long deadline = Ticker.SYSTEM.nanos() + TimeUnit.MINUTES.toNanos(1);
      proposals.put(proposer.propose(put(key), deadline, new Origin("c" + caller)), key);
    }
    return proposals;
  }

  /**
   * Decides in the order of the log; each result names the command's place in it. A heavy command
   * uses up the budget of its entry.
   */
  private static void decideAll(
      BlockingQueue<ProposedEntry> log, List<String> decided, int commands) {
    try {
      while (decided.size() < commands) {
        ProposedEntry batch = log.take();
        List<Result> results = new ArrayList<>();
        boolean isExhausted = false;
        for (Command command : batch.commands()) {
          if (isExhausted) {
            results.add(new Command.Deferred());
            continue;
          }
          Key key = ((Put) command).key();
          results.add(new Put.Written(decided.size(), 1, 1));
          decided.add(key.toString());
          isExhausted = key.kind().equals(HEAVY);
        }
        batch.decided(results);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private static CompletableFuture<Proposal> propose(Proposer proposer, String key) {
    return proposer.propose(put(key), Ticker.SYSTEM.nanos() + TimeUnit.MINUTES.toNanos(1));
  }

  private static Command put(String key) {
    return new Put(Key.of(key), Bytes.EMPTY, Expect.ANYTHING, Optional.empty(), List.of());
  }
}
