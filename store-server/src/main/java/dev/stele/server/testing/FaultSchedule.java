// SPDX-License-Identifier: Apache-2.0
package dev.stele.server.testing;

import dev.stele.server.testing.FaultRun.Fault;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.SplittableRandom;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Injects faults into {@linkplain ClientLink links} and nodes, in an order that follows from a
 * seed. A cycle applies each fault of a link to every client in turn, so that it hits whichever
 * leads, and kills, pauses and isolates a node. From the second cycle on, node faults also overlap
 * with those of links.
 *
 * <p>A run passes only if each contended lease went to a successor while its holder's link was
 * held, and that holder then ran again. More holds follow the cycles until that is so.
 *
 * <p>The seed repeats the faults, but not the timing of threads. Not thread-safe.
 *
 * <p><b>Locks.</b> Of the locks that share a parent name and TTL, only one must fail over. A lease
 * counts as a lock if it is released within its TTL, or if it stays free after its release and has
 * never expired without a successor.
 *
 * <p><b>Leases that each instance holds for itself</b> are anonymous leases, etcd's, members', and
 * names such as {@code alive/ID}. Every instance is suspended in turn, until its own has expired.
 * The test cannot see who takes over the keys or claims of such a lease, and allows 10 s for that,
 * or a quarter of the TTL if that is longer.
 */
public final class FaultSchedule {
  /** The system property with the seed. Without it, the seed is random. */
  public static final String SEED_PROPERTY = "stele.faults.seed";

  private static final Duration LONGEST = Duration.ofHours(1);

  private final LocalCluster cluster;
  private final List<ClientLink> links;
  private final List<String> ignored = new ArrayList<>();
  private long seed;
  private int cycles = 1;
  private Duration lasting = Duration.ofSeconds(3);
  private @Nullable Duration recovery;

  /** Code of the test, which fails it by throwing. */
  @FunctionalInterface
  public interface Action {
    void run() throws Exception;
  }

  FaultSchedule(LocalCluster cluster, List<ClientLink> links) {
    this.cluster = cluster;
    this.links = links.stream().distinct().toList();
    String given = System.getProperty(SEED_PROPERTY);
    try {
      this.seed = given == null ? new Random().nextInt(Integer.MAX_VALUE) : Long.parseLong(given);
    } catch (NumberFormatException e) {
      throw new IllegalArgumentException(SEED_PROPERTY + " must be a number, but is " + given, e);
    }
  }

  /** Sets the seed, instead of {@link #SEED_PROPERTY}. */
  public FaultSchedule seed(long value) {
    seed = value;
    return this;
  }

  /** Sets the number of cycles: 1 to 1,000; 1 by default. */
  public FaultSchedule cycles(int count) {
    if (count < 1 || count > 1_000) {
      throw new IllegalArgumentException("cycles must be between 1 and 1000, but is " + count);
    }
    cycles = count;
    return this;
  }

  /**
   * Sets how long a fault lasts; 3 s by default. A hold lasts twice as long, and a delay half as
   * long. A hold and a cut continue until the client's leases have gone to successors.
   */
  public FaultSchedule lasting(Duration duration) {
    lasting = check("lasting", duration);
    return this;
  }

  /** Sets how long the final check may take to pass; by default, 30 s plus the longest TTL. */
  public FaultSchedule recoveringWithin(Duration duration) {
    recovery = check("recoveringWithin", duration);
    return this;
  }

  /** Requires no failover of the leases whose names start with this, such as the test's own. */
  public FaultSchedule ignoringLeases(String prefix) {
    ignored.add(prefix);
    return this;
  }

  private static Duration check(String name, Duration duration) {
    if (duration.isNegative() || duration.compareTo(LONGEST) > 0) {
      throw new IllegalArgumentException(name + " must be between 0 and 1 h, but is " + duration);
    }
    return duration;
  }

  /**
   * Runs the schedule, and prints its seed, each fault and the leases that it exercised. All faults
   * are healed when it returns.
   *
   * @param step runs every 100 ms while faults are injected, to make changes and check invariants.
   *     The fault lasts until it returns, so it must not wait for the store or call through a link
   * @param converged runs after the last fault, again and again until it passes
   * @throws AssertionError if {@code step} throws, a link is not used, or {@code converged} does
   *     not pass in time; also if the run is inconclusive, because a lease did not fail over. The
   *     message has the faults so far, and says how to repeat them
   */
  public void run(Action step, Action converged) throws InterruptedException {
    System.out.println("fault schedule: -D" + SEED_PROPERTY + "=" + seed);
    FaultRun run = new FaultRun(cluster, links, ignored, step);
    try {
      run.warmUp(lasting);
      for (List<Fault> round : rounds()) {
        run.inject(round);
      }
      run.requireUse();
      for (var link = run.nextVictim(); link.isPresent(); link = run.nextVictim()) {
        run.inject(List.of(hold(link.get())));
      }
      run.await(converged, recovery);
      run.requireEvidence();
    } catch (InterruptedException e) {
      links.forEach(ClientLink::heal);
      throw e;
    } catch (Exception | AssertionError e) {
      AssertionError failure =
          new AssertionError(
              e
                  + "\nafter the faults: "
                  + run.history()
                  + "\nrepeat them with -D"
                  + SEED_PROPERTY
                  + "="
                  + seed,
              e);
      try {
        cluster.mend();
      } catch (RuntimeException unhealed) {
        failure.addSuppressed(unhealed);
      }
      throw failure;
    }
  }

  private Fault hold(ClientLink link) {
    return new Fault(
        "hold the requests of " + link.name(),
        lasting.multipliedBy(2),
        link::hold,
        Optional.of(link));
  }

  private Fault cut(ClientLink link) {
    return new Fault("cut the link of " + link.name(), lasting, link::cut, Optional.of(link));
  }

  /** The faults that are injected together, in order. */
  private List<List<Fault>> rounds() {
    // Random's first numbers are almost the same for neighboring seeds.
    Random random = new Random(new SplittableRandom(seed).nextLong());
    List<List<Fault>> rounds = new ArrayList<>();
    for (int cycle = 0; cycle < cycles; cycle++) {
      Duration delay = Duration.ofMillis(50 + random.nextInt(450));
      List<List<Fault>> series = new ArrayList<>();
      series.add(ofLinks(this::cut, random));
      series.add(
          ofLinks(
              it -> fault("drop the responses to " + it.name(), lasting, it::dropResponses),
              random));
      String slow = "add " + delay.toMillis() + " ms for ";
      series.add(
          ofLinks(
              it -> fault(slow + it.name(), lasting.dividedBy(2), () -> it.delay(delay)), random));
      List<Fault> ofNodes = ofNodes(random);
      ofNodes.forEach(fault -> series.add(List.of(fault)));
      Collections.shuffle(series, random);
      // A late request needs a successor, which may still be backing off after another fault.
      series.add(cycle == 0 ? 0 : random.nextInt(series.size()), ofLinks(this::hold, random));
      for (Fault fault : series.stream().flatMap(List::stream).toList()) {
        boolean overlaps = cycle > 0 && !ofNodes.contains(fault) && random.nextBoolean();
        rounds.add(
            overlaps
                ? List.of(fault, ofNodes.get(random.nextInt(ofNodes.size())))
                : List.of(fault));
      }
    }
    return rounds;
  }

  private static Fault fault(String name, Duration time, Action inject) {
    return new Fault(name, time, inject, Optional.empty());
  }

  private List<Fault> ofLinks(Function<ClientLink, Fault> fault, Random random) {
    List<Fault> faults = new ArrayList<>(links.stream().map(fault).toList());
    Collections.shuffle(faults, random);
    return faults;
  }

  private List<Fault> ofNodes(Random random) {
    List<Fault> faults = new ArrayList<>();
    faults.add(ofNode("kill ", cluster::kill, random));
    faults.add(ofNode("pause ", cluster::pause, random));
    if (cluster.size() > 1) {
      faults.add(ofNode("isolate ", cluster::isolate, random));
    }
    return faults;
  }

  private Fault ofNode(String name, Consumer<Integer> fault, Random random) {
    int node = random.nextInt(cluster.size());
    return random.nextBoolean()
        ? fault(name + "node " + node, lasting, () -> fault.accept(node))
        : fault(
            name + "the leading node",
            lasting,
            () -> fault.accept(cluster.awaitLeader(LocalCluster.START_TIMEOUT)));
  }
}
