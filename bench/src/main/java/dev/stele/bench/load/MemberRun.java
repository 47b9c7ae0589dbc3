// SPDX-License-Identifier: Apache-2.0
package dev.stele.bench.load;

import dev.stele.client.LeaseState;
import dev.stele.client.MemberHandle;
import dev.stele.client.MemberReport;
import dev.stele.client.NodeStatus;
import dev.stele.client.Registration;
import dev.stele.client.ReportOutcome;
import dev.stele.client.StoreClient;
import dev.stele.client.kind.Member;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Consumer;
import java.util.function.LongSupplier;

/**
 * Registers many members from one process, which report their capacity every second. Their changes
 * are too small to be written to the log.
 */
public final class MemberRun {
  static final int REPORTS_A_REQUEST = 1_000;

  /** The capacity that is written for each member. */
  static final long WRITTEN = 1_000;

  /**
   * The greatest difference between a report and the written capacity. A difference of a tenth
   * would be written.
   */
  static final long SWING = 50;

  private static final String CAPACITY = "slots";

  /** An address that is never used. */
  private static final String ADDRESS = "127.0.0.1:1";

  private static final long ROUND_NANOS = TimeUnit.SECONDS.toNanos(1);

  private final MemberOptions options;
  private final List<StoreClient> clients;
  private final LongSupplier nanoTime;
  private final Latencies latencies = new Latencies();
  private final LongAdder reports = new LongAdder();
  private final Map<String, LongAdder> outcomes = new ConcurrentSkipListMap<>();
  private int rounds;
  private int lateRounds;

  /**
   * @param clients that share the members; the caller closes them
   */
  public MemberRun(MemberOptions options, List<StoreClient> clients, LongSupplier nanoTime) {
    this.options = options;
    this.clients = List.copyOf(clients);
    this.nanoTime = nanoTime;
  }

  /**
   * Runs it to its end, and deregisters the members.
   *
   * @param progress is called about once a second
   * @throws ExecutionException when a member can't be registered, or the cluster's status is not
   *     available
   */
  public MemberRunReport run(Consumer<String> progress)
      throws InterruptedException, ExecutionException {
    progress.accept("registering");
    long beganNanos = nanoTime.getAsLong();
    List<MemberHandle> members = registerAll();
    double registerSeconds = (nanoTime.getAsLong() - beganNanos) / 1e9;
    NodeStatus before = LoadClients.leader(clients.get(0));
    long measuredNanos = nanoTime.getAsLong();
    reportAll(members, measuredNanos, progress);
    double seconds = (nanoTime.getAsLong() - measuredNanos) / 1e9;
    NodeStatus after = LoadClients.leader(clients.get(0));
    int lost =
        (int) members.stream().filter(member -> member.lease().state() == LeaseState.LOST).count();
    progress.accept("deregistering");
    Parallel.send(members.size(), i -> members.get(i).deregister());
    ConcurrentSkipListMap<String, Long> counts = new ConcurrentSkipListMap<>();
    outcomes.forEach((name, count) -> counts.put(name, count.sum()));
    return new MemberRunReport(
        options,
        registerSeconds,
        seconds,
        rounds,
        lateRounds,
        reports.sum(),
        latencies.spread(),
        counts,
        lost,
        after.applied() - before.applied(),
        after.revision() - before.revision());
  }

  private StoreClient client(int number) {
    return clients.get(number % clients.size());
  }

  private List<MemberHandle> registerAll() throws InterruptedException, ExecutionException {
    Member member =
        new Member(ADDRESS, 0, Map.of(CAPACITY, WRITTEN), Member.Health.HEALTHY, Map.of());
    return Parallel.results(
        options.members(),
        i ->
            client(i)
                .members()
                .register(
                    Registration.of(options.prefix() + i, ADDRESS)
                        .withMember(member)
                        .withTtl(options.ttl())));
  }

  /**
   * Reports in rounds, one a second. A round that takes longer delays the next one, and is counted.
   */
  private void reportAll(List<MemberHandle> members, long fromNanos, Consumer<String> progress)
      throws InterruptedException {
    long endNanos = fromNanos + options.duration().toNanos();
    for (long began = fromNanos; began - endNanos < 0; began = nanoTime.getAsLong()) {
      progress.accept(
          ReportLines.progress(reports.sum(), "reports", Duration.ofNanos(endNanos - began)));
      round(members);
      rounds++;
      long left = began + ROUND_NANOS - nanoTime.getAsLong();
      if (left > 0) {
        TimeUnit.NANOSECONDS.sleep(left);
      } else {
        lateRounds++;
      }
    }
  }

  private void round(List<MemberHandle> members) {
    List<CompletableFuture<?>> sent = new ArrayList<>();
    for (int from = 0; from < members.size(); from += REPORTS_A_REQUEST) {
      List<MemberReport> part = new ArrayList<>(REPORTS_A_REQUEST);
      for (int i = from; i < Math.min(members.size(), from + REPORTS_A_REQUEST); i++) {
        part.add(
            MemberReport.capacity(
                members.get(i).lease().ref(), Map.of(CAPACITY, capacity(i, rounds))));
      }
      sent.add(send(client(sent.size()), part));
    }
    sent.forEach(CompletableFuture::join);
  }

  /** The capacity to report: different in each round, but always near the written one. */
  static long capacity(int member, int round) {
    return WRITTEN - SWING + (31L * member + 17L * round) % (2 * SWING + 1);
  }

  private CompletableFuture<?> send(StoreClient client, List<MemberReport> part) {
    long sentNanos = nanoTime.getAsLong();
    return client
        .members()
        .report(part)
        .handle((answers, failure) -> {
          if (failure != null) {
            count("failed: " + Failure.cause(failure).getClass().getSimpleName(), part.size());
            return false;
          }
          latencies.record(nanoTime.getAsLong() - sentNanos);
          reports.add(answers.size());
          answers.forEach(answer -> count(name(answer), 1));
          return true;
        });
  }

  private void count(String outcome, long reportsOfIt) {
    outcomes.computeIfAbsent(outcome, name -> new LongAdder()).add(reportsOfIt);
  }

  private static String name(ReportOutcome outcome) {
    return outcome.getClass().getSimpleName().toLowerCase(Locale.ROOT);
  }

  /**
   * The result of a run with members.
   *
   * @param registerSeconds how long it took to register them all
   * @param seconds measured time
   * @param rounds in each of which every member reported once
   * @param lateRounds those that took longer than a second
   * @param reports that were answered
   * @param latency of a request with many reports, from before it was sent to its answer
   * @param outcomes of reports, and failures of requests, by name
   * @param lost members whose lease was lost; 0 in a good run
   * @param entries that were added to the log meanwhile, also by others; 0 in a good run
   * @param revisions that were added meanwhile; 0 in a good run
   */
  public record MemberRunReport(
      MemberOptions options,
      double registerSeconds,
      double seconds,
      int rounds,
      int lateRounds,
      long reports,
      Spread latency,
      SortedMap<String, Long> outcomes,
      int lost,
      long entries,
      long revisions) {
    public MemberRunReport {
      outcomes = Collections.unmodifiableSortedMap(new TreeMap<>(outcomes));
    }

    public double reportsPerSecond() {
      return reports / seconds;
    }

    /** Whether the run was good: members reported, the log did not grow, and no lease was lost. */
    public boolean holds() {
      return reports > 0 && entries == 0 && revisions == 0 && lost == 0;
    }
  }

  /**
   * The settings of a run with members.
   *
   * @param members registered at a time: up to {@link #MEMBERS_MAX}
   * @param ttl of each one's lease
   * @param duration measured time
   * @param prefix what their names begin with
   */
  public record MemberOptions(int members, Duration ttl, Duration duration, String prefix) {
    public static final int MEMBERS_MAX = 100_000;

    /** Checks the ranges; the exception message is shown to the user. */
    public MemberOptions {
      Ranges.within("members", members, 1, MEMBERS_MAX);
      Ranges.durations(Duration.ZERO, duration);
    }
  }
}
